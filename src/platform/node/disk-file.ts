/** An open file. Reads and writes are complete, and after a failed sync all later ones fail. */
import type { Stats } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { diskError, errnoOf } from "../go-errors.ts";
import type { DiskFile } from "../platform.ts";

interface FileOptions {
  readonly path: string;
  /** Whether the handle has the flag O_DSYNC. */
  readonly hasDurableWrites: boolean;
}

export class NodeDiskFile implements DiskFile {
  readonly #handle: FileHandle;
  readonly #path: string;
  readonly #hasDurableWrites: boolean;
  readonly #isPipe: boolean;
  #sizeBytes: number;
  /**
   * Whether `sync` has work. An earlier process can have left writes in the cache of the kernel.
   */
  #needsSync = true;
  #syncFailure: Error | undefined;
  #closed: Promise<void> | undefined;

  private constructor(handle: FileHandle, options: FileOptions, stats: Stats) {
    this.#handle = handle;
    this.#path = options.path;
    this.#hasDurableWrites = options.hasDurableWrites;
    this.#isPipe = stats.isFIFO();
    this.#sizeBytes = this.#isPipe ? 0 : stats.size;
  }

  /** Wraps an open file, and takes ownership of `handle`. */
  static async from(handle: FileHandle, options: FileOptions): Promise<NodeDiskFile> {
    try {
      return new NodeDiskFile(handle, options, await handle.stat());
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  async read(offset: number, count: number, spare?: ArrayBufferLike): Promise<Uint8Array> {
    const length = this.#isPipe ? count : Math.max(0, Math.min(count, this.#sizeBytes - offset));
    const fits = spare !== undefined && spare.byteLength >= length;
    const bytes = fits ? new Uint8Array(spare, 0, length) : new Uint8Array(length);
    let done = 0;
    while (done < length) {
      const { bytesRead } = await this.#attempt("read", () =>
        this.#handle.read(bytes, done, length - done, this.#isPipe ? null : offset + done),
      );
      if (bytesRead === 0) break;
      done += bytesRead;
    }
    return bytes.subarray(0, done);
  }

  async write(offset: number, bytes: Uint8Array): Promise<void> {
    try {
      for (let done = 0; done < bytes.byteLength;) {
        const rest = bytes.byteLength - done;
        done += (await this.#handle.write(bytes, done, rest, offset + done)).bytesWritten;
        this.#sizeBytes = Math.max(this.#sizeBytes, offset + done);
      }
    } catch (error) {
      this.#needsSync = true;
      // With durable writes, EIO also counts as a failed sync, because the kernel reports that
      // failure only once.
      if (this.#hasDurableWrites && errnoOf(error) === "EIO") {
        this.#syncFailure ??= diskError("sync", this.#path, error);
      }
      throw diskError("write", this.#path, error);
    }
  }

  async truncate(sizeBytes: number): Promise<void> {
    await this.#attempt("truncate", () => this.#handle.truncate(sizeBytes));
    this.#sizeBytes = sizeBytes;
    this.#needsSync = true;
  }

  async sync(): Promise<void> {
    if (this.#syncFailure !== undefined) throw this.#syncFailure;
    if (!this.#needsSync) return;
    try {
      await this.#handle.datasync();
      this.#needsSync = !this.#hasDurableWrites;
    } catch (error) {
      this.#syncFailure = diskError("sync", this.#path, error);
      throw this.#syncFailure;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#closed ??= this.#handle.close();
    return this.#closed;
  }

  async #attempt<T>(operation: string, act: () => Promise<T>): Promise<T> {
    try {
      return await act();
    } catch (error) {
      throw diskError(operation, this.#path, error);
    }
  }
}
