/** The parts of starting and stopping a process that Node leaves to its caller on Windows. */
import type { ChildProcess } from "node:child_process";
import { lstatSync } from "node:fs";
import { win32 } from "node:path";
import { errnoError } from "../go-errors.ts";
import type { CommandLine } from "../platform.ts";

const BATCH_FILE = /\.(bat|cmd)$/i;
/** The extensions that Windows tries for a name without one, in its order. */
const EXTENSIONS = [".com", ".exe", ".bat", ".cmd"];
/** `cmd` drops the text after a line break, and `%CMDCMDLINE%` expands to text with quotes. */
const UNQUOTABLE = /[\r\n]|[%!]cmdcmdline/i;
const TASKKILL_TIMEOUT_MS = 5000;

/** Returns the full path of a tool that comes with Windows. */
export const systemTool = (name: string): string =>
  win32.join(process.env["SystemRoot"] ?? "C:\\Windows", "System32", name);

const quoteForCmd = (word: string): string =>
  /^[\w.:/\\-]+$/.test(word) ? word : `"${word.replaceAll('"', '""')}"`;

function isFile(path: string): boolean {
  try {
    // `stat` fails for the aliases with which the Microsoft Store installs commands.
    return !lstatSync(path).isDirectory();
  } catch {
    return false;
  }
}

/** Returns the files that a command's name can refer to, in the order of preference. */
function candidatesFor(program: string, searchPath: string): readonly string[] {
  const { dir, ext } = win32.parse(program);
  const suffixes = ext === "" ? EXTENSIONS : ["", ...EXTENSIONS];
  const names = suffixes.map((suffix) => program.replaceAll("/", "\\") + suffix);
  if (dir !== "") return names;

  return searchPath
    .replaceAll('"', "")
    .split(";")
    .filter((directory) => win32.isAbsolute(directory))
    .flatMap((directory) => names.map((name) => win32.join(directory, name)));
}

/**
 * Finds a command's file. Node would prefer the working directory to `PATH`, so anyone who can
 * write there could replace `ping`. A batch file, such as `check.bat` or `npm`, is wrapped in
 * `cmd`, because Node refuses to start it directly.
 *
 * @throws {NodeJS.ErrnoException} ENOENT for a missing file
 * @throws {Error} for an argument that cannot be quoted for `cmd`
 */
export function resolveCommand(
  command: CommandLine,
  searchPath = process.env["PATH"] ?? "",
  exists: (path: string) => boolean = isFile,
): CommandLine {
  const [program, ...args] = command.argv;
  const file = candidatesFor(program, searchPath).find(exists);
  if (file === undefined) throw errnoError("ENOENT");
  if (!BATCH_FILE.test(file)) return { ...command, argv: [file, ...args] };

  if (args.some((argument) => UNQUOTABLE.test(argument))) {
    throw new Error("a batch file's arguments cannot contain line breaks or %CMDCMDLINE%");
  }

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
