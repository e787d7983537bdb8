/**
 * Reads the files that `kv sync` publishes, and checks their syntax.
 *
 * The directory often comes from a pull request, whose author must not be able to publish other
 * files of the build machine. So no symbolic link may lead to a file that the sync would not read
 * anyway.
 */
import { isUtf8 } from "node:buffer";
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { messageOf, RollcallError } from "../../../errors/index.ts";
import { readUserBytes } from "../../../limits/index.ts";
import type { Disk, Platform } from "../../../platform/index.ts";
import { findSyntaxFault, type Syntax } from "../../../encoding/syntax/index.ts";
import { Failure } from "../../base/command.ts";
import { hasDotName, refusal } from "./key-folder.ts";

/** The contents of files by their paths below the directory, with slashes on all systems. */
export type Files = ReadonlyMap<string, Uint8Array>;

/**
 * Returns all files below a directory, except those with a dot at the start of a name in their
 * path. `skippedCount` is the number of those names, so a folder such as `.git` counts once.
 *
 * @throws {Failure} if any of them cannot be read, because its key would seem to have no file
 */
export async function readFiles(
  platform: Platform,
  directory: string,
): Promise<Readonly<{ files: Files; skippedCount: number }>> {
  try {
    const root = await findRoot(platform, directory);
    const files = new Map<string, Uint8Array>();
    let skippedCount = 0;
    for await (const name of listFiles(platform.disk, root, "")) {
      if (hasDotName(name)) skippedCount += 1;
      else files.set(name, await readUserBytes(platform.disk, join(root, name)));
    }
    return { files, skippedCount };
  } catch (error) {
    throw error instanceof RollcallError ? refusal([messageOf(error)]) : error;
  }
}

/**
 * Returns the real path of the directory. A pull request can also replace the directory itself with
 * a link, or any parent below the working directory, so these must not be links.
 */
async function findRoot({ disk, host }: Platform, directory: string): Promise<string> {
  const workingDirectory = host.workingDirectory();
  const path = resolve(workingDirectory, directory);
  const trusted = isInside(workingDirectory, path) ? workingDirectory : dirname(path);

  const root = await disk.realPath(path);
  if (root !== join(await disk.realPath(trusted), relative(trusted, path))) {
    throw refusal([
      `${directory} resolves through a symbolic link to ${root}. If you trust the link, pass that directory instead`,
    ]);
  }
  return root;
}

/**
 * Yields the paths of the files. It also yields each name that begins with a dot, without checking
 * or entering it.
 *
 * @param folder "" for the root, or a path below it with a final slash
 */
async function* listFiles(disk: Disk, root: string, folder: string): AsyncGenerator<string> {
  const entries = await disk.list(join(root, folder));
  if (entries === undefined) throw refusal([`directory ${join(root, folder)} does not exist`]);

  for (const entry of entries) {
    const name = folder + entry.name;
    if (hasDotName(entry.name)) {
      yield name;
      continue;
    }

    const path = join(root, name);
    if (entry.kind === "other") throw refusal([`${path} is a broken link or not a regular file`]);

    const target = await disk.realPath(path);
    if (target !== path) {
      const fault = validateLink(root, target, entry.kind);
      if (fault !== undefined) throw refusal([`symbolic link ${path} ${fault}`]);
    }

    if (entry.kind === "file") yield name;
    else yield* listFiles(disk, root, `${name}/`);
  }
}

function validateLink(root: string, target: string, kind: string): string | undefined {
  if (!isInside(root, target)) return "points outside the directory";
  // For example, `.git/config` can contain the credentials of a build job.
  if (hasDotName(relative(root, target).replaceAll(sep, "/"))) {
    return "points to a name that begins with a dot";
  }
  // Such links can form a loop, or multiply the files without a bound.
  return kind === "directory" ? "points to a directory. Link each file instead" : undefined;
}

function isInside(directory: string, path: string): boolean {
  const rest = relative(directory, path);
  return rest.split(sep)[0] !== ".." && !isAbsolute(rest);
}

/**
 * Checks the files that end in `.json`, `.yml` or `.yaml`.
 *
 * @param directory as the user has named it, for the error
 * @param yamlNames further names of YAML files, without their directories
 * @param skipped patterns for the files to leave unchecked
 * @throws {Failure} with the first mistake of each broken file
 */
export function requireValidSyntax(
  files: Files,
  directory: string,
  { yamlNames, skipped }: Readonly<Record<"yamlNames" | "skipped", readonly string[]>>,
): void {
  const exemptions = skipped.map(toFilePattern);
  const problems = [...files].flatMap(([name, bytes]) => {
    const syntax = yamlNames.includes(basename(name)) ? "YAML" : syntaxOf(name);
    if (syntax === undefined || exemptions.some((pattern) => pattern.test(name))) return [];

    // Errors show this path, so users copy it into the flag.
    const path = join(directory, name);
    if (skipped.some((given) => join(given) === path)) return [];

    if (!isUtf8(bytes)) return [`${path}: the file is not valid UTF-8`];

    const fault = findSyntaxFault(Buffer.from(bytes).toString(), syntax);
    if (fault === undefined) return [];
    return [`${path}${fault.place ? `, line ${fault.place.line}` : ""}: ${fault.message}`];
  });
  if (problems.length === 0) return;

  const advice = "If your app can read the file anyway, exempt it with -skip-check=PATTERN.";
  throw new Failure(`${refusal(problems).message}\n${advice}`);
}

/** Matches a file's name, or the last parts of its path. `*` stands for any text. */
function toFilePattern(pattern: string): RegExp {
  const source = pattern.replaceAll(/[^\w*]/g, String.raw`\$&`).replaceAll(/\*+/g, ".*");
  return new RegExp(`(?:^|/)${source}$`, "s");
}

function syntaxOf(name: string): Syntax | undefined {
  if (/\.json$/i.test(name)) return "JSON";
  return /\.ya?ml$/i.test(name) ? "YAML" : undefined;
}
