/**
 * Decodes the list of instances in a response, which can have many megabytes. Each entry is decoded
 * as it arrives, so that connections get their turn, and only if it has changed since the last
 * list. Even holding the whole body as one text would stall the process for too long.
 */
import { hash } from "node:crypto";
import { StringDecoder } from "node:string_decoder";
import { ApiResponse, type ApiRequest } from "../api/index.ts";
import type { CheckServiceNode } from "../model/index.ts";
import type { Clock } from "../platform/index.ts";
import { mapInPortions, yieldToConnections } from "./in-portions.ts";
import { toEntry, type Entry } from "./instance.ts";

/** Matches the JSON up to the next bracket or brace that is outside of a string. */
const BEFORE_BRACKET = /[^"[\]{}]*(?:"[^"\\]*(?:\\.[^"\\]*)*"[^"[\]{}]*)*/y;
const SEPARATOR = /[\s,]*/y;

/** Decodes one response. */
interface Decoding {
  /** The option of the request. It takes the entries out of the body's first list. */
  readonly filterBody: NonNullable<ApiRequest["filterBody"]>;
  /** Returns all entries, including those that the body still has. */
  finish(service: string, rest: readonly CheckServiceNode[] | null): Promise<readonly Entry[]>;
}

export class EntryDecoder {
  readonly #clock: Clock;
  /** The entries of the last list, by the hash of their JSON. */
  #known: ReadonlyMap<string, Entry> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  start(): Decoding {
    const clock = this.#clock;
    const known = new Map<string, Entry>();
    const entries: Entry[] = [];
    const add = (json: string): void => {
      const id = hash("sha256", json, "base64");
      const entry = this.#known.get(id) ?? decodeEntry(json);
      known.set(id, entry);
      entries.push(entry);
    };

    return {
      async *filterBody(chunks) {
        const splitter = new ListSplitter();
        for await (const chunk of chunks) {
          await mapInPortions(clock, splitter.push(chunk), add);
          await yieldToConnections(clock);
        }
        yield Buffer.from(splitter.rest);
      },
      finish: (service, rest) => {
        this.#known = known;
        // The entries of sidecars have another name than the service that was looked up.
        return mapInPortions(clock, [...entries, ...(rest ?? []).map(toEntry)], (entry) =>
          entry.instance.service === service
            ? entry
            : { ...entry, instance: { ...entry.instance, service } },
        );
      },
    };
  }
}

function decodeEntry(json: string): Entry {
  const list = { status: 200, headers: new Map<string, string>(), body: `[${json}]` };
  return toEntry(new ApiResponse(list, "GET /v1/health/service/:service").value()![0]!);
}

/** Takes the objects out of the first list of a JSON text. It leaves invalid JSON in the rest. */
class ListSplitter {
  readonly #decoder = new StringDecoder("utf8");
  /** The text up to the opening bracket of the list, once that has arrived. */
  #head = "";
  #text = "";

  get rest(): string {
    return this.#head + this.#text;
  }

  /** Yields the objects that a chunk completes. */
  *push(chunk: Buffer): Generator<string> {
    this.#text += this.#decoder.write(chunk);
    if (this.#head === "") {
      let at = skip(BEFORE_BRACKET, this.#text, 0);
      while (this.#text[at] === "{" || this.#text[at] === "}") {
        at = skip(BEFORE_BRACKET, this.#text, at + 1);
      }
      if (this.#text[at] !== "[") return;
      this.#head = this.#take(at + 1);
    }

    for (;;) {
      this.#take(skip(SEPARATOR, this.#text, 0));
      const length = lengthOfObject(this.#text);
      if (length === undefined) return;
      yield this.#take(length);
    }
  }

  #take(length: number): string {
    const taken = this.#text.slice(0, length);
    this.#text = this.#text.slice(length);
    return taken;
  }
}

/** Returns the position after the match of a sticky pattern that also matches the empty text. */
function skip(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at;
  pattern.test(text);
  return pattern.lastIndex;
}

/** Returns undefined unless the text starts with a complete object. */
function lengthOfObject(text: string): number | undefined {
  if (!text.startsWith("{")) return undefined;
  for (let at = 0, depth = 0; ; at = skip(BEFORE_BRACKET, text, at + 1)) {
    const character = text[at];
    if (character === undefined || character === '"') return undefined;
    depth += character === "{" || character === "[" ? 1 : -1;
    if (depth === 0) return at + 1;
  }
}
