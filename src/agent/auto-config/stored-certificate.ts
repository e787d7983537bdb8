/**
 * The file that keeps the certificate of `auto_encrypt` and its key, so that the agent can start
 * without servers.
 */
import { join } from "node:path";
import { messageOf } from "../../errors/index.ts";
import { parseSecretFile, withChecksum } from "../../platform/index.ts";
import type { AutoCertificate } from "../../tls/index.ts";
import type { NewClientOptions } from "./call-any-server.ts";
import { checkCertificate } from "./certificate-request.ts";

/** Returns the functions that read and write the file. Neither rejects: they log their failures. */
export function storedCertificate({ platform, logger, config, tls }: NewClientOptions) {
  const { dataDir, datacenter, nodeName, tls: settings } = config();
  const path = join(dataDir, "auto-encrypt.json");
  /**
   * Returns the settings for which the certificate was issued. If one of them changes, the agent
   * needs another certificate, or must no longer trust the stored authorities.
   */
  const requestOf = (): string =>
    JSON.stringify([datacenter, nodeName, settings.autoCertificate, tls.loaded.rpc.context.ca]);
  const warn = (message: string, error: unknown): undefined => {
    logger.warn(message, { path, error: messageOf(error) });
  };
  const read = async (): Promise<AutoCertificate | undefined> => {
    const bytes = await platform.disk.read(path);
    if (bytes === undefined) return undefined;
    const stored = parseSecretFile(bytes) as AutoCertificate & { request: unknown };
    checkCertificate(stored.certificate, stored.privateKey);
    if (typeof stored.authorities !== "string") throw new Error("it has no authorities");
    if (stored.request !== requestOf()) throw new Error("the configuration has changed");
    return stored;
  };
  return {
    read: () => read().catch((error: unknown) => warn("cannot use the stored certificate", error)),
    write: (issued: AutoCertificate): Promise<void> =>
      platform.disk
        .replace(path, withChecksum(JSON.stringify({ ...issued, request: requestOf() })))
        .catch((error: unknown) => warn("failed to store the certificate", error)),
  };
}
