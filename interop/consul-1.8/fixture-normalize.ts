/**
 * Normalizes recorded and replayed responses, so that they can be compared as text. Only the values
 * that the recording marks as varying are replaced, if they have the expected format. Indexes are
 * replaced by their rank within the response, so that the comparison detects an `X-Consul-Index`
 * that is older than an entry.
 */
export interface Variation {
  /** A JSON pointer into the body, `header:NAME`, or `body` for all of it. */
  readonly at: string;
  readonly kind: string;
}
export interface RawResponse {
  readonly status: number;
  /** Headers with the original upper and lower case of their names. */
  readonly headers: ReadonlyArray<readonly [name: string, value: string]>;
  readonly body: string;
}
export interface NormalizedResponse {
  readonly status: number;
  /** `Name: value`, sorted. */
  readonly headers: readonly string[];
  readonly body: string;
}

/**
 * `Date`, a header of ours, and the framing of the body: Go sends chunks from 2 KiB on, Rollcall
 * always a Content-Length.
 */
const IGNORED_HEADERS = new Set([
  "Date",
  "Content-Length",
  "Transfer-Encoding",
  "X-Rollcall-Fence",
]);

/**
 * Format of each kind of value, as JSON text. A value with another format is not masked, so that
 * the comparison fails.
 */
const FORMATS: Readonly<Record<string, RegExp>> = {
  index: /^\d+$/,
  milliseconds: /^\d+$/,
  seconds: /^\d+$/,
  uuid: /^"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"$/,
  hash: /^"?[\w+/=-]+"?$/,
  time: /^("\d{4}-\d\d-\d\dT[^"]+"|\d+)$/,
  coordinate: /^-?[\d.]+(e-?\d+)?$/,
  "run-number": /^"fx-ev-\d+"$/,
  "MISS-then-HIT": /^(MISS|HIT)$/,
  "agent-dependent": /^\{/,
};

const hasFormat = (kind: string, value: string): boolean => FORMATS[kind]?.test(value) ?? false;

export function normalizeResponse(
  response: RawResponse,
  varies: readonly Variation[],
): NormalizedResponse {
  const indexes = new Set<number>();
  const isIndex = new Set(varies.filter(({ kind }) => kind === "index").map(({ at }) => at));
  const spans = isJson(response) ? findValueSpans(response.body) : new Map<string, Span>();
  for (const at of isIndex) {
    const value = readValue(at, response, spans);
    if (value !== undefined && hasFormat("index", value)) indexes.add(Number(value));
  }
  const ranks = [...indexes].toSorted((a, b) => a - b);
  const mask = (kind: string, value: string): string => {
    if (!hasFormat(kind, value)) return value;
    return kind === "index" ? `<index #${ranks.indexOf(Number(value))}>` : `<${kind}>`;
  };
  return {
    status: response.status,
    headers: normalizeHeaders(response.headers, varies, mask),
    body: normalizeBody(response.body, spans, varies, mask),
  };
}

type Mask = (kind: string, value: string) => string;

const isJson = ({ headers }: RawResponse): boolean =>
  headers.some(([name, value]) => name === "Content-Type" && value === "application/json");

function readValue(
  at: string,
  response: RawResponse,
  spans: ReadonlyMap<string, Span>,
): string | undefined {
  if (at.startsWith("header:")) {
    return response.headers.find(([name]) => `header:${name}` === at)?.[1];
  }
  const span = spans.get(at);
  return span === undefined ? undefined : response.body.slice(span.start, span.end);
}

function normalizeHeaders(
  headers: RawResponse["headers"],
  varies: readonly Variation[],
  mask: Mask,
): string[] {
  return headers
    .filter(([name]) => !IGNORED_HEADERS.has(name))
    .map(([name, value]) => {
      const variation = varies.find(({ at }) => at === `header:${name}`);
      return `${name}: ${variation === undefined ? value : mask(variation.kind, value)}`;
    })
    .toSorted();
}

function normalizeBody(
  body: string,
  spans: ReadonlyMap<string, Span>,
  varies: readonly Variation[],
  mask: Mask,
): string {
  if (varies.some(({ at }) => at === "body")) return "<body>";
  // The body is not JSON.
  if (spans.size === 0) return body;
  const masks = varies
    .flatMap(({ at, kind }) => {
      const span = isStructural(kind) ? undefined : spans.get(at);
      return span === undefined ? [] : [{ ...span, kind }];
    })
    .toSorted((a, b) => a.start - b.start || b.end - a.end);
  let masked = "";
  let done = 0;
  for (const { start, end, kind } of masks) {
    // Within a value that is already masked.
    if (start < done) continue;
    masked += body.slice(done, start) + mask(kind, body.slice(start, end));
    done = end;
  }
  return varies.reduce(
    (text, { at, kind }) => {
      if (kind === "unordered-array") return sortArray(text, at);
      return kind === "excluded" ? removeValue(text, at) : text;
    },
    masked + body.slice(done),
  );
}

/** Whether the kind changes the structure of the JSON, instead of masking a value. */
const isStructural = (kind: string): boolean => kind === "unordered-array" || kind === "excluded";

/** Removes the member or element at `pointer`, with its comma. */
function removeValue(json: string, pointer: string): string {
  const span = findValueSpans(json).get(pointer);
  if (span === undefined) return json;
  const [before, after] = [json.slice(0, span.from), json.slice(span.end)];
  return after.startsWith(",") ? before + after.slice(1) : before.replace(/,$/, "") + after;
}

/** Sorts the elements of the array at `pointer` by their text. */
function sortArray(json: string, pointer: string): string {
  const spans = findValueSpans(json);
  const array = spans.get(pointer);
  if (array === undefined || json[array.start] !== "[") return json;
  const elements: string[] = [];
  for (let i = 0; ; i++) {
    const element = spans.get(`${pointer}/${i}`);
    if (element === undefined) break;
    elements.push(json.slice(element.start, element.end));
  }
  return `${json.slice(0, array.start)}[${elements.toSorted().join(",")}]${json.slice(array.end)}`;
}

export interface Span {
  /** Start of the member's key; equals `start` for an array element. */
  readonly from: number;
  readonly start: number;
  readonly end: number;
}

/** A JSON scalar, or the mask that replaces a value. */
const SCALAR = /"(?:[^"\\]|\\.)*"|<[^>]*>|[^\s,\]}]+/y;
const SPACE = /\s*/y;

/** Returns the position of each value of a JSON text, by its JSON pointer. */
export function findValueSpans(json: string): Map<string, Span> {
  const spans = new Map<string, Span>();
  let at = 0;
  const skip = (pattern: RegExp): string => {
    pattern.lastIndex = at;
    const found = pattern.exec(json)?.[0];
    if (found === undefined) throw new Error(`invalid JSON at ${at}: ${json.slice(at, at + 40)}`);
    at += found.length;
    return found;
  };
  const value = (pointer: string, key?: number): void => {
    skip(SPACE);
    const start = at;
    const from = key ?? start;
    const open = json[at];
    if (open === "{" || open === "[") {
      at++;
      skip(SPACE);
      for (let i = 0; json[at] !== "}" && json[at] !== "]"; i++) {
        let step = String(i);
        const key = at;
        if (open === "{") {
          step = JSON.parse(skip(SCALAR)) as string;
          skip(SPACE);
          at++;
        }
        value(`${pointer}/${step.replaceAll("~", "~0").replaceAll("/", "~1")}`, key);
        skip(SPACE);
        if (json[at] !== ",") continue;
        at++;
        skip(SPACE);
      }
      at++;
    } else {
      skip(SCALAR);
    }
    spans.set(pointer, { from, start, end: at });
  };
  value("");
  return spans;
}
