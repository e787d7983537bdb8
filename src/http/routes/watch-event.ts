/** The events of `/v1/watch`, and their encoding. */
import { filterInSteps, forEachInSteps, mapInSteps, type Steps } from "../../collections/index.ts";
import { streamPiece, type StreamPiece } from "../response.ts";

/** The length from which a part of an event is encoded as a piece of its own. */
const PIECE_CHARS = 1024 * 1024;

/** The JSON of each item by its key. V8 cannot hash keys of more than 16,383 characters. */
export type Items = ReadonlyMap<string, string>;

/**
 * The format of a watch's stream: server-sent events (WHATWG HTML, "Server-sent events"), or lines
 * of JSON. The JSON is the same in both.
 */
export type WatchFormat = "events" | "lines";
export const CONTENT_TYPES: Readonly<Record<WatchFormat, string>> = {
  events: "text/event-stream",
  lines: "application/x-ndjson",
};

/** An event for all subscribers, encoded in each format when the first subscriber needs it. */
export class WatchEvent {
  readonly #name: string;
  readonly #index: number;
  /** The start of the fields of a large event. All formats share it. */
  readonly #encodedFields: StreamPiece[] = [];
  /** The JSON of the fields after `Index`, without `#encodedFields`. */
  #fields: string;
  readonly #pieces: { [F in WatchFormat]?: readonly StreamPiece[] } = {};

  private constructor(name: string, index: number, fields = "") {
    this.#name = name;
    this.#index = index;
    this.#fields = fields;
  }

  /** Creates the event that contains all items, and replaces the subscriber's earlier data. */
  static *state(index: number, items: Items): Steps<WatchEvent> {
    const event = new WatchEvent("state", index);
    yield* event.#addList("Set", items.values());
    return event;
  }

  /**
   * Returns the event that turns one set of items into another.
   *
   * @returns undefined if both are the same
   */
  static *change(
    index: number,
    before: Items,
    after: Items,
    keyJson = (key: string): string => key,
  ): Steps<WatchEvent | undefined> {
    const set: string[] = [];
    yield* forEachInSteps(after, ([key, item]) => before.get(key) !== item && set.push(item));
    const removed = yield* filterInSteps(before.keys(), (key) => !after.has(key));
    if (set.length === 0 && removed.length === 0) return undefined;

    const event = new WatchEvent("change", index);
    yield* event.#addList("Set", set);
    yield* event.#addList("Removed", yield* mapInSteps(removed, keyJson));
    return event;
  }

  /**
   * Confirms that nothing has changed up to `index`.
   *
   * @param error why the servers cannot be queried at the moment
   */
  static heartbeat(index: number, error: string | undefined): WatchEvent {
    const fields = error === undefined ? "" : `,"Error":${JSON.stringify(error)}`;
    return new WatchEvent("heartbeat", index, fields);
  }

  /** Returns the pieces to send. Only a large event has more than one. */
  encode(format: WatchFormat): readonly StreamPiece[] {
    return (this.#pieces[format] ??= this.#piecesOf(format));
  }

  *#addList(name: string, items: Iterable<string>): Steps {
    this.#fields += `,"${name}":[`;
    yield* forEachInSteps(items, (item, at) => {
      this.#fields += at === 0 ? item : `,${item}`;
      if (this.#fields.length < PIECE_CHARS) return;
      this.#encodedFields.push(streamPiece(this.#fields));
      this.#fields = "";
    });
    this.#fields += "]";
  }

  #piecesOf(format: WatchFormat): readonly StreamPiece[] {
    const [prefix, suffix] =
      format === "lines"
        ? ["", "\n"]
        : [`event: ${this.#name}\nid: ${this.#index}\ndata: `, "\n\n"];
    const start = `${prefix}{"Event":"${this.#name}","Index":${this.#index}`;
    const end = `${this.#fields}}${suffix}`;
    if (this.#encodedFields.length === 0) return [streamPiece(start + end)];
    return [streamPiece(start), ...this.#encodedFields, streamPiece(end)];
  }
}
