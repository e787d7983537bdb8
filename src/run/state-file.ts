/**
 * What an instance saves on its own disk, so that it can start while the cluster is down, and knows
 * after a restart what happened before. The file holds the settings, so only its owner can read it.
 */
import { join } from "node:path";
import { messageOf } from "../errors/index.ts";
import { parseSecretFile, SerialQueue, waitAtMost, withChecksum } from "../platform/index.ts";
import { formatPrefixes } from "../status/index.ts";
import type { Crash } from "./crashes.ts";
import type { Origin } from "./rollout/origin.ts";
import type { Progress } from "./rollout/progress.ts";
import type { RunOptions } from "./run-options.ts";
import { Warning } from "./warning.ts";

/** A hung disk may delay the app by this much, and no more. */
const DISK_WAIT_MS = 2000;
const FORMAT = 1;

export interface SavedState {
  readonly progress: Progress;
  /** The recent crashes, oldest first. */
  readonly crashes: readonly Crash[];
  /** The cluster to which `progress` belongs, if that is known. */
  readonly origin?: Origin | undefined;
  /** The port of the last `StandIn`. */
  readonly standInPort?: number | undefined;
}

type Stored = SavedState & Readonly<{ format: number; prefixes: string }>;

/** No method throws: without its file, an instance still works, and warns once. */
export class StateFile {
  state: SavedState = { progress: {}, crashes: [] };
  readonly #options: RunOptions;
  readonly #writes = new SerialQueue();
  readonly #warning: Warning;
  #written = this.state;
  #saving = Promise.resolve();

  constructor(options: RunOptions) {
    this.#options = options;
    this.#warning = new Warning(options.log);
  }

  /** Reads the file. Settings from other prefixes are dropped. */
  async load(): Promise<void> {
    const { platform, prefixes, stateDirectory, log } = this.#options;
    if (stateDirectory === undefined) return;

    const path = this.#pathIn(stateDirectory);
    let bytes: Uint8Array | undefined;
    try {
      const reading = platform.disk.read(path).then((content) => void (bytes = content));
      await waitAtMost(platform.clock, DISK_WAIT_MS, reading);
      if (bytes === undefined) return;

      const stored = decode(bytes);
      const progress = stored.prefixes === formatPrefixes(prefixes) ? stored.progress : {};
      const { crashes, origin, standInPort } = stored;
      this.state = this.#written = { progress, crashes, origin, standInPort };
    } catch (error) {
      log(`Warning: ignoring ${path}: ${messageOf(error)}`);
    }
  }

  /** Changes the state. Resolves once the file has it, or after a short wait for the disk. */
  update(change: Partial<SavedState>): Promise<void> {
    const names = Object.keys(change) as (keyof SavedState)[];
    if (names.some((name) => change[name] !== this.state[name])) {
      this.state = { ...this.state, ...change };
      const writing = this.#writes.run(() => this.#write());
      this.#saving = waitAtMost(this.#options.platform.clock, DISK_WAIT_MS, writing);
    }
    return this.#saving;
  }

  async #write(): Promise<void> {
    const { platform, prefixes, stateDirectory } = this.#options;
    const { state } = this;
    if (state === this.#written || stateDirectory === undefined) return;

    try {
      const bytes = encode({ format: FORMAT, prefixes: formatPrefixes(prefixes), ...state });
      await platform.disk.makeDirectory(stateDirectory, { mode: 0o700 });
      await platform.disk.replace(this.#pathIn(stateDirectory), bytes, { mode: 0o600 });
      this.#written = state;
      this.#warning.clear("Saving the instance's state again");
    } catch (error) {
      if (this.#warning.isRaised) return;
      const effect = "so it can't start or roll back without the servers. Set -state-dir";
      this.#warning.raise(`cannot save the instance's state, ${effect}: ${messageOf(error)}`);
    }
  }

  #pathIn(directory: string): string {
    return join(directory, `run-${encodeURIComponent(this.#options.service.ID)}.json`);
  }
}

/** The only maps in the state are the `values` of settings. They become pairs with base64. */
const encode = (stored: Stored): Uint8Array =>
  withChecksum(
    JSON.stringify(stored, (_, value: unknown) =>
      value instanceof Map
        ? [...value].map(([name, bytes]) => [name, Buffer.from(bytes).toString("base64")])
        : value,
    ),
  );

/** @throws {Error} if the file is damaged, or from another version */
function decode(bytes: Uint8Array): Stored {
  const stored = parseSecretFile(bytes) as Stored | null;
  if (stored?.format !== FORMAT || !Array.isArray(stored.crashes)) {
    throw new Error("the file has an unknown format");
  }

  const { running, good, previous, target } = stored.progress;
  for (const settings of [running, good, previous, target?.settings]) {
    if (settings === undefined) continue;
    const pairs = [...(settings.values as Iterable<[string, unknown]>)];
    const values = pairs.map(
      ([name, text]) => [name, Buffer.from(String(text), "base64")] as const,
    );
    Object.assign(settings, { values: new Map(values) });
  }
  return stored;
}
