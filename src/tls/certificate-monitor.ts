/**
 * Watches the certificate files of an agent: new content is used for new handshakes without a
 * reload, and certificates that expire soon are logged.
 */
import { messageOf, RollcallError } from "../errors/index.ts";
import { every, secondsTimestamp, type Logger, type Platform } from "../platform/index.ts";
import { loadTls, type TlsConfigurator } from "./tls-configurator.ts";
import { hasSameFiles, type CertificateInfo, type LoadedTls } from "./tls-files.ts";

const INTERVAL_MS = 10_000;
const DAY_MS = 86_400_000;
/** The remaining days at which a warning about a certificate's expiry is logged. */
const WARN_DAYS = [30, 7, 1, 0] as const;

interface MonitorOptions {
  readonly platform: Pick<Platform, "clock" | "disk">;
  readonly logger: Logger;
  readonly tls: TlsConfigurator;
  /** Called when changed files are in use. */
  readonly onChange: () => Promise<void>;
}

export class CertificateMonitor implements Disposable {
  readonly #options: MonitorOptions;
  readonly #timer: Disposable;
  /** The limit of `WARN_DAYS` that was last logged, by certificate. */
  #warned = new Map<string, number>();
  /** Error of the last check. */
  #error = "";
  #isLogged = false;

  constructor(options: MonitorOptions) {
    this.#options = options;
    this.#warnOfExpiry();
    this.#timer = every(options.platform.clock, INTERVAL_MS, () => void this.#check());
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  async #check(): Promise<void> {
    const { tls, platform, logger } = this.#options;
    const { loaded } = tls;
    if (certificatesOf(loaded).length === 0) return;
    try {
      const isSame = await hasSameFiles(platform.disk, loaded);
      const next = isSame ? loaded : await loadTls(platform.disk, loaded.settings);
      this.#error = "";
      // A reload may have replaced the settings in the meantime.
      if (!isSame && tls.loaded === loaded && contentOf(next) !== contentOf(loaded)) {
        tls.replace(next);
        logger.info("TLS certificates changed; new connections use them");
        await this.#options.onChange();
      }
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      this.#reportError(messageOf(error));
    }
    this.#warnOfExpiry();
  }

  /** Logs an error that two checks in a row find: files are replaced one after the other. */
  #reportError(error: string): void {
    if (error !== this.#error) this.#isLogged = false;
    else if (!this.#isLogged) {
      this.#isLogged = true;
      const message = "cannot use the changed TLS files; the previous certificates stay in use";
      this.#options.logger.error(message, { error });
    }
    this.#error = error;
  }

  #warnOfExpiry(): void {
    const { tls, platform, logger } = this.#options;
    const now = platform.clock.wallMs();
    const warned = new Map<string, number>();
    for (const { file, subject, expiresAtWallMs } of certificatesOf(tls.loaded)) {
      const key = `${file} ${subject} ${expiresAtWallMs}`;
      const limit = WARN_DAYS.findLast((days) => expiresAtWallMs - now <= days * DAY_MS);
      if (limit === undefined) continue;
      warned.set(key, limit);
      if (this.#warned.get(key) === limit) continue;
      const fields = { file, subject, expires: secondsTimestamp(expiresAtWallMs) };
      if (limit > 0) logger.warn("TLS certificate expires soon", fields);
      else logger.error("TLS certificate has expired", fields);
    }
    this.#warned = warned;
  }
}

const contentOf = ({ rpc, https, grpc }: LoadedTls): string =>
  JSON.stringify([rpc.context, https.context, grpc.context]);

/** Returns the certificates in use, each once. */
export function certificatesOf({ rpc, https, grpc }: LoadedTls): readonly CertificateInfo[] {
  const all = [...rpc.certificates, ...https.certificates, ...grpc.certificates];
  return [...new Map(all.map((one) => [`${one.file} ${one.subject}`, one])).values()];
}
