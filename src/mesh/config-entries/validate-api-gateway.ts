/** Normalizes and validates the entries of API gateways and of their certificates. */
import { createPrivateKey, X509Certificate, type KeyObject } from "node:crypto";
import { messageOf } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  GatewayTlsConfig,
  isZeroValue,
  type ApiGateway,
  type CertificateEntry,
} from "../../model/index.ts";
import { isHttpLike } from "../discovery-chain/index.ts";
import { isDomainName, limitErrors, REQUEST_HEADERS_MAX_KB } from "./validate-defaults.ts";
import { listenerTls } from "./validate-gateway.ts";
import { validateTls } from "./validate-mesh.ts";

type Listener = NonNullable<ApiGateway["Listeners"]>[number];

export const normalizeApiGateway = (entry: ApiGateway): ApiGateway => ({
  ...entry,
  // The Go client always sends this block.
  TLS: entry.TLS === null || isZeroValue(GatewayTlsConfig, entry.TLS) ? null : entry.TLS,
  Listeners: entry.Listeners?.map(normalizeListener) ?? null,
});

function normalizeListener({ Protocol, TLS, ...listener }: Listener): Listener {
  const Certificates =
    TLS.Certificates?.map((one) => ({ ...one, Kind: one.Kind || "inline-certificate" })) ?? null;
  return { ...listener, Protocol: Protocol.toLowerCase(), TLS: { ...TLS, Certificates } };
}

/**
 * Returns the TLS settings of a listener with the defaults of its gateway. Each own setting enables
 * TLS.
 */
export function apiListenerTls(gateway: ApiGateway, { TLS }: Listener): GatewayTlsConfig {
  const { Certificates, MinVersion, MaxVersion, CipherSuites } = TLS;
  const defaults = gateway.TLS?.SDS;
  const CertResource = TLS.SDS?.CertResource || (defaults?.CertResource ?? "");
  const ClusterName = TLS.SDS?.ClusterName || (defaults?.ClusterName ?? "");
  const SDS = TLS.SDS === null && CertResource === "" ? null : { ClusterName, CertResource };
  const Enabled = Boolean(
    Certificates?.length || MinVersion || MaxVersion || CipherSuites?.length || SDS,
  );
  const own = { Enabled, SDS, TLSMinVersion: MinVersion, TLSMaxVersion: MaxVersion, CipherSuites };
  return gateway.TLS === null ? own : { ...listenerTls(gateway.TLS, own), SDS };
}

/**
 * Whether a name is valid for a listener: each of its labels starts and ends with a letter or
 * digit.
 */
const isListenerName = (name: string): boolean =>
  name.split(".").every((label) => /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/.test(label));

export function validateApiGateway(entry: ApiGateway): string | undefined {
  const listeners = entry.Listeners ?? [];
  if (listeners.length === 0) return "api gateway must have at least one listener";
  const names = new Set<string>();
  for (const { Name } of listeners) {
    if (!isListenerName(Name)) {
      return `listener name ${goQuote(Name)} is invalid, must be at least 1 character and contain only letters, numbers, or dashes`;
    }
    if (names.has(Name)) return `found multiple listeners with the name "${Name}"`;
    names.add(Name);
  }
  const byPort = new Map<number, Listener>();
  for (const listener of listeners) {
    const { Name, Hostname, Protocol } = byPort.get(listener.Port) ?? listener;
    if (Hostname !== listener.Hostname || Protocol !== listener.Protocol) {
      return `listeners "${Name}" and "${listener.Name}" cannot be merged`;
    }
    byPort.set(listener.Port, listener);
  }
  return (
    firstError(listeners, (one) => validateListener(one, apiListenerTls(entry, one))) ??
    validateLimits(entry.Defaults)
  );
}

/**
 * Returns the error of the first item that has one.
 *
 * @param label names the item with its index: `Rule[0], …`
 */
export function firstError<T>(
  items: readonly T[] | null | undefined,
  validate: (item: T) => string | undefined,
  label?: string,
): string | undefined {
  for (const [at, item] of (items ?? []).entries()) {
    const error = validate(item);
    if (error !== undefined) return label === undefined ? error : `${label}[${at}], ${error}`;
  }
  return undefined;
}

export const validateLimits = (limits: ApiGateway["Defaults"]): string | undefined =>
  limits === null
    ? undefined
    : limitErrors({ Limits: limits, PassiveHealthCheck: limits.PassiveHealthCheck })[0];

function validateListener(listener: Listener, tls: GatewayTlsConfig): string | undefined {
  const { Protocol, Hostname, Port, TLS, MaxRequestHeadersKB: headersKb } = listener;
  if (Protocol !== "tcp" && !isHttpLike(Protocol)) {
    return `unsupported listener protocol ${goQuote(Protocol)}, must be one of 'tcp', or 'http'`;
  }
  if (Protocol === "tcp" && Hostname !== "") {
    return "hostname specification is not supported when using TCP";
  }
  if (Port <= 0 || Port > 65_535) return `listener port ${Port} not in the range 1-65535`;
  if (Hostname.replace(/^\*\./, "").includes("*")) {
    return `host ${goQuote(Hostname)} is not valid, a wildcard specifier is only allowed as the left-most label`;
  }
  for (const { Kind, Name } of TLS.Certificates ?? []) {
    if (Kind !== "inline-certificate" && Kind !== "file-system-certificate") {
      return `unsupported certificate kind: ${goQuote(Kind)}, must be 'inline-certificate'`;
    }
    if (Name === "") return "certificate reference must have a name";
  }
  if (
    headersKb !== null &&
    (Protocol === "tcp" || headersKb < 1 || headersKb > REQUEST_HEADERS_MAX_KB)
  ) {
    return `MaxRequestHeadersKB needs an HTTP listener, and a value from 1 to ${REQUEST_HEADERS_MAX_KB}`;
  }
  if (tls.SDS?.ClusterName === "" || tls.SDS?.CertResource === "") {
    return `TLS.SDS on listener "${listener.Name}" needs ClusterName and CertResource`;
  }
  return validateTls({ ...tls, ECDHCurves: null });
}

export const validateHostname = (host: string): string | undefined =>
  isDomainName(host) ? undefined : `host ${goQuote(host)} must be a valid DNS hostname`;

export const validateCertificateFiles = (entry: CertificateEntry): string | undefined =>
  entry.Certificate === "" || entry.PrivateKey === ""
    ? "Certificate and PrivateKey must be file paths on the gateway's machine"
    : undefined;

/** The length of the shortest RSA key that Envoy accepts. */
const RSA_MIN_BITS = 2048;
const hasPem = (text: string): boolean =>
  text.includes("-----BEGIN ") && text.includes("-----END ");

export function validateInlineCertificate(entry: CertificateEntry): string | undefined {
  let key: KeyObject;
  let certificate: X509Certificate;
  try {
    key = createPrivateKey(entry.PrivateKey);
  } catch {
    // OpenSSL's own error text would not help the user.
    return "failed to parse private key PEM";
  }
  if ((key.asymmetricKeyDetails?.modulusLength ?? RSA_MIN_BITS) < RSA_MIN_BITS) {
    return `key length must be at least ${RSA_MIN_BITS} bits`;
  }
  if (!hasPem(entry.Certificate)) return "failed to parse certificate PEM";
  try {
    certificate = new X509Certificate(entry.Certificate);
    if (certificate.publicKey.asymmetricKeyType !== key.asymmetricKeyType) {
      return "tls: private key type does not match public key type";
    }
  } catch (error) {
    return `failed to parse certificate: ${messageOf(error)}`;
  }
  if (!certificate.checkPrivateKey(key)) return "tls: private key does not match public key";
  // Node has no subject if it is empty.
  const [, commonName = ""] = /^CN=(.*)$/m.exec(certificate.subject ?? "") ?? [];
  const alternatives = (certificate.subjectAltName ?? "").split(", ");
  const hosts = alternatives.flatMap((name) => (name.startsWith("DNS:") ? [name.slice(4)] : []));
  return firstError([commonName, ...hosts], validateHostname);
}
