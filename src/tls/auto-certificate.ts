/**
 * A certificate that the servers issued to this agent (`auto_encrypt`), and its effect on the
 * settings of the configuration. It is kept in memory only.
 */
import type { TlsContext } from "../platform/index.ts";
import { certificatesIn, type LoadedTls, type TlsFiles } from "./tls-files.ts";

export interface AutoCertificate {
  /** PEM texts: the certificate with its intermediates, and its private key. */
  readonly certificate: string;
  readonly privateKey: string;
  /**
   * PEM text: the authorities of the servers' own certificates. The authority of this certificate
   * is not one of them: every service has a certificate of it, and could act as a server.
   */
  readonly authorities: string;
  /** ID of the active root of the service mesh, which signed the certificate. */
  readonly rootId: string;
  /** Whether the servers also verify the names of servers. */
  readonly verifyServerHostname: boolean;
}

/**
 * Returns the settings that apply with an issued certificate. Connections to servers always use it,
 * with TLS. On the HTTPS and gRPC ports the configured certificate has precedence.
 */
export function withAutoCertificate(
  { settings, rpc, https, grpc }: LoadedTls,
  issued: AutoCertificate,
): LoadedTls {
  const { verifyServerHostname } = settings.rpc;
  return {
    settings: {
      ...settings,
      rpc: {
        ...settings.rpc,
        verifyOutgoing: true,
        verifyServerHostname: verifyServerHostname || issued.verifyServerHostname,
      },
    },
    rpc: withCertificate(rpc, issued),
    https: withFallback(https, issued),
    grpc: withFallback(grpc, issued),
  };
}

const withFallback = (files: TlsFiles, issued: AutoCertificate): TlsFiles =>
  files.hasCertificate
    ? { ...files, context: withAuthorities(files.context, issued) }
    : withCertificate(files, issued);

function withCertificate(files: TlsFiles, issued: AutoCertificate): TlsFiles {
  const { certificate: cert, privateKey: key } = issued;
  const authorities = files.certificates.slice(files.hasCertificate ? 1 : 0);
  return {
    hasCertificate: true,
    context: { ...withAuthorities(files.context, issued), cert, key },
    certificates: [...certificatesIn(cert, "auto_encrypt").slice(0, 1), ...authorities],
  };
}

const withAuthorities = (context: TlsContext, { authorities }: AutoCertificate): TlsContext => ({
  ...context,
  ca: [context.ca ?? "", authorities].filter(Boolean).join("\n"),
});
