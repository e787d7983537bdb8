/**
 * Errors that callers can handle. Add a code only if a caller reacts to it; `status` is the HTTP
 * status. Any other error is a bug, and is logged with its stack.
 *
 * Texts that Consul's clients match on are mostly created where the error occurs, and passed as
 * `detail`.
 */
import { classifyError, type ErrorMeaning, type ErrorReason } from "./classify-error.ts";

export const ERRORS = {
  "request/bad": { status: 400, text: "Bad request" },
  "request/forbidden": { status: 403, text: "Permission denied" },
  /** No server could look up the token. This is an outage, for which Consul also returns 403. */
  "token/unresolved": { status: 403, text: "Permission denied" },
  "request/not-found": { status: 404, text: "Not found" },
  /** The index of a check-and-set write is not the current one. */
  "request/conflict": { status: 409, text: "The record has changed" },
  "request/too-large": { status: 413, text: "Request body too large" },
  "request/rate-limited": { status: 429, text: "Rate limit reached, try again later" },
  /** Concerns the agent that returns it, not the request: client agents use another server. */
  "request/overloaded": { status: 503, text: "Overloaded" },
  "storage/full": { status: 507, text: "The storage is full" },
  "request/aborted": { status: 499, text: "Client closed the connection" },
  /** Client errors for which Consul returns 500. */
  "request/refused": { status: 500, text: "Refused" },
  "feature/disabled": { status: 401, text: "Disabled" },
  "dc/unknown": { status: 500, text: "No path to datacenter" },
  "raft/no-leader": { status: 500, text: "No cluster leader" },
  "net/bind": { status: 500, text: "Cannot listen" },
  "net/dial": { status: 500, text: "Cannot connect" },
  "disk/failed": { status: 500, text: "Disk failure" },
  "config/invalid": { status: 500, text: "Invalid configuration" },
  "gossip/refused": { status: 500, text: "Refused by the pool" },
  "wire/malformed": { status: 400, text: "Malformed bytes" },
} as const;

/** The kinds of errors that a caller can handle, such as `config/invalid`. */
export type ErrorCode = keyof typeof ERRORS;

/**
 * An expected failure, such as an invalid setting. Its `code` says which kind it is, and its
 * `message` is the given detail or else the text of that code.
 */
export class RollcallError extends Error {
  /** The kind of the error. */
  readonly code: ErrorCode;
  /** Creates an error. `detail` replaces the usual text of the code. */
  constructor(code: ErrorCode, detail?: string, options?: ErrorOptions) {
    super(detail ?? ERRORS[code].text, options);
    this.name = "RollcallError";
    this.code = code;
  }
  /** The HTTP status with which the API reports this error. */
  get status(): number {
    return ERRORS[this.code].status;
  }
  /** The facts that the message states. They are the same on each agent that passes it on. */
  get meaning(): ErrorMeaning {
    return classifyError(this.message);
  }
}

/** Returns the known cause of an error. Code reacts to this or to `code`, never to a message. */
export const reasonOf = (error: unknown): ErrorReason | undefined =>
  error instanceof RollcallError ? error.meaning.reason : undefined;

/** Returns the error for a request that is refused, usually with Consul's text. */
export function refused(text: string): RollcallError {
  return new RollcallError("request/refused", text);
}

/** Returns the error for a configuration, a flag or a file of settings that is invalid. */
export function invalidConfig(text: string): RollcallError {
  return new RollcallError("config/invalid", text);
}

/** Ends a switch over a union; the compiler checks that it is exhaustive. */
export function unreachable(value: never): never {
  throw new Error(`unreachable: ${JSON.stringify(value)}`);
}

/**
 * The largest number of errors that one message lists. Each element of a request can have an error
 * that repeats a long name.
 */
const LISTED_ERRORS_MAX = 256;

/** Formats a list of errors like Consul: `2 errors occurred:⏎⇥* first⏎⇥* second⏎⏎`. */
export function formatErrorList(texts: readonly string[]): string {
  const head = texts.length === 1 ? "1 error occurred:" : `${texts.length} errors occurred:`;
  return `${head}\n${texts
    .slice(0, LISTED_ERRORS_MAX)
    .map((text) => `\t* ${text}\n`)
    .join("")}\n`;
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
