/**
 * The file in the data directory that keeps the configuration from the servers, so that the agent
 * can start while they are down. Its format is that of Consul. It contains secrets.
 */
import { join } from "node:path";
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import { AutoConfigResponse } from "../../model/index.ts";
import { parseSecretFile, withChecksum, type Disk, type Logger } from "../../platform/index.ts";
import { checkCertificate } from "./certificate-request.ts";

const FILE_MODE = 0o600;

export class StoredResponse {
  readonly #disk: Disk;
  readonly #logger: Logger;
  readonly #nodeName: string;
  /** The path of the file. Undefined if the agent has no data directory. */
  readonly #path: string | undefined;

  constructor(
    disk: Disk,
    logger: Logger,
    { devMode, dataDir, nodeName }: Pick<RuntimeConfig, "devMode" | "dataDir" | "nodeName">,
  ) {
    this.#disk = disk;
    this.#logger = logger;
    this.#nodeName = nodeName;
    this.#path = devMode || dataDir === "" ? undefined : join(dataDir, "auto-config.json");
  }

  /**
   * Reads the stored response of the servers. Returns undefined if there is no usable file: the
   * agent then requests its configuration again.
   */
  async read(): Promise<AutoConfigResponse | undefined> {
    const path = this.#path;
    const bytes = path === undefined ? undefined : await this.#disk.read(path);
    if (bytes === undefined) return undefined;
    try {
      const response = AutoConfigResponse.fromJson(parseSecretFile(bytes));
      const { Config, Certificate } = response;
      checkCertificate(Certificate?.CertPEM ?? "", Certificate?.PrivateKeyPEM ?? "");
      if (Config?.NodeName !== this.#nodeName) throw new Error("it belongs to another node");
      this.#logger.info("read persisted configuration", { path });
      return response;
    } catch (error) {
      const fields = { path, error: messageOf(error) };
      this.#logger.warn("the persisted configuration is invalid and will be replaced", fields);
      return undefined;
    }
  }

  /**
   * Saves the servers' response, unless the agent has no data directory.
   *
   * @throws {RollcallError} `disk/failed`
   */
  async write(response: AutoConfigResponse): Promise<void> {
    if (this.#path === undefined) return;
    const text = JSON.stringify(AutoConfigResponse.toJson(response), withoutRenamed, 3);
    await this.#disk.replace(this.#path, withChecksum(text), { mode: FILE_MODE });
  }
}

/**
 * Omits `PreferServerCipherSuites` from the JSON if it is false. Consul has deprecated and renamed
 * this field, and does not start with a name that it does not know.
 */
const withoutRenamed = (name: string, value: unknown): unknown =>
  name === "PreferServerCipherSuites" && value === false ? undefined : value;
