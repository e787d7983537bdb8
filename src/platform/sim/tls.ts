/**
 * A model of TLS handshakes on simulated streams, with real certificates at virtual time.
 *
 * It decides like OpenSSL in `../node/tls.ts`, with the same error texts: which authorities signed
 * a certificate, whether all of the chain is valid now, its purpose and its names. As in TLS 1.3, a
 * client is connected before the server has verified its certificate; the server then closes the
 * connection. After the handshake the stream carries plaintext. There is no encryption, no
 * resumption, and no proof that a peer has the private key of its certificate.
 *
 *     client                         server
 *     names, protocols       -->
 *                            <--     certificate, whether it requires one
 *     certificate            -->
 */
import { X509Certificate } from "node:crypto";
import type { Duplex } from "node:stream";
import { RollcallError } from "../../errors/index.ts";
import { nameMismatch } from "../node/certificate-names.ts";
import { certificateBlocks } from "../node/pem.ts";
import { errorText, identityError, verificationText } from "../node/tls.ts";
import type { AcceptedTls, TlsContext, TlsOptions, TlsServerOptions } from "../platform.ts";

/** Types of TLS records (RFC 8446 §5.1). */
const HANDSHAKE = 22;
const ALERT = 21;
/** The size of the header of a TLS record: its type, version and length. */
const HEADER_BYTES = 5;
const ALERT_BYTES = 2;
/** Alerts by their numbers (RFC 8446 §6), with OpenSSL's names. */
const ALERTS: Readonly<Record<number, string>> = {
  40: "SSLV3_ALERT_HANDSHAKE_FAILURE",
  112: "TLSV1_UNRECOGNIZED_NAME",
  120: "TLSV1_ALERT_NO_APPLICATION_PROTOCOL",
};
const HANDSHAKE_FAILURE = 40;
const NO_APPLICATION_PROTOCOL = 120;

/** Object identifiers of extended key usages. */
const PURPOSES = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" } as const;

interface ClientHello {
  readonly serverName?: string | undefined;
  readonly alpn?: readonly string[];
}
interface ServerHello {
  readonly certificate: string;
  readonly requiresCertificate: boolean;
}
interface ClientCertificate {
  readonly certificate: string;
}

/**
 * Performs the handshake of a client, and takes ownership of the stream.
 *
 * @param host expected name in the certificate, unless `options.serverName` is set
 * @param nowMs time at the client, since 1970
 * @throws {RollcallError} `net/dial`, or the signal's reason; the stream is destroyed then
 */
export async function secureSimulated(
  stream: Duplex,
  host: string,
  options: TlsOptions,
  { signal, nowMs }: { readonly signal: AbortSignal; readonly nowMs: () => number },
): Promise<Duplex> {
  const { context = {}, alpn, skipVerify = false } = options;
  try {
    const hello: ClientHello = alpn === undefined ? {} : { serverName: options.serverName, alpn };
    stream.write(handshakeRecord(hello));
    const server = await readHandshake<ServerHello>(stream, signal);
    const chain = certificatesIn(server.certificate);
    const name = options.serverName ?? host;
    const failure = skipVerify
      ? undefined
      : (chainError(chain, context, nowMs(), "server") ??
        identityError(chain[0]?.subjectAltName, name, options));
    if (failure !== undefined) {
      throw new RollcallError("net/dial", verificationText(failure, options));
    }
    const answer: ClientCertificate = {
      certificate: server.requiresCertificate ? (context.cert ?? "") : "",
    };
    stream.write(handshakeRecord(answer));
    options.admit?.(stream, chain[0]);
    return stream;
  } catch (error) {
    stream.destroy();
    throw error;
  }
}

/**
 * Performs the handshake of a server, and takes ownership of the stream.
 *
 * @throws {RollcallError} `net/dial`, or the signal's reason; the stream is destroyed then
 */
export async function secureAcceptedSimulated(
  stream: Duplex,
  { context, requiresCertificate, alpn, admit }: TlsServerOptions,
  { signal, nowMs }: { readonly signal: AbortSignal; readonly nowMs: () => number },
): Promise<AcceptedTls> {
  try {
    const hello = await readHandshake<ClientHello>(stream, signal);
    const protocol = alpn?.find((supported) => hello.alpn?.includes(supported));
    if (alpn && hello.alpn && protocol === undefined) {
      stream.write(alertRecord(NO_APPLICATION_PROTOCOL));
      throw new RollcallError(
        "net/dial",
        "tls: client requested unsupported application protocols",
      );
    }
    if (context.cert === undefined) {
      stream.write(alertRecord(HANDSHAKE_FAILURE));
      throw new RollcallError("net/dial", errorText({ code: "ERR_SSL_NO_SHARED_CIPHER" }));
    }
    const answer: ServerHello = { certificate: context.cert, requiresCertificate };
    stream.write(handshakeRecord(answer));

    const { certificate } = await readHandshake<ClientCertificate>(stream, signal);
    const chain = certificatesIn(certificate);
    const [leaf] = chain;
    if (requiresCertificate) {
      if (leaf === undefined) {
        throw new RollcallError("net/dial", "tls: client didn't provide a certificate");
      }
      const failure = chainError(chain, context, nowMs(), "client");
      if (failure !== undefined) throw new RollcallError("net/dial", verificationText(failure));
    }
    admit?.(stream, leaf);

    return {
      stream,
      protocol: protocol ?? "",
      hasCertificateFor: (name) => nameMismatch(leaf?.subjectAltName, name) === undefined,
      clientNames: leaf?.subjectAltName ?? "",
    };
  } catch (error) {
    stream.destroy();
    throw error;
  }
}

/** The properties of Node's errors that `errorText` reads. */
interface VerifyError {
  readonly code: string;
}

/** Returns why a chain of certificates, the peer's own first, is not accepted. */
function chainError(
  chain: readonly X509Certificate[],
  { ca = "" }: TlsContext,
  nowMs: number,
  purpose: keyof typeof PURPOSES,
): VerifyError | undefined {
  const [leaf, ...intermediates] = chain;
  if (leaf === undefined) return { code: "UNABLE_TO_GET_ISSUER_CERT" };
  const trusted = certificatesIn(ca);
  const paths = pathsToTrusted([leaf], [...trusted, ...intermediates], trusted);
  if (paths.length === 0) return { code: "UNABLE_TO_GET_ISSUER_CERT_LOCALLY" };
  if (!paths.some((path) => path.every((one) => isValidAt(one, nowMs)))) {
    return { code: "CERT_HAS_EXPIRED" };
  }
  // `keyUsage` contains the extended key usages.
  const usages = leaf.keyUsage as readonly string[] | undefined;
  const isForPurpose = usages === undefined || usages.includes(PURPOSES[purpose]);
  return isForPurpose ? undefined : { code: "INVALID_PURPOSE" };
}

type Path = readonly [X509Certificate, ...X509Certificate[]];

/** Returns all ways from a certificate to trusted ones. The last element is the newest. */
function pathsToTrusted(
  path: Path,
  issuers: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): readonly Path[] {
  const last = path.at(-1) ?? path[0];
  if (trusted.some(({ raw }) => raw.equals(last.raw))) return [path];
  return issuers
    .filter((issuer) => !path.includes(issuer) && isIssuedBy(last, issuer))
    .flatMap((issuer) => pathsToTrusted([...path, issuer], issuers, trusted));
}

const verifiedIssuers = new WeakMap<X509Certificate, X509Certificate>();

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  if (verifiedIssuers.get(certificate) === issuer) return true;
  const isValid =
    issuer.ca && certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
  if (isValid) verifiedIssuers.set(certificate, issuer);
  return isValid;
}

function isValidAt({ validFrom, validTo }: X509Certificate, nowMs: number): boolean {
  // oxlint-disable-next-line no-restricted-globals -- parses texts, and reads no clock
  const [fromMs, toMs] = [Date.parse(validFrom), Date.parse(validTo)];
  return fromMs <= nowMs && nowMs <= toMs;
}

const parsed = new Map<string, readonly X509Certificate[]>();
const PARSED_MAX = 1000;

/** Returns the certificates in a PEM text. */
function certificatesIn(pem: string): readonly X509Certificate[] {
  const known = parsed.get(pem);
  if (known !== undefined) return known;
  const certificates = certificateBlocks(pem).map((block) => new X509Certificate(block));
  if (parsed.size >= PARSED_MAX) parsed.clear();
  parsed.set(pem, certificates);
  return certificates;
}

function handshakeRecord(message: ClientHello | ServerHello | ClientCertificate): Buffer {
  return record(HANDSHAKE, Buffer.from(JSON.stringify(message)));
}

const alertRecord = (alert: number): Buffer => record(ALERT, Buffer.from([2, alert]));

function record(type: number, content: Buffer): Buffer {
  const header = Buffer.from([type, 3, 1, 0, 0]);
  header.writeUInt16BE(content.length, 3);
  return Buffer.concat([header, content]);
}

/**
 * Reads one message of the simulated TLS handshake.
 *
 * @throws {RollcallError} `net/dial` if the peer sends an alert or something else, or closes the
 *   connection
 */
async function readHandshake<Message>(stream: Duplex, signal: AbortSignal): Promise<Message> {
  const header = await readExactly(stream, HEADER_BYTES, signal);
  const type = header[0];
  if (type !== HANDSHAKE && type !== ALERT) {
    const text = "tls: first record does not look like a TLS handshake";
    throw new RollcallError("net/dial", text);
  }
  const content = await readExactly(stream, header.readUInt16BE(3), signal);
  if (type === HANDSHAKE) return JSON.parse(content.toString()) as Message;
  const code = `ERR_SSL_${ALERTS[content[ALERT_BYTES - 1] ?? 0]}`;
  throw new RollcallError("net/dial", errorText({ code }));
}

/** Leaves the following bytes unread. */
function readExactly(stream: Duplex, count: number, signal: AbortSignal): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const settled = (): void => {
      stream.off("readable", read).off("close", closed);
      signal.removeEventListener("abort", aborted);
    };
    const read = (): void => {
      const bytes = stream.read(count) as Buffer | null;
      if (bytes === null) return;
      settled();
      if (bytes.length === count) resolve(bytes);
      else reject(new RollcallError("net/dial", "EOF"));
    };
    const closed = (): void => {
      settled();
      reject(new RollcallError("net/dial", "EOF"));
    };
    const aborted = (): void => {
      settled();
      reject(signal.reason);
    };
    if (signal.aborted || stream.destroyed) {
      reject(signal.aborted ? signal.reason : new RollcallError("net/dial", "EOF"));
      return;
    }
    stream.on("readable", read).on("close", closed);
    signal.addEventListener("abort", aborted);
    read();
  });
}
