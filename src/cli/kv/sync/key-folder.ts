/**
 * The keys that correspond to the files of a directory. `kv sync` and `kv export -dir` share these
 * rules, so that the sync of an exported directory changes nothing.
 */
import { isRedirectedKey, type DirEntry } from "../../../model/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import { Failure, prefixErrors } from "../../base/command.ts";
import { readPrefix, withoutLeadingSlash } from "../../api/kv-api.ts";
import { escapeUnsafe } from "../../output/filter-output.ts";
import { inline } from "../../output/lines.ts";

/** The maximum number of problems that an error lists. */
const PROBLEMS_MAX = 20;

/**
 * Returns the prefix that an argument names, with a final slash, so that `shop` does not include
 * `shopping/`. The prefix of all keys is "".
 *
 * @throws {Failure} if the argument looks like a path, such as `./config`
 */
export function parseFolderPrefix(argument: string): string {
  const given = withoutLeadingSlash(argument);
  const prefix = given === "" || given.endsWith("/") ? given : `${given}/`;
  if (isRedirectedKey(prefix)) {
    throw refusal([
      `prefix ${prefix} contains "//", "." or "..". Use a prefix such as config/shop/`,
    ]);
  }
  return prefix;
}

/**
 * Returns all entries under a prefix, sorted by key. It uses a single request, because pages could
 * show different moments.
 *
 * @throws {Failure} if the agent reports that it has hidden keys from the token
 */
export async function readFolder(
  api: ApiClient,
  prefix: string,
  { consistent }: { readonly consistent: boolean },
): Promise<readonly DirEntry[]> {
  const reading = readPrefix(api, prefix, { consistent });
  const { entries, isPartial } = await prefixErrors("Error querying Consul agent", reading);
  if (isPartial) {
    throw refusal([
      `the token can't read all keys under "${prefix}", so the result would be incomplete. Grant it key_prefix "${prefix}" with no deny rules, or use a longer prefix`,
    ]);
  }
  return entries;
}

/** Returns whether a part of a path begins with a dot, as in `.git/config`. */
export const hasDotName = (path: string): boolean => /(?:^|\/)\./.test(path);

/** Returns whether an entry only stands for a folder, as those that the web UI creates. */
export const isEmptyFolder = ({ Key, Value }: DirEntry): boolean =>
  Key.endsWith("/") && (Value?.length ?? 0) === 0;

/** Returns whether an entry under a prefix is one that can correspond to a file. */
export const isSyncedEntry = (entry: DirEntry, prefix: string): boolean =>
  !hasDotName(entry.Key.slice(prefix.length)) && !isEmptyFolder(entry);

/**
 * Returns whether a key may have bytes that are not UTF-8. The JSON of the HTTP API replaces such
 * bytes, so the received name would be that of another key.
 */
export const hasReplacedBytes = (key: string): boolean => key.includes("\ufffd");

/** Returns a number with its noun, such as "1 key" or "2 keys". */
export const formatCount = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? "" : "s"}`;

/**
 * Returns the error of a command that ends before its first write.
 *
 * @param problems sentences without a final period; their control characters are escaped here
 */
export function refusal(problems: readonly string[]): Failure {
  const lines = problems.slice(0, PROBLEMS_MAX).map((problem) => escapeUnsafe(inline(problem)));
  if (problems.length === 1) return new Failure(`Error! ${lines[0]}. Nothing was written.`);

  if (problems.length > PROBLEMS_MAX) lines.push(`and ${problems.length - PROBLEMS_MAX} more`);
  return new Failure(["Error! Nothing was written:", ...lines].join("\n  "));
}
