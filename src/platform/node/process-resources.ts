/** Reads the open files and the virtual memory of this process from Linux's `/proc` (proc(5)). */
import { readdirSync, readFileSync, statSync } from "node:fs";
import type { ProcessResources } from "../platform.ts";

/** Returns the open files and the virtual memory of this process, or undefined without `/proc`. */
export function readProcessResources(): ProcessResources | undefined {
  try {
    const status = readFileSync("/proc/self/status", "latin1");
    return {
      // Since Linux 6.2, the size of the directory is its number of entries.
      openFiles: statSync("/proc/self/fd").size || readdirSync("/proc/self/fd").length,
      openFilesMax: readOpenFilesMax(),
      virtualBytes: Number(/^VmSize:\s+(\d+) kB/m.exec(status)?.[1] ?? 0) * 1024,
    };
  } catch {
    return undefined;
  }
}

/** Returns Infinity on other systems than Linux. */
export function readOpenFilesMax(): number {
  try {
    const limits = readFileSync("/proc/self/limits", "latin1");
    return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}
