/** Writes the files of a plan, with the owner and the mode that the agent needs. */
import { basename, dirname, join } from "node:path";
import type { Platform } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";
import { RECORD_DIRECTORY, writeRecord, type InstallRecord } from "./install-record.ts";
import { sha256Of } from "./machine-connection.ts";
import type { FilePlan } from "./plan-files.ts";
import type { FileChange } from "./requests.ts";
import { tryProgram } from "./run-program.ts";

type Destination = Readonly<Record<"target" | "owner", string>>;

/** Returns whether an install keeps the old file, because it may have had an edit. */
export const isCopied = ({ path, doubt }: FileChange): boolean =>
  doubt !== undefined && !path.startsWith("tls/");

export const copyPathOf = (target: string, path: string): string =>
  `${target}/${RECORD_DIRECTORY}/${path.replaceAll("/", "-")}.replaced`;

/** Returns the name of a new file until it has its owner and mode. */
export const hiddenPathOf = (path: string): string => join(dirname(path), `.${basename(path)}.tmp`);

/**
 * Carries out a plan. The record accepts both versions of each file in between, so that a repeated
 * install doesn't mistake the work of an interrupted one for an edit.
 */
export async function installFiles(
  platform: Platform,
  owner: string,
  { target, record, isComplete, before, after, changes }: FilePlan,
): Promise<void> {
  const { disk } = platform;
  const hashesOf = (files: ReadonlyMap<string, string>) =>
    Object.fromEntries([...files].map(([path, text]) => [path, [sha256Of(text)]]));
  const both = new Map(Object.entries(record.hashes));
  for (const [path, text] of [...before, ...after]) {
    both.set(path, [...new Set([...(both.get(path) ?? []), sha256Of(text)])]);
  }
  const isPending = changes.length > 0 && record.pending === "nothing";
  const started: InstallRecord = { ...record, pending: isPending ? "reload" : record.pending };

  // Unchanged files are written too, which repairs their owner and mode.
  const deleted = changes.filter(({ kind }) => kind === "delete");
  const files = new Map([...after, ...deleted.map(({ path }) => [path, null] as const)]);
  await replaceFiles(platform, { target, owner }, files, async () => {
    for (const { path } of changes.filter(isCopied)) {
      await disk.replace(copyPathOf(target, path), Buffer.from(before.get(path) ?? ""));
    }
    await writeRecord(disk, target, { ...started, hashes: Object.fromEntries(both) });
  });
  await writeRecord(disk, target, {
    ...started,
    hashes: { ...(isComplete ? {} : record.hashes), ...hashesOf(after) },
    isComplete: record.isComplete || isComplete,
  });
}

/** Puts the files from before the last push back. It can be repeated like an install. */
export async function restoreFiles(
  platform: Platform,
  destination: Destination,
  { previous, ...record }: InstallRecord,
): Promise<void> {
  const files = new Map(Object.entries(previous?.files ?? {}));
  const both = new Map(Object.entries(record.hashes));
  const restored = new Map(both);
  for (const [path, text] of files) {
    restored.delete(path);
    if (text === null) continue;
    restored.set(path, [sha256Of(text)]);
    both.set(path, [...(both.get(path) ?? []), sha256Of(text)]);
  }
  const save = (changes: Partial<InstallRecord>): Promise<void> =>
    writeRecord(platform.disk, destination.target, { ...record, pending: "reload", ...changes });
  await replaceFiles(platform, destination, files, () =>
    save({ hashes: Object.fromEntries(both), previous }),
  );
  await save({ hashes: Object.fromEntries(restored) });
}

/**
 * Writes the files under hidden names, and renames them when they have their owner and mode. So a
 * running agent never finds a file that it cannot read, and no other user can ever read one.
 *
 * @param files null deletes a file
 * @param beforeRenames runs when nothing can fail anymore but the disk
 */
export async function replaceFiles(
  platform: Platform,
  { target, owner }: Destination,
  files: ReadonlyMap<string, string | null>,
  beforeRenames?: () => Promise<void>,
): Promise<void> {
  const { disk } = platform;
  const subdirectories = new Set([RECORD_DIRECTORY]);
  for (const path of files.keys()) {
    for (let at = dirname(path); at !== "."; at = dirname(at)) subdirectories.add(at);
  }
  for (const name of ["", ...[...subdirectories].toSorted()]) {
    await takeDirectory(platform, { target, owner }, name);
  }

  const staged = [...files.keys()].toSorted().flatMap((name) => {
    const [path, text = null] = [`${target}/${name}`, files.get(name)];
    return text === null ? [] : [{ path, text, hidden: hiddenPathOf(path) }];
  });
  for (const { hidden, text } of staged) await disk.replace(hidden, Buffer.from(text));
  const hiddenPaths = staged.map(({ hidden }) => hidden);
  if (staged.length > 0) await setAccess(platform, owner, "640", hiddenPaths);
  await beforeRenames?.();
  for (const [at, { hidden, path }] of staged.entries()) {
    // A sync between a certificate and its key would store a pair with which no agent starts.
    const isDurable = dirname(path) !== dirname(staged[at + 1]?.path ?? "");
    await disk.rename(hidden, path, { isDurable });
  }
  for (const [name, text] of files) if (text === null) await disk.remove(`${target}/${name}`);
}

/**
 * Creates a directory, and gives it its owner and mode. Call it for the parent directory first.
 *
 * In Consul's packages, the agent's user owns the directory. That user could leave symbolic links
 * in it, through which root would change other files. So the function looks for links after the
 * user has lost the parent directory, and deletes temporary files, which could be links too.
 *
 * @param name the path within `target`, or "" for `target` itself, which may be a link
 * @throws {Failure} if the directory is a link
 */
async function takeDirectory(
  platform: Platform,
  { target, owner }: Destination,
  name: string,
): Promise<void> {
  const { disk } = platform;
  const path = join(target, name);
  await disk.makeDirectory(path);
  if ((await disk.realPath(path)) !== join(await disk.realPath(target), name)) {
    throw new Failure(`${path} is a symbolic link. No files were replaced. Remove the link first.`);
  }
  await setAccess(platform, owner, "750", [path]);
  for (const entry of (await disk.list(path)) ?? []) {
    const isTemporary = name === RECORD_DIRECTORY || entry.name.startsWith(".");
    if (isTemporary && entry.name.endsWith(".tmp")) await disk.remove(`${path}/${entry.name}`);
  }
}

/** Runs `chown` and `chmod`. Node cannot look up the name of a group, which may come from LDAP. */
async function setAccess(
  platform: Platform,
  owner: string,
  mode: string,
  paths: readonly string[],
): Promise<void> {
  for (const [program, value] of Object.entries({ chown: owner, chmod: mode })) {
    const { isOk, output } = await tryProgram(platform, [program, "--", value, ...paths]);
    if (isOk) continue;
    throw new Failure(
      `Error setting the owner and mode: ${output}\nNo files were replaced. Run the command as root. If you installed Rollcall without a package, create its user first (docs/deploy/installing.md#systemd-without-a-package), or pass -owner=root:GROUP with the agent's group.`,
    );
  }
}
