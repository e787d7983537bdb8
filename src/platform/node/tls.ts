/** TLS clients and servers, with the system's certificate authorities and Go's error texts. */
import type { X509Certificate } from "node:crypto";
import type { Duplex } from "node:stream";
import type { ConnectionOptions, PeerCertificate, SecureContext, TLSSocket } from "node:tls";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { errnoOf, errnoText } from "../go-errors.ts";
import { pause } from "../timers.ts";
import { hasFinalHello, withHandshakeLimits } from "./handshake-limits.ts";
import { nameMismatch } from "./certificate-names.ts";
import { askSystem } from "./certificate-store.ts";
import { nodeClock } from "./clock.ts";
import { onTlsError, verificationErrorOf } from "./internals.ts";
import {
  authorityBlocks,
  certificateBlocks,
  certificatePem,
  chainBlocks,
  normalizePrivateKey,
} from "./pem.ts";
import { RecordLimit } from "./record-limit.ts";
import { hasTrustFiles, systemAuthorities, usesStore } from "./system-authorities.ts";
import { SystemVerdicts } from "./system-verdicts.ts";
import type { AcceptedTls, TlsContext, TlsOptions, TlsServerOptions } from "../platform.ts";

const NOT_VERIFIED = "tls: failed to verify certificate: ";
const UNKNOWN_AUTHORITY = "x509: certificate signed by unknown authority";
const EXPIRED = "x509: certificate has expired or is not yet valid";
const TLS_TEXTS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: EXPIRED,
  CERT_NOT_YET_VALID: EXPIRED,
  CERT_SIGNATURE_FAILURE: UNKNOWN_AUTHORITY,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNKNOWN_AUTHORITY,
  SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_AUTHORITY,
  UNABLE_TO_GET_ISSUER_CERT: UNKNOWN_AUTHORITY,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_AUTHORITY,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_AUTHORITY,
  INVALID_PURPOSE: "x509: certificate specifies an incompatible key usage",
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "tls: client didn't provide a certificate",
  ERR_SSL_HTTP_REQUEST: "tls: first record does not look like a TLS handshake",
  ERR_SSL_UNSUPPORTED_PROTOCOL: "tls: client offered only unsupported versions",
  ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC: "tls: bad record MAC",
  ERR_SSL_NO_SHARED_CIPHER: "tls: no cipher suite supported by both client and server",
  ERR_SSL_WRONG_VERSION_NUMBER: "tls: first record does not look like a TLS handshake",
  ERR_SSL_PACKET_LENGTH_TOO_LONG: "tls: first record does not look like a TLS handshake",
};

/**
 * Performs the TLS handshake on a connected stream, and takes ownership of it.
 *
 * @param host expected name in the certificate, unless `options.serverName` is set
 * @throws {RollcallError} `net/dial`, or the signal's reason; the stream is destroyed then
 */
export async function secure(
  stream: Duplex,
  host: string,
  options: TlsOptions,
  signal: AbortSignal,
): Promise<TLSSocket> {
  const name = options.serverName ?? host;
  try {
    const secureContext = await contextOf(
      options.context ?? SYSTEM_CONTEXT,
      securityLevelOf(options),
    );
    signal.throwIfAborted();
    const settings: ConnectionOptions = {
      host: name,
      ...(process.getBuiltinModule("node:net").isIP(name) === 0 && name !== ""
        ? { servername: name.replace(/\.$/, "") }
        : {}),
      rejectUnauthorized: options.skipVerify !== true,
      checkServerIdentity: (_host, { subjectaltname }) =>
        identityError(subjectaltname, name, options),
      secureContext,
      ...(options.alpn === undefined ? {} : { ALPNProtocols: [...options.alpn] }),
    };
    const create = (socket: Duplex): TLSSocket =>
      process.getBuiltinModule("node:tls").connect({ ...settings, socket });
    const secured =
      options.isPeerTrusted === true
        ? create(stream)
        : withHandshakeLimits(stream, "SERVER", create);
    await handshake(secured, options, signal);
    options.admit?.(secured, peerCertificateOf(secured));
    limitRecords(secured);
    if (options.skipVerify !== true && options.context?.ca === undefined && usesStore()) {
      const checksName = options.acceptsAnyName !== true && options.uri === undefined;
      await requireSystemTrust(secured, checksName ? name.replace(/\.$/, "") : "", signal);
    }
    return secured;
  } catch (error) {
    stream.destroy();
    throw error;
  }
}

const systemVerdicts = new SystemVerdicts(nodeClock, askSystem);

/**
 * Waits until Windows or macOS has verified the server too. OpenSSL knows only their authorities,
 * but not what they have blocked.
 *
 * @throws {RollcallError} `net/dial`, or the signal's reason
 */
async function requireSystemTrust(
  secured: TLSSocket,
  host: string,
  signal: AbortSignal,
): Promise<void> {
  const requireOpen = (): void => {
    signal.throwIfAborted();
    if (secured.destroyed) throw new RollcallError("net/dial", errorText(secured.errored ?? "EOF"));
  };
  requireOpen();
  // A root is its own issuer.
  const chain = new Set([secured.getPeerCertificate(true)]);
  for (const { issuerCertificate } of chain) if (issuerCertificate) chain.add(issuerCertificate);
  const certificates = [...chain].map(({ raw }) => raw);

  // The timer of this pause keeps the process alive.
  const answered = new AbortController();
  const stop = (): void => answered.abort();
  let problem = "no answer";
  void systemVerdicts.problemOf({ certificates, host }).then((result) => {
    problem = result;
    stop();
  });
  signal.addEventListener("abort", stop);
  await pause(nodeClock, Infinity, answered.signal);
  signal.removeEventListener("abort", stop);

  signal.throwIfAborted();
  if (problem !== "") throw new RollcallError("net/dial", NOT_VERIFIED + problem);
  requireOpen();
}

/**
 * Returns the peer's own certificate, if it has sent one. With `getPeerX509Certificate`, Node would
 * never free the other certificates of the chain.
 */
function peerCertificateOf(secured: TLSSocket): X509Certificate | undefined {
  const { X509Certificate } = process.getBuiltinModule("node:crypto");
  const { raw }: Partial<PeerCertificate> = secured.getPeerCertificate() ?? {};
  // Given DER, Node first searches it for PEM, and would return a certificate in one of its fields.
  return raw && new X509Certificate(certificatePem(raw));
}

/**
 * Returns why a server's certificate is not for the expected peer.
 *
 * @param names alternative names of the certificate in OpenSSL's format
 */
export function identityError(
  names: string | undefined,
  host: string,
  { acceptsAnyName = false, uri }: TlsOptions,
): Error | undefined {
  if (uri !== undefined) return uriError(names, uri);
  const mismatch = acceptsAnyName ? undefined : nameMismatch(names, host);
  return mismatch === undefined ? undefined : new Error(mismatch);
}

function uriError(names: string | undefined, uri: string): Error | undefined {
  const uris = (names ?? "").split(", ").filter((name) => name.startsWith("URI:"));
  if (uris.includes(`URI:${uri}`)) return undefined;
  const found = uris.map((name) => name.slice("URI:".length)).join(", ");
  return new Error(`x509: certificate is valid for ${found}, not ${uri}`);
}

function handshake(secured: TLSSocket, options: TlsOptions, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    secured.on("error", (error) => {
      const isDistrusted = Boolean(secured.authorizationError);
      const text = isDistrusted ? verificationText(error, options) : errorText(error);
      reject(new RollcallError("net/dial", text));
    });
    secured.on("close", () => reject(new RollcallError("net/dial", "EOF")));
    const onAbort = (): void => {
      reject(signal.reason);
      secured.destroy();
    };
    signal.addEventListener("abort", onAbort);
    secured.on("close", () => signal.removeEventListener("abort", onAbort));
    secured.on("secureConnect", () => {
      signal.removeEventListener("abort", onAbort);
      resolve();
    });
  });
}

/** Returns Go's text for an error of Node's TLS. */
export function errorText(error: unknown): string {
  const code = errnoOf(error) ?? "";
  // Node reports ECONNRESET also if the peer has just closed the connection. Only after a real TCP
  // reset does the error have a `syscall`.
  const isClosed = code === "ECONNRESET" && !("syscall" in (error as object));
  return isClosed ? "EOF" : (TLS_TEXTS[code] ?? alertText(code) ?? errnoText(error));
}

/**
 * Returns Go's text for a certificate that fails verification. Go's handshake adds a prefix, which
 * is missing where Consul verifies the certificate itself because it expects no hostname.
 */
export function verificationText(error: unknown, { acceptsAnyName, uri }: TlsOptions = {}): string {
  return acceptsAnyName || uri !== undefined ? errorText(error) : NOT_VERIFIED + errorText(error);
}

/** The names that Go gives to alerts (RFC 8446 §6), where they differ from OpenSSL's. */
const ALERTS: Readonly<Record<string, string>> = {
  "unknown ca": "unknown certificate authority",
  "certificate expired": "expired certificate",
  "certificate revoked": "revoked certificate",
  "certificate unknown": "unknown certificate",
  "protocol version": "protocol version not supported",
};

/** Returns Go's text for an alert of the peer, or undefined for another error. */
function alertText(code: string): string | undefined {
  const [, name] =
    /^ERR_SSL_(?:SSLV3|SSL\/TLS|TLSV1|TLSV13)_(?:ALERT_)?([A-Z_]+)$/.exec(code) ?? [];
  if (name === undefined) return undefined;
  const words = name.toLowerCase().replaceAll("_", " ");
  return `remote error: tls: ${ALERTS[words] ?? words}`;
}

/**
 * The default key exchanges, in Go's order. The OpenSSL configuration of some machines prefers
 * P-384, which takes five times as long. With FIPS, which has no X25519, that configuration
 * applies.
 */
const GROUPS = "X25519:P-256:P-384:P-521";

/** Returns the key exchanges of a context, or undefined if OpenSSL's configuration selects them. */
const groupsOf = ({ groups }: TlsContext): string | undefined =>
  groups ?? (process.getBuiltinModule("node:crypto").getFips() === 1 ? undefined : GROUPS);

/** Trusts the authorities of the system. */
const SYSTEM_CONTEXT: TlsContext = {};

/** A security level of OpenSSL, as the end of a list of ciphers. "" is the default level. */
type SecurityLevel = "" | ":@SECLEVEL=0" | ":@SECLEVEL=1";

/**
 * The signature algorithms of level 0. OpenSSL offers those with SHA-1 only if a list names them.
 */
const SIGNATURES_WITH_SHA1 = [
  ...["256", "384", "512"].map(
    (bits) => `ECDSA+SHA${bits}:rsa_pss_rsae_sha${bits}:rsa_pss_pss_sha${bits}:RSA+SHA${bits}`,
  ),
  "ed25519:ed448:ECDSA+SHA1:RSA+SHA1",
].join(":");

/**
 * Selects OpenSSL's security level. Level 0 also accepts certificates that are signed with SHA-1,
 * so it is only for connections that verify none.
 */
function securityLevelOf({ acceptsWeakServers, skipVerify, context }: TlsOptions): SecurityLevel {
  if (!acceptsWeakServers || context?.ciphers?.includes("@SECLEVEL")) return "";
  return skipVerify ? ":@SECLEVEL=0" : ":@SECLEVEL=1";
}

/**
 * The cache of OpenSSL's contexts. Parsing certificates, above all the system's authorities, takes
 * longer than a handshake.
 */
const contexts = new WeakMap<TlsContext, Partial<Record<SecurityLevel, Promise<SecureContext>>>>();

function contextOf(options: TlsContext, level: SecurityLevel = ""): Promise<SecureContext> {
  const byLevel = contexts.get(options) ?? {};
  contexts.set(options, byLevel);
  return (byLevel[level] ??= createContext(options, level));
}

async function createContext(options: TlsContext, level: SecurityLevel): Promise<SecureContext> {
  const { ca, cert, key, minVersion, ciphers, prefersOwnCiphers = false } = options;
  const { constants, getFips } = process.getBuiltinModule("node:crypto");
  const ecdhCurve = groupsOf(options);
  // OpenSSL gets the authorities one by one, because it stops reading a text at a damaged one.
  const authorities = ca === undefined ? await systemAuthorities() : authorityBlocks(ca);
  const isChosen = ca !== undefined || hasTrustFiles();
  const tls = process.getBuiltinModule("node:tls");
  try {
    return tls.createSecureContext({
      // Node's default would add those of NODE_EXTRA_CA_CERTS, which bin/launch.cjs cannot hide
      // from it.
      ca: isChosen || authorities.length > 0 ? authorities : [...tls.rootCertificates],
      // As in Go, each authority is trusted, also an intermediate one without its root.
      allowPartialTrustChain: true,
      ...(cert === undefined ? {} : { cert: withIssuer(cert, ca) }),
      ...(key === undefined ? {} : { key: normalizePrivateKey(key) }),
      ...(minVersion === undefined ? {} : { minVersion }),
      // As in Go. With DHE, a server can choose a group that costs its client one second of
      // processor time.
      ciphers: (ciphers ?? `${tls.DEFAULT_CIPHERS}:!kDHE`) + level,
      ...(level === ":@SECLEVEL=0" && getFips() === 0 ? { sigalgs: SIGNATURES_WITH_SHA1 } : {}),
      honorCipherOrder: prefersOwnCiphers,
      ...(ecdhCurve === undefined ? {} : { ecdhCurve }),
      // As in Go. Clients could use much CPU time with renegotiation. Without it, servers need not
      // support RFC 5746.
      secureOptions: constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_LEGACY_SERVER_CONNECT,
      // Without a session ID context, OpenSSL refuses to resume the session of a client that has a
      // certificate.
      sessionIdContext: "rollcall",
    });
  } catch (error) {
    throw new RollcallError("net/dial", `tls: ${messageOf(error)}`, { cause: error });
  }
}

/**
 * Appends the issuer of a single certificate, if it is known. Otherwise OpenSSL searches and
 * verifies it during each handshake, which takes a fifth of its time, and sends the same
 * certificates.
 */
function withIssuer(cert: string, ca = ""): string {
  const [leaf, ...issuers] = chainBlocks(cert);
  if (leaf === undefined) return cert;
  if (issuers.length > 0) return [leaf, ...issuers].join("\n");

  const { X509Certificate } = process.getBuiltinModule("node:crypto");
  const certificate = new X509Certificate(leaf);
  const issuer = certificateBlocks(ca).find((block) => {
    try {
      const authority = new X509Certificate(block);
      return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
    } catch {
      return false;
    }
  });
  return issuer === undefined ? leaf : `${leaf}\n${issuer}\n`;
}

/** The one limit for the records of all connections, which share the event loop. */
const recordLimit = new RecordLimit();

/** Applies the limit on TLS records to a connection. Call this after the handshake. */
function limitRecords(secured: TLSSocket): void {
  recordLimit.add(secured);
  // After an invalid record or an alert, Node buffers all further bytes.
  onTlsError(secured, (error) => {
    // Change the message in place, because a client's socket next emits this same object as its
    // "error" event, before the error that is passed to `destroy` below.
    error.message = errorText(error);
    if (!secured.destroyed) secured.destroy(new RollcallError("net/dial", error.message));
  });
}

/**
 * Performs the handshake as the server on an accepted stream, and takes ownership of it.
 *
 * @throws {RollcallError} `net/dial`, or the signal's reason; the stream is destroyed then
 */
export async function secureAccepted(
  stream: Duplex,
  { context, requiresCertificate, alpn, isPeerTrusted = false, admit }: TlsServerOptions,
  signal: AbortSignal,
): Promise<AcceptedTls> {
  try {
    const secureContext = await contextOf(context);
    signal.throwIfAborted();
    if (stream.destroyed) throw new RollcallError("net/dial", "EOF");
    const { TLSSocket } = process.getBuiltinModule("node:tls");
    const settings = {
      isServer: true,
      requestCert: requiresCertificate,
      rejectUnauthorized: requiresCertificate,
      secureContext,
      ...(alpn === undefined ? {} : { ALPNProtocols: [...alpn] }),
    };
    const create = (socket: Duplex): TLSSocket => new TLSSocket(socket, settings);
    const isCheap =
      isPeerTrusted || (!requiresCertificate && hasFinalHello(stream, groupsOf(context) ?? ""));
    const secured = isCheap ? create(stream) : withHandshakeLimits(stream, "CLIENT", create);
    const certificate = await serverHandshake(secured, requiresCertificate, signal);
    admit?.(secured, certificate);
    limitRecords(secured);
    return {
      stream: secured,
      protocol: typeof secured.alpnProtocol === "string" ? secured.alpnProtocol : "",
      hasCertificateFor: (name) => nameMismatch(certificate?.subjectAltName, name) === undefined,
      clientNames: certificate?.subjectAltName ?? "",
    };
  } catch (error) {
    stream.destroy();
    throw error;
  }
}

/** Returns the certificate of the client, if it has one. */
function serverHandshake(
  secured: TLSSocket,
  requiresCertificate: boolean,
  signal: AbortSignal,
): Promise<X509Certificate | undefined> {
  return new Promise((resolve, reject) => {
    let isSettled = false;
    // `fail` is also called when the connection closes after a successful handshake. It then
    // creates no error.
    const fail = (text: string): void => {
      if (!isSettled) reject(new RollcallError("net/dial", text));
      isSettled = true;
    };
    const onAbort = (): void => {
      reject(signal.reason);
      secured.destroy();
    };
    const settled = (): void => signal.removeEventListener("abort", onAbort);
    signal.addEventListener("abort", onAbort);
    secured.on("error", (error) => {
      // For a certificate with a wrong signature, Node reports only OpenSSL's low-level error.
      const isForged = /ASN1_item_verify|provider signature failure|:rsa routines:/.test(
        messageOf(error),
      );
      fail(
        isForged ? `${NOT_VERIFIED}${UNKNOWN_AUTHORITY}, or invalid signature` : errorText(error),
      );
    });
    secured.on("close", () => {
      settled();
      fail("EOF");
    });
    secured.on("secure", () => {
      settled();
      const certificate = peerCertificateOf(secured);
      const refused = requiresCertificate
        ? clientCertificateError(secured, certificate)
        : undefined;
      if (refused === undefined) {
        isSettled = true;
        resolve(certificate);
      } else {
        fail(refused);
        secured.destroy();
      }
    });
  });
}

/**
 * Returns why the client's certificate is missing or invalid.
 *
 * A client can resume a session that it started where no certificate is required, or before its
 * certificate expired. Then OpenSSL verifies nothing, and reports no error. Otherwise it reports
 * only a missing one during the handshake; Node's own TLS server asks for the result of the
 * verification in the same way, but accepts no streams with their deadlines.
 */
function clientCertificateError(
  secured: TLSSocket,
  certificate: X509Certificate | undefined,
): string | undefined {
  if (certificate === undefined) return "tls: client didn't provide a certificate";
  if (secured.isSessionReused() && Date.parse(certificate.validTo) <= nodeClock.wallMs()) {
    return NOT_VERIFIED + EXPIRED;
  }
  const error = verificationErrorOf(secured);
  if (error === undefined) return undefined;
  return NOT_VERIFIED + (TLS_TEXTS[errnoOf(error) ?? ""] ?? `x509: ${messageOf(error)}`);
}
