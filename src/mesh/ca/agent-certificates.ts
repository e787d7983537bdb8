/**
 * The certificates with which agents verify each other, as `consul tls` creates them (Consul:
 * tlsutil/generate.go).
 *
 * They are not those of the service mesh, which the servers issue.
 */
import {
  createPrivateKey,
  generateKeyPairSync,
  X509Certificate,
  type KeyObject,
} from "node:crypto";
import { invalidConfig, messageOf } from "../../errors/index.ts";
import { formatTime, ipText, parseIp, timeAt } from "../../encoding/go/index.ts";
import type { Platform } from "../../platform/index.ts";
import {
  COMMON_NAME,
  issueCertificate,
  readAuthorityLimits,
  type CertificateContent,
  type Subject,
} from "./certificate.ts";

/** A certificate and its private key, as PEM texts. */
export interface KeyPair {
  readonly certificate: string;
  readonly privateKey: string;
}

/**
 * What an agent certificate is for. "cli" is for commands that connect to an agent with
 * `verify_incoming_https`; agents cannot use such a certificate.
 */
export type AgentCertificateKind = "server" | "client" | "cli";

interface Lifetime {
  /** Days from now. Without it, the certificate expires together with its issuer. */
  readonly days?: number | undefined;
  /** How long before now the certificate becomes valid, for machines whose clocks are behind. */
  readonly backdatedMs?: number;
}

export interface AgentCertificateRequest {
  readonly kind: AgentCertificateKind;
  readonly datacenter: string;
  readonly domain: string;
  /** Name of a server, to which mesh gateways connect. */
  readonly node?: string;
  readonly days: number;
  readonly dnsNames?: readonly string[];
  readonly ipAddresses?: readonly string[];
}

const SERIAL_NUMBER_BYTES = 16;
const DAY_MS = 24 * 60 * 60 * 1000;

const AUTHORITY_SUBJECT: Subject = [
  ["2.5.4.6", "US"],
  ["2.5.4.8", "CA"],
  ["2.5.4.7", "San Francisco"],
  ["2.5.4.9", "101 Second Street"],
  ["2.5.4.17", "94105"],
  ["2.5.4.10", "HashiCorp Inc."],
];

const KINDS: Readonly<
  Record<AgentCertificateKind, Pick<CertificateContent, "extendedKeyUsage" | "ipAddresses">>
> = {
  server: { extendedKeyUsage: ["serverAuth", "clientAuth"], ipAddresses: ["127.0.0.1"] },
  client: { extendedKeyUsage: ["clientAuth", "serverAuth"], ipAddresses: ["127.0.0.1"] },
  cli: {},
};

type Environment = Pick<Platform, "clock" | "random">;

/**
 * Creates the key and the self-signed certificate of an authority for the TLS between agents.
 *
 * @param permittedDomains limits the authority to names in these domains
 */
export function createAgentAuthority(
  platform: Environment,
  options: Lifetime & {
    readonly days: number;
    readonly permittedDomains?: readonly string[];
    readonly commonName?: string;
    readonly uris?: readonly string[];
  },
): KeyPair {
  const { publicKey, privateKey } = generateKey();
  const serialNumber = platform.random.bytes(SERIAL_NUMBER_BYTES);
  const decimal = BigInt(`0x${Buffer.from(serialNumber).toString("hex")}`);
  const content: CertificateContent = {
    serialNumber,
    subject: [
      ...AUTHORITY_SUBJECT,
      [COMMON_NAME, options.commonName ?? `Consul Agent CA ${decimal}`],
    ],
    publicKey,
    ...validity(platform, options),
    isAuthority: true,
    keyUsage: ["digitalSignature", "keyCertSign", "cRLSign"],
    permittedNames: { dnsNames: options.permittedDomains ?? [] },
    uris: options.uris ?? [],
  };
  const certificate = issueCertificate(content, { certificate: undefined, privateKey });
  return { certificate, privateKey: toPem(privateKey) };
}

/**
 * Creates an authority below another one, which can sign only for the permitted names, and can sign
 * no further authority.
 *
 * @throws {RollcallError} `config/invalid` if agents would not accept the certificate
 */
export function createAgentIntermediate(
  platform: Environment,
  authority: KeyPair,
  options: Lifetime &
    Required<Pick<CertificateContent, "permittedNames" | "excludedNames">> & {
      readonly commonName: string;
    },
): KeyPair {
  const { commonName, permittedNames, excludedNames } = options;
  return createSigned(platform, authority, options, {
    subject: [[COMMON_NAME, commonName]],
    isAuthority: true,
    pathLength: 0,
    keyUsage: ["keyCertSign"],
    permittedNames,
    excludedNames,
  });
}

/**
 * Creates a key and a certificate for an agent, signed by the authority.
 *
 * @throws {RollcallError} `config/invalid` if agents would not accept the certificate
 */
export function createAgentCertificate(
  platform: Environment,
  authority: KeyPair,
  request: Omit<AgentCertificateRequest, "days"> & Lifetime,
): KeyPair {
  const { kind, datacenter, domain, node = "" } = request;
  const name = `${kind}.${datacenter}.${domain}`;
  return createSigned(platform, authority, request, {
    subject: [[COMMON_NAME, name]],
    isAuthority: false,
    keyUsage: ["digitalSignature", "keyEncipherment"],
    ...KINDS[kind],
    dnsNames: [
      ...(request.dnsNames ?? []),
      ...(node === "" ? [] : [`${node}.${name}`]),
      name,
      "localhost",
    ],
    ipAddresses: [
      ...(request.ipAddresses ?? []).map(canonicalIp),
      ...(KINDS[kind].ipAddresses ?? []),
    ],
  });
}

/** Creates a key, and a certificate for it that the authority signs. */
function createSigned(
  platform: Environment,
  authority: KeyPair,
  lifetime: Lifetime,
  fields: Omit<CertificateContent, "serialNumber" | "publicKey" | "notBeforeMs" | "notAfterMs">,
): KeyPair {
  const issuer = {
    certificate: readCertificate(authority.certificate),
    privateKey: readPrivateKey(authority.privateKey),
  };
  const { publicKey, privateKey } = generateKey();
  const content: CertificateContent = {
    ...fields,
    serialNumber: platform.random.bytes(SERIAL_NUMBER_BYTES),
    publicKey,
    ...validity(platform, lifetime, readAuthorityLimits(issuer.certificate).notAfterMs),
  };
  checkAcceptance(platform, content, issuer);
  return { certificate: issueCertificate(content, issuer), privateKey: toPem(privateKey) };
}

/** Checks what the peers of an agent will check, with the texts of Go's `Certificate.Verify`. */
function checkAcceptance(
  { clock }: Environment,
  { notAfterMs, dnsNames = [] }: CertificateContent,
  issuer: { readonly certificate: X509Certificate; readonly privateKey: KeyObject },
): void {
  const nowMs = clock.wallMs();
  const authority = issuer.certificate;
  const limits = readAuthorityLimits(authority);

  for (const name of dnsNames) {
    if (!/^[!-~]+$/.test(name)) {
      throw invalidConfig(`x509: cannot parse dnsName ${JSON.stringify(name)}`);
    }
  }

  for (const endMs of [notAfterMs, limits.notAfterMs]) {
    // Go compares nanoseconds, and `nowMs` omits fractions of a millisecond. So an equal time
    // counts as after the end.
    if (nowMs >= endMs) {
      const [now, end] = [nowMs, endMs].map((ms) =>
        formatTime(timeAt(Math.floor(ms / 1000) * 1000)),
      );
      throw invalidConfig(
        `x509: certificate has expired or is not yet valid: current time ${now} is after ${end}`,
      );
    }
  }

  const reason = !authority.ca
    ? "x509: invalid signature: parent certificate cannot sign this kind of certificate"
    : !authority.checkPrivateKey(issuer.privateKey)
      ? "x509: ECDSA verification failure"
      : undefined;
  if (reason !== undefined) {
    const name = /^CN=(.*)$/m.exec(authority.subject)?.[1] ?? "";
    throw invalidConfig(
      `x509: certificate signed by unknown authority (possibly because of "${reason}" while trying to verify candidate authority certificate "${name}")`,
    );
  }

  const { permittedDomains = [""] } = limits;
  const refused = dnsNames.find((name) => !isInAny(permittedDomains, name));
  if (refused !== undefined) {
    throw invalidConfig(
      `x509: a root or intermediate certificate is not authorized to sign for this name: DNS name "${refused}" is not permitted by any constraint`,
    );
  }
}

/**
 * Reports whether a DNS name lies in one of the domains. A domain contains itself and all names
 * below it, and "" contains all names (RFC 5280 §4.2.1.10).
 */
function isInAny(domains: readonly string[], name: string): boolean {
  return domains.some(
    (domain) => domain === "" || `.${name}`.toLowerCase().endsWith(`.${domain}`.toLowerCase()),
  );
}

function validity(
  { clock }: Environment,
  { days, backdatedMs = 0 }: Lifetime,
  issuerEndMs = 0,
): Pick<CertificateContent, "notBeforeMs" | "notAfterMs"> {
  const nowMs = Math.floor(clock.wallMs() / 1000) * 1000;
  const notAfterMs = days === undefined ? issuerEndMs : nowMs + days * DAY_MS;
  return { notBeforeMs: nowMs - backdatedMs, notAfterMs };
}

function canonicalIp(text: string): string {
  const bytes = parseIp(text);
  if (bytes === undefined) throw invalidConfig("failed to parse certificate");
  return ipText(bytes);
}

const generateKey = (): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } =>
  generateKeyPairSync("ec", { namedCurve: "P-256" });

const toPem = (privateKey: KeyObject): string =>
  privateKey.export({ type: "sec1", format: "pem" }).toString();

function readCertificate(pem: string): X509Certificate {
  if (firstLabel(pem) !== "CERTIFICATE") {
    throw invalidConfig("first PEM-block should be CERTIFICATE type");
  }
  return parseWith((text) => new X509Certificate(text), pem);
}

const KEY_BLOCK = /^-----BEGIN (EC |RSA )?PRIVATE KEY-----$/m;

/** Skips other blocks, such as the parameters that `openssl ecparam -genkey` writes first. */
function readPrivateKey(pem: string): KeyObject {
  if (!KEY_BLOCK.test(pem)) {
    throw invalidConfig(`unknown PEM block type for signing key: ${firstLabel(pem)}`);
  }
  return parseWith(createPrivateKey, pem);
}

function firstLabel(pem: string): string {
  const label = /^-----BEGIN ([A-Z0-9 ]+)-----$/m.exec(pem)?.[1];
  if (label === undefined) throw invalidConfig("no PEM-encoded data found");
  return label;
}

function parseWith<T>(parse: (pem: string) => T, pem: string): T {
  try {
    return parse(pem);
  } catch (error) {
    throw invalidConfig(`x509: ${messageOf(error)}`);
  }
}
