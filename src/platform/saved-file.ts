/** A file from which a process starts again, and which must therefore never be outdated. */
import { dirname } from "node:path";
import { messageOf } from "../errors/index.ts";
import type { Platform } from "./platform.ts";
import { SerialQueue } from "./serial-queue.ts";
import { backoffMs } from "./timers.ts";

const RETRY_MAX_MS = 5000;

/**
 * Keeps a private file equal to the latest content. After a failed save, it discards the outdated
 * file, which needs no space, and retries until a save succeeds. Only `read` can reject.
 */
export class SavedFile implements AsyncDisposable {
  readonly #platform: Pick<Platform, "clock" | "disk">;
  readonly #path: string;
  readonly #onProblem: (problem: string | undefined) => void;
  readonly #writes = new SerialQueue();
  /** The content that the file still lacks. */
  #pending: Readonly<{ encode: () => Uint8Array; isMinor: boolean }> | undefined;
  #failureCount = 0;
  #retry: Disposable | undefined;
  #isDisposed = false;

  /** @param onProblem gets the error when saves begin to fail, and undefined once they work */
  constructor(
    platform: Pick<Platform, "clock" | "disk">,
    path: string,
    onProblem: (problem: string | undefined) => void,
  ) {
    this.#platform = platform;
    this.#path = path;
    this.#onProblem = onProblem;
  }

  /** Returns undefined if the file is missing, or was discarded. */
  async read(): Promise<Uint8Array | undefined> {
    const bytes = await this.#platform.disk.read(this.#path);
    return bytes?.length === 0 ? undefined : bytes;
  }

  /**
   * Resolves after the first attempt. A slow disk skips all but the latest content.
   *
   * @param options `isMinor` says that the earlier content is still better than no file
   */
  save(encode: () => Uint8Array, { isMinor = false } = {}): Promise<void> {
    this.#pending = { encode, isMinor: isMinor && (this.#pending?.isMinor ?? true) };
    return this.#flush();
  }

  /** Makes a last attempt at a save that has failed. */
  [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    return this.#flush();
  }

  #flush(): Promise<void> {
    return this.#writes.run(() => this.#write());
  }

  async #write(): Promise<void> {
    const { clock, disk } = this.#platform;
    const pending = this.#pending;
    this.#retry?.[Symbol.dispose]();
    if (pending === undefined) return;

    try {
      await disk.makeDirectory(dirname(this.#path), { mode: 0o700 });
      await disk.replace(this.#path, pending.encode(), { mode: 0o600 });
    } catch (error) {
      if (!pending.isMinor) await this.#discard().catch(() => {});
      this.#failureCount += 1;
      if (this.#failureCount === 1) this.#onProblem(messageOf(error));
      const delayMs = backoffMs(this.#failureCount, { maxMs: RETRY_MAX_MS });
      if (!this.#isDisposed) this.#retry = clock.after(delayMs, () => void this.#flush());
      return;
    }

    if (this.#pending === pending) this.#pending = undefined;
    if (this.#failureCount > 0) this.#onProblem(undefined);
    this.#failureCount = 0;
  }

  /** A file in a read-only directory can't be removed, but it can be emptied. */
  async #discard(): Promise<void> {
    const { disk } = this.#platform;
    await disk.remove(this.#path).catch(async () => {
      await using file = await disk.open(this.#path);
      await file.truncate(0);
      await file.sync();
    });
  }
}
