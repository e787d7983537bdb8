/**
 * Reads a BoltDB file (boltdb/bolt and etcd-io/bbolt, format 2), one page at a time. Integers are
 * little endian.
 *
 *     page             id u64 | flags u16 | count u16 | overflow u32 | elements, 16 bytes each | their keys and values
 *     branch element   position u32 | key size u32 | page u64
 *     leaf element     flags u32 | position u32 | key size u32 | value size u32          a position counts from its element
 *     bucket, a value  root page u64 | sequence u64 | a leaf page, if the root is 0
 *     meta, on pages   magic u32 | version u32 | page size u32 | flags u32 | root bucket | freelist u64 | page count u64 |
 *       0 and 1        transaction u64 | FNV-1a of these fields u64
 *
 * `overflow` counts the further pages that a page occupies. Only the meta pages have checksums. So
 * this reader also requires what each writer does: ascending keys, no gaps in a page, and the first
 * key of a page in its parent. It needs no freelist.
 */
import type { Disk, DiskFile } from "../../platform/index.ts";
import { damaged, openExisting, readBuffer } from "./consul-log.ts";

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const HEADER_BYTES = 16;
const ELEMENT_BYTES = 16;
const BUCKET_BYTES = 16;
const META_SUMMED_BYTES = 56;
const BRANCH_PAGE = 1;
const LEAF_PAGE = 2;
const BUCKET_ELEMENT = 1;
/**
 * The size of the largest page that is read. It is far above a page with the largest log entries,
 * and limits the memory that a damaged header can claim.
 */
const PAGE_BYTES_MAX = 64 * 1024 * 1024;
/**
 * The depth at which a tree must contain a cycle. No real tree is that deep, because each branch
 * has at least two children.
 */
const DEPTH_MAX = 64;
const NO_KEY = Buffer.alloc(0);

interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  readonly pageCount: number;
  readonly transactionId: bigint;
}

interface Pair {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly isBucket: boolean;
}
type Page =
  | Readonly<{ kind: "leaf"; elements: readonly Pair[] }>
  | Readonly<{ kind: "branch"; elements: readonly Readonly<{ key: Buffer; child: number }>[] }>;

/** An open BoltDB file. All methods throw `wire/malformed` if the file is damaged. */
export class BoltFile implements AsyncDisposable {
  readonly #path: string;
  readonly #file: DiskFile;
  readonly #meta: Meta;

  private constructor(path: string, file: DiskFile, meta: Meta) {
    this.#path = path;
    this.#file = file;
    this.#meta = meta;
  }

  /**
   * Opens the file for `use`, and closes it if `use` fails. Otherwise the result of `use` must
   * close it.
   */
  static async open<T>(disk: Disk, path: string, use: (bolt: BoltFile) => Promise<T>): Promise<T> {
    const file = await openExisting(disk, path);
    try {
      return await use(new BoltFile(path, file, await readNewestMeta(path, file)));
    } catch (error) {
      await file[Symbol.asyncDispose]();
      throw error;
    }
  }

  get transactionId(): bigint {
    return this.#meta.transactionId;
  }

  /** Yields the pairs of a top-level bucket in the order of their keys, from the key `from` on. */
  async *pairs(bucket: string, from: Buffer = NO_KEY): AsyncGenerator<Pair, void> {
    let previous: Buffer = NO_KEY;
    for await (const pairs of this.#leaves(await this.#rootOf(bucket), from)) {
      for (const pair of pairs) {
        if (pair.key.compare(previous) <= 0) {
          throw damaged(this.#path, `the keys of bucket "${bucket}" are not in order`);
        }
        previous = pair.key;
        if (pair.key.compare(from) >= 0) yield pair;
      }
    }
  }

  /** Returns the values of a small bucket by their keys. */
  async values(bucket: string): Promise<Map<string, Buffer>> {
    const values = new Map<string, Buffer>();
    for await (const { key, value } of this.pairs(bucket)) values.set(key.toString(), value);
    return values;
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.#file[Symbol.asyncDispose]();
  }

  /**
   * Returns the root page of a bucket. Only the top page is searched, because Consul has just two
   * buckets, which fit on one page.
   */
  async #rootOf(bucket: string): Promise<Page> {
    const top = await this.#readPage(this.#meta.root);
    const pairs = top.kind === "leaf" ? top.elements : [];
    const value = pairs.find(({ key, isBucket }) => isBucket && key.toString() === bucket)?.value;
    if (value === undefined || value.length < BUCKET_BYTES) {
      throw damaged(this.#path, `it has no bucket "${bucket}"`);
    }
    const root = Number(value.readBigUInt64LE(0));
    if (root !== 0) return await this.#readPage(root);
    const inline = parsePage(value.subarray(BUCKET_BYTES));
    if (inline?.kind !== "leaf") throw damaged(this.#path, `bucket "${bucket}" is invalid`);
    return inline;
  }

  async *#leaves(page: Page, from: Buffer, depth = 0): AsyncGenerator<readonly Pair[], void> {
    if (page.kind === "leaf") return yield page.elements;
    if (depth === DEPTH_MAX) throw damaged(this.#path, "its pages form a cycle");
    for (const [at, { key, child }] of page.elements.entries()) {
      const next = page.elements[at + 1];
      if (next !== undefined && next.key.compare(from) <= 0) continue;
      const below = await this.#readPage(child);
      if (below.elements[0]?.key.equals(key) !== true) {
        throw damaged(this.#path, `page ${child} does not belong to its parent`);
      }
      yield* this.#leaves(below, from, depth + 1);
    }
  }

  async #readPage(id: number): Promise<Page> {
    const { pageBytes, pageCount } = this.#meta;
    const invalid = (): Error => damaged(this.#path, `page ${id} is invalid`);
    if (id >= pageCount) throw invalid();
    let bytes = await readBuffer(this.#file, id * pageBytes, pageBytes);
    if (bytes.length < pageBytes || bytes.readBigUInt64LE(0) !== BigInt(id)) throw invalid();
    const count = 1 + bytes.readUInt32LE(12);
    if (id + count > pageCount || count * pageBytes > PAGE_BYTES_MAX) throw invalid();
    if (count > 1) bytes = await readBuffer(this.#file, id * pageBytes, count * pageBytes);
    const page = parsePage(bytes);
    if (page === undefined) throw invalid();
    return page;
  }
}

/**
 * Requires both meta pages. BoltDB uses the other one if one is invalid, and so silently loses the
 * last transaction. A crash does not cause that: a meta page fits into one sector.
 */
async function readNewestMeta(path: string, file: DiskFile): Promise<Meta> {
  const read = async (page: number, offset: number): Promise<Meta> => {
    const meta = parseMeta(await readBuffer(file, offset + HEADER_BYTES, META_SUMMED_BYTES + 8));
    if (meta === undefined) throw damaged(path, `meta page ${page} is invalid`);
    return meta;
  };
  const first = await read(0, 0);
  const second = await read(1, first.pageBytes);
  const meta = first.transactionId > second.transactionId ? first : second;
  const sizeBytes = meta.pageCount * meta.pageBytes;
  if (file.sizeBytes >= sizeBytes) return meta;
  throw damaged(path, `it has only ${file.sizeBytes} of ${sizeBytes} bytes`);
}

function parseMeta(bytes: Buffer): Meta | undefined {
  if (bytes.length < META_SUMMED_BYTES + 8) return undefined;
  if (bytes.readUInt32LE(0) !== MAGIC || bytes.readUInt32LE(4) !== VERSION) return undefined;
  const sum = fnv1a(bytes.subarray(0, META_SUMMED_BYTES));
  if (sum !== bytes.readBigUInt64LE(META_SUMMED_BYTES)) return undefined;
  const pageBytes = bytes.readUInt32LE(8);
  if (pageBytes < HEADER_BYTES || pageBytes > PAGE_BYTES_MAX) return undefined;
  return {
    pageBytes,
    root: Number(bytes.readBigUInt64LE(16)),
    pageCount: Number(bytes.readBigUInt64LE(40)),
    transactionId: bytes.readBigUInt64LE(48),
  };
}

export function fnv1a(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}

/**
 * Parses a leaf or a branch page.
 *
 * @returns undefined for an invalid page
 */
function parsePage(bytes: Buffer): Page | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const flags = bytes.readUInt16LE(8);
  const isLeaf = flags === LEAF_PAGE;
  const elementsEnd = HEADER_BYTES + bytes.readUInt16LE(10) * ELEMENT_BYTES;
  if ((!isLeaf && flags !== BRANCH_PAGE) || elementsEnd > bytes.length) return undefined;
  const pairs: Pair[] = [];
  const children: { key: Buffer; child: number }[] = [];
  let start = elementsEnd;
  for (let at = HEADER_BYTES; at < elementsEnd; at += ELEMENT_BYTES) {
    const positionAt = isLeaf ? at + 4 : at;
    const keyEnd = start + bytes.readUInt32LE(positionAt + 4);
    const end = keyEnd + (isLeaf ? bytes.readUInt32LE(at + 12) : 0);
    if (at + bytes.readUInt32LE(positionAt) !== start || end > bytes.length) return undefined;
    const key = bytes.subarray(start, keyEnd);
    if (isLeaf) {
      const isBucket = bytes.readUInt32LE(at) === BUCKET_ELEMENT;
      pairs.push({ key, value: bytes.subarray(keyEnd, end), isBucket });
    } else children.push({ key, child: Number(bytes.readBigUInt64LE(at + 8)) });
    start = end;
  }
  // BoltDB clears a page before it fills it. So a page that has no elements, but has data after its
  // header, is damaged: it has lost its count of elements.
  if (elementsEnd === HEADER_BYTES && bytes.subarray(HEADER_BYTES).some(Boolean)) return undefined;
  if (isLeaf) return { kind: "leaf", elements: pairs };
  return children.length === 0 ? undefined : { kind: "branch", elements: children };
}
