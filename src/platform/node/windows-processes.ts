/** The parts of starting and stopping a process that Node leaves to its caller on Windows. */
import type { ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { win32 } from "node:path";
import { errnoError } from "../go-errors.ts";
import type { CommandLine } from "../platform.ts";

const BATCH_FILE = /\.(bat|cmd)$/i;
/** The extensions that Windows tries for a name without one, in its order. */
const EXTENSIONS = [".com", ".exe", ".bat", ".cmd"];
const TASKKILL_TIMEOUT_MS = 5000;

const systemTool = (name: string): string =>
  win32.join(process.env["SystemRoot"] ?? "C:\\Windows", "System32", name);

const quoteForCmd = (word: string): string =>
  /^[\w.:/\\-]+$/.test(word) ? word : `"${word.replaceAll('"', '""')}"`;

/**
 * Wraps a batch file, such as `check.bat` or `npm`, in `cmd`. Go starts these files directly, but
 * Node refuses to. Other commands are returned unchanged.
 *
 * @throws {NodeJS.ErrnoException} ENOENT for a missing batch file. `cmd` would exit with 1, which a
 *   script check reports only as a warning.
 */
export function wrapBatchFile(
  command: CommandLine,
  searchPath = process.env["PATH"] ?? "",
  exists: (path: string) => boolean = existsSync,
): CommandLine {
  const [program, ...args] = command.argv;
  const { dir, ext } = win32.parse(program);
  if (ext !== "" && !BATCH_FILE.test(ext)) return command;

  const names = ext === "" ? EXTENSIONS.map((extension) => program + extension) : [program];
  const directories = dir === "" ? searchPath.replaceAll('"', "").split(";").filter(Boolean) : [""];
  const file = directories
    .flatMap((directory) => names.map((name) => win32.join(directory, name)))
    .find(exists);
  if (file === undefined && ext !== "") throw errnoError("ENOENT");
  if (file === undefined || !BATCH_FILE.test(file)) return command;

  const line = [file, ...args].map(quoteForCmd).join(" ");
  return { argv: [systemTool("cmd.exe"), "/C", `"${line}"`], isVerbatim: true };
}

/**
 * Ends a process and its descendants. Ending only a shell would leave its command running, for
 * example after a lock is lost.
 */
export function killTree(child: ChildProcess): void {
  // After the exit, the ID may belong to another process.
  if (child.exitCode !== null || child.signalCode !== null) return;

  const { execFile } = process.getBuiltinModule("node:child_process");
  const args = ["/PID", String(child.pid), "/T", "/F"];
  const options = { timeout: TASKKILL_TIMEOUT_MS, windowsHide: true };
  // The callback ends at least the child itself if `taskkill` has failed.
  execFile(systemTool("taskkill.exe"), args, options, () => child.kill("SIGKILL"));
}
