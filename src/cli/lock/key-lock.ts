/**
 * A lock with one holder: the key `<prefix>/.lock`, acquired by the holder's session. A constant in
 * the key's flags distinguishes locks from other keys (Consul docs: "Application Leader
 * Elections").
 */
import { refused, RollcallError } from "../../errors/index.ts";
import type { DirEntry } from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import { deleteKeys, putKey, readKey } from "../api/kv-api.ts";
import { prefixMessage, type DistributedLock, type LockOptions } from "./distributed-lock.ts";
import { EXCLUSIVE_MS } from "./lease.ts";

const LOCK_FLAGS = 3304740253564472344n;
/** The pause before the next attempt while a lock-delay prevents the acquisition of a free lock. */
const LOCK_DELAY_RETRY_MS = 5000;
const UNKNOWN_RETRY_MS = 250;

/**
 * Returns "unknown" if a server has failed while the request waited for the lock.
 *
 * @throws all other errors
 */
function asUnknown(error: unknown): "unknown" {
  if (error instanceof RollcallError && error.meaning.mayHaveTakenEffect) return "unknown";
  throw error;
}

export function createKeyLock({ api, clock, prefix, nextWaitMs }: LockOptions): DistributedLock {
  const key = `${prefix}/.lock`;
  const holderOf = (entry: DirEntry | undefined): string => {
    if (entry !== undefined && entry.Flags !== LOCK_FLAGS) {
      throw refused("Existing key does not match lock use");
    }
    return entry?.Session ?? "";
  };
  return {
    announcement: `Setting up lock at path: ${key}`,
    session: { LockDelay: `${EXCLUSIVE_MS / 1000}s` },

    async acquire(session, signal) {
      let lastIndex = 0n;
      for (;;) {
        const waitMs = nextWaitMs();
        if (waitMs === undefined || signal.aborted) return undefined;

        const found = await prefixMessage(
          "failed to read lock",
          readKey(api, key, { lastIndex, waitMs, signal }),
        );
        const holder = holderOf(found.entry);
        lastIndex = found.index;
        if (holder === session) return { lastIndex, fence: found.entry?.ModifyIndex };

        const startedAt = clock.now();
        const write = { acquire: session, flags: LOCK_FLAGS, waitMs, signal };
        const acquiring = putKey(api, key, new Uint8Array(), write);
        const outcome = await prefixMessage("failed to acquire lock", acquiring.catch(asUnknown));
        if (outcome === "unknown") {
          lastIndex = 0n;
          await pause(clock, UNKNOWN_RETRY_MS, signal);
          continue;
        }
        if (outcome) {
          const { entry } = await readKey(api, key, { signal });
          return {
            lastIndex: 0n,
            fence: entry?.Session === session ? entry.ModifyIndex : undefined,
          };
        }

        if (clock.now() - startedAt >= waitMs) {
          lastIndex = 0n;
          continue;
        }
        // The request has returned early without the lock: Consul servers do not wait for a lock,
        // and the election of another leader ends the wait. Read the key to find its holder.
        const now = await prefixMessage("failed to read lock", readKey(api, key, { signal }));
        lastIndex = now.index;
        if (holderOf(now.entry) === "") {
          lastIndex = 0n;
          await pause(clock, LOCK_DELAY_RETRY_MS, signal);
        }
      }
    },

    async waitForChange(session, lastIndex, signal) {
      const { entry, index } = await readKey(api, key, { lastIndex, signal, consistent: true });
      return { isHeld: entry?.Session === session, lastIndex: index };
    },

    async release(session) {
      await putKey(api, key, new Uint8Array(), { release: session, flags: LOCK_FLAGS });
    },

    async removeUnused() {
      const { entry } = await readKey(api, key);
      if (entry === undefined) return true;
      if (holderOf(entry) !== "") return false;
      return deleteKeys(api, key, { cas: BigInt(entry.ModifyIndex) });
    },
  };
}
