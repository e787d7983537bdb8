/**
 * Limits the forwarded connections of a process to what its file descriptors allow. Without a free
 * descriptor, the process could not reach its agent or read its token, and Node would close new
 * connections without any message.
 */
import { RepeatLimit, type Logger, type Platform } from "../platform/index.ts";

/** The descriptors that remain for other uses, unless the process has fewer than twice as many. */
const RESERVED_FILES = 256;
/** A connection has one descriptor for its caller, and one for its instance. */
const FILES_PER_CONNECTION = 2;

export class ConnectionSlots {
  readonly #logger: Logger;
  readonly #repeats: RepeatLimit;
  readonly #openFilesMax: number;
  readonly #max: number;
  #count = 0;

  constructor({ host, clock }: Platform, logger: Logger) {
    this.#logger = logger;
    this.#repeats = new RepeatLimit(clock);
    this.#openFilesMax = host.processResources()?.openFilesMax ?? Infinity;
    const usable = Math.max(this.#openFilesMax - RESERVED_FILES, this.#openFilesMax / 2);
    this.#max = Math.floor(usable / FILES_PER_CONNECTION);
  }

  /** Takes a slot for a new connection. Returns false, and logs the reason, if none is free. */
  take(): boolean {
    if (this.#count < this.#max) {
      this.#count += 1;
      return true;
    }

    const admitted = this.#repeats.admit();
    if (admitted !== undefined) {
      this.#logger.error(
        "Out of file descriptors; closing new connections. Raise the open file limit (ulimit -n, or LimitNOFILE in systemd)",
        { connections: this.#count, limit: this.#openFilesMax, ...admitted },
      );
    }
    return false;
  }

  release(): void {
    this.#count -= 1;
  }
}
