/**
 * Limits the time for which a holder uses its lock without a confirmation, on its own clock. An
 * agent that does not respond reports no error, while the servers give the lock to the next
 * session.
 *
 *     renewal sent ─ LEASE_MS ─▶ SIGTERM ─ GRACE_MS ─▶ SIGKILL ─ 1 s ─▶ another holder can start
 */
import { every, type Clock } from "../../platform/index.ts";
import type { KeySession } from "./session.ts";

/**
 * How long a holder uses its lock without a confirmation. It is longer than the election of a
 * leader.
 */
export const LEASE_MS = 14_000;
/** Time between SIGTERM and SIGKILL. */
export const GRACE_MS = 5000;
/**
 * The time after the servers have renewed the session in which no other session may get its lock.
 */
export const EXCLUSIVE_MS = LEASE_MS + GRACE_MS + 1000;
const RENEWAL_INTERVAL_MS = 2000;

export interface Lease extends Disposable {
  /** A signal that is aborted `LEASE_MS` after the last confirmed renewal was sent. */
  readonly expired: AbortSignal;
}

/**
 * Renews the session until disposed. Resolves after the first confirmed renewal, or with an expired
 * lease.
 */
export function startLease(session: KeySession, clock: Clock): Promise<Lease> {
  return new Promise((resolve) => {
    const expired = new AbortController();
    const stopped = new AbortController();
    const stop = (): void => {
      stopped.abort();
      deadline[Symbol.dispose]();
      renewals[Symbol.dispose]();
    };
    const lease = { expired: expired.signal, [Symbol.dispose]: stop };
    const expire = (): void => {
      stop();
      expired.abort();
      resolve(lease);
    };
    let confirmedAt = clock.now();
    let deadline = clock.after(LEASE_MS, expire);
    const renew = async (): Promise<void> => {
      const sentAt = clock.now();
      const outcome = await session.renew(stopped.signal);
      if (outcome !== "renewed" || stopped.signal.aborted || sentAt < confirmedAt) return;
      confirmedAt = sentAt;
      deadline[Symbol.dispose]();
      deadline = clock.after(Math.max(0, sentAt + LEASE_MS - clock.now()), expire);
      resolve(lease);
    };
    // A renewal does not wait for the previous one, which may be on its way to a failed leader.
    const renewals = every(clock, RENEWAL_INTERVAL_MS, () => void renew());
    void renew();
  });
}
