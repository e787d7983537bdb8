/** Logs the progress of an import, and keeps its garbage small. */
import type { Logger, Platform } from "../../platform/index.ts";
import type { WalEntry } from "../../raft/wal/index.ts";

const LOG_INTERVAL_MS = 5000;
/**
 * The amount of garbage after which a collection is forced. V8 would otherwise keep hundreds of
 * megabytes of used buffers. A collection is fast while the server has no state.
 */
const COLLECTION_INTERVAL_BYTES = 32 * 1024 * 1024;
/** An upper bound for the space that an entry needs in the log besides its bytes. */
const ENTRY_OVERHEAD_BYTES = 64;

export const sizeOfEntry = ({ bytes }: WalEntry): number => bytes.length + ENTRY_OVERHEAD_BYTES;

export class ImportProgress {
  readonly #platform: Pick<Platform, "clock" | "host">;
  readonly #logger: Logger;
  #loggedAtMs: number;
  #garbageBytes = 0;

  constructor(platform: Pick<Platform, "clock" | "host">, logger: Logger) {
    this.#platform = platform;
    this.#logger = logger;
    this.#loggedAtMs = platform.clock.now();
  }

  /** Logs the message, unless the previous one is recent. */
  report(message: string, fields: Readonly<Record<string, number>>): void {
    const nowMs = this.#platform.clock.now();
    if (nowMs - this.#loggedAtMs < LOG_INTERVAL_MS) return;
    this.#loggedAtMs = nowMs;
    this.#logger.info(message, fields);
  }

  reportEntry(message: string, entry: WalEntry): void {
    this.report(message, { index: entry.index });
    this.reportGarbage(sizeOfEntry(entry));
  }

  /**
   * Counts data that has become garbage, and forces a collection once there is enough.
   *
   * @param bytes approximate size of data that is no longer used
   */
  reportGarbage(bytes: number): void {
    this.#garbageBytes += bytes;
    if (this.#garbageBytes < COLLECTION_INTERVAL_BYTES) return;
    this.#garbageBytes = 0;
    this.#platform.host.collectGarbage();
  }
}
