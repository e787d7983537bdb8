/**
 * Refusals because of a limit, and how operators see them.
 *
 * Code that fails a request throws a `LimitError`, and needs no logger. The HTTP dispatcher and the
 * RPC server report it when it leaves the agent, because they know the client. Code without a
 * request to fail calls `LimitLog.exceeded`.
 */
import { ERRORS, refused, RollcallError, type ErrorCode } from "../errors/index.ts";
import { RepeatLimit, type Clock, type Logger, type Meter } from "../platform/index.ts";
import { LIMITS, type LimitName } from "./limits.ts";

/**
 * Refuses valid input because of a limit that Consul does not have. The state machine must accept
 * such input.
 */
export class LimitError extends RollcallError {
  readonly limit: LimitName;
  /** The message without the name of the limit. */
  readonly text: string;
  /** Whether a `LimitLog` has counted it. */
  isReported = false;

  constructor(limit: LimitName, text: string = ERRORS[LIMITS[limit].code].text) {
    super(LIMITS[limit].code, `${text} (limit: ${limit})`);
    this.limit = limit;
    this.text = text;
  }
}

export const replyTooLarge = (): LimitError =>
  new LimitError("reply_size", "the response is too large: request less data");

/** Size of a check without its texts, in msgpack. */
const RECORD_BYTES = 128;

/**
 * Refuses a result that repeats so many records that no reply can contain it. Call it while the
 * result grows.
 *
 * @throws {LimitError}
 */
export function requireReplyFits(recordCount: number): void {
  if (recordCount * RECORD_BYTES > LIMITS.reply_size.value) throw replyTooLarge();
}

/**
 * Returns the error with a prefix before its text. A `LimitError` stays one; all others become
 * `request/refused`.
 */
export const withPrefix = (prefix: string, error: RollcallError): RollcallError =>
  error instanceof LimitError
    ? new LimitError(error.limit, prefix + error.text)
    : refused(prefix + error.message);

/**
 * Returns the code of a `LimitError` that another agent has sent. RPC transmits only the message.
 */
export function codeOfLimitMessage(message: string): ErrorCode | undefined {
  const name = /\(limit: (\w+)\)$/.exec(message.slice(-64))?.[1] ?? "";
  return Object.hasOwn(LIMITS, name) ? LIMITS[name as LimitName].code : undefined;
}

interface LimitLogOptions {
  readonly clock: Pick<Clock, "now">;
  readonly logger: Logger;
  readonly meter: Meter;
}

/**
 * Counts each refusal in `limits.exceeded`, and logs one warning a minute for each limit. Each
 * component has its own.
 */
export class LimitLog {
  readonly #options: LimitLogOptions;
  readonly #repeats: RepeatLimit;

  constructor(options: LimitLogOptions) {
    this.#options = options;
    this.#repeats = new RepeatLimit(options.clock);
  }

  /**
   * Reports a refusal, and returns its error.
   *
   * @param client an IP address, or the ID of a proxy or check
   */
  exceeded(limit: LimitName, client: string, text?: string): LimitError {
    const error = new LimitError(limit, text);
    this.report(error, client);
    return error;
  }

  /**
   * Reports a `LimitError` once. Ignores other errors, also the refusals of other agents, which
   * count them themselves.
   */
  report(error: unknown, client: string): void {
    if (!(error instanceof LimitError) || error.isReported) return;
    error.isReported = true;
    const { limit, text } = error;
    this.#options.meter.count("limits.exceeded", 1, [["limit", limit]]);
    const repeats = this.#repeats.admit(limit);
    if (repeats === undefined) return;
    this.#options.logger.warn("Limit exceeded", { limit, client, error: text, ...repeats });
  }
}
