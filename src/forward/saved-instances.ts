/** Keeps the latest instances of an upstream, for a start while the agent or servers are down. */
import { bool, int, jsonDecoder, list, struct, text } from "../model/index.ts";
import { SerialQueue } from "../platform/index.ts";
import { keyOf, type Instance } from "./instance.ts";

/** A file that outlasts the process. Its functions never reject. */
export interface StateFile {
  read(): Promise<string | undefined>;
  write(text: string): Promise<void>;
}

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
  readonly #file: StateFile | undefined;
  readonly #writes = new SerialQueue();
  #latest = "[]";
  #isQueued = false;

  /** @param file undefined saves nothing */
  constructor(file: StateFile | undefined) {
    this.#file = file;
  }

  /** Returns the saved instances. A file that is missing or damaged has none. */
  async load(): Promise<readonly Instance[]> {
    this.#latest = (await this.#file?.read()) ?? "[]";
    try {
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
  save(instances: readonly Instance[]): void {
    const file = this.#file;
    if (file === undefined) return;
    // A prepared query shuffles its result each time.
    const json = JSON.stringify(instances.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)));
    if (json === this.#latest) return;
    this.#latest = json;

    if (this.#isQueued) return;
    this.#isQueued = true;
    void this.#writes.run(() => {
      this.#isQueued = false;
      return file.write(this.#latest);
    });
  }

  /** Waits for the last write. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#writes.run(() => Promise.resolve());
  }
}
