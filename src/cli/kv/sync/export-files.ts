/** `rollcall kv export -dir`: writes the keys under a prefix as files, for `rollcall kv sync`. */
import { dirname, join } from "node:path";
import {
  ANONYMOUS_ACCESSOR_ID,
  GLOBAL_MANAGEMENT_ID,
  type DirEntry,
} from "../../../model/index.ts";
import type { Disk } from "../../../platform/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import { prefixErrors, type CommandContext } from "../../base/command.ts";
import { hasDotSegment, validateFileNames } from "./file-names.ts";
import {
  formatCount,
  hasDotName,
  isEmptyFolder,
  parseFolderPrefix,
  readFolder,
  refusal,
} from "./key-folder.ts";

/** Values can be passwords. */
const FILE_MODE = 0o600;
const INCOMPLETE = "Error! The export is incomplete, so delete its files before you try again";

/** An entry with its path below the directory. */
type ExportedFile = DirEntry & { readonly name: string };

/**
 * Writes a file for each key under the prefix in the arguments.
 *
 * @throws {Failure} before the first write, if the directory is not empty, a key has no safe path,
 *   or keys may be hidden
 */
export async function exportFiles(context: CommandContext, api: ApiClient): Promise<void> {
  const { args, flags, platform, stdout } = context;
  const directory = flags.text("dir");
  const prefix = parseFolderPrefix(args[0] ?? "");
  await requireEmptyDirectory(platform.disk, directory);

  const entries = await readFolder(api, prefix, { consistent: !flags.bool("stale") });
  const doubt = await prefixErrors("Error reading the token", validateToken(api));
  if (doubt !== undefined) throw refusal([doubt]);

  const named = entries
    .filter((entry) => !isEmptyFolder(entry))
    .map((entry) => ({ ...entry, name: entry.Key.slice(prefix.length) }));
  const files = named.filter(({ name }) => !hasDotName(name) || hasDotSegment(name));
  if (files.length === 0) throw refusal([`your token can't see any keys under "${prefix}"`]);

  const problems = validateFileNames(files, platform.host.os);
  if (problems.length > 0) throw refusal(problems);

  await prefixErrors(INCOMPLETE, writeFiles(platform.disk, directory, files));
  stdout(`Success! Exported ${formatCount(files.length, "key")} to: ${directory}\n`);
  if (files.length < named.length) {
    const skipped = formatCount(named.length - files.length, "key");
    stdout(`Skipped ${skipped} starting with a dot.\n`);
  }
}

/**
 * Returns a problem if the agent could hide keys from the token without reporting it. Their files
 * would be missing, so a later `kv sync -prune` with a stronger token would delete these keys.
 */
async function validateToken(api: ApiClient): Promise<string | undefined> {
  const own = await api.request("GET /v1/acl/token/self");
  // This endpoint finds the anonymous token only by its secret.
  const response =
    own.status === 403 ? await api.request("GET /v1/acl/token/self", { token: "anonymous" }) : own;
  if (response.reason === "acls-disabled") return undefined;

  // A second policy or a role could deny keys even to a management token.
  const { AccessorID, Policies, Roles } = response.value();
  const links = [...(Policies ?? []), ...(Roles ?? [])];
  if (links.length === 1 && links[0]?.ID === GLOBAL_MANAGEMENT_ID) return undefined;

  if (AccessorID === ANONYMOUS_ACCESSOR_ID) {
    return "without a token, the agent may silently hide keys, so the export could be incomplete. Pass a token that can read all keys under the prefix";
  }

  // An old client agent can still be a member. It sends neither this header nor the one that
  // reports hidden keys.
  if (response.headers.has("x-consul-query-backend")) return undefined;
  return "this agent is too old to report hidden keys, so the export could be incomplete. Pass a token with only the global-management policy";
}

/** Accepts a missing directory too, and one that has only entries such as `.git`. */
async function requireEmptyDirectory(disk: Disk, directory: string): Promise<void> {
  if (directory === "") throw refusal(["-dir requires a directory name"]);
  const entries = (await prefixErrors("Error reading the directory", disk.list(directory))) ?? [];
  if (entries.some(({ name }) => !hasDotName(name))) {
    throw refusal([`${directory} is not empty. Choose a new or empty directory`]);
  }
}

async function writeFiles(
  disk: Disk,
  directory: string,
  files: readonly ExportedFile[],
): Promise<void> {
  for (const { name, Value } of files) {
    const path = join(directory, name);
    await disk.makeDirectory(dirname(path));
    // The file is new. `replace` would wait for the disk twice for each file.
    await disk.append(path, Value ?? new Uint8Array(), { mode: FILE_MODE });
  }
}
