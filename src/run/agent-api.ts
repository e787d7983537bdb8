/** Requests to the local agent, each with a deadline and with errors that say what to do. */
import { Api, type ApiResponse, type Endpoint, type ValueOf } from "../api/index.ts";
import { classifyError, messageOf } from "../errors/index.ts";
import { deadlineSignal } from "../platform/index.ts";
import { RunError, type RunOptions } from "./run-options.ts";

interface Limits {
  /** The permission that an error names if the agent denies the request. */
  readonly needs: string;
  readonly token?: string | undefined;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

export class AgentApi {
  /** The token that has last worked for the instance's registration, if any has. */
  token: string | undefined;
  readonly #options: RunOptions;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  /**
   * Returns a client whose responses have the status 200 or 404. Its requests throw a `RunError`
   * for any other status, or if there is no response in time.
   */
  within({ needs, timeoutMs, ...limits }: Limits): Api {
    const { platform, send, readToken } = this.#options;
    return new Api(async (request) => {
      const token = limits.token ?? this.token ?? (await readToken());
      using deadline = deadlineSignal(platform.clock, timeoutMs, { signal: limits.signal });
      const { signal } = deadline;
      const response = await send({ ...request, token, signal }).catch((error: unknown) => {
        const text = signal.aborted
          ? "the agent did not respond in time; it may be waiting for the servers"
          : `cannot reach the agent: ${messageOf(error)}`;
        throw new RunError(text, { isTransient: true });
      });
      if (response.status === 200 || response.status === 404) return response;
      throw errorOf(response.status, response.body, needs);
    });
  }
}

/** Both usually end by themselves: in a rotation, the token file soon has a new token. */
const TOKEN_PROBLEMS = new Map<string | undefined, string>([
  ["token-unknown", "the ACL token does not exist; it may have been deleted"],
  ["token-unresolved", "the agent can't reach the servers, which must confirm the ACL token"],
]);

function errorOf(status: number, body: string, needs: string): RunError {
  const { reason } = classifyError(body);
  if (reason === "permission-denied") return lacksPermission(needs);

  const text = TOKEN_PROBLEMS.get(reason) ?? `the agent responded with ${status}: ${body.trim()}`;
  const isTransient = TOKEN_PROBLEMS.has(reason) || status >= 500 || status === 429;
  return new RunError(text, { isTransient, isTokenUnknown: reason === "token-unknown" });
}

export const lacksPermission = (needs: string): RunError =>
  new RunError(`the ACL token needs ${needs}`);

/**
 * @throws {RunError} if the body does not fit its route, as when another server has the agent's
 *   address
 */
export function parseResponse<E extends Endpoint>(response: ApiResponse<E>): ValueOf<E> {
  try {
    return response.value();
  } catch {
    throw new RunError("the response is not from an agent; check the agent's address");
  }
}
