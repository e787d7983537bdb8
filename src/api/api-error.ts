/** The failures of requests to the HTTP API, classified by what they mean for a write. */
import {
  classifyError,
  RollcallError,
  type ErrorCode,
  type ErrorMeaning,
  type ErrorReason,
} from "../errors/index.ts";

/**
 * - `not-sent`: no connection has received the request, so it had no effect.
 * - `refused`: the agent has responded that the request had no effect.
 * - `unknown`: the request may have taken effect, or may still.
 */
type Outcome = "not-sent" | "refused" | "unknown";

/** A failed request. Its message is that of Consul's Go client. */
export class ApiError extends RollcallError {
  readonly outcome: Outcome;

  constructor(code: ErrorCode, text: string, options: ErrorOptions & { outcome: Outcome }) {
    super(code, text, options);
    this.outcome = options.outcome;
  }
}

/** The causes of a server error that arise before a leader has the request. */
const BEFORE_LEADER: ReadonlySet<ErrorReason | undefined> = new Set([
  "no-leader",
  "no-servers",
  "server-unreachable",
  "server-not-ready",
] as const);

/** The error for an unexpected response. Its meaning is that of the response's body. */
class ResponseError extends ApiError {
  readonly #meaning: ErrorMeaning;

  constructor(status: number, body: string) {
    const meaning = classifyError(body);
    // Agents return 500 for invalid requests and for lost connections alike, and a proxy can fail
    // after it has passed the request on. So other server errors prove nothing.
    const isRefusal = (status >= 300 && status < 500) || BEFORE_LEADER.has(meaning.reason);
    const outcome = isRefusal && !meaning.mayHaveTakenEffect ? "refused" : "unknown";
    super("request/refused", `Unexpected response code: ${status} (${body.trim()})`, { outcome });
    this.#meaning = meaning;
  }

  override get meaning(): ErrorMeaning {
    return this.#meaning;
  }
}

export const unexpectedStatus = (status: number, body: string): ApiError =>
  new ResponseError(status, body);
