/**
 * The compression of HTTP/2 headers (RFC 7541). Names and values have one character for each byte.
 */
import { RollcallError } from "../errors/index.ts";

type Header = readonly [name: string, value: string];

/** The headers that have a fixed index (RFC 7541, Appendix A). */
const STATIC_TABLE =
  `:authority :method=GET :method=POST :path=/ :path=/index.html :scheme=http :scheme=https :status=200
  :status=204 :status=206 :status=304 :status=400 :status=404 :status=500 accept-charset accept-encoding=gzip,_deflate
  accept-language accept-ranges accept access-control-allow-origin age allow authorization cache-control content-disposition
  content-encoding content-language content-length content-location content-range content-type cookie date etag expect expires
  from host if-match if-modified-since if-none-match if-range if-unmodified-since last-modified link location max-forwards
  proxy-authenticate proxy-authorization range referer refresh retry-after server set-cookie strict-transport-security
  transfer-encoding user-agent vary via www-authenticate`
    .split(/\s+/)
    .map((entry): Header => {
      const [name = "", value = ""] = entry.replace("_", " ").split("=");
      return [name, value];
    });

/**
 * The length of the Huffman code of each symbol, in base 36 (RFC 7541, appendix B). The code is
 * canonical, so the lengths define it.
 */
const CODE_LENGTHS = [
  "dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6cad677777777777777777777",
  "77878djde6f56565666577666567655677777fbedskmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmo",
  "lmnnllmlnmnnkmmmnmmnqqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrqu",
].join("");
const END_OF_STRING = 256;
/** The symbols for each length, in the order of their codes. */
const SYMBOLS = Array.from({ length: 31 }, (): number[] => []);
for (let symbol = 0; symbol <= END_OF_STRING; symbol += 1) {
  SYMBOLS[Number.parseInt(CODE_LENGTHS.charAt(symbol), 36)]?.push(symbol);
}

/** The size of the dynamic table: the default of SETTINGS_HEADER_TABLE_SIZE. */
const TABLE_BYTES = 4096;

/** Returns the size that a header has in the dynamic table (RFC 7541 §4.1). */
const sizeOf = ([name, value]: Header): number => name.length + value.length + 32;

const invalid = (what: string): RollcallError =>
  new RollcallError("wire/malformed", `HPACK: ${what}`);

/** Decodes the header blocks of one connection, in their order. */
export class HeaderDecoder {
  /** The newest entry is first. */
  readonly #table: Header[] = [];
  #tableBytes = 0;
  #tableMaxBytes = TABLE_BYTES;

  /**
   * Returns the first value of each name.
   *
   * @throws {RollcallError} `wire/malformed`, also for more than `maxBytes`; the decoder is
   *   unusable afterwards
   */
  decode(block: Buffer, maxBytes: number): ReadonlyMap<string, string> {
    const reader = new BlockReader(block);
    const headers = new Map<string, string>();
    let sizeBytes = 0;
    while (!reader.isAtEnd) {
      const header = this.#read(reader);
      if (header === undefined) continue;
      sizeBytes += sizeOf(header);
      if (sizeBytes > maxBytes) throw invalid("the headers are too large");
      if (!headers.has(header[0])) headers.set(...header);
    }
    return headers;
  }

  /** Reads one header field (RFC 7541 §6). Returns undefined for a change of the table's size. */
  #read(reader: BlockReader): Header | undefined {
    const first = reader.peek();
    if (first >= 0x80) return this.#at(reader.integer(7));
    if (first >> 5 === 1) {
      this.#tableMaxBytes = reader.integer(5);
      if (this.#tableMaxBytes > TABLE_BYTES) throw invalid("the table is too large");
      this.#evict();
      return undefined;
    }
    const isIndexed = first >= 0x40;
    const index = reader.integer(isIndexed ? 6 : 4);
    const header: Header = [index === 0 ? reader.text() : this.#at(index)[0], reader.text()];
    if (isIndexed) {
      this.#table.unshift(header);
      this.#tableBytes += sizeOf(header);
      this.#evict();
    }
    return header;
  }

  #at(index: number): Header {
    const header = STATIC_TABLE[index - 1] ?? this.#table[index - 1 - STATIC_TABLE.length];
    if (header === undefined) throw invalid("unknown index");
    return header;
  }

  #evict(): void {
    while (this.#tableBytes > this.#tableMaxBytes) {
      this.#tableBytes -= sizeOf(this.#table.pop() as Header);
    }
  }
}

class BlockReader {
  readonly #block: Buffer;
  #at = 0;

  constructor(block: Buffer) {
    this.#block = block;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#block.length;
  }

  peek(): number {
    const byte = this.#block[this.#at];
    if (byte === undefined) throw invalid("unexpected end");
    return byte;
  }

  /** Reads an integer that starts in the low `prefixBits` of the current byte (RFC 7541 §5.1). */
  integer(prefixBits: number): number {
    const prefixMax = (1 << prefixBits) - 1;
    let value = this.#take() & prefixMax;
    if (value < prefixMax) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#take();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw invalid("an integer is too large");
  }

  /** Reads a string, which may be Huffman-coded (RFC 7541 §5.2). */
  text(): string {
    const isCoded = this.peek() >= 0x80;
    const length = this.integer(7);
    const bytes = this.#block.subarray(this.#at, (this.#at += length));
    if (bytes.length < length) throw invalid("unexpected end");
    return (isCoded ? decodeHuffman(bytes) : bytes).toString("latin1");
  }

  #take(): number {
    const byte = this.peek();
    this.#at += 1;
    return byte;
  }
}

function decodeHuffman(bytes: Buffer): Buffer {
  const decoded: number[] = [];
  let length = 0;
  // The bits so far, minus the first code of this length.
  let offset = 0;
  let isPadding = true;
  for (const byte of bytes) {
    for (let shift = 7; shift >= 0; shift -= 1) {
      const bit = (byte >> shift) & 1;
      offset = 2 * (offset - (SYMBOLS[length]?.length ?? 0)) + bit;
      length += 1;
      isPadding &&= bit === 1;
      const symbol = SYMBOLS[length]?.[offset];
      if (symbol === undefined) continue;
      if (symbol === END_OF_STRING) throw invalid("a string contains the EOS symbol");
      decoded.push(symbol);
      length = offset = 0;
      isPadding = true;
    }
  }
  if (length > 7 || !isPadding) throw invalid("invalid padding");
  return Buffer.from(decoded);
}

/** Encodes headers without compression. */
export function encodeHeaders(headers: Readonly<Record<string, string>>): Buffer {
  // A table of size 0 satisfies every limit of the peer.
  let block = "\x20";
  for (const [name, value] of Object.entries(headers)) {
    block += `\0${lengthOf(name)}${name}${lengthOf(value)}${value}`;
  }
  return Buffer.from(block, "latin1");
}

function lengthOf({ length }: string): string {
  if (length < 0x7f) return String.fromCharCode(length);
  const bytes = [0x7f];
  let rest = length - 0x7f;
  for (; rest >= 0x80; rest >>= 7) bytes.push((rest & 0x7f) | 0x80);
  return String.fromCharCode(...bytes, rest);
}
