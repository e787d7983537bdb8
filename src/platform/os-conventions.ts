/**
 * The conventions in which Windows differs from Unix: the shell, well-known files, and the syntax
 * of paths. A lint rule forbids the Unix names outside of the platform.
 */
import { parse, posix, win32 } from "node:path";
import type { CommandLine, Disk, Host } from "./platform.ts";

type System = Pick<Host, "os" | "env">;

const UNIX_SHELL = "/bin/sh";
/** Matches the shells that accept `/C`. Git Bash also sets `SHELL`, but does not accept it. */
const WINDOWS_SHELL = /(^|[\\/])(cmd|powershell|pwsh)(\.exe)?$/i;

/** Returns the command that runs a line in the user's shell, which gets the line unchanged. */
export function shellCommand(host: System, line: string): CommandLine {
  const preferred = host.env("SHELL") ?? "";
  if (host.os !== "windows") return { argv: [preferred || UNIX_SHELL, "-c", line] };

  const shell = WINDOWS_SHELL.test(preferred) ? preferred : host.env("ComSpec") || "cmd";
  // cmd removes the first and the last quote, so the added pair protects the line's own quotes.
  return { argv: [shell, "/C", `"${line}"`], isVerbatim: true };
}

/** Returns `shellCommand` for the system's shell. That of a service's user is often `nologin`. */
export function systemShellCommand(host: System, line: string): CommandLine {
  const env = (name: string) => (name === "SHELL" ? undefined : host.env(name));
  return shellCommand({ os: host.os, env }, line);
}

/** Sends a command's stderr to its stdout, which keeps their order. Has no effect on Windows. */
export function withJoinedOutput(host: System, command: CommandLine): CommandLine {
  if (host.os === "windows") return command;
  return { argv: [UNIX_SHELL, "-c", 'exec "$@" 2>&1', "sh", ...command.argv] };
}

/** Returns the path of a file in the directory for temporary files. */
export function temporaryPath(host: System, name: string): string {
  if (host.os !== "windows") return posix.join(host.env("TMPDIR") || "/tmp", name);

  const fallback = win32.join(host.env("SystemRoot") || "C:\\Windows", "Temp");
  return win32.join(host.env("TMP") || host.env("TEMP") || fallback, name);
}

/** Returns a temporary path for a script, and the shell line that runs the script. */
export function temporaryScript(host: System, name: string): { path: string; line: string } {
  // Windows runs a file only if its extension names an interpreter.
  const path = temporaryPath(host, host.os === "windows" ? `${name}.cmd` : name);
  return { path, line: /[\s&()]/.test(path) ? `"${path}"` : path };
}

/** Returns the path of the device that discards all writes. */
export const nullDevice = (host: System): string => (host.os === "windows" ? "NUL" : "/dev/null");

/** Returns the address of the local Docker engine: `DOCKER_HOST`, or the system's default. */
export const dockerHostOf = (host: System): string =>
  host.env("DOCKER_HOST") ||
  (host.os === "windows" ? "npipe:////./pipe/docker_engine" : "unix:///var/run/docker.sock");

/** Whether a path ends with a separator, and so can only name a directory. */
export const isDirectoryPath = (host: System, path: string): boolean =>
  path.endsWith("/") || (host.os === "windows" && path.endsWith("\\"));

/** Whether a program's name has no directory, so that the system searches for it in `PATH`. */
export const isSearchedInPath = (program: string): boolean => parse(program).base === program;

/** Creates the directory in which a file is about to be written. */
export async function makeParentDirectory(disk: Disk, path: string): Promise<void> {
  const { dir, root } = parse(path);
  // Windows refuses to create the root of a drive, even though it exists.
  if (dir !== root) await disk.makeDirectory(dir);
}
