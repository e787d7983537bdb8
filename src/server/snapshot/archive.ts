/**
 * Snapshot archives, as `consul snapshot save` writes them: a gzipped tar with three files (Consul:
 * snapshot/archive.go). Error texts are Consul's.
 *
 *     meta.json    metadata of hashicorp/raft
 *     state.bin    the state, as encoded by the state store
 *     SHA256SUMS   `<hex>  <name>` of both
 */
import { createHash, type Hash } from "node:crypto";
import { pipeline, Readable } from "node:stream";
import { createGunzip, createGzip, type ZlibOptions } from "node:zlib";
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import { AGE_MAGIC, convertOnThreads, type Clock } from "../../platform/index.ts";
import type { SnapshotMetaJson } from "../../raft/wire/index.ts";
import { ByteSource } from "./byte-source.ts";
import {
  BLOCK_BYTES,
  decodeTarHeader,
  invalidHeader,
  paddingBytes,
  tarFileOf,
  writeTar,
  type TarFile,
  type TarFileWithContent,
} from "./tar.ts";

const META = "meta.json";
const STATE = "state.bin";
const SUMS = "SHA256SUMS";
/**
 * The size of the parts in which an archive is compressed and decompressed. It is far above Node's
 * default of 16 KB, because each part waits for the thread pool twice: for zlib, and to be written.
 */
const PART_BYTES = 256 * 1024;

export interface ArchiveContent {
  readonly meta: SnapshotMetaJson;
  /** The encoded state, which must have exactly `meta.Size` bytes. */
  readonly state: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** Modification time of the files, in milliseconds since 1970. */
  readonly nowMs: number;
}

/**
 * Yields the bytes of an archive, while it compresses the state.
 *
 * @throws {Error} if the length of the state differs from `meta.Size`
 */
export async function* writeArchive(content: ArchiveContent): AsyncGenerator<Uint8Array, void> {
  // `pipeline` forwards an error of any stage to the last one, which throws it here.
  const zipped = pipeline(
    Readable.from(writeTar(filesOf(content), content.nowMs)),
    createGzip({ chunkSize: PART_BYTES }),
    () => {},
  );
  for await (const bytes of zipped) yield bytes as Uint8Array;
}

/** Yields the three files. The state must have been read before the last file is taken. */
function* filesOf({ meta, state }: ArchiveContent): Generator<TarFileWithContent> {
  const encodedMeta = encodeMeta(meta);
  yield tarFileOf(META, encodedMeta);

  const stateHash = createHash("sha256");
  yield { name: STATE, sizeBytes: meta.Size, content: hashState(state, meta.Size, stateHash) };

  const sums = [
    `${createHash("sha256").update(encodedMeta).digest("hex")}  ${META}\n`,
    `${stateHash.digest("hex")}  ${STATE}\n`,
  ];
  yield tarFileOf(SUMS, Buffer.from(sums.join("")));
}

/** Yields the state, adds it to `hash`, and checks its length. */
async function* hashState(
  state: ArchiveContent["state"],
  expectedBytes: number,
  hash: Hash,
): AsyncGenerator<Uint8Array> {
  let sizeBytes = 0;
  for await (const bytes of state) {
    hash.update(bytes);
    sizeBytes += bytes.length;
    yield bytes;
  }
  if (sizeBytes !== expectedBytes) {
    throw new Error(`the state has ${sizeBytes} bytes, expected ${expectedBytes}`);
  }
}

/** The size limit for each file of an archive other than the state. */
const SMALL_FILE_BYTES_MAX = 1_048_576;

/** Receives the state, whose checksum is verified only when `readArchive` resolves. */
export interface StateSink {
  /**
   * Called before the first write with the promised size. May throw if there is not enough space.
   */
  reserve?(sizeBytes: number): Promise<void>;
  write(bytes: Uint8Array): Promise<void>;
}

/**
 * Reads and verifies an archive, passes its state to a sink, and returns its metadata.
 *
 * @throws {RollcallError} `request/refused` for an invalid archive. Errors of the archive's source
 *   and the sink pass through.
 */
export async function readArchive(
  archive: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  state: StateSink,
  clock?: Clock,
): Promise<SnapshotMetaJson> {
  const tar = new ByteSource(convertOnThreads(clock, archive, decompress));
  try {
    const meta = await readTar(tar, state);
    if ((await tar.readPart()) !== undefined) throw refused("unread uncompressed bytes remain");
    return meta;
  } catch (error) {
    if (!(error instanceof RollcallError) || error.message.startsWith(DECOMPRESS_ERROR)) {
      throw error;
    }
    throw refused(`failed to read snapshot file: ${error.message}`);
  } finally {
    await tar.close();
  }
}

const GZIP_HEADER_BYTES = 10;
const DECOMPRESS_ERROR = "failed to decompress snapshot: ";
const ENCRYPTED_ADVICE = 'Use "rollcall backup", or decrypt it with "age -d -i backup-key.txt"';

async function* decompress(
  archive: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  let sourceFailure: { readonly error: unknown } | undefined;
  const guarded = async function* (): AsyncGenerator<Uint8Array> {
    try {
      for await (const bytes of archive) yield bytes;
    } catch (error) {
      sourceFailure = { error };
      throw error;
    }
  };
  // Go reports a truncated header before an invalid one.
  const source = new ByteSource(guarded());
  const head = await source.readUpTo(GZIP_HEADER_BYTES);
  if (head.length < GZIP_HEADER_BYTES) {
    throw refused(DECOMPRESS_ERROR + (head.length === 0 ? "EOF" : "unexpected EOF"));
  }
  if (AGE_MAGIC.startsWith(Buffer.from(head).toString("latin1"))) {
    await source.close();
    throw refused(`${DECOMPRESS_ERROR}it is an encrypted backup. ${ENCRYPTED_ADVICE}`);
  }
  const bytes = pipeline(
    Readable.from(source.readRest(head), { objectMode: false }),
    // `writableHighWaterMark: 1` keeps zlib from queuing input, so it gets the last bytes and the
    // end of the stream separately. The output of those bytes then precedes the error of a
    // truncated archive.
    createGunzip({ chunkSize: PART_BYTES, writableHighWaterMark: 1 } as ZlibOptions),
    () => {},
  );
  try {
    for await (const part of bytes) yield part as Uint8Array;
  } catch (error) {
    if (sourceFailure !== undefined) throw sourceFailure.error;
    const text = zlibErrorText(error);
    throw refused(text === BAD_HEADER ? `${DECOMPRESS_ERROR}${text}` : `${READ_ERROR}${text}`);
  }
}

const BAD_HEADER = "gzip: invalid header";

/** Returns Go's text for an error of zlib. */
function zlibErrorText(error: unknown): string {
  switch ((error as { readonly code?: unknown }).code) {
    case "Z_BUF_ERROR":
      return "unexpected EOF";
    case "Z_DATA_ERROR":
      return messageOf(error) === "incorrect header check" ? BAD_HEADER : "flate: corrupt input";
    default:
      return messageOf(error);
  }
}

async function readTar(tar: ByteSource, state: StateSink): Promise<SnapshotMetaJson> {
  const hashes = new Map<string, Hash>();
  const small = new Map<string, Uint8Array>();
  let stateBytes = 0;

  for (;;) {
    const file = await nextFile(tar);
    if (file === undefined) break;
    const { name, sizeBytes } = file;
    if (![META, STATE, SUMS].includes(name) || hashes.has(name)) {
      throw refused(`unexpected file "${name}" in snapshot`);
    }
    const hash = createHash("sha256");
    hashes.set(name, hash);
    if (name === STATE) {
      stateBytes = sizeBytes;
      await state.reserve?.(sizeBytes);
    } else if (sizeBytes > SMALL_FILE_BYTES_MAX) throw refused(`the file "${name}" is too large`);

    const parts: Uint8Array[] = [];
    for (let left = sizeBytes; left > 0;) {
      const part = await readFilePart(name, tar.readSome(left));
      left -= part.length;
      hash.update(part);
      if (name === STATE) await state.write(part);
      else parts.push(part);
    }
    if (name !== STATE) small.set(name, Buffer.concat(parts));
    await tar.skip(paddingBytes(sizeBytes), TRUNCATED);
  }

  const sums = hashes.get(SUMS);
  hashes.delete(SUMS);
  if (sums === undefined) throw integrityError(`file missing for "${SUMS}"`);
  for (const name of [META, STATE]) {
    if (!hashes.has(name)) throw integrityError(`file missing for "${name}"`);
  }
  verifySums(Buffer.from(small.get(SUMS) ?? []).toString(), hashes);

  const meta = decodeMeta(small.get(META) ?? new Uint8Array());
  if (meta.Size !== stateBytes) {
    throw refused(`failed to write snapshot, size didn't match (${stateBytes} != ${meta.Size})`);
  }
  return meta;
}

const READ_ERROR = "failed reading snapshot: ";
const TRUNCATED = `${READ_ERROR}unexpected EOF`;
/**
 * The prefixes that Consul uses instead of `READ_ERROR` for an error within a file, by the name of
 * the file.
 */
const FILE_READ_ERRORS: Readonly<Record<string, string>> = {
  [META]: "failed to read snapshot metadata: ",
  [STATE]: "failed to read or write snapshot data: ",
  [SUMS]: "failed to read snapshot hashes: ",
};

/**
 * Returns the result of `reading`, and replaces `READ_ERROR` in its errors by the text for the
 * file.
 */
async function readFilePart(
  name: string,
  reading: Promise<Uint8Array | undefined>,
): Promise<Uint8Array> {
  try {
    const part = await reading;
    if (part !== undefined) return part;
    throw refused(TRUNCATED);
  } catch (error) {
    if (!(error instanceof RollcallError) || !error.message.startsWith(READ_ERROR)) throw error;
    throw refused(
      `${FILE_READ_ERRORS[name] ?? READ_ERROR}${error.message.slice(READ_ERROR.length)}`,
    );
  }
}

async function nextFile(tar: ByteSource): Promise<TarFile | undefined> {
  const block = await tar.readExactly(BLOCK_BYTES, TRUNCATED);
  const file = await decodeTarHeader(block);
  if (file !== undefined) return file;
  const second = await tar.readExactly(BLOCK_BYTES, TRUNCATED);
  if ((await decodeTarHeader(second)) === undefined) return undefined;
  throw invalidHeader();
}

const integrityError = (detail: string): RollcallError =>
  refused(`failed checking integrity of snapshot: ${detail}`);

function verifySums(list: string, hashes: ReadonlyMap<string, Hash>): void {
  const seen = new Set<string>();
  for (const line of list.split("\n")) {
    if (line === "") continue;
    const [, sum = "", name = ""] = /^([0-9a-f]{64}) {2}(\S+)$/i.exec(line) ?? [];
    if (name === "") throw integrityError("invalid line in SHA256SUMS");
    const hash = hashes.get(name);
    if (hash === undefined) throw integrityError(`list missing hash for "${name}"`);
    if (seen.has(name)) throw integrityError(`duplicate hash for "${name}"`);
    seen.add(name);
    if (hash.digest("hex") !== sum.toLowerCase()) {
      throw integrityError(`hash check failed for "${name}"`);
    }
  }
  for (const name of hashes.keys()) {
    if (!seen.has(name)) throw integrityError(`file missing for "${name}"`);
  }
}

function encodeMeta(meta: SnapshotMetaJson): Uint8Array {
  const { Version, ID, Index, Term, Peers, Configuration, ConfigurationIndex, Size } = meta;
  const Servers = Configuration.Servers.map(({ Suffrage, ID: id, Address }) => ({
    Suffrage,
    ID: id,
    Address,
  }));
  const ordered: SnapshotMetaJson = {
    Version,
    ID,
    Index,
    Term,
    Peers,
    Configuration: { Servers },
    ConfigurationIndex,
    Size,
  };
  return Buffer.from(`${JSON.stringify(ordered)}\n`);
}

/**
 * Parses the file `meta.json` of an archive.
 *
 * @throws {RollcallError} `request/refused`
 */
function decodeMeta(bytes: Uint8Array): SnapshotMetaJson {
  const decodeError = (detail: string): RollcallError =>
    refused(`failed to decode snapshot metadata: ${detail}`);
  let parsed: unknown;
  try {
    parsed = JSON.parse(Buffer.from(bytes).toString());
  } catch (error) {
    throw decodeError(messageOf(error));
  }
  if (!isMeta(parsed)) throw decodeError("a field is missing or has the wrong type");
  if (parsed.Version !== 1) throw decodeError(`unsupported snapshot version ${parsed.Version}`);
  if (parsed.Index > INDEX_MAX) throw decodeError(`implausible index ${parsed.Index}`);
  return parsed;
}

/**
 * The highest Raft index that a snapshot may have, because the log continues after the index of a
 * restored snapshot. A million writes per second need nine years to reach it.
 */
const INDEX_MAX = 2 ** 48;

type Unknown<T> = { readonly [K in keyof T]?: unknown };

function isMeta(value: unknown): value is SnapshotMetaJson {
  if (typeof value !== "object" || value === null) return false;
  const meta = value as Unknown<SnapshotMetaJson>;
  const counts = [meta.Version, meta.Index, meta.Term, meta.ConfigurationIndex, meta.Size];
  const texts = [meta.ID, meta.Peers];
  const { Servers } = (meta.Configuration ?? {}) as Unknown<SnapshotMetaJson["Configuration"]>;
  return (
    counts.every((count) => Number.isSafeInteger(count) && (count as number) >= 0) &&
    texts.every((text) => typeof text === "string") &&
    Array.isArray(Servers) &&
    Servers.every(isServer)
  );
}

function isServer(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const { Suffrage, ID, Address } = value as Unknown<
    SnapshotMetaJson["Configuration"]["Servers"][number]
  >;
  return typeof ID === "string" && typeof Address === "string" && Number.isSafeInteger(Suffrage);
}
