/**
 * Decodes the list of instances in a response, which can have many megabytes. Each entry is decoded
 * on its own, so that connections get their turn, and only if it has changed since the last list.
 */
import { ApiResponse, type ValueOf } from "../api/index.ts";
import type { Clock } from "../platform/index.ts";
import { mapInPortions } from "./in-portions.ts";
import { toEntry, type Entry } from "./instance.ts";

const HEALTH = "GET /v1/health/service/:service";
const QUERY = "GET /v1/query/:query/execute";

/** Matches the JSON up to the next bracket or brace that is outside of a string. */
const BEFORE_BRACKET = /[^"[\]{}]*(?:"[^"\\]*(?:\\.[^"\\]*)*"[^"[\]{}]*)*/y;

export class EntryDecoder {
  readonly #clock: Clock;
  /** The entries of the last list, by their JSON. */
  #known: ReadonlyMap<string, Entry> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws {ApiError} if the status is not 200, or the body is invalid */
  async decodeHealth(response: ApiResponse, service: string): Promise<readonly Entry[]> {
    const { texts } = await this.#split(response, HEALTH);
    return this.#decode(response, texts, service);
  }

  /** Does the same for the result of a prepared query, whose only list is that of its instances. */
  async decodeQuery(response: ApiResponse): Promise<readonly Entry[]> {
    const { texts, rest } = await this.#split(response, QUERY);
    return this.#decode(response, texts, rest.Service);
  }

  /** Returns the JSON of each object in the first list, and the decoded response without them. */
  async #split<E extends string>(
    response: ApiResponse,
    endpoint: E,
  ): Promise<{ readonly texts: readonly string[]; readonly rest: ValueOf<E> }> {
    const json = response.text();
    let [start, end] = [0, 0];
    const texts = await mapInPortions(this.#clock, objectsOfFirstList(json), ([from, to]) => {
      start ||= from;
      end = to;
      return json.slice(from, to);
    });
    return { texts, rest: valueOf(response, endpoint, json.slice(0, start) + json.slice(end)) };
  }

  async #decode(
    response: ApiResponse,
    texts: readonly string[],
    service: string,
  ): Promise<readonly Entry[]> {
    const known = new Map<string, Entry>();
    const entries = await mapInPortions(this.#clock, texts, (text) => {
      let entry = this.#known.get(text);
      if (entry?.instance.service !== service) {
        entry = toEntry(valueOf(response, HEALTH, `[${text}]`)![0]!, service);
      }
      known.set(text, entry);
      return entry;
    });
    this.#known = known;
    return entries;
  }
}

const valueOf = <E extends string>({ status, headers }: ApiResponse, endpoint: E, body: string) =>
  new ApiResponse({ status, headers, body }, endpoint).value();

/** Yields where each object in the first list starts and ends. It does not validate the JSON. */
function* objectsOfFirstList(json: string): Generator<readonly [start: number, end: number]> {
  // The depth is 1 in the list, and 0 before it.
  let [depth, start] = [0, 0];
  for (let at = 0; at < json.length; at += 1) {
    BEFORE_BRACKET.lastIndex = at;
    BEFORE_BRACKET.test(json);
    at = BEFORE_BRACKET.lastIndex;

    const character = json[at];
    if (depth === 0) {
      if (character === "[") depth = 1;
    } else if (character === "{" || character === "[") {
      if (depth === 1) start = at;
      depth += 1;
    } else {
      depth -= 1;
      if (depth === 0 || (character !== "}" && character !== "]")) return;
      if (depth === 1) yield [start, at + 1];
    }
  }
}
