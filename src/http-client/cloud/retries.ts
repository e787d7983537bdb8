/**
 * Repeats requests after temporary failures (AWS documentation: "Retry behavior"). Each request to
 * a cloud must therefore be safe to repeat.
 */
import { backoffMs, pause, type Platform } from "../../platform/index.ts";

export interface Retrier {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly signal: AbortSignal;
  /** The most attempts for one request. */
  readonly attemptsMax?: number;
}

/**
 * A backup of 1 GB takes 400 requests. If one in five fails, eight attempts for each still complete
 * 999 of 1,000 such backups.
 */
const ATTEMPTS_MAX = 8;
const BACKOFF = { firstMs: 100, maxMs: 2000 };

const TEMPORARY_STATUSES = new Set([408, 429, 500, 502, 503, 504]);
/** The temporary errors that AWS and Google Cloud report with other statuses, including 200. */
const TEMPORARY_CODES = new Set([
  "BadDigest",
  "IDPCommunicationError",
  "InternalError",
  "OperationAborted",
  "PriorRequestNotComplete",
  "RequestLimitExceeded",
  "RequestThrottled",
  "RequestTimeout",
  "ServiceUnavailable",
  "SlowDown",
  "Throttling",
  "ThrottlingException",
  "XAmzContentSHA256Mismatch",
  "rateLimitExceeded",
]);

/** The failure of a request to a cloud. */
export class CloudError extends Error {
  /** The service's name for the error, such as `NoSuchKey`; "" if there is none. */
  readonly code: string;
  readonly isTemporary: boolean;

  constructor(message: string, { code = "", isTemporary = false } = {}) {
    super(message);
    this.code = code;
    this.isTemporary = isTemporary;
  }
}

/** Returns the error for a response, whose body can name an error code in XML or JSON. */
export function responseError(message: string, statusCode: number, body: string): CloudError {
  const [, code = ""] = /(?:<Code>|"(?:__type|reason)": ?"(?:[\w.]*#)?)(\w+)/.exec(body) ?? [];
  const isTemporary = TEMPORARY_STATUSES.has(statusCode) || TEMPORARY_CODES.has(code);
  return new CloudError(message, { code, isTemporary });
}

/**
 * Calls `attempt` until it succeeds or fails with an error that is not temporary.
 *
 * @param timeoutMs the time limit of one attempt. No attempt starts after twice that time, so a
 *   server that never responds gets only two.
 * @throws the last error, which is no longer temporary, so that nested calls don't multiply
 */
export async function withRetries<T>(
  { platform: { clock, random }, signal, attemptsMax = ATTEMPTS_MAX }: Retrier,
  timeoutMs: number,
  attempt: () => Promise<T>,
): Promise<T> {
  const endMs = clock.now() + 2 * timeoutMs;
  for (let count = 1; ; count += 1) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof CloudError && error.isTemporary)) throw error;
      const delayMs = (backoffMs(count, BACKOFF) * (1 + random.float())) / 2;
      const isLast = count >= attemptsMax || clock.now() + delayMs >= endMs;
      if (!isLast) await pause(clock, delayMs, signal);
      if (isLast || signal.aborted) throw new CloudError(error.message, { code: error.code });
    }
  }
}
