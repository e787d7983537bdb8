/**
 * Tar files in the ustar format (POSIX.1-1988). Each file has a header of one block, then its
 * bytes, padded with zeros to whole blocks. Two blocks of zeros end the archive.
 */
import { buffer } from "node:stream/consumers";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { createTarDecoder, createTarPacker, type TarPackController } from "modern-tar";
import { refused, type RollcallError } from "../../errors/index.ts";

export const BLOCK_BYTES = 512;
/** The largest size that fits into a header. A larger file would need an extended header. */
const SIZE_MAX = 0o77777777777;

export interface TarFile {
  readonly name: string;
  readonly sizeBytes: number;
}
export interface TarFileWithContent extends TarFile {
  readonly content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

export const tarFileOf = (name: string, bytes: Uint8Array): TarFileWithContent => ({
  name,
  sizeBytes: bytes.length,
  content: [bytes],
});

/**
 * Returns a tar of files with mode 0600, owned by root. Takes the next file only after the content
 * of the previous file has ended, and reads at most 8 MiB ahead of its own reader.
 *
 * @param modifiedMs the modification time of the files, in milliseconds since 1970
 */
export function writeTar(
  files: Iterable<TarFileWithContent>,
  modifiedMs: number,
): AsyncIterable<Uint8Array> {
  const { readable, controller } = createTarPacker();
  addFiles(controller, files, modifiedMs).catch((error: unknown) => controller.error(error));
  return readable;
}

async function addFiles(
  tar: TarPackController,
  files: Iterable<TarFileWithContent>,
  modifiedMs: number,
): Promise<void> {
  // oxlint-disable-next-line no-restricted-globals -- This converts a time, and reads no clock.
  const mtime = new Date(modifiedMs);
  for (const { name, sizeBytes, content } of files) {
    if (sizeBytes > SIZE_MAX) throw new RangeError(`too large for a tar: ${sizeBytes}`);
    const writer = tar.add({ name, size: sizeBytes, mode: 0o600, mtime }).getWriter();
    for await (const bytes of content) await writer.write(bytes);
    await writer.close();
  }
  tar.finalize();
}

const gzipInThread = promisify(gzip);

/**
 * Returns a gzipped tar.
 *
 * @param files the content of each file, by its name
 */
export async function packFiles(
  files: ReadonlyMap<string, Uint8Array>,
  nowMs: number,
): Promise<Uint8Array> {
  const tarFiles = [...files].map(([name, bytes]) => tarFileOf(name, bytes));
  return gzipInThread(await buffer(writeTar(tarFiles, nowMs)));
}

/**
 * Decodes the header of a regular file. Returns undefined for a block of zeros.
 *
 * An archive can come from anywhere. Given all of it, the library would parse any number of
 * extended headers of 8 MiB each, without reporting them. So it gets only this block, and an
 * extended header counts as invalid.
 *
 * @throws {RollcallError} `request/refused`
 */
export async function decodeTarHeader(block: Uint8Array): Promise<TarFile | undefined> {
  if (block.every((byte) => byte === 0)) return undefined;

  const { readable, writable } = createTarDecoder({ strict: true });
  const writer = writable.getWriter();
  // Closing always fails, because the archive is incomplete. A valid header is delivered before.
  const [entry] = await Promise.allSettled([
    readable.getReader().read(),
    writer.write(block),
    writer.close(),
  ]);
  const header = entry.status === "fulfilled" ? entry.value.value?.header : undefined;

  if (header === undefined || header.size > SIZE_MAX) throw invalidHeader();
  if (header.type !== "file") throw refused(`unexpected file "${header.name}" in snapshot`);
  return { name: header.name, sizeBytes: header.size };
}

export const invalidHeader = (): RollcallError =>
  refused("failed reading snapshot: archive/tar: invalid tar header");

/** Returns the number of zeros after a file. */
export const paddingBytes = (sizeBytes: number): number =>
  (BLOCK_BYTES - (sizeBytes % BLOCK_BYTES)) % BLOCK_BYTES;
