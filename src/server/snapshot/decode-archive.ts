/** Decodes the state in an archive while the archive is read. */
import { PassThrough } from "node:stream";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { LimitError } from "../../limits/index.ts";
import type { Clock } from "../../platform/index.ts";
import type { SnapshotMetaJson } from "../../raft/wire/index.ts";
import { readArchive, type StateSink } from "./archive.ts";

/**
 * Resolves once the checksums are verified and the state is decoded.
 *
 * @param copy also receives the state, up to the first invalid byte
 * @param clock if it is simulated, it stands still during the decompression
 * @throws {RollcallError} `request/refused` if the archive or its state is invalid; a `LimitError`
 *   of `decode`
 */
export async function decodeArchive<T>(
  archive: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  decode: (state: AsyncIterable<Uint8Array>) => Promise<T>,
  copy?: StateSink,
  clock?: Clock,
): Promise<{ readonly meta: SnapshotMetaJson; readonly content: T }> {
  const state = new StateDecoder(decode, copy);
  try {
    const meta = await readArchive(archive, state, clock);
    return { meta, content: await state.end() };
  } catch (error) {
    state.abort();
    throw error;
  }
}

/**
 * A sink that decodes the state as it arrives. After an invalid byte, it ignores the rest, so that
 * the archive's checksum is still verified.
 */
class StateDecoder<T> implements StateSink {
  readonly #copy: StateSink | undefined;
  readonly #bytes = new PassThrough();
  readonly #content: Promise<{ readonly value: T } | { readonly error: unknown }>;
  #isOver = false;

  constructor(decode: (state: AsyncIterable<Uint8Array>) => Promise<T>, copy?: StateSink) {
    this.#copy = copy;
    // Ignore the error of a write after the decoding has ended.
    this.#bytes.on("error", () => {});
    this.#content = decode(this.#bytes)
      .then((value) => ({ value }))
      .catch((error: unknown) => ({ error }))
      .finally(() => (this.#isOver = true));
  }

  async reserve(sizeBytes: number): Promise<void> {
    await this.#copy?.reserve?.(sizeBytes);
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.#isOver) return;
    await this.#copy?.write(bytes);
    if (this.#isOver || this.#bytes.write(bytes)) return;
    const drained = new Promise((resolve) => this.#bytes.once("drain", resolve));
    await Promise.race([drained, this.#content]);
  }

  async end(): Promise<T> {
    this.#bytes.end();
    const content = await this.#content;
    if ("value" in content) return content.value;
    if (content.error instanceof LimitError) throw content.error;
    const text = `failed to decode the snapshot's state: ${messageOf(content.error)}`;
    throw new RollcallError("request/refused", text, { cause: content.error });
  }

  abort(): void {
    this.#bytes.destroy();
  }
}
