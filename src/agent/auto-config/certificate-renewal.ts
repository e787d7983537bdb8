/**
 * The certificate of a client agent that the servers issue: requests it at the start and renews it
 * before it expires. After failures it asks all servers again until one responds, also when the
 * certificate has expired in the meantime.
 */
import { X509Certificate } from "node:crypto";
import {
  backoffMs,
  pause,
  secondsTimestamp,
  type Clock,
  type Instant,
  type Logger,
  type Random,
} from "../../platform/index.ts";
import { parseValidity, type AutoCertificate } from "../../tls/index.ts";

/**
 * The longest wait between two rounds of requests. Consul continues to double its wait, so that its
 * agents return late after an outage.
 */
const RETRY_MAX_MS = 60_000;
/**
 * The largest share by which the pause before a retry is randomly extended, so that agents that
 * lost their servers together do not retry together.
 */
const RETRY_JITTER = 0.25;
/**
 * The earliest part of its life after which a certificate is renewed. The actual part is random, up
 * to `RENEW_MAX`.
 */
const RENEW_MIN = 0.6;
const RENEW_MAX = 0.9;
/**
 * The interval at which the certificate's age is checked. It is short because timers stop while a
 * machine sleeps. After a change of the root, each agent renews at its next check, and so at a
 * different time.
 */
const CHECK_INTERVAL_MS = 30_000;

/**
 * Requests a certificate from all servers in turn.
 *
 * @param isExpired whether this agent has no valid certificate
 * @returns undefined if no server issued one; the reasons are logged
 */
export type RequestCertificate = (
  isExpired: boolean,
  signal: AbortSignal,
) => Promise<AutoCertificate | undefined>;

export interface CertificateRenewalOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly request: RequestCertificate;
  /**
   * Whether servers seem to refuse the certificate, for example because the clock of its issuer was
   * wrong.
   */
  readonly isRefused: () => boolean;
  /** Uses a certificate for new connections. */
  readonly use: (issued: AutoCertificate) => void;
  /** Called once if the first round fails. */
  readonly onWaiting: () => void;
  /** The message that is logged after each round that fails. */
  readonly failureText: string;
}

export class CertificateRenewal implements Disposable {
  readonly #options: CertificateRenewalOptions;
  readonly #stopped = new AbortController();
  #age: CertificateAge | undefined;
  #rootId = "";
  /** Whether the root that signed the certificate was replaced. */
  #isRootReplaced = false;

  constructor(options: CertificateRenewalOptions) {
    this.#options = options;
  }

  /**
   * Starts the renewal, with the stored certificate if there is one. Resolves when a server has
   * issued the first certificate.
   *
   * @param stored a certificate from the last start, which is used instead. If it has expired, it
   *   is renewed at once
   * @param options.isOutdated whether the stored certificate counts as expired
   */
  async start(stored?: AutoCertificate, { isOutdated = false } = {}): Promise<void> {
    if (stored === undefined) await this.#issue();
    else this.#use(stored, isOutdated ? Infinity : ageOf(stored, this.#options.clock));
    if (this.#stopped.signal.aborted) return;
    this.#options.logger.info("automatically upgraded to TLS");
    void this.#renew();
  }

  /**
   * Renews the certificate soon if another root has signed it: the servers accept the previous root
   * only for some time.
   *
   * @param rootId of the active root
   */
  rootChanged(rootId: string): void {
    this.#isRootReplaced = rootId !== "" && rootId !== this.#rootId;
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
  }

  async #renew(): Promise<void> {
    const { clock, logger, isRefused } = this.#options;
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      if (this.#age?.isExpired !== true) await pause(clock, CHECK_INTERVAL_MS, signal);
      if (signal.aborted || !(this.#isRootReplaced || this.#age?.mustRenew || isRefused())) {
        continue;
      }
      await this.#issue();
      if (!signal.aborted) {
        logger.info("TLS certificate renewed", { expires: this.#age?.expires });
      }
    }
  }

  /** Repeats the request until a server has issued a certificate. */
  async #issue(): Promise<void> {
    const { clock, random, logger, request, onWaiting, failureText } = this.#options;
    const { signal } = this.#stopped;
    for (let failures = 0; !signal.aborted; failures += 1) {
      await pause(clock, retryDelayMs(failures, random), signal);
      if (signal.aborted) return;
      const issued = await request(this.#age?.isExpired ?? true, signal);
      if (signal.aborted) return;
      if (issued !== undefined) {
        this.#use(issued, 0);
        return;
      }
      logger.error(
        failureText,
        this.#age === undefined ? {} : { certificate_expires: this.#age.expires },
      );
      if (failures === 0 && this.#age === undefined) onWaiting();
    }
  }

  #use(issued: AutoCertificate, ageMs: number): void {
    const { clock, random, use } = this.#options;
    this.#age = new CertificateAge(clock, random, issued.certificate, ageMs);
    this.#rootId = issued.rootId;
    this.#isRootReplaced = false;
    use(issued);
  }
}

/** Returns the age of a certificate from an earlier start. */
function ageOf({ certificate }: AutoCertificate, clock: Clock): number {
  const { validFrom } = new X509Certificate(certificate);
  return Math.max(0, clock.wallMs() - parseValidity(validFrom));
}

/**
 * Returns the wait before the next round of requests.
 *
 * @param failures number of rounds that failed in a row
 */
export function retryDelayMs(failures: number, random: Random): number {
  if (failures < 2) return 0;
  const delayMs = backoffMs(failures - 1, { maxMs: RETRY_MAX_MS });
  return delayMs * (1 + random.float() * RETRY_JITTER);
}

/**
 * The age of a certificate, counted from its receipt: its own times are those of the servers'
 * clocks.
 */
class CertificateAge {
  readonly #clock: Clock;
  readonly #receivedAt: Instant;
  readonly #receivedAtWallMs: number;
  readonly #initialAgeMs: number;
  readonly #lifeMs: number;
  readonly #renewAfterMs: number;
  /** The time at which the certificate expires, as a text for the log. */
  readonly expires: string;

  constructor(clock: Clock, random: Random, certificate: string, initialAgeMs: number) {
    const { validFrom, validTo } = new X509Certificate(certificate);
    const expiresAtWallMs = parseValidity(validTo);
    this.#clock = clock;
    this.#initialAgeMs = initialAgeMs;
    this.#receivedAt = clock.now();
    this.#receivedAtWallMs = clock.wallMs();
    this.#lifeMs = expiresAtWallMs - parseValidity(validFrom);
    this.#renewAfterMs = this.#lifeMs * (RENEW_MIN + random.float() * (RENEW_MAX - RENEW_MIN));
    this.expires = secondsTimestamp(expiresAtWallMs);
  }

  get mustRenew(): boolean {
    return this.#ageMs >= this.#renewAfterMs;
  }

  get isExpired(): boolean {
    return this.#ageMs >= this.#lifeMs;
  }

  /**
   * The age of the certificate, by whichever clock has advanced more. The monotonic clock stops
   * while the machine sleeps, and the wall clock can be set back.
   */
  get #ageMs(): number {
    const elapsedMs = this.#clock.now() - this.#receivedAt;
    const elapsedWallMs = this.#clock.wallMs() - this.#receivedAtWallMs;
    return this.#initialAgeMs + Math.max(elapsedMs, elapsedWallMs);
  }
}
