/**
 * Auto-encrypt: a client agent without certificate files gets its certificate from the servers, and
 * with it their authorities (Consul docs: `auto_encrypt`).
 */
import type { SignedResponse } from "../../model/index.ts";
import type { AutoCertificate } from "../../tls/index.ts";
import { callAnyServer, type NewClientOptions } from "./call-any-server.ts";
import { checkCertificate, createAgentRequest, warnOfInvalidNames } from "./certificate-request.ts";
import { CertificateRenewal } from "./certificate-renewal.ts";
import { storedCertificate } from "./stored-certificate.ts";

/**
 * Resolves when a server has issued the certificate, at once if one is stored, even an expired
 * one. Renews it until disposal.
 */
export async function startAutoEncrypt(given: NewClientOptions): Promise<CertificateRenewal> {
  const { clock, random } = given.platform;
  const logger = given.logger.named("auto_config");
  const platform = { ...given.platform, random: random.fork("auto-encrypt") };
  const options = { ...given, platform, logger };
  const { tls, config, onWaiting } = options;
  warnOfInvalidNames(config(), logger);
  if (tls.loaded.rpc.context.ca === undefined) {
    logger.warn("without ca_file, the servers that issue the certificate are not verified");
  }
  const { cache, dataDir } = config();
  const file = dataDir === "" ? undefined : storedCertificate(options);
  const stored = await file?.read();
  const certificates = new CertificateRenewal({
    clock,
    random: platform.random,
    logger,
    request: (isExpired, signal) => requestCertificate(options, isExpired, signal),
    isRefused: () => tls.isIssuedRefused,
    use: (issued) => {
      tls.useAutoCertificate(issued);
      if (issued !== stored) void file?.write(issued);
    },
    onWaiting,
    failureText: "No servers successfully responded to the auto-encrypt request",
  });
  // As in Consul, a restart gets a new certificate and the servers' current authorities.
  await certificates.start(stored, { isOutdated: cache.persistMs <= 0 });
  return certificates;
}

function requestCertificate(
  options: NewClientOptions,
  isExpired: boolean,
  signal: AbortSignal,
): Promise<AutoCertificate | undefined> {
  const config = options.config();
  const { request: CSR, privateKey } = createAgentRequest(config);
  const args = { Datacenter: config.datacenter, CSR, Token: config.tokens.agent };
  const accept = ({
    IssuedCert,
    ManualCARoots,
    ConnectCARoots,
    VerifyServerHostname,
  }: SignedResponse) => {
    checkCertificate(IssuedCert.CertPEM, privateKey);
    // Servers without `ca_file` send no `ManualCARoots`. As in Consul, the agent then trusts the
    // roots of the service mesh, which must have signed the certificates of the servers.
    const authorities = ManualCARoots?.length
      ? ManualCARoots
      : (ConnectCARoots.Roots ?? []).map(({ RootCert }) => RootCert);
    return {
      certificate: IssuedCert.CertPEM,
      privateKey,
      authorities: authorities.join("\n"),
      rootId: ConnectCARoots.ActiveRootID,
      verifyServerHostname: VerifyServerHostname,
    };
  };
  return callAnyServer(options, { method: "AutoEncrypt.Sign", args, isExpired, accept }, signal);
}
