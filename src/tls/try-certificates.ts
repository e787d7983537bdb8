/**
 * Tries an agent's own certificates with handshakes in memory, in the roles that its configuration
 * gives them. OpenSSL refuses some certificates that Go accepts, and otherwise only the other side
 * of a connection would report that.
 */
import type { X509Certificate } from "node:crypto";
import { duplexPair } from "node:stream";
import type { RuntimeConfig } from "../config/index.ts";
import { messageOf } from "../errors/index.ts";
import { serverNameOf } from "../model/index.ts";
import {
  authorityBlocks,
  certificateBlocks,
  type Logger,
  type Platform,
  type TlsContext,
} from "../platform/index.ts";
import { excludesRole, isValidAt, refusalCause, type TlsRole } from "./refusal-cause.ts";
import { parseCertificates, type LoadedTls } from "./tls-files.ts";

export interface CertificateFault {
  /** The file, the cause and the remedy. */
  readonly text: string;
  /**
   * Whether the cluster may work anyway, depending on the settings of other agents. Such a fault
   * has the same effect with Consul.
   */
  readonly mayBeHarmless: boolean;
}

/** One way in which the agent presents a certificate. */
interface Use {
  readonly kind: "rpc" | "https" | "grpc";
  readonly role: TlsRole;
  /** Whether other agents with the same settings would verify the certificate in this role. */
  readonly isRequired: boolean;
  /** The name that the certificate needs, if it is known. */
  readonly name?: string;
}

type TrialPlatform = Pick<Platform, "clock" | "network">;

/** Returns the faults of the configured certificates. It opens no connection. */
export async function tryCertificates(
  platform: TrialPlatform,
  config: RuntimeConfig,
  loaded: LoadedTls,
): Promise<readonly CertificateFault[]> {
  const faults: CertificateFault[] = [];
  const tried = new Set<string>();
  for (const use of usesOf(config, loaded)) {
    const { hasCertificate, context } = loaded[use.kind];
    // The ports usually share their files, and the first use of each role is the strictest.
    const key = JSON.stringify([use.role, context]);
    if (!hasCertificate || tried.has(key)) continue;
    tried.add(key);
    faults.push(...(await tryUse(platform, loaded, use)));
  }
  return faults;
}

/** Logs the faults. None stops the agent, because peers that run Consul may accept its files. */
export function logCertificateFaults(logger: Logger, faults: readonly CertificateFault[]): void {
  for (const { text, mayBeHarmless } of faults) logger[mayBeHarmless ? "warn" : "error"](text);
}

function* usesOf(config: RuntimeConfig, { settings }: LoadedTls): Iterable<Use> {
  const { server, ports } = config;
  const { verifyIncoming, verifyOutgoing, verifyServerHostname } = settings.rpc;
  // A server that bootstraps alone may have no other server to connect to.
  const hasPeers = verifyOutgoing && !config.bootstrap;

  if (server) {
    const name = serverNameOf(config.datacenter, config.dnsDomain);
    yield {
      kind: "rpc",
      role: "server",
      isRequired: hasPeers,
      ...(verifyServerHostname && { name }),
    };
  }

  // A client agent's files do not show whether the servers ask for its certificate.
  const isClient = server
    ? (verifyOutgoing && verifyIncoming) || config.gatewayFederation.isEnabled
    : verifyOutgoing && !settings.autoCertificate.isEnabled;
  if (isClient) yield { kind: "rpc", role: "client", isRequired: hasPeers && verifyIncoming };

  if (ports.https > 0) yield { kind: "https", role: "server", isRequired: false };
  if (ports.grpcTls > 0) yield { kind: "grpc", role: "server", isRequired: false };
}

async function tryUse(
  platform: TrialPlatform,
  loaded: LoadedTls,
  use: Use,
): Promise<readonly CertificateFault[]> {
  const { kind, role, isRequired } = use;
  const { context } = loaded[kind];
  const { certFile, caFile, caPath } = loaded.settings[kind];
  const wallMs = platform.clock.wallMs();
  const authorities = parseCertificates(authorityBlocks(context.ca ?? ""));
  const chain = parseCertificates(certificateBlocks(context.cert ?? ""));
  const path = pathOf(chain, authorities, wallMs);

  // Peers can trust a CA that this agent does not, such as a public one for HTTPS. The trial then
  // trusts the certificate's own chain, which still finds the faults of the certificate itself.
  const hasAuthority = path.some(({ raw }) => authorities.some((one) => one.raw.equals(raw)));
  const trusting = hasAuthority ? context : { ...context, ca: String(path[1] ?? path[0]) };
  const error = await handshakeError(platform, trusting, use);

  const faults: CertificateFault[] = [];
  if (error !== undefined) {
    const cause = refusalCause({ role, path, chain, authorities, error, wallMs });
    const failsWithGo = path.some((one) => excludesRole(one, role));
    faults.push({
      text: `${certFile} fails as a TLS ${role} certificate: ${cause}`,
      // OpenSSL cannot even load some certificates, so they also fail if no peer verifies them.
      mayBeHarmless:
        !isRequired && failsWithGo && (await handshakeError(platform, trusting, {})) === undefined,
    });
  }
  if (!hasAuthority && kind === "rpc" && loaded.settings.rpc.verifyOutgoing) {
    faults.push({
      text: `${certFile} has no chain to a CA in ${caFile || caPath}, so agents with the same CAs refuse it as a TLS ${role} certificate. Check for a missing intermediate or root certificate`,
      // Client agents can have a separate CA, which only the servers trust.
      mayBeHarmless: !isRequired || role === "client",
    });
  }
  return faults;
}

/** Returns the first certificate of a chain and its signers, up to the first trusted one. */
function pathOf(
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
  wallMs: number,
): readonly X509Certificate[] {
  const path = chain.slice(0, 1);
  for (const last of path) {
    if (authorities.some(({ raw }) => raw.equals(last.raw))) break;

    const signersIn = (list: readonly X509Certificate[]): X509Certificate[] =>
      list.filter((one) => !path.includes(one) && hasSigned(one, last));
    const trusted = signersIn(authorities);
    const signers = trusted.length > 0 ? trusted : signersIn(chain);
    const next =
      signers.find((one) => last.checkIssued(one) && isValidAt(one, wallMs)) ?? signers[0];
    if (next !== undefined) path.push(next);
  }
  return path;
}

function hasSigned(issuer: X509Certificate, certificate: X509Certificate): boolean {
  if (issuer.subject !== certificate.issuer && !certificate.checkIssued(issuer)) return false;
  try {
    return certificate.verify(issuer.publicKey);
  } catch {
    // OpenSSL does not support the issuer's key.
    return false;
  }
}

/** Runs a handshake in which both sides have the certificate, and at most one is verified. */
async function handshakeError(
  { network }: TrialPlatform,
  context: TlsContext,
  { role, name = "" }: Partial<Use>,
): Promise<string | undefined> {
  const ends = duplexPair();
  for (const end of ends) end.on("error", () => {});
  const done = new AbortController();
  const { signal } = done;
  const isClient = role === "client";

  try {
    await Promise.all([
      network.secureAccepted(ends[0], { signal, tls: { context, requiresCertificate: isClient } }),
      network.secure(ends[1], {
        signal,
        tls: {
          context,
          serverName: name,
          acceptsAnyName: name === "",
          skipVerify: role !== "server",
        },
      }),
    ]);
    return undefined;
  } catch (error) {
    return messageOf(error);
  } finally {
    done.abort();
    for (const end of ends) end.destroy();
  }
}
