/**
 * Finds the services that have lost their last instance and are still looked up, for `rollcall
 * status`. The table of usage cannot tell, because it does not know when a service was lost.
 *
 * A snapshot has no trace of a loss, and lookups can move to another server at any time. So the
 * losses travel with the table of usage: into its file, and to the other servers.
 */
import { forEachInSteps, type Steps } from "../../collections/index.ts";
import type { LostService } from "../../model/index.ts";
import { SizedCache, type Clock } from "../../platform/index.ts";
import {
  foldCase,
  type CommandStamp,
  type PreparingObserver,
  type RecordChange,
  type ServiceRecord,
  type Store,
  type Tables,
} from "../state/index.ts";
import type { SavedLoss } from "./table-text.ts";

/** The time without lookups after which a service without instances counts as retired. */
const REMEMBERED_MS = 3_600_000;
/** The key in the `Meta` of `service-defaults` whose value "true" makes a loss no problem. */
const RETIRED = "retired";
/** The time for which one lookup shows that a program still needs the service. */
const LOOKUP_LASTS_MS = 60_000;
/**
 * The loss itself ends the blocking queries for the service. That end does not show that their
 * callers ask again, so lookups count only from this time after the loss on.
 */
const SETTLE_MS = 1000;
/** Beyond this number of losses, the oldest ones are dropped. */
const LOSSES_MAX = 8192;
/**
 * The length of a name that counts as one loss. A longer name counts as several, because no quota
 * covers deleted names, and a writer could otherwise fill the memory with them.
 */
const CHARS_PER_LOSS = 128;

interface Loss {
  readonly name: string;
  readonly lostAtWallMs: number;
  lookedUpAtWallMs: number;
}

export class LostServices implements PreparingObserver {
  readonly table = "services";
  readonly #clock: Clock;
  readonly #store: Store;
  /** The losses by the name of the service after `foldCase`, the oldest first. */
  readonly #losses = new SizedCache<Loss>(LOSSES_MAX);

  constructor(clock: Clock, store: Store) {
    this.#clock = clock;
    this.#store = store;
  }

  *prepare(
    tables: Tables,
    _index: number,
    changes: readonly RecordChange[],
    stamp?: CommandStamp,
  ): Steps<() => boolean> {
    const names: string[] = [];
    yield* forEachInSteps(changes, ({ table, previous, next }) => {
      if (table !== tables.services || previous === undefined) return;
      const name = (previous as ServiceRecord).Service.Service;
      const nextName = (next as ServiceRecord | undefined)?.Service.Service;
      if (name !== nextName && !this.#exists(name)) names.push(name);
    });

    return () => {
      // A restarted server applies old commands again, so the time of the command counts.
      if (names.length > 0) this.#addLosses(names, stamp?.wallMs ?? this.#clock.wallMs());
      return false;
    };
  }

  #addLosses(names: readonly string[], lostAtWallMs: number): void {
    for (const name of [...new Set(names)].slice(-LOSSES_MAX)) {
      this.#add({ name, lostAtWallMs, lookedUpAtWallMs: -Infinity });
    }
  }

  /** Keeps the latest loss of a name, with the latest lookup since then. */
  #add(added: Loss): void {
    const { name } = added;
    const known = this.#losses.peek(foldCase(name)) ?? added;
    const lostAtWallMs = Math.max(known.lostAtWallMs, added.lostAtWallMs);
    const latestMs = Math.max(known.lookedUpAtWallMs, added.lookedUpAtWallMs);
    const lookedUpAtWallMs = latestMs >= lostAtWallMs + SETTLE_MS ? latestMs : -Infinity;
    const loss = { name, lostAtWallMs, lookedUpAtWallMs };
    this.#losses.set(foldCase(name), loss, Math.ceil(name.length / CHARS_PER_LOSS));
  }

  /** Returns all losses, for `merge`. Call `list` first, which notes the waiting calls. */
  save(): SavedLoss[] {
    const nowMs = this.#clock.wallMs();
    return this.#losses.values().map(({ name, lostAtWallMs, lookedUpAtWallMs }) => {
      const idleMs = Math.max(0, Math.ceil(nowMs - lookedUpAtWallMs));
      return [name, lostAtWallMs, Number.isFinite(idleMs) ? idleMs : null];
    });
  }

  /** Adds the losses of an earlier run, or of another server. */
  merge(losses: readonly SavedLoss[]): void {
    const nowMs = this.#clock.wallMs();
    for (const [name, lostAtWallMs, idleMs] of losses) {
      this.#add({ name, lostAtWallMs, lookedUpAtWallMs: nowMs - (idleMs ?? Infinity) });
    }
  }

  /** Does nothing, because `list` compares each loss with the current state. */
  restored(): void {}

  /**
   * Returns the name as the catalog spelled it, if the service was lost. It is cheap enough for
   * every call.
   */
  find(name: string): string | undefined {
    return this.#losses.peek(foldCase(name))?.name;
  }

  noteLookup(name: string): void {
    const loss = this.#losses.peek(foldCase(name));
    const nowMs = this.#clock.wallMs();
    if (loss === undefined || nowMs < loss.lostAtWallMs + SETTLE_MS || this.#exists(name)) return;
    loss.lookedUpAtWallMs = nowMs;
  }

  /**
   * Returns the lost services that are still looked up, unless they are marked as retired.
   *
   * @param watchedNames returns the lost services for which calls wait right now
   */
  list(watchedNames: () => Iterable<string>): LostService[] {
    if (this.#losses.values().length === 0) return [];

    const nowMs = this.#clock.wallMs();
    const watched = new Set([...watchedNames()].map((name) => foldCase(name)));
    const isWatched = ({ name }: Loss): boolean => watched.has(foldCase(name));
    for (const name of watched) this.noteLookup(name);
    // A loss stays although its service exists, because a restarted server may not have applied
    // the loss again yet.
    for (const { name, lostAtWallMs, lookedUpAtWallMs } of this.#losses.values()) {
      const idleMs = nowMs - Math.max(lostAtWallMs, lookedUpAtWallMs);
      if (idleMs >= REMEMBERED_MS) this.#losses.delete(foldCase(name));
    }

    const isNeeded = (loss: Loss): boolean =>
      isWatched(loss) || nowMs - loss.lookedUpAtWallMs < LOOKUP_LASTS_MS;
    const losses = this.#losses
      .values()
      .filter(isNeeded)
      .filter(({ name }) => !this.#exists(name) && !this.#isMarkedAsRetired(name));
    return losses.map(({ name, lostAtWallMs }) => ({
      Name: name,
      SecondsAgo: Math.max(0, Math.floor((nowMs - lostAtWallMs) / 1000)),
    }));
  }

  #isMarkedAsRetired(name: string): boolean {
    const entry = this.#store.view().configEntries.find("service-defaults", name);
    return entry?.Meta?.[RETIRED] === "true";
  }

  #exists(name: string): boolean {
    return this.#store.view().serviceName(name) !== undefined;
  }
}
