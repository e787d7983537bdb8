/**
 * The memory and the processor time of a TLS handshake in progress. Many slow or new connections of
 * one client do not delay those of others.
 */
import type { MemoryBudget } from "../limits/index.ts";
import type { Job, Scheduler } from "../platform/index.ts";

/**
 * The memory that is reserved for one handshake: OpenSSL's buffers, with the largest messages that
 * `platform/node/handshake-reader.ts` accepts.
 */
const HANDSHAKE_BYTES = 50_000;

export interface Handshake extends Disposable {
  /**
   * Resolves when the handshake may use processor time, or was disposed. It takes 0.5 to 10 ms,
   * depending on the key exchange.
   */
  turn(): Promise<void>;
}

interface HandshakeOptions {
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
}

/** The number of handshakes in progress on all ports of a process, by client. */
const countsOf = new WeakMap<Scheduler, Map<string, number>>();

/**
 * Reserves the memory for a TLS handshake. Dispose the handshake when it is complete or has failed.
 *
 * @param client an IP address
 * @param abort called if there is no memory for the handshake, also before this function returns
 */
export function startHandshake(
  { scheduler, memory }: HandshakeOptions,
  client: string,
  abort: () => void,
): Handshake {
  const account = memory.open("requests", client, abort);
  if (!account.grow(HANDSHAKE_BYTES)) {
    account.exceeded();
    abort();
  }
  const counts = countsOf.get(scheduler) ?? new Map<string, number>();
  const othersCount = counts.get(client) ?? 0;
  countsOf.set(scheduler, counts.set(client, othersCount + 1));
  // A client's only handshake has a separate kind of job, so that it does not wait behind all the
  // clients that have many handshakes.
  const kind = othersCount === 0 ? "single handshakes" : "handshakes";
  let isDisposed = false;
  let start: Job | undefined;
  return {
    turn: () => new Promise((run) => scheduler.add((start = { kind, client, run }))),
    [Symbol.dispose](): void {
      if (isDisposed) return;
      isDisposed = true;
      account[Symbol.dispose]();
      const leftCount = (counts.get(client) ?? 1) - 1;
      if (leftCount === 0) counts.delete(client);
      else counts.set(client, leftCount);
      if (start === undefined) return;
      scheduler.delete(start);
      start.run();
    },
  };
}
