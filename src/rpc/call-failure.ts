/**
 * Errors of remote calls. They are sent as text only: `errorOfText` recovers their codes.
 * `CallFailure` is the error of a call without a reply. `serverFaultOf` says whether an error
 * concerns the server or the request.
 */
import {
  classifyError,
  messageOf,
  reasonOf,
  refused,
  RollcallError,
  UNKNOWN_EFFECT,
  type ErrorCode,
  type ErrorReason,
} from "../errors/index.ts";
import { codeOfLimitMessage, heapFull } from "../limits/index.ts";
import { clientMessageOf } from "../platform/index.ts";

/** The text that each forwarding server puts before an error. */
const PREFIX = "rpc error making call: ";

const RATE_LIMIT_OF_AGENT = "RPC rate limit exceeded";
const RATE_LIMIT_OF_SERVER = "rate limit exceeded, try again later or against a different server";
const RATE_LIMIT_OF_LEADER = "rate limit exceeded for operation that can only be performed by";
const TOKENS_NOT_REPLICATED = "This server has not replicated the latest tokens yet. Retry later.";
export const KEEPALIVE_TIMEOUT = "keepalive timeout";
const NOT_SENT = "rpc error getting client: ";

/**
 * Whether the text of an error starts with a cause that only this file knows, after the prefixes of
 * forwarding servers. Errors quote names that clients choose, so only their start can be trusted.
 */
const hasCause = (error: unknown, cause: string): boolean =>
  error instanceof RollcallError &&
  error.message.replace(/^(?:rpc error making call: )+/, "").startsWith(cause);

/** The codes of the reasons that have another HTTP status than 500, or that concern other calls. */
const CODES: Readonly<Partial<Record<ErrorReason, ErrorCode>>> = {
  "permission-denied": "request/forbidden",
  "token-unknown": "request/forbidden",
  "token-unresolved": "token/unresolved",
  "acl-record-missing": "request/forbidden",
  "peering-secret-invalid": "request/forbidden",
  "index-stale": "request/conflict",
  "acls-disabled": "feature/disabled",
  "no-leader": "raft/no-leader",
  "datacenter-unknown": "dc/unknown",
  "query-missing": "request/not-found",
  "rate-limited": "request/rate-limited",
  "server-rate-limited": "request/rate-limited",
  "leader-rate-limited": "request/overloaded",
  "tokens-not-replicated": "request/overloaded",
};

/** Returns the error that a server replied with. */
export function errorOfText(text: string): RollcallError {
  return new RollcallError(codeOf(text), `${PREFIX}${text}`);
}

/** Returns the same error as `errorOfText`, but with the server's text alone as its message. */
export function plainErrorOfText(text: string): RollcallError {
  return new RollcallError(codeOf(text), text);
}

/**
 * Returns the text with which a server replies for an error. An error can end with a name, and the
 * caller would take a name such as `x (limit: waiting_requests)` for an overloaded server. Such a
 * text gets a final period.
 */
export function replyTextOf(error: unknown): string {
  const text = clientMessageOf(error);
  const code = codeOfLimitMessage(text);
  const isMisleading = code !== undefined && error instanceof RollcallError && error.code !== code;
  return isMisleading ? `${text}.` : text;
}

function codeOf(text: string): ErrorCode {
  const { reason } = classifyError(text);
  const isOther = reason === undefined || reason === "connection-lost";
  return (isOther ? codeOfLimitMessage(text) : CODES[reason]) ?? "request/refused";
}

/** Whether the server did not know a leader: nothing was done. */
export function isNoLeader(error: unknown): boolean {
  return error instanceof RollcallError && error.code === "raft/no-leader";
}

/** Returns the text of a server that explains why it has no leader, without any prefix. */
export const explanationOfNoLeader = (error: unknown): string | undefined =>
  isNoLeader(error) ? /No cluster leader: .*/.exec(messageOf(error))?.[0] : undefined;

export function noServers(): RollcallError {
  return refused("No known Consul servers");
}

/**
 * Whether no other call can succeed at present either: there is no leader, or no server can be
 * reached.
 */
export function isOutage(error: unknown): boolean {
  // A forwarded text concerns the agent that has sent it.
  const hasNoServers = reasonOf(error) === "no-servers" && !messageOf(error).startsWith(PREFIX);
  return hasNoServers || isNoLeader(error) || outcomeOf(error) === "not sent";
}

/**
 * Whether the server lost leadership during the call: a write may have been committed, or may still
 * be.
 */
export function isLeadershipLost(error: unknown): boolean {
  return reasonOf(error) === "leadership-lost";
}

/** Returns the error of `limits.rpc_rate`. */
export const agentRateLimited = (): RollcallError =>
  new RollcallError("request/rate-limited", RATE_LIMIT_OF_AGENT);

/**
 * Returns an error of `limits.request_limits`.
 *
 * @param retry "later" if no other server could handle the call
 */
export const serverRateLimited = (retry: "elsewhere" | "later"): RollcallError =>
  plainErrorOfText(
    retry === "later"
      ? `${RATE_LIMIT_OF_LEADER} the leader, try again later`
      : RATE_LIMIT_OF_SERVER,
  );

/**
 * Whether a server has refused the call because of its rate limit, and another one may accept it.
 */
const isServerRateLimited = (error: unknown): boolean => reasonOf(error) === "server-rate-limited";

/** Whether another server has refused a write because of its rate limit as the leader. */
export const isLeaderRateLimited = (error: unknown): boolean =>
  reasonOf(error) === "leader-rate-limited" && messageOf(error).startsWith(PREFIX);

export const tokensNotReplicated = (): RollcallError =>
  new RollcallError("request/overloaded", TOKENS_NOT_REPLICATED);

/** Whether the server does not have the method: it is older, or not a Rollcall server. */
export function isUnknownMethod(error: unknown): boolean {
  return reasonOf(error) === "method-unknown";
}

/** Whether the called server itself lacks the method, and not one that it has forwarded to. */
export const lacksMethod = (error: unknown): boolean =>
  isUnknownMethod(error) && !messageOf(error).startsWith(PREFIX + PREFIX);

/**
 * The outcome of a call without a reply. "not sent": the server has not received it. "unknown": the
 * server may have executed it, or may still do so.
 */
export type Outcome = "not sent" | "unknown";

export class CallFailure extends RollcallError {
  readonly outcome: Outcome;
  constructor(outcome: Outcome, detail: string, options?: ErrorOptions) {
    super("net/dial", detail, options);
    this.outcome = outcome;
  }
}

export function notSent(cause: unknown): CallFailure {
  return new CallFailure("not sent", `${NOT_SENT}${messageOf(cause)}`, { cause });
}
export function unknownOutcome(cause: unknown): CallFailure {
  return new CallFailure("unknown", `${PREFIX}${messageOf(cause)}`, { cause });
}

/** The error of a call whose timeout has passed. */
export class TimedOut extends CallFailure {
  constructor() {
    super("unknown", "i/o deadline reached");
  }
}

/**
 * Returns what became of a call that got no reply.
 *
 * @returns undefined for errors that a server replied with, and for errors of other origin
 */
export function outcomeOf(error: unknown): Outcome | undefined {
  return error instanceof CallFailure ? error.outcome : undefined;
}

/** Whether a server has refused a call before it handled it, so that the call had no effect. */
const isRefusedEarly = (error: unknown): boolean =>
  isServerRateLimited(error) ||
  reasonOf(error) === "server-not-ready" ||
  hasCause(error, HEAP_FULL);
const HEAP_FULL = heapFull().text;

/** The errors of a connection on which the other side has been silent for seconds. */
const SILENCES = [KEEPALIVE_TIMEOUT, "connection write timeout", `${NOT_SENT}i/o timeout`];

/**
 * Whether the called server, or the one to which it has forwarded the call, has been silent for
 * seconds.
 */
export const isSilence = (error: unknown): boolean =>
  SILENCES.some((cause) => hasCause(error, cause));

/** Whether a call was not sent because connecting took too long, also through a mesh gateway. */
export const isDialTimeout = (error: unknown): boolean =>
  outcomeOf(error) === "not sent" && messageOf(error).includes("i/o timeout");

/** Whether a call has failed in a TLS handshake. Such an error quotes no name of the request. */
export const isTlsFailure = (error: unknown): boolean =>
  outcomeOf(error) !== undefined && /\b(?:tls|x509): /.test(messageOf(error));

/**
 * Returns the outcome of a call that has failed because of its connection or of an election;
 * undefined for other errors.
 */
export function interruptionOf(error: unknown): Outcome | undefined {
  if (isNoLeader(error)) return "not sent";
  return isLeadershipLost(error) ? "unknown" : outcomeOf(error);
}

/**
 * Returns the outcome of a call whose error concerns the server, so that another one may succeed.
 * Undefined: the error concerns the request.
 *
 * @param target "remote": the server has forwarded the call to another datacenter, whose failures
 *   do not concern it
 */
export function serverFaultOf(error: unknown, target: "own" | "remote"): Outcome | undefined {
  const outcome = interruptionOf(error);
  if (outcome !== undefined) return outcome;
  if (isRefusedEarly(error)) return "not sent";
  // A server can hit the limit for a reply after it has applied the write, so the outcome is
  // unknown.
  if (isOverloaded(error)) return "unknown";
  if (target === "remote") return undefined;
  // The server could not reach its leader, so it has not forwarded the call.
  if (reasonOf(error) === "server-unreachable") return "not sent";
  return isSilence(error) ? "unknown" : undefined;
}

/** Whether the server lacks memory or time. The rate limit of the leader applies to all servers. */
export const isOverloaded = (error: unknown): boolean =>
  isServerRateLimited(error) ||
  (error instanceof RollcallError &&
    error.code === "request/overloaded" &&
    reasonOf(error) !== "leader-rate-limited");

/** Whether a write that ended with this error may have been executed, or may still be. */
export function hasUnknownEffect(error: unknown): boolean {
  const isInLog = error instanceof RollcallError && error.meaning.mayHaveTakenEffect;
  return isInLog || outcomeOf(error) === "unknown";
}

/**
 * Returns the error of a write whose effect is unknown, with a text that says so. Consul's text
 * stays in front, because clients match on it.
 */
export function withUnknownEffect(error: unknown): unknown {
  if (!(error instanceof RollcallError) || error.message.endsWith(UNKNOWN_EFFECT)) return error;
  const text = `${error.message}${UNKNOWN_EFFECT}`;
  const outcome = outcomeOf(error);
  if (outcome !== undefined) return new CallFailure(outcome, text, { cause: error });
  return new RollcallError(error.code, text, { cause: error });
}
