/**
 * `rollcall kv sync -wait`: follows the rollouts of the synced keys. It polls, because the state of
 * each rollout is spread over keys and the catalog, and one sync can start many rollouts.
 */
import type { CheckServiceNode } from "@rollcall/client";
import { RollcallError } from "../../../errors/index.ts";
import type { DirEntry } from "../../../model/index.ts";
import { deadlineSignal, pause } from "../../../platform/index.ts";
import {
  isWrapperLost,
  listInstances,
  parseRunKey,
  rolloutKeysOf,
  rolloutOf,
  settingsOf,
  settingsPrefixesOf,
  type RolloutKeys,
  type RolloutTarget,
} from "../../../status/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import { Failure, type CommandContext } from "../../command.ts";
import { printable } from "../../history/difference.ts";
import { isSettingsPrefix, RolloutReader } from "../rollout-reader.ts";

const DEFAULT_TIMEOUT_MS = 600_000;
const POLL_INTERVAL_MS = 1000;
/** Longer than the 7 s for which an agent holds a request while the cluster has no leader. */
const READ_TIMEOUT_MS = 15_000;
/** Matches the errors that a retry won't fix, such as a deleted token. */
const PERMANENT_ERROR = /^Unexpected response code: 4(?!29)/;

/** The entries under the prefix of a sync, at a moment when they were equal to the files. */
export type Synced = Readonly<{ prefix: string; entries: readonly DirEntry[] }>;

/** Tells a user who has not passed `-wait` that the apps have yet to accept the change. */
export async function announceRollouts(
  { platform, stdout }: CommandContext,
  api: ApiClient,
  synced: Synced,
): Promise<void> {
  if (servicesInKeys(synced).length === 0) {
    using deadline = deadlineSignal(platform.clock, READ_TIMEOUT_MS);
    const reader = new RolloutReader(api, { signal: deadline.signal, consistent: false });
    // The sync has succeeded, so a failed lookup only costs the hint.
    if ((await reader.findServices(synced.prefix).catch(() => [])).length === 0) return;
  }
  stdout(
    "The rollout has only just started, and apps can still reject it. To follow it, add -wait.\n",
  );
}

/**
 * Prints progress until all instances that read the synced keys are healthy with them.
 *
 * @throws {Failure} after a rejection, a later change or the timeout, or if it sees no instance
 */
export async function waitForRollouts(
  context: CommandContext,
  api: ApiClient,
  synced: Synced,
): Promise<void> {
  const { flags, platform, stdout } = context;
  const timeoutMs = flags.durationMs("timeout") || DEFAULT_TIMEOUT_MS;
  using deadline = deadlineSignal(platform.clock, timeoutMs, { countsPauses: true });
  const wait = new RolloutWait(context, api, synced, deadline.signal);

  while (!(await wait.poll())) {
    await pause(platform.clock, POLL_INTERVAL_MS, deadline.signal);
    if (deadline.signal.aborted) {
      throw failure(`Timed out after ${timeoutMs / 1000}s. ${wait.describe()}`);
    }
  }
  stdout("Success! The rollout is complete.\n");
}

class RolloutWait {
  readonly #context: CommandContext;
  readonly #api: ApiClient;
  readonly #synced: Synced;
  readonly #signal: AbortSignal;
  /** The unfinished rollouts, each with its last printed line. Undefined until they are found. */
  #pending: Map<RolloutTarget, string> | undefined;
  #lastError = "";

  constructor(context: CommandContext, api: ApiClient, synced: Synced, signal: AbortSignal) {
    this.#context = context;
    this.#api = api;
    this.#synced = synced;
    this.#signal = signal;
  }

  /** Reads each unfinished rollout once, and returns whether all are complete. */
  async poll(): Promise<boolean> {
    try {
      this.#pending ??= new Map((await this.#findTargets()).map((target) => [target, ""]));
      for (const [target, printed] of this.#pending) {
        const { text, isDone } = await this.#readProgress(target);
        const line = `${target.service}: ${text}`;
        if (line !== printed) this.#print(line);
        if (isDone) this.#pending.delete(target);
        else this.#pending.set(target, line);
      }
      this.#lastError = "";
      return this.#pending.size === 0;
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      if (!this.#signal.aborted) this.#noteError(error);
      return false;
    }
  }

  /** Returns what the wait is still waiting for. */
  describe(): string {
    const lines = [...(this.#pending?.values() ?? []), this.#lastError];
    return lines.filter(Boolean).join(". ") || "The agent has not responded";
  }

  async #findTargets(): Promise<readonly RolloutTarget[]> {
    const { prefix: synced } = this.#synced;
    const listed = await this.#read((reader) => reader.findServices(synced));
    // The keys also reveal the services that the token may not see in the catalog.
    const services = new Set([...listed, ...servicesInKeys(this.#synced)]);

    const targets: RolloutTarget[] = [];
    for (const service of [...services].toSorted()) {
      const prefixes = settingsPrefixesOf(await this.#readInstances(service))
        .filter(isSettingsPrefix)
        .filter((prefix) => prefix.startsWith(synced) || synced.startsWith(prefix));
      if (prefixes.length === 0) this.#print(`${service}: skipped, no instance reads these keys`);
      targets.push(...prefixes.map((prefix) => ({ prefix, service })));
    }

    if (targets.length > 0) return targets;
    throw failure(
      `No visible instance reads "${synced}" through "rollcall run -config". If one is running, the token needs service:read on its service and node:read on all nodes`,
    );
  }

  async #readProgress(target: RolloutTarget): Promise<Progress> {
    const { prefix, service } = target;
    const entries = await this.#read((reader) => reader.readEntries(prefix));
    if (entries === undefined) {
      throw failure(`To follow ${service}, the token needs key:read on all keys under ${prefix}`);
    }

    // Only the keys that both the sync and the app cover can supersede the sync.
    const shared = prefix.startsWith(this.#synced.prefix) ? prefix : this.#synced.prefix;
    if (versionUnder(shared, entries) !== versionUnder(shared, this.#synced.entries)) {
      const cause = `another client changed the keys under ${shared}`;
      throw new Failure(printable(`Error! ${service}: superseded, because ${cause}.`));
    }
    return progressOf(target, await this.#readInstances(service), rolloutKeysOf(target, entries));
  }

  async #readInstances(service: string): Promise<readonly CheckServiceNode[]> {
    const records = await this.#read((reader) => reader.readInstances(service));
    if (records !== undefined) return records;
    throw failure(
      `To follow ${service}, the token needs service:read on ${service} and node:read on all nodes. If the service is retired, delete its .run/${service}/ keys`,
    );
  }

  async #read<T>(read: (reader: RolloutReader) => Promise<T>): Promise<T> {
    const { clock } = this.#context.platform;
    using deadline = deadlineSignal(clock, READ_TIMEOUT_MS, { signal: this.#signal });
    return await read(new RolloutReader(this.#api, { signal: deadline.signal, consistent: true }));
  }

  #noteError({ code, message }: RollcallError): void {
    const text = `Cannot read the rollout: ${code === "request/aborted" ? "no response" : message}`;
    if (PERMANENT_ERROR.test(message)) throw failure(text);
    if (text !== this.#lastError) this.#context.stderr(`${printable(text)}. Retrying.\n`);
    this.#lastError = text;
  }

  #print(line: string): void {
    this.#context.stdout(`${printable(line)}\n`);
  }
}

type Progress = Readonly<{ text: string; isDone: boolean }>;

/** @throws {Failure} if the settings are rejected */
function progressOf(
  { prefix, service }: RolloutTarget,
  records: readonly CheckServiceNode[],
  keys: RolloutKeys,
): Progress {
  // A dead machine stays in the catalog for days, and must not fail every sync until then.
  const running = records.filter((record) => !isWrapperLost(record));
  const { state, text, instances } = rolloutOf(prefix, running, keys);
  if (state === "rejected") throw failure(`${service}: ${text}`, "Sync a fix, or undo the change.");
  if (instances.length === 0) return { text: "no instance is running", isDone: false };
  if (state !== "applied") return { text, isDone: false };

  // During a turn, an instance still reports its previous version, which an undo makes current.
  const { turn } = keys;
  if (turn !== undefined && turn.Reason === undefined) {
    return { text: `${turn.Instance} on ${turn.Node} is finishing its turn`, isDone: false };
  }

  const failing = instances.filter(({ isFailing }) => isFailing);
  if (failing.length > 0) {
    return {
      text: `${text}, but the check is failing for ${listInstances(failing)}`,
      isDone: false,
    };
  }

  const lost = rolloutOf(prefix, records.filter(isWrapperLost), keys).instances;
  const note = lost.length === 0 ? "" : `, not counting ${listInstances(lost)} (down)`;
  return { text: text + note, isDone: true };
}

function versionUnder(prefix: string, entries: readonly DirEntry[]): string {
  const covered = entries.filter(({ Key }) => Key.startsWith(prefix));
  return settingsOf(prefix, covered).version;
}

const servicesInKeys = ({ entries }: Synced): readonly string[] =>
  entries.flatMap(({ Key }) => parseRunKey(Key)?.service ?? []);

const failure = (problem: string, advice = ""): Failure =>
  new Failure(
    `Error! ${printable(problem)}.\nThe keys still hold the synced values. ${advice}`.trimEnd(),
  );
