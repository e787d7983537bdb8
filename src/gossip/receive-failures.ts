/** Logs why received packets and streams were dropped. */
import { messageOf } from "../errors/index.ts";
import { RepeatLimit, type Clock, type IpAddress, type Logger } from "../platform/index.ts";

/**
 * Matches the errors of `wire/` for a sender with another key, or with another setting of
 * encryption.
 */
const KEY_MISMATCH = /could decrypt|is (not )?encrypted/;

/** The log messages for a wrong key. They are memberlist's texts, on which alerts match. */
const MISMATCH_TEXTS = { packet: "Decrypt packet failed", stream: "failed to receive" } as const;
const OTHER_TEXTS = { packet: "dropped a packet", stream: "a stream failed" } as const;

export type LogReceiveFailure = (
  kind: "packet" | "stream",
  error: unknown,
  from: IpAddress,
) => void;

/**
 * Returns a function that logs a dropped message. A wrong key is an error of the operator, and is
 * reported once a minute for each sender. Other failures are logged only at the debug level.
 */
export function createReceiveFailureLog(
  logger: Logger,
  clock: Pick<Clock, "now">,
): LogReceiveFailure {
  const limit = new RepeatLimit(clock);
  // Each named logger has its own rate limit, so the records about forged senders do not displace
  // the other records of the pool.
  const mismatches = logger.named("memberlist");
  return (kind, error, { host: from }) => {
    const reason = messageOf(error);
    if (!KEY_MISMATCH.test(reason)) {
      logger.debug(`memberlist: ${OTHER_TEXTS[kind]}: ${reason}`, { from });
      return;
    }
    const admitted = limit.admit(`${kind} ${from}`);
    if (admitted !== undefined) {
      mismatches.error(`${MISMATCH_TEXTS[kind]}: ${reason}`, { from, ...admitted });
    }
  };
}
