/**
 * Auto-config: a client agent proves its identity to the servers with a JSON Web Token, and gets
 * its certificate, its token, the gossip key and further settings (Consul docs: `auto_config`).
 *
 * The token is used once. The agent stores the reply, and renews its certificate with the token
 * that it received. It requests everything again only if the certificate has expired and the
 * servers issue no new one for that token.
 */
import type { LoadedConfig, ReceivedSettings, RuntimeConfig } from "../../config/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { readOptionalText } from "../../limits/index.ts";
import {
  toCertificateMessage,
  toRootsMessage,
  type AutoConfigResponse,
} from "../../model/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";
import { loadTls, type AutoCertificate, type LoadedTls } from "../../tls/index.ts";
import { callAnyServer, type NewClientOptions } from "./call-any-server.ts";
import { checkCertificate, createAgentRequest, warnOfInvalidNames } from "./certificate-request.ts";
import { CertificateRenewal } from "./certificate-renewal.ts";
import { receivedSettings } from "./received-settings.ts";
import { StoredResponse } from "./stored-response.ts";

export interface AutoConfigOptions extends NewClientOptions {
  /** Reads the configuration, with settings from the servers. */
  readonly readConfig: (received: ReceivedSettings) => Promise<LoadedConfig>;
  /** Calls the servers with the agent's token; undefined before the agent has started. */
  readonly delegate: () => Delegate | undefined;
  /** Called when the servers have sent other settings than at the start. */
  readonly onChange: () => void;
}

export interface AutoConfig {
  readonly certificates: CertificateRenewal;
  /** Reads the configuration again, with the settings that the servers sent last. */
  readonly readConfig: () => Promise<LoadedConfig>;
  readonly loaded: LoadedConfig;
}

/**
 * Resolves when a server has sent the configuration, at once if it is stored. Renews the
 * certificate until disposal.
 */
export async function startAutoConfig(given: AutoConfigOptions): Promise<AutoConfig> {
  const { clock, random, disk } = given.platform;
  const logger = given.logger.named("auto_config");
  const platform = { ...given.platform, random: random.fork("auto-config") };
  const options = { ...given, platform, logger };
  const { tls, config, onWaiting, onChange } = options;
  warnOfInvalidNames(config(), logger);

  const file = new StoredResponse(disk, logger, config());
  const stored = await file.read();
  let response = stored;
  const certificates = new CertificateRenewal({
    clock,
    random: platform.random,
    logger,
    request: async (isExpired, signal) => {
      const renewed = response && (await renew(options, response, isExpired, signal));
      const next = renewed ?? (isExpired ? await requestConfiguration(options, signal) : undefined);
      if (next === undefined) return undefined;

      const isChange = response !== undefined && renewed === undefined;
      const isFirst = response === undefined;
      response = next;
      await file.write(next).catch((error: unknown) => {
        if (isFirst) throw error;
        // A running agent needs its new certificate also while its disk is full or hangs.
        logger.error("failed to persist the configuration", { error: messageOf(error) });
      });
      if (isChange) onChange();
      return certificateOf(next, tls.loaded);
    },
    isRefused: () => tls.isIssuedRefused,
    use: (issued) => tls.useAutoCertificate(issued),
    onWaiting,
    failureText: "No server successfully responded to the auto-config request",
  });
  await certificates.start(stored && certificateOf(stored, tls.loaded));

  const readConfig = (): Promise<LoadedConfig> =>
    options.readConfig(response?.Config === undefined ? {} : receivedSettings(response.Config));
  const loaded = await readConfig();
  tls.replace(await loadTls(disk, loaded.config.tls));
  return { certificates, readConfig, loaded };
}

async function requestConfiguration(
  options: AutoConfigOptions,
  signal: AbortSignal,
): Promise<AutoConfigResponse | undefined> {
  const config = options.config();
  const JWT = await readIntroToken(options, config);
  if (JWT === undefined) return undefined;
  const { request: CSR, privateKey } = createAgentRequest(config);
  const { datacenter: Datacenter, nodeName: Node } = config;
  return callAnyServer(
    options,
    {
      method: "AutoConfig.InitialConfiguration",
      args: { Request: { Datacenter, Node, Segment: "", Partition: "", JWT, CSR } },
      isExpired: true,
      accept: (response) => withKey(response, response.Certificate, privateKey),
    },
    signal,
  );
}

/**
 * Returns the JSON Web Token with which the agent proves its identity, from the configuration or
 * from its file.
 *
 * @returns undefined if the file cannot be read: the reason is logged
 */
async function readIntroToken(
  { platform, logger }: AutoConfigOptions,
  { autoConfig: { introToken, introTokenFile: path } }: RuntimeConfig,
): Promise<string | undefined> {
  if (introToken !== "") return introToken;
  try {
    const token = (await readOptionalText(platform.disk, path))?.trim() ?? "";
    if (token !== "") return token;
    logger.error("intro_token_file did not contain any token", { path });
  } catch (error) {
    logger.error("Failed to read intro token from file", { path, error: messageOf(error) });
  }
  return undefined;
}

/** Returns the response with a new certificate; undefined if no server has issued one. */
async function renew(
  options: AutoConfigOptions,
  response: AutoConfigResponse,
  isExpired: boolean,
  signal: AbortSignal,
): Promise<AutoConfigResponse | undefined> {
  const renewed = isExpired ? undefined : await renewWithCertificate(options, response, signal);
  if (renewed !== undefined || !(isExpired || options.tls.isIssuedRefused)) return renewed;
  return renewWithoutCertificate(options, response, signal);
}

/** Authenticates with the received token alone, on a connection for new clients. */
async function renewWithoutCertificate(
  options: AutoConfigOptions,
  response: AutoConfigResponse,
  signal: AbortSignal,
): Promise<AutoConfigResponse | undefined> {
  const Token = response.Config?.ACL?.Tokens?.Agent ?? "";
  if (Token === "") return undefined;
  const config = options.config();
  const { request: CSR, privateKey } = createAgentRequest(config);
  return callAnyServer(
    options,
    {
      method: "AutoEncrypt.Sign",
      args: { Datacenter: config.datacenter, CSR, Token },
      // The token never expires, so only a verified server gets it.
      isExpired: false,
      accept: ({ IssuedCert, ConnectCARoots }) => {
        const CARoots = toRootsMessage(ConnectCARoots, ConnectCARoots.Index);
        return withKey({ ...response, CARoots }, toCertificateMessage(IssuedCert), privateKey);
      },
    },
    signal,
  );
}

async function renewWithCertificate(
  { config, logger, delegate }: AutoConfigOptions,
  response: AutoConfigResponse,
  signal: AbortSignal,
): Promise<AutoConfigResponse | undefined> {
  const { request: CSR, privateKey } = createAgentRequest(config());
  const Datacenter = config().datacenter;
  const servers = delegate();
  if (servers === undefined) return undefined;
  try {
    const issued = await servers.call("ConnectCA.Sign", { Datacenter, CSR }, { signal });
    const { value, meta } = await servers.call("ConnectCA.Roots", DEFAULT_QUERY, { signal });
    const CARoots = toRootsMessage(value, meta.Index);
    return withKey({ ...response, CARoots }, toCertificateMessage(issued), privateKey);
  } catch (error) {
    if (signal.aborted) return undefined;
    if (!(error instanceof RollcallError)) throw error;
    logger.error("ConnectCA.Sign RPC failed", { error: error.message });
    return undefined;
  }
}

/**
 * Returns the servers' response with the agent's private key added to its certificate.
 *
 * @throws {RollcallError} `wire/malformed` without a certificate for this key
 */
function withKey(
  response: AutoConfigResponse,
  certificate: AutoConfigResponse["Certificate"],
  PrivateKeyPEM: string,
): AutoConfigResponse {
  if (certificate === undefined) {
    throw new RollcallError(
      "wire/malformed",
      "the server did not issue a certificate: set connect.enabled on the servers",
    );
  }
  checkCertificate(certificate.CertPEM, PrivateKeyPEM);
  return { ...response, Certificate: { ...certificate, PrivateKeyPEM } };
}

/**
 * Returns the certificate in a response, and the authorities to trust. No renewal updates the
 * servers' authorities in the response, so they can include one that was replaced long ago. The
 * agent's own `ca_file` therefore takes their place.
 */
function certificateOf(response: AutoConfigResponse, files: LoadedTls): AutoCertificate {
  const { Certificate, CARoots, ExtraCACertificates, Config } = response;
  // As with auto_encrypt, servers without ca_file use certificates of the service mesh.
  const authorities =
    ExtraCACertificates.length > 0
      ? [files.rpc.context.ca ?? ExtraCACertificates.join("\n")]
      : (CARoots?.Roots ?? []).map(({ RootCert }) => RootCert);
  return {
    certificate: Certificate?.CertPEM ?? "",
    privateKey: Certificate?.PrivateKeyPEM ?? "",
    authorities: authorities.join("\n"),
    rootId: CARoots?.ActiveRootID ?? "",
    verifyServerHostname: Config?.TLS?.VerifyServerHostname ?? false,
  };
}
