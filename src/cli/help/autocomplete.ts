/**
 * Completion in bash and zsh. The shell runs this program (`complete -C`) with the line in
 * COMP_LINE and the cursor position in COMP_POINT, and reads one candidate per line from its
 * output.
 */
import { basename, join } from "node:path";
import { formatErrorList } from "../../errors/index.ts";
import type { Disk } from "../../platform/index.ts";
import { Failure, type CliHost } from "../base/command.ts";
import { COMMANDS, GROUPS, listSubcommands } from "../registry.ts";

const TOP_FLAGS = ["-autocomplete-install", "-autocomplete-uninstall", "-help", "-version"];

/**
 * Returns the candidates for the last word before the cursor.
 *
 *     "rollcall kv g"      ▶  get
 *     "rollcall kv get -r" ▶  -recurse
 */
export async function findCompletions(
  line: string,
  cursor = line.length,
): Promise<readonly string[]> {
  const words = line.slice(0, cursor).split(/ +/).slice(1);
  const typed = words.at(-1) ?? "";
  const { name, rest } = findCommand(words.slice(0, -1));
  const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
  if (typed.startsWith("-")) {
    const flags =
      name === "" ? TOP_FLAGS : (await command?.load())?.flags.map((flag) => `-${flag.name}`);
    return withPrefix(typed, flags ?? []);
  }
  return rest.length === 0 ? withPrefix(typed, listSubcommands(name)) : [];
}

/** Finds the longest name of a command or group at the start of `words`. */
function findCommand(words: readonly string[]): { name: string; rest: readonly string[] } {
  for (let count = words.length; count > 0; count--) {
    const name = words.slice(0, count).join(" ");
    if (Object.hasOwn(COMMANDS, name) || Object.hasOwn(GROUPS, name)) {
      return { name, rest: words.slice(count) };
    }
  }
  return { name: "", rest: words };
}

const withPrefix = (prefix: string, candidates: readonly string[]): readonly string[] =>
  candidates.filter((candidate) => candidate.startsWith(prefix)).toSorted();

interface Shell {
  /** Startup files in the home directory. The first one that exists is used. */
  readonly files: readonly string[];
  lines(program: string): readonly string[];
}
const SHELLS: readonly Shell[] = [
  {
    files: [".bashrc", ".bash_profile", ".bash_login", ".profile"],
    lines: (program) => [`complete -C ${program} ${basename(program)}`],
  },
  {
    files: [".zshrc"],
    lines: (program) => [
      "autoload -U +X bashcompinit && bashcompinit",
      `complete -o nospace -C ${program} ${basename(program)}`,
    ],
  },
];

/**
 * Adds completion to the startup files of the user's shells.
 *
 * @throws {Failure} with Consul's message
 */
export async function installCompletion({ platform, program }: CliHost): Promise<void> {
  await eachShell(platform.host.env("HOME") ?? "", platform.disk, async (file, path, shell) => {
    const lines = shell.lines(program);
    const added = lines.filter((line) => !file.lines.includes(line));
    if (!added.includes(lines.at(-1) ?? "")) return `already installed in ${path}`;
    const separator = file.text === "" || file.text.endsWith("\n") ? "" : "\n";
    await rewrite(platform.disk, path, `${file.text}${separator}${added.join("\n")}\n`);
    return undefined;
  });
}

/**
 * Removes the completion from the startup files of the shells.
 *
 * @throws {Failure}
 */
export async function uninstallCompletion({ platform, program }: CliHost): Promise<void> {
  await eachShell(platform.host.env("HOME") ?? "", platform.disk, async (file, path, shell) => {
    const own = shell.lines(program).at(-1) ?? "";
    if (!file.lines.includes(own)) return `not installed in ${path}`;
    const others = file.text.split("\n").filter((line) => line !== own);
    await rewrite(platform.disk, path, others.join("\n"));
    return undefined;
  });
}

interface StartupFile {
  readonly text: string;
  readonly lines: readonly string[];
}

/**
 * Applies a change to the startup file of each shell.
 *
 * @param change returns an error if it did not change the file
 */
async function eachShell(
  home: string,
  disk: Disk,
  change: (file: StartupFile, path: string, shell: Shell) => Promise<string | undefined>,
): Promise<void> {
  const errors: string[] = [];
  let found = 0;
  for (const shell of SHELLS) {
    for (const name of shell.files) {
      const path = join(home, name);
      const bytes = await disk.read(path);
      if (bytes === undefined) continue;
      found += 1;
      const text = new TextDecoder().decode(bytes);
      const error = await change({ text, lines: text.split("\n") }, path, shell);
      if (error !== undefined) errors.push(error);
      break;
    }
  }
  if (found === 0) throw new Failure("Error executing CLI: Did not find any shells to install");
  if (errors.length > 0) throw new Failure(`Error executing CLI: ${formatErrorList(errors)}`);
}

/** Writes in place, which preserves the owner and the mode of the file. */
async function rewrite(disk: Disk, path: string, text: string): Promise<void> {
  const bytes = new TextEncoder().encode(text);
  await using file = await disk.open(path);
  await file.write(0, bytes);
  await file.truncate(bytes.byteLength);
  await file.sync();
}
