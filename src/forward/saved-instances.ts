/** Keeps the latest instances of an upstream, for a start while the agent or servers are down. */
import { bool, int, jsonDecoder, list, struct, text } from "../model/index.ts";
import type { Clock, SavedFile } from "../platform/index.ts";
import { mapInPortions } from "./in-portions.ts";
import type { Instance } from "./instance.ts";

/** A file that outlasts the process. */
export type StateFile = Pick<SavedFile, "read" | "save" | typeof Symbol.asyncDispose>;

const decodeSaved = jsonDecoder(
  list(
    struct("SavedInstance", {
      address: struct("Address", { host: text(), port: int() }),
      weight: int(),
      isBackup: bool(),
      service: text(),
      datacenter: text(),
      peer: text(),
      node: text(),
      id: text(),
      tags: list(text()),
    }),
  ),
  { unknown: "ignore" },
);

export class SavedInstances implements AsyncDisposable {
  readonly #clock: Clock;
  readonly #file: StateFile | undefined;
  /** The content of the file. Undefined if it could not be read, so that any list replaces it. */
  #latest: string | undefined;

  /** @param file undefined saves nothing */
  constructor(clock: Clock, file: StateFile | undefined) {
    this.#clock = clock;
    this.#file = file;
  }

  /** Returns the saved instances. A file that is missing or damaged has none. */
  async load(): Promise<readonly Instance[]> {
    try {
      const bytes = await this.#file?.read();
      this.#latest ??= bytes === undefined ? "[]" : new TextDecoder().decode(bytes);
      const saved = decodeSaved(this.#latest) ?? [];
      return saved.map((one) => ({
        ...one,
        weight: Math.max(1, one.weight),
        tags: one.tags ?? [],
      }));
    } catch {
      return [];
    }
  }

  /** Saves the instances in the background, if they have changed. A slow disk skips lists. */
  async save(instances: readonly Instance[]): Promise<void> {
    const file = this.#file;
    if (file === undefined) return;
    const texts = await mapInPortions(this.#clock, instances, (one) => JSON.stringify(one));
    // A prepared query shuffles its result each time.
    const json = `[${texts.toSorted().join(",")}]`;
    if (json === this.#latest) return;
    this.#latest = json;
    void file.save(() => Buffer.from(json));
  }

  /** Waits for the last write. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#file?.[Symbol.asyncDispose]();
  }
}
