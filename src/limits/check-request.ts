/**
 * The one check of requests, where HTTP and RPC decode them: bytes, number of values, elements of a
 * list, keys of a map, length of a name. The parsers limit the depth. Handlers rely on this check,
 * and repeat none of it.
 */
import { hasLongKey, hasTooManyIntegerKeys } from "../encoding/msgpack/index.ts";
import { LimitError } from "./limit-log.ts";
import { LIMITS } from "./limits.ts";

/**
 * The maximum number of elements in one list of a request. An empty element becomes a record of
 * several hundred bytes.
 */
export const ELEMENTS_PER_LIST = LIMITS.request_values.value / 8;

export const requestTooLarge = (): LimitError =>
  new LimitError(
    "request_size",
    `Request body too large, max size: ${LIMITS.request_size.value} bytes.`,
  );

export const tooManyValues = (): LimitError =>
  new LimitError(
    "request_values",
    `the request has more than ${LIMITS.request_values.value} values`,
  );

export const nameTooLong = (field: string): LimitError =>
  new LimitError(
    "name_length",
    `${field} has a string with more than ${LIMITS.name_length.value} characters`,
  );

const tooManyElements = (field: string): LimitError =>
  new LimitError("request_values", `${field} has more than ${ELEMENTS_PER_LIST} elements`);

const tooManyKeys = (field: string, keys = "keys"): LimitError =>
  new LimitError("map_keys", `${field} has more than ${LIMITS.map_keys.value} ${keys}`);

/**
 * Checks the decoded arguments of a request.
 *
 * @param sizeBytes of the encoded request
 * @throws {LimitError} `Service.Tags has a text with more than 8000 characters`
 */
export function checkRequest(args: unknown, sizeBytes: number, kind: "query" | "write"): void {
  // A shorter request cannot exceed any limit.
  if (sizeBytes <= LIMITS.name_length.value) return;
  if (sizeBytes > LIMITS.request_size.value) throw requestTooLarge();
  if (kind === "query" && sizeBytes > LIMITS.query_size.value) {
    throw new LimitError("query_size", `the query has more than ${LIMITS.query_size.value} bytes`);
  }
  checkValue(args, []);
}

/**
 * Checks a value of a request, and the values within it, against the limits.
 *
 * @param path the fields that lead to the value
 */
function checkValue(value: unknown, path: string[]): void {
  if (typeof value === "string") {
    if (value.length <= LIMITS.name_length.value || isFreeText(path)) return;
    throw nameTooLong(describe(path));
  }
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return;
  if (Array.isArray(value)) {
    if (value.length > ELEMENTS_PER_LIST) throw tooManyElements(describe(path));
    for (const item of value) checkValue(item, path);
    return;
  }
  const keys = Object.keys(value);
  if (keys.length > LIMITS.map_keys.value) throw tooManyKeys(describe(path));
  for (const key of keys) {
    path.push(key);
    checkValue((value as Record<string, unknown>)[key], path);
    path.pop();
  }
}

const describe = (path: readonly string[]): string => path.join(".") || "the request";

/**
 * Returns a field's name in lower case and without underscores, because some bodies may spell it in
 * snake case.
 */
const normalize = (field = ""): string => field.toLowerCase().replaceAll("_", "");
const fieldSet = (...lines: readonly string[]): ReadonlySet<string> =>
  new Set(lines.flatMap((line) => line.split(" ")).map((field) => normalize(field)));

/**
 * The fields that contain free text, to which the length limit of names does not apply. Keys are
 * checked where they are written, because HTTP has them in its URL.
 */
const FREE_TEXTS = fieldSet(
  "Description Notes Output Reason Meta NodeMeta ServiceMeta Table",
  "Args ScriptArgs Body Header",
  "Config AI AccessLogs EnvoyExtensions EnvoyClusterJSON EnvoyListenerJSON JSONFormat TextFormat",
  "Key Prefix After Search Value Filter Selector Rules Rule",
  "Token BearerToken JWT JSONWebKeySet CSR",
);
/** Maps whose keys the client chooses, and so can choose from `FREE_TEXTS`. */
const MAPS = fieldSet("TaggedAddresses Failover Subsets");

const isFreeText = (path: readonly string[]): boolean =>
  path.some((field, at) => FREE_TEXTS.has(normalize(field)) && !MAPS.has(normalize(path[at - 1])));

const QUOTE = 0x22;
const COMMA = 0x2c;
const OPEN_LIST = 0x5b;
const BACKSLASH = 0x5c;
const CLOSE_LIST = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/**
 * Counts the values of JSON before it is parsed. The reader of RPC frames does the same for
 * msgpack.
 *
 * @throws {LimitError}
 */
export function checkJsonValues(json: Uint8Array): void {
  // Each element takes at least one character and a comma, so a text this short cannot exceed the
  // limit.
  if (json.length <= 2 * ELEMENTS_PER_LIST) return;
  let valueCount = 1;
  /**
   * The number of elements so far in the innermost list or object. The next variable has the counts
   * of those around it.
   */
  let elementCount = 1;
  const outerCounts: number[] = [];
  let isInString = false;
  for (let at = 0; at < json.length; at++) {
    const code = json[at];
    if (code === QUOTE) isInString = !isInString;
    else if (isInString) at += code === BACKSLASH ? 1 : 0;
    else if (code === CLOSE_LIST || code === CLOSE_OBJECT) elementCount = outerCounts.pop() ?? 1;
    else if (code === COMMA || code === OPEN_LIST || code === OPEN_OBJECT) {
      if (code !== COMMA) outerCounts.push(elementCount);
      elementCount = code === COMMA ? elementCount + 1 : 1;
      if (elementCount > ELEMENTS_PER_LIST) throw tooManyElements("a list or map");
      if (++valueCount > LIMITS.request_values.value) throw tooManyValues();
    }
  }
}

/**
 * Returns the JSON text, if its keys are safe to parse (encoding/msgpack/colliding-keys.ts).
 *
 * @throws {LimitError}
 */
export function checkJsonKeys(json: string): string {
  if (hasLongKey(json)) throw nameTooLong("a key of the JSON");
  if (hasTooManyIntegerKeys(json)) throw tooManyKeys("the JSON", "keys that are integers");
  return json;
}
