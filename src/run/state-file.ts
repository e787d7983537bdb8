/**
 * What an instance saves on its own disk, so that it can start while the cluster is down, and knows
 * after a restart what happened before. The file holds the settings, so only its owner can read it.
 */
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../errors/index.ts";
import { parseSecretFile, SavedFile, waitAtMost, withChecksum } from "../platform/index.ts";
import { formatPrefixes } from "../status/index.ts";
import type { Crash } from "./crashes.ts";
import type { Origin } from "./rollout/origin.ts";
import type { Progress } from "./rollout/progress.ts";
import { UNKNOWN_REVISION } from "./rollout/rules.ts";
import type { RunOptions } from "./run-options.ts";

/** A hung disk may delay the app by this much, and no more. */
const DISK_WAIT_MS = 2000;
const FORMAT = 1;
const UNSAVED =
  "Warning: cannot save the instance's state, so it may not start without the servers. Free some space, or set -state-dir";

export interface SavedState {
  readonly progress: Progress;
  /** The recent crashes, oldest first. */
  readonly crashes: readonly Crash[];
  /** The cluster to which `progress` belongs, if that is known. */
  readonly origin?: Origin | undefined;
  /** It is set while an operator keeps the instance in maintenance. */
  readonly maintenance?: Readonly<{ reason: string; isLost: boolean }> | undefined;
}

type Stored = SavedState & Readonly<{ format: number; prefixes: string }>;

/** No method throws: without its file, an instance still works. */
export class StateFile implements AsyncDisposable {
  state: SavedState = { progress: {}, crashes: [] };
  /** Why the state can't be saved at present. */
  problem: string | undefined;
  readonly #options: RunOptions;
  readonly #path: string;
  readonly #file: SavedFile | undefined;
  #saving = Promise.resolve();

  constructor(options: RunOptions) {
    const { platform, service, stateDirectory, log } = options;
    this.#options = options;
    this.#path = join(stateDirectory ?? "", `run-${encodeURIComponent(service.ID)}.json`);
    if (stateDirectory === undefined) return;

    this.#file = new SavedFile(platform, this.#path, (problem) => {
      this.problem = problem;
      log(problem === undefined ? "Saving the instance's state again" : `${UNSAVED}: ${problem}`);
    });
  }

  /** Reads the file. Settings from other prefixes are dropped. */
  async load(): Promise<void> {
    const { prefixes, log } = this.#options;
    let bytes: Uint8Array | undefined;
    try {
      await this.#waitFor(this.#file?.read().then((content) => void (bytes = content)));
      if (bytes === undefined) return;

      const { format: _, prefixes: savedPrefixes, ...state } = decode(bytes);
      this.state = savedPrefixes === formatPrefixes(prefixes) ? state : { ...state, progress: {} };
    } catch (error) {
      log(`Warning: ignoring ${this.#path}: ${messageOf(error)}`);
    }
  }

  /** Changes the state. Resolves once the file has it, or after a short wait for the disk. */
  update(change: Partial<SavedState>): Promise<void> {
    const state = { ...this.state, ...change };
    if (isDeepStrictEqual(state, this.state)) return this.#saving;

    const isMinor = essenceOf(state) === essenceOf(this.state);
    const stored = { format: FORMAT, prefixes: formatPrefixes(this.#options.prefixes), ...state };
    this.state = state;
    this.#saving = this.#waitFor(this.#file?.save(() => encode(stored), { isMinor }));
    return this.#saving;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#waitFor(this.#file?.[Symbol.asyncDispose]());
  }

  #waitFor(work = Promise.resolve()): Promise<void> {
    return waitAtMost(this.#options.platform.clock, DISK_WAIT_MS, work);
  }
}

/** Returns the parts of a state that decide how the next wrapper starts its app. */
const essenceOf = ({ progress: { running, trial }, maintenance }: SavedState): string =>
  JSON.stringify([running?.version, trial?.hasPassed === false, maintenance?.reason]);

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
    const revision = settings.revision || UNKNOWN_REVISION;
    Object.assign(settings, { revision, values: new Map(values) });
  }
  return stored;
}
