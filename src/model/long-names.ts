/**
 * Limits names, IDs, tags and addresses in requests. Many modules put them into a Map or a Set, where long texts need quadratic time
 * (msgpack/colliding-keys.ts). So the limit applies to each text, except in the fields that are listed here.
 */
import { refused } from "../errors/index.ts";
import { HASHED_CHARS_MAX } from "../msgpack/index.ts";

/** Some bodies may spell a field in snake case. */
const normalize = (field: string): string => field.toLowerCase().replaceAll("_", "");
const fieldSet = (...lines: readonly string[]): ReadonlySet<string> =>
  new Set(lines.flatMap((line) => line.split(" ")).map(normalize));

/** Fields with free text, or with a limit of their own. */
const UNLIMITED = fieldSet(
  "Description Notes Output Reason Meta NodeMeta ServiceMeta",
  "Args ScriptArgs Body Header",
  "Config AI AccessLogs EnvoyExtensions EnvoyClusterJSON EnvoyListenerJSON JSONFormat TextFormat",
  "Key Prefix After Search Value Filter Selector Rules Rule",
  "Token BearerToken JWT CSR",
);
/** Every comparison with a long key takes time. Keys of other programs have a hundred characters, or a few more. */
export const KEY_MAX_CHARS = 8192;

/** Maps whose keys the client chooses, and so can choose from `UNLIMITED`. */
const MAPS = fieldSet("TaggedAddresses Failover Subsets");

/**
 * Checks the decoded arguments of a request. Callers can skip requests of at most `HASHED_CHARS_MAX` bytes.
 * @throws {RollcallError} `request/refused`: `Service.Tags has a text with more than 8000 characters`
 */
export function refuseLongNames(args: unknown): void {
  const path = findLongText(args, "");
  if (path === undefined) return;
  const subject = path.join(".") || "the request";
  throw refused(`${subject} has a text with more than ${HASHED_CHARS_MAX} characters`);
}

/** Returns the fields that lead to a long text. @param field has the value */
function findLongText(value: unknown, field: string): readonly string[] | undefined {
  if (typeof value === "string") return value.length > HASHED_CHARS_MAX ? [] : undefined;
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return undefined;
  if (Array.isArray(value)) {
    for (const item of value) {
      const path = findLongText(item, "");
      if (path !== undefined) return path;
    }
    return undefined;
  }
  for (const key of Object.keys(value)) {
    if (key === "Segment" && isKeyPermission(value)) continue;
    const path = findLongText((value as Record<string, unknown>)[key], key);
    if (path === undefined) continue;
    if (MAPS.has(normalize(field)) || !UNLIMITED.has(normalize(key))) return [key, ...path];
  }
  return undefined;
}

/** Reports whether a value is a request of `ACL.Authorize` for a valid key, which can be longer than a name. */
function isKeyPermission({
  Resource,
  Segment,
}: {
  Resource?: unknown;
  Segment?: unknown;
}): boolean {
  return Resource === "key" && typeof Segment === "string" && Segment.length <= KEY_MAX_CHARS;
}
