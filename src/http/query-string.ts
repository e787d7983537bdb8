/**
 * Query strings, parsed as by Consul 1.16: pairs end at `&`, `+` is a space, a name without `=` has
 * an empty value, and names can repeat. Use `has` for flags (`?stale`).
 */
import { escapeQuery, percentDecodeKey } from "../encoding/go/index.ts";

/** The largest number of pairs in a query string. Real clients send less than a hundredth of it. */
const PAIRS_MAX = 10_000;

/** Matches the names of parameters whose values must appear neither in the log nor in errors. */
export const SECRET_PARAMETER = /token|secret/i;

/** The parameters that name a datacenter. Agents convert that name to lower case at their start. */
const DATACENTER_PARAMETERS: ReadonlySet<string> = new Set(["dc", "datacenter", "compile-dc"]);

export class Query {
  readonly #pairs: ReadonlyArray<readonly [name: string, value: string]>;
  constructor(pairs: ReadonlyArray<readonly [string, string]>) {
    this.#pairs = pairs;
  }
  has(name: string): boolean {
    for (const pair of this.#pairs) if (pair[0] === name) return true;
    return false;
  }
  /** Returns the first value, or "" if there is none. */
  get(name: string): string {
    for (const pair of this.#pairs) if (pair[0] === name) return pair[1];
    return "";
  }
  all(name: string): readonly string[] {
    return this.#pairs.filter((pair) => pair[0] === name).map((pair) => pair[1]);
  }
  get isEmpty(): boolean {
    return this.#pairs.length === 0;
  }
  /**
   * Encodes as Go's Values.Encode, sorted by name. Consul's error texts contain the result.
   *
   * @param isShown whether the result contains a parameter
   */
  encode(isShown: (name: string) => boolean = () => true): string {
    return escapeQuery(this.#pairs.filter(([name]) => isShown(name)));
  }
}

export const EMPTY_QUERY = new Query([]);

/** The length above which a URL counts as long, and its parts are copied. See `partOf`. */
const LONG_CHARS = 8192;

/**
 * Returns a part of a URL. V8 would keep the whole URL in memory for each part, and caches and
 * metrics store parts, such as tokens and names: parts of a long URL are copied.
 */
export function partOf(url: string, part: string): string {
  return url.length <= LONG_CHARS ? part : (JSON.parse(JSON.stringify(part)) as string);
}

/** Returns why `parseQuery` has refused a query; "" where Consul has no text. */
export const describeInvalidQuery = (raw: string): string =>
  raw.split(/&+/, PAIRS_MAX + 1).length > PAIRS_MAX
    ? `The URL has more than ${PAIRS_MAX} parameters`
    : "";

/**
 * Parses a query string into its names and values.
 *
 * @returns undefined for an unescaped `;`, a `%` without two hex digits, or too many pairs
 */
export function parseQuery(raw: string): Query | undefined {
  if (raw === "") return EMPTY_QUERY;
  if (raw.includes(";")) return undefined;
  const pairs: Array<readonly [string, string]> = [];
  for (const part of raw.split("&")) {
    if (part === "") continue;
    const equals = part.indexOf("=");
    const name = unescapeQuery(equals === -1 ? part : part.slice(0, equals));
    const value = equals === -1 ? "" : unescapeQuery(part.slice(equals + 1));
    if (name === undefined || value === undefined || pairs.length === PAIRS_MAX) return undefined;
    const folded = DATACENTER_PARAMETERS.has(name) ? value.toLowerCase() : value;
    pairs.push([partOf(raw, name), partOf(raw, folded)]);
  }
  // Consul prefers `datacenter` to its short form, wherever that is accepted.
  const datacenter = pairs.find(([name]) => name === "datacenter")?.[1] ?? "";
  if (datacenter !== "") pairs.unshift(["dc", datacenter]);
  return new Query(pairs);
}

const NOT_ENCODED = /^[!-$&-*,-~]*$/;

function unescapeQuery(text: string): string | undefined {
  return NOT_ENCODED.test(text) ? text : percentDecodeKey(text, { isPlusSpace: true });
}
