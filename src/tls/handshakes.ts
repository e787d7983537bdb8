/**
 * The memory and the processor time of a TLS handshake in progress. Many slow or new connections of one client do not delay those of
 * others.
 */
import type { MemoryBudget } from "../limits/index.ts";
import type { Job, Scheduler } from "../platform/index.ts";

/** OpenSSL's buffers, with the largest messages that `handshake-reader.ts` accepts. */
const HANDSHAKE_BYTES = 50_000;

export interface Handshake extends Disposable {
  /** Resolves when the handshake may use processor time, or was disposed. It takes 0.5 to 10 ms, depending on the key exchange. */
  turn(): Promise<void>;
}

interface HandshakeOptions {
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
}

/**
 * Dispose the handshake when it is complete or has failed.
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
  let start: Job | undefined;
  return {
    turn: () => new Promise((run) => scheduler.add((start = { kind: "handshakes", client, run }))),
    [Symbol.dispose](): void {
      account[Symbol.dispose]();
      if (start === undefined) return;
      scheduler.delete(start);
      start.run();
    },
  };
}
