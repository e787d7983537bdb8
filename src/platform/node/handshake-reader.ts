/**
 * Reads the TLS handshake of a peer before OpenSSL does, and refuses long messages, and
 * certificates that would take long to verify. Node makes OpenSSL continue after each error, so it
 * compares all signatures and names of a chain that no authority has signed.
 *
 * Formats: RFC 8446 §4.1.2, §4.4.2, §5 and §7.3; RFC 5246 §7.4.2.
 */

export const RECORD_HEADER_BYTES = 5;
const RECORD_MAX_BYTES = RECORD_HEADER_BYTES + 16_384 + 2048;
export const RECORD_TYPES = { first: 20, handshake: 22, encrypted: 23 } as const;
const MESSAGE_HEADER_BYTES = 4;
const MESSAGE_TYPES = { clientHello: 1, certificate: 11, compressedCertificate: 25 } as const;
const EXTENSIONS = { versions: 43, keyShares: 51 } as const;
const TLS_1_3 = 0x0304;
/** The numbers of the key exchanges in a ClientHello (RFC 8446 §4.2.7), by OpenSSL's names. */
const GROUP_NUMBERS = new Map([
  ["P-256", 23],
  ["P-384", 24],
  ["P-521", 25],
  ["X25519", 29],
  ["X25519MLKEM768", 4588],
]);
const TAG_BYTES = 16;
const NONCE_BYTES = 12;
const OCTET_STRING = 4;

const RECORDS_MAX = 256;
/**
 * The size of the longest ClientHello that is accepted. OpenSSL needs 30 times the size of a
 * ClientHello for its list of authorities. Usual ones have up to 2 KB and a session ticket.
 */
const CLIENT_HELLO_MAX_BYTES = 8192;
/** The size of the longest handshake message. This limit and the next are also Java's defaults. */
const MESSAGE_MAX_BYTES = 32_768;
const CERTIFICATES_MAX = 10;
/**
 * The object identifiers of name constraints and CRL distribution points. OpenSSL combines each of
 * their elements with all names of a certificate, so the time grows with the product of their size
 * and the size of the chain.
 */
const QUADRATIC_EXTENSIONS = [Buffer.of(0x55, 0x1d, 0x1e), Buffer.of(0x55, 0x1d, 0x1f)];
const PRODUCT_MAX = 2 ** 24;
/**
 * The object identifiers of the fields with which a key defines its own elliptic curve (RFC 3279
 * §2.3.5). OpenSSL can need seconds to parse such a key. Go refuses them too.
 */
const CURVE_FIELDS = [1, 2].map((last) => Buffer.of(0x2a, 0x86, 0x48, 0xce, 0x3d, 1, last));

const CIPHERS: Readonly<Record<string, Cipher>> = {
  TLS_AES_128_GCM_SHA256: { name: "aes-128-gcm", keyBytes: 16, hash: "sha256" },
  TLS_AES_256_GCM_SHA384: { name: "aes-256-gcm", keyBytes: 32, hash: "sha384" },
  TLS_CHACHA20_POLY1305_SHA256: { name: "chacha20-poly1305", keyBytes: 32, hash: "sha256" },
};

interface Cipher {
  readonly name: string;
  readonly keyBytes: number;
  readonly hash: string;
}

/** The secret with which the peer encrypts its handshake in TLS 1.3. */
export interface HandshakeSecret {
  /** The name of the cipher suite in RFC 8446. */
  readonly suite: string;
  readonly bytes: Buffer;
}

/**
 * Returns the size of the record that starts with `header`.
 *
 * @throws {Error} if it is not a header of TLS
 */
export function recordBytesOf(header: Buffer): number {
  const type = header.readUInt8();
  const sizeBytes = RECORD_HEADER_BYTES + header.readUInt16BE(3);
  if (type < RECORD_TYPES.first || type > RECORD_TYPES.encrypted || sizeBytes > RECORD_MAX_BYTES) {
    throw new Error("tls: first record does not look like a TLS handshake");
  }
  return sizeBytes;
}

/** Reads fields that start with their size. */
class Fields {
  #rest: Buffer;

  constructor(bytes: Buffer) {
    this.#rest = bytes;
  }

  get isEmpty(): boolean {
    return this.#rest.length === 0;
  }

  /**
   * Consumes and returns a fixed number of bytes.
   *
   * @throws {Error} if there are fewer bytes
   */
  take(sizeBytes: number): Buffer {
    if (sizeBytes > this.#rest.length) throw new Error("tls: failed to parse handshake message");
    const bytes = this.#rest.subarray(0, sizeBytes);
    this.#rest = this.#rest.subarray(sizeBytes);
    return bytes;
  }

  /**
   * Consumes and returns a field that is preceded by its length.
   *
   * @param sizeBytes of the number before the field
   */
  next(sizeBytes: number): Buffer {
    return this.take(this.take(sizeBytes).readUIntBE(0, sizeBytes));
  }
}

/** Parses a list of pairs of a number and bytes, such as extensions or key shares. */
function mapOf(list: Buffer): ReadonlyMap<number, Buffer> {
  const map = new Map<number, Buffer>();
  for (const fields = new Fields(list); !fields.isEmpty;) {
    map.set(fields.take(2).readUInt16BE(), fields.next(2));
  }
  return map;
}

/**
 * Whether the bytes start with a short ClientHello that offers TLS 1.3 with a key that the server
 * accepts. Then the server requests no second one, and the client's next message contains no key.
 *
 * @param groups the server's key exchanges, separated by colons
 */
export function isFinalHello(bytes: Buffer, groups: string): boolean {
  try {
    const record = new Fields(bytes);
    if (record.take(3)[0] !== RECORD_TYPES.handshake) return false;
    const message = new Fields(record.next(2).subarray(0, CLIENT_HELLO_MAX_BYTES));
    if (message.take(1)[0] !== MESSAGE_TYPES.clientHello) return false;
    const hello = new Fields(message.next(3));
    // Version and random bytes; session ID, cipher suites and compression methods.
    hello.take(34);
    for (const sizeBytes of [1, 2, 1]) hello.next(sizeBytes);
    const extensions = mapOf(hello.next(2));
    const versions = extensions.get(EXTENSIONS.versions)?.subarray(1);
    const shares = extensions.get(EXTENSIONS.keyShares)?.subarray(2);
    const hasVersion = versions?.some(
      (_, at) => at % 2 === 0 && versions.readUInt16BE(at) === TLS_1_3,
    );
    if (hasVersion !== true || shares === undefined) return false;
    const keys = mapOf(shares);
    return groups.split(":").some((name) => keys.has(GROUP_NUMBERS.get(name) ?? -1));
  } catch {
    return false;
  }
}

export class HandshakeReader {
  readonly #secretOf: () => HandshakeSecret | undefined;
  readonly #plain = new Messages("TLSv1.2");
  readonly #encrypted = new Messages("TLSv1.3");
  #decrypt: ((record: Buffer) => Buffer) | undefined;
  #recordCount = 0;

  /**
   * @param secretOf is called at the first encrypted record, when OpenSSL has handled those before
   *   it
   */
  constructor(secretOf: () => HandshakeSecret | undefined) {
    this.#secretOf = secretOf;
  }

  /**
   * Reads the next record of the handshake.
   *
   * @throws {Error} if OpenSSL must not get the record
   */
  read(record: Buffer): void {
    this.#recordCount += 1;
    if (this.#recordCount > RECORDS_MAX) {
      throw new Error(`tls: handshake has more than ${RECORDS_MAX} records`);
    }
    const type = record.readUInt8();
    if (type === RECORD_TYPES.handshake) this.#plain.add(record.subarray(RECORD_HEADER_BYTES));
    if (type !== RECORD_TYPES.encrypted) return;
    const padded = (this.#decrypt ??= decrypterOf(this.#secretOf()))(record);
    const typeAt = padded.findLastIndex((byte) => byte !== 0);
    if (padded[typeAt] === RECORD_TYPES.handshake) this.#encrypted.add(padded.subarray(0, typeAt));
  }
}

/** Returns a function that decrypts the records of the peer, one after the other. */
function decrypterOf(secret: HandshakeSecret | undefined): (record: Buffer) => Buffer {
  const cipher = CIPHERS[secret?.suite ?? ""];
  if (secret === undefined || cipher === undefined) throw new Error("tls: unexpected message");
  const { createDecipheriv, createHmac } = process.getBuiltinModule("node:crypto");
  // HKDF-Expand-Label without a context, for at most one block.
  const expand = (label: string, sizeBytes: number): Buffer =>
    createHmac(cipher.hash, secret.bytes)
      .update(Buffer.of(0, sizeBytes, label.length, ...Buffer.from(label), 0, 1))
      .digest()
      .subarray(0, sizeBytes);
  const key = expand("tls13 key", cipher.keyBytes);
  const firstNonce = expand("tls13 iv", NONCE_BYTES);
  let sequence = 0;
  return (record) => {
    const nonce = Buffer.from(firstNonce);
    nonce.writeUInt16BE(nonce.readUInt16BE(NONCE_BYTES - 2) ^ sequence++, NONCE_BYTES - 2);
    try {
      const options = { authTagLength: TAG_BYTES };
      const decipher = createDecipheriv(cipher.name as "aes-128-gcm", key, nonce, options)
        .setAAD(record.subarray(0, RECORD_HEADER_BYTES))
        .setAuthTag(record.subarray(-TAG_BYTES));
      const padded = decipher.update(record.subarray(RECORD_HEADER_BYTES, -TAG_BYTES));
      decipher.final();
      return padded;
    } catch (error) {
      throw new Error("tls: bad record MAC", { cause: error });
    }
  };
}

type Version = "TLSv1.2" | "TLSv1.3";

/** Joins the fragments of handshake messages. */
class Messages {
  readonly #version: Version;
  #unread: Buffer = Buffer.alloc(0);

  constructor(version: Version) {
    this.#version = version;
  }

  add(fragment: Buffer): void {
    let unread = Buffer.concat([this.#unread, fragment]);
    while (unread.length >= MESSAGE_HEADER_BYTES) {
      const end = MESSAGE_HEADER_BYTES + unread.readUIntBE(1, 3);
      const maxBytes =
        unread[0] === MESSAGE_TYPES.clientHello ? CLIENT_HELLO_MAX_BYTES : MESSAGE_MAX_BYTES;
      // Counts only received bytes. TLS 1.2 encrypts its Finished message, so the size in that
      // header looks random.
      if (Math.min(end, unread.length) > maxBytes) {
        throw new Error(`tls: handshake message exceeds maximum of ${maxBytes} bytes`);
      }
      if (unread.length < end) break;
      if (unread[0] === MESSAGE_TYPES.compressedCertificate) {
        throw new Error("tls: unexpected message");
      }
      if (unread[0] === MESSAGE_TYPES.certificate) {
        checkChain(unread.subarray(MESSAGE_HEADER_BYTES, end), this.#version);
      }
      unread = unread.subarray(end);
    }
    this.#unread = unread;
  }
}

/** Checks the body of a Certificate message. */
function checkChain(body: Buffer, version: Version): void {
  const fields = new Fields(body);
  if (version === "TLSv1.3") fields.next(1);
  const list = new Fields(fields.next(3));
  let quadraticBytes = 0;
  for (let count = 1; !list.isEmpty; count += 1) {
    if (count > CERTIFICATES_MAX) {
      throw new Error(`tls: peer sent more than ${CERTIFICATES_MAX} certificates`);
    }
    const certificate = list.next(3);
    if (CURVE_FIELDS.some((id) => certificate.includes(id))) {
      throw new Error("tls: certificate has a key with explicit curve parameters");
    }
    for (const id of QUADRATIC_EXTENSIONS) quadraticBytes += extensionBytesOf(certificate, id);
    if (version === "TLSv1.3") list.next(2);
  }
  if (quadraticBytes * body.length > PRODUCT_MAX) {
    throw new Error("tls: certificates have too many name constraints or CRL distribution points");
  }
}

/**
 * Returns at least the size of an extension. It searches bytes, because OpenSSL also accepts
 * encodings that are not DER.
 */
function extensionBytesOf(certificate: Buffer, id: Buffer): number {
  let sizeBytes = 0;
  for (let at = certificate.indexOf(id); at !== -1; at = certificate.indexOf(id, at + 1)) {
    const rest = certificate.subarray(at + id.length);
    // The value can follow the boolean `critical`.
    const [tag, size = 0, high = 0, low = 0] =
      rest[0] === 1 && rest[1] === 1 ? rest.subarray(3) : rest;
    const valueBytes =
      size < 0x80 ? size : size === 0x81 ? high : size === 0x82 ? high * 256 + low : Infinity;
    sizeBytes += Math.min(tag === OCTET_STRING ? valueBytes : Infinity, rest.length);
  }
  return sizeBytes;
}
