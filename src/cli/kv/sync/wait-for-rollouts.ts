/**
 * `rollcall kv sync -wait`: follows the rollouts of the synced keys. It polls, because the state of
 * each rollout is spread over keys and the catalog, and one sync can start many rollouts.
 */
import { RollcallError } from "../../../errors/index.ts";
import type { DirEntry } from "../../../model/index.ts";
import { deadlineSignal, pause } from "../../../platform/index.ts";
import {
  listInstances,
  revisionOf,
  rolloutOf,
  unfilteredVersionOf,
  type Folder,
  type Rollout,
} from "../../../status/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import { Failure, type CommandContext } from "../../base/command.ts";
import { overlaps, RolloutReader, type RolloutTarget } from "../rollout-reader.ts";
import {
  CannotFollow,
  findTargets,
  READ_TIMEOUT_MS,
  readInTime,
  refuseHiddenKeys,
  refuseHiddenService,
} from "./rollout-targets.ts";
import { reportUnusedKeys } from "./unused-keys.ts";
import { inline } from "../../output/lines.ts";

const DEFAULT_TIMEOUT_MS = 600_000;
const POLL_INTERVAL_MS = 1000;
/** Matches the errors that a retry won't fix, such as a deleted token. */
const PERMANENT_ERROR = /^Unexpected response code: 4(?!29)/;

/** The entries under the prefix of a sync, at a moment when they were equal to the files. */
export interface Synced extends Folder<DirEntry> {
  /** The keys that the sync has created or changed. */
  readonly writtenKeys: readonly string[];
}

/** Tells a user who has not passed `-wait` that the apps have yet to accept the change. */
export async function announceRollouts(
  { platform, stdout }: CommandContext,
  api: ApiClient,
  { prefix }: Synced,
): Promise<void> {
  using deadline = deadlineSignal(platform.clock, READ_TIMEOUT_MS);
  const reader = new RolloutReader(api, { signal: deadline.signal, consistent: false });
  // The sync has succeeded, so a failed lookup only costs the hint.
  if ((await reader.findServices(prefix).catch(() => [])).length === 0) return;
  stdout(
    "The rollout has only just started, and apps can still reject it. To follow it, add -wait.\n",
  );
}

/**
 * Prints progress until all instances that read the synced keys are healthy with them.
 *
 * @returns the exit code
 * @throws {Failure} after a rejection or a later change, if there is no progress for the time
 *   limit, or if it sees no instance
 */
export async function waitForRollouts(
  context: CommandContext,
  api: ApiClient,
  synced: Synced,
): Promise<number> {
  const { flags, platform } = context;
  const timeoutMs = flags.durationMs("timeout") || DEFAULT_TIMEOUT_MS;
  const wait = new RolloutWait(context, api, synced);

  while (!wait.isComplete) {
    using deadline = deadlineSignal(platform.clock, timeoutMs, { countsPauses: true });
    const { appliedCount } = wait;
    while (!wait.isComplete && wait.appliedCount === appliedCount) {
      if (deadline.signal.aborted) {
        throw failure(`Timed out after ${timeoutMs / 1000}s without progress. ${wait.describe()}`);
      }
      await wait.poll(deadline.signal);
      if (!wait.isComplete) await pause(platform.clock, POLL_INTERVAL_MS, deadline.signal);
    }
  }
  return reportUnusedKeys(context, synced.writtenKeys, wait.rollouts);
}

/** The last known state of one rollout. */
interface Followed extends RolloutTarget {
  /** The last printed line. */
  line: string;
  notes: Rollout["notes"];
  /** The most instances that have had the settings at once, so that flapping is no progress. */
  appliedCount: number;
  isDone: boolean;
  /** Whether the rollout has been done at any time. */
  wasDone: boolean;
}

class RolloutWait {
  readonly #context: CommandContext;
  readonly #api: ApiClient;
  readonly #synced: Synced;
  /** It is empty until the rollouts are found. */
  rollouts: readonly Followed[] = [];
  #lastError = "";

  constructor(context: CommandContext, api: ApiClient, synced: Synced) {
    this.#context = context;
    this.#api = api;
    this.#synced = synced;
  }

  get isComplete(): boolean {
    return this.rollouts.length > 0 && this.rollouts.every(({ isDone }) => isDone);
  }

  get appliedCount(): number {
    return this.rollouts.reduce((sum, { appliedCount }) => sum + appliedCount, 0);
  }

  /** Reads each rollout once. A finished one can still fail while the others proceed. */
  async poll(signal: AbortSignal): Promise<void> {
    try {
      if (this.rollouts.length === 0) this.rollouts = await this.#findRollouts(signal);
      for (const followed of this.rollouts) {
        this.#update(followed, await this.#read(signal, (r) => this.#readRollout(r, followed)));
      }
      this.#lastError = "";
    } catch (error) {
      if (error instanceof CannotFollow) throw failure(error.message);
      if (!(error instanceof RollcallError)) throw error;
      if (!signal.aborted) this.#noteError(error);
    }
  }

  /** Returns what the wait is still waiting for. */
  describe(): string {
    const lines = this.rollouts.filter(({ isDone }) => !isDone).map(({ line }) => line);
    return [...lines, this.#lastError].filter(Boolean).join(". ") || "The agent has not responded";
  }

  async #findRollouts(signal: AbortSignal): Promise<readonly Followed[]> {
    const targets = await findTargets((read) => this.#read(signal, read), this.#synced.prefix);
    const initial = { line: "", notes: [], appliedCount: 0, isDone: false, wasDone: false };
    return targets.map((one) => ({ ...one, ...initial }));
  }

  async #readRollout(reader: RolloutReader, target: RolloutTarget): Promise<Rollout> {
    const { prefixes, service } = target;
    const folders = (await reader.readFolders(prefixes)) ?? refuseHiddenKeys(target);
    for (const folder of folders) this.#requireUnchanged(service, folder);

    const records = (await reader.readInstances(service)) ?? refuseHiddenService(service);
    return rolloutOf(prefixes, records, revisionOf(folders));
  }

  /** Only the keys that both the sync and the app cover can supersede the sync. */
  #requireUnchanged(service: string, { prefix, entries }: Folder<DirEntry>): void {
    const synced = this.#synced;
    if (!overlaps(prefix, synced.prefix)) return;

    const shared = prefix.startsWith(synced.prefix) ? prefix : synced.prefix;
    if (versionUnder(shared, entries) === versionUnder(shared, synced.entries)) return;
    const cause = `another client changed the keys under ${shared}`;
    throw new Failure(inline(`Error! ${service}: superseded, because ${cause}.`));
  }

  /** @throws {Failure} if the settings are rejected */
  #update(followed: Followed, { state, text, notes, instances }: Rollout): void {
    if (state === "rejected") {
      const advice = "Sync a fix, undo the change, or add -retry if the cause was elsewhere.";
      throw failure(`${followed.service}: ${text}`, advice);
    }

    const present = instances.filter(({ isAbsent }) => !isAbsent);
    const failing = state === "applied" ? present.filter(({ isFailing }) => isFailing) : [];
    const remark =
      failing.length > 0 ? `, but the check is failing for ${listInstances(failing)}` : "";
    const line = `${followed.service}: ${text}${remark}`;
    if (line !== followed.line) this.#context.stdout(`${inline(line)}\n`);

    const currentCount = present.filter(({ isCurrent }) => isCurrent).length;
    followed.line = line;
    if (instances.length > 0) followed.notes = notes;
    followed.appliedCount = Math.max(followed.appliedCount, currentCount);

    // A job that has applied the settings and ended leaves nothing to wait for.
    const hasEnded = followed.wasDone && instances.length === 0;
    followed.isDone = hasEnded || (state === "applied" && failing.length === 0);
    followed.wasDone ||= followed.isDone;
  }

  #read<T>(signal: AbortSignal, read: (reader: RolloutReader) => Promise<T>): Promise<T> {
    return readInTime(this.#context, this.#api, read, signal);
  }

  #noteError({ code, message }: RollcallError): void {
    const text = `Cannot read the rollout: ${code === "request/aborted" ? "no response" : message}`;
    if (PERMANENT_ERROR.test(message)) throw failure(text);
    if (text !== this.#lastError) this.#context.stderr(`${inline(text)}. Retrying.\n`);
    this.#lastError = text;
  }
}

const versionUnder = (prefix: string, entries: readonly DirEntry[]): string =>
  unfilteredVersionOf([{ prefix, entries: entries.filter(({ Key }) => Key.startsWith(prefix)) }]);

const failure = (problem: string, advice = ""): Failure =>
  new Failure(
    `Error! ${inline(problem)}.\nThe keys still hold the synced values. ${advice}`.trimEnd(),
  );
