/**
 * Derives the TLS settings of each kind of connection, from the `tls` block and from the flat keys,
 * which are deprecated in Consul. In that block, a key for one kind of connection overrides
 * `tls.defaults`, and both override the flat keys.
 */
import type { TlsConfig, TlsSettings } from "./runtime-config.ts";
import type { Settings } from "./settings.ts";

export function deriveTls(
  settings: Settings,
  nodeName: string,
): Pick<TlsConfig, "rpc" | "https" | "grpc" | "serverName" | "autoCertificate"> {
  const verifyServerHostname = flag(settings, "internal_rpc", "verify_server_hostname");
  return {
    rpc: {
      ...settingsOf(settings, "internal_rpc"),
      verifyServerHostname,
      // A name can only be verified with TLS.
      verifyOutgoing: verifyServerHostname || flag(settings, "internal_rpc", "verify_outgoing"),
    },
    https: settingsOf(settings, "https"),
    grpc: settingsOf(settings, "grpc"),
    serverName: settings.text("server_name") || nodeName,
    autoCertificate: deriveAutoCertificate(settings),
  };
}

/**
 * Derives the settings of a certificate that the servers issue, from `auto_config` or from
 * `auto_encrypt`. Only one of the two can be enabled.
 */
function deriveAutoCertificate(settings: Settings): TlsConfig["autoCertificate"] {
  const isAutoConfig = settings.flag("auto_config.enabled");
  return {
    isEnabled: isAutoConfig || settings.flag("auto_encrypt.tls"),
    dnsNames: settings.texts(isAutoConfig ? "auto_config.dns_sans" : "auto_encrypt.dns_san"),
    ipAddresses: settings.texts(isAutoConfig ? "auto_config.ip_sans" : "auto_encrypt.ip_san"),
  };
}

const DEV_GRPC_PORT = 8502;
const GRPC_TLS_PORT = 8503;

/**
 * Whether the configuration asks for TLS on the gRPC port, which Consul before 1.14 served on
 * `ports.grpc`.
 */
export const wantsGrpcTls = (
  tls: Pick<TlsConfig, "grpc" | "autoCertificate">,
  settings: Settings,
): boolean =>
  tls.grpc.certFile !== "" ||
  (tls.autoCertificate.isEnabled && settings.flag("tls.grpc.use_auto_cert"));

/**
 * Returns the gRPC ports that the configuration omits. Port 8503 stays closed on a server on which
 * every handshake would fail.
 */
export function defaultGrpcPorts(
  settings: Settings,
  {
    isTlsWanted,
    acceptsPeers,
    devMode,
  }: Readonly<Record<"isTlsWanted" | "acceptsPeers" | "devMode", boolean>>,
): { readonly grpc?: number; readonly grpcTls?: number } {
  const hasTlsPort =
    (isTlsWanted || acceptsPeers) && settings.flag("server") && !settings.has("ports.grpc_tls");
  const allowsPlain = !isTlsWanted || settings.has("ports.grpc_tls");
  const hasPlainPort = allowsPlain && devMode && !settings.has("ports.grpc");
  return {
    ...(hasTlsPort && { grpcTls: GRPC_TLS_PORT }),
    ...(hasPlainPort && { grpc: DEV_GRPC_PORT }),
  };
}

type Block = "internal_rpc" | "https" | "grpc";

function settingsOf(settings: Settings, block: Block): TlsSettings {
  const text = (name: string): string => settings.text(keyOf(settings, block, name));
  return {
    caFile: text("ca_file"),
    caPath: text("ca_path"),
    certFile: text("cert_file"),
    keyFile: text("key_file"),
    minVersion: text("tls_min_version"),
    cipherSuites: text("tls_cipher_suites")
      .split(/[\s,]+/)
      .filter(Boolean),
    ecdhCurves: ecdhCurvesOf(settings, block),
    prefersServerCiphers: settings.flag("tls_prefer_server_cipher_suites"),
    verifyIncoming: verifiesIncoming(settings, block),
  };
}

/**
 * Returns the key exchange groups of a `tls` block. Go's names, such as `CurveP256`, are accepted
 * too.
 */
function ecdhCurvesOf(settings: Settings, block: Block): readonly string[] {
  const value =
    settings.get(`tls.${block}.tls_ecdh_curves`) ?? settings.get("tls.defaults.tls_ecdh_curves");
  return [value ?? []]
    .flat()
    .flatMap((one) => (typeof one === "string" ? one.split(/[\s,]+/) : JSON.stringify(one)))
    .filter(Boolean)
    .map((name) => name.replace(/^(?:Curve)?P(?=\d)/, "P-"));
}

/** Returns the narrowest key that is set, or else the flat key. */
const keyOf = (settings: Settings, block: Block, name: string): string =>
  [`tls.${block}.${name}`, `tls.defaults.${name}`].find((key) => settings.has(key)) ?? name;

const flag = (settings: Settings, block: Block, name: string): boolean =>
  settings.flag(keyOf(settings, block, name));

function verifiesIncoming(settings: Settings, block: Block): boolean {
  const key = keyOf(settings, block, "verify_incoming");
  // The flat keys do not turn on the verification for the gRPC port.
  if (block === "grpc") return key.startsWith("tls.") && settings.flag(key);
  if (key.startsWith(`tls.${block}.`)) return settings.flag(key);
  // The flat keys for a single port can turn the verification on, but not off.
  const narrower = block === "https" ? "verify_incoming_https" : "verify_incoming_rpc";
  return settings.flag(narrower) || settings.flag(key);
}

/**
 * Returns a warning for each flat key that is false, but doesn't override `verify_incoming`. In
 * Consul it does. Following Consul would open a port of an existing agent to anyone.
 */
export const overruledKeyWarnings = (
  tls: Pick<TlsConfig, "rpc" | "https">,
  settings: Settings,
): string[] =>
  (
    [
      ["rpc", "internal_rpc"],
      ["https", "https"],
    ] as const
  ).flatMap(([port, block]) => {
    const [flat, current] = [`verify_incoming_${port}`, `tls.${block}.verify_incoming`];
    const isOff = settings.has(flat) && !settings.flag(flat) && !settings.has(current);
    if (!isOff || !tls[port].verifyIncoming) return [];
    return `${flat} = false has no effect, so this port still requires client certificates. To turn that off, set ${current} = false`;
  });
