/**
 * Finds the keys that `rollcall run` of version 2.0 kept in `.run/` folders. They hold copies of
 * old settings, which can be secrets, so `rollcall status` names them until they are deleted.
 *
 * Such a folder can be anywhere, so only a scan of all keys finds it. A scan runs in portions, and
 * the pause before the next one grows with the number of keys.
 */
import { forEachInSteps, runInPortions } from "../../collections/index.ts";
import { LEFTOVER_KEY, type ServerReport } from "../../model/index.ts";
import { waitAtMost, type Platform } from "../../platform/index.ts";
import type { Store } from "../state/index.ts";

const FOLDERS_MAX = 20;
/** A million keys are scanned about every 17 minutes, which takes well under 0.1 % of a core. */
const PAUSE_PER_KEY_MS = 1;

type Report = Pick<ServerReport, "LeftoverFolders" | "IsScanningKeys">;

interface Scan {
  /** One of the keys that each folder had, by the folder's name. */
  readonly keys: ReadonlyMap<string, string>;
  readonly nextAt: number;
}

export class LeftoverKeys {
  readonly #platform: Pick<Platform, "clock" | "scheduler">;
  readonly #store: Pick<Store, "tables" | "snapshot">;
  #last: Scan | undefined;
  #scanning: Promise<void> | undefined;

  constructor(
    platform: Pick<Platform, "clock" | "scheduler">,
    store: Pick<Store, "tables" | "snapshot">,
  ) {
    this.#platform = platform;
    this.#store = store;
  }

  /** Starts a scan if one is due, and waits for it for at most `waitMs`. */
  async report(waitMs: number): Promise<Report> {
    const { clock } = this.#platform;
    const { kv } = this.#store.tables;
    // The folder of a deleted key may have other keys, and folders beyond the limit may now fit.
    const known = [...(this.#last?.keys.values() ?? [])];
    if (known.some((key) => kv.get(key) === undefined)) this.#last = undefined;

    if (clock.now() >= (this.#last?.nextAt ?? -Infinity)) {
      this.#scanning ??= this.#scan().finally(() => (this.#scanning = undefined));
      await waitAtMost(clock, waitMs, this.#scanning);
    }
    const LeftoverFolders = [...(this.#last?.keys.keys() ?? [])];
    return { LeftoverFolders, IsScanningKeys: this.#last === undefined };
  }

  async #scan(): Promise<void> {
    const { clock, scheduler } = this.#platform;
    const { kv } = this.#store.snapshot();
    const keys = new Map<string, string>();
    const steps = forEachInSteps(kv.rows.entries(), ([key]) => {
      const at = key.search(LEFTOVER_KEY);
      if (at >= 0 && keys.size < FOLDERS_MAX) keys.set(`${key.slice(0, at)}/.run/`, key);
    });

    await runInPortions(steps, () => scheduler.yield("bulk", "leftover-keys"));
    this.#last = { keys, nextAt: clock.now() + kv.size * PAUSE_PER_KEY_MS };
  }
}
