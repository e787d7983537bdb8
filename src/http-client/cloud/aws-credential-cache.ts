/** Keeps the AWS credentials of a long job, such as a backup, until shortly before they expire. */
import { findAwsCredentials, type ExpiringCredentials } from "./aws-credentials.ts";
import type { Aws } from "./aws-settings.ts";
import type { AwsCredentials } from "./aws-signature.ts";

/** EC2 provides new credentials at least five minutes before the old ones expire. */
const RENEWAL_MARGIN_MS = 5 * 60_000;
/** The pause after a renewal that has failed, or has returned credentials that expire soon. */
const RENEWAL_PAUSE_MS = 60_000;

export class AwsCredentialCache {
  readonly #region: string;
  #credentials: ExpiringCredentials | undefined;
  #renewAtMs = 0;

  constructor(region: string) {
    this.#region = region;
  }

  /** @throws {Error} as `findAwsCredentials`, unless the previous credentials are still valid */
  async get(aws: Aws): Promise<AwsCredentials> {
    const { clock } = aws.platform;
    const previous = this.#credentials;
    if (previous !== undefined && clock.wallMs() < this.#renewAtMs) return previous;

    const found = await findAwsCredentials(aws, new Map(), this.#region).catch((error: unknown) => {
      if (previous === undefined || clock.wallMs() >= previous.expiresAtMs) throw error;
      return previous;
    });
    this.#credentials = found;
    const earliestMs = clock.wallMs() + RENEWAL_PAUSE_MS;
    this.#renewAtMs = Math.max(found.expiresAtMs - RENEWAL_MARGIN_MS, earliestMs);
    return found;
  }

  /** Discards credentials that a service has refused as expired. */
  clear(): void {
    this.#credentials = undefined;
  }
}
