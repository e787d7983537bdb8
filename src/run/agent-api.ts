/** Requests to the local agent, each with a deadline and with errors that say what to do. */
import {
  Api,
  type ApiRequest,
  type ApiResponse,
  type Endpoint,
  type RawResponse,
  type ValueOf,
} from "../api/index.ts";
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
  within(limits: Limits): Api {
    return new Api((request) => this.#send(request, limits));
  }

  async #send(request: ApiRequest, { needs, timeoutMs, ...limits }: Limits): Promise<RawResponse> {
    const { platform, send, readToken } = this.#options;
    const token = limits.token ?? this.token ?? (await readToken());
    using deadline = deadlineSignal(platform.clock, timeoutMs, { signal: limits.signal });
    const { signal } = deadline;
    const response = await send({ ...request, token, signal }).catch((error: unknown) => {
      const text = signal.aborted
        ? "the agent did not respond in time; it may be waiting for the servers"
        : `cannot reach the agent: ${messageOf(error)}`;
      throw new RunError(text, { isTransient: true });
    });

    const { status, body } = response;
    if (status === 200 || status === 404) return response;

    const { reason } = classifyError(body);
    if (reason === "permission-denied") throw lacksPermission(needs);
    if (reason === "token-unknown") {
      // In a rotation, the token file soon has a new one.
      const text = "the ACL token does not exist; it may have been deleted";
      throw new RunError(text, { isTransient: true });
    }
    if (reason === "token-unresolved") {
      const text = "the agent can't reach the servers, which must confirm the ACL token";
      throw new RunError(text, { isTransient: true });
    }

    const isTransient = status >= 500 || status === 429;
    throw new RunError(`the agent responded with ${status}: ${body.trim()}`, { isTransient });
  }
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
