/** Requests to the local agent, each with a deadline and with errors that say what to do. */
import { classifyError, messageOf } from "../errors/index.ts";
import { deadlineSignal } from "../platform/index.ts";
import { RunError, type AgentRequest, type AgentResponse, type RunOptions } from "./run-options.ts";

/** Longer than the 7 s for which an agent holds a request while the cluster has no leader. */
export const REQUEST_TIMEOUT_MS = 15_000;

interface Call extends Omit<AgentRequest, "token" | "signal"> {
  /** The permission that an error names if the agent denies the request. */
  readonly needs: string;
  readonly token?: string;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
}

export class AgentApi {
  /** The token with which the instance was last registered. */
  token = "";
  readonly #options: RunOptions;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  /**
   * Returns a response with the status 200 or 404.
   *
   * @throws {RunError} for any other status, or if there is no response in time
   */
  async call({ needs, timeoutMs = REQUEST_TIMEOUT_MS, ...call }: Call): Promise<AgentResponse> {
    const { platform, send } = this.#options;
    using deadline = deadlineSignal(platform.clock, timeoutMs, { signal: call.signal });
    const { signal } = deadline;
    const response = await send({ token: this.token, ...call, signal }).catch((error: unknown) => {
      const cause = signal.aborted ? "the request timed out" : messageOf(error);
      throw new RunError(`cannot reach the agent: ${cause}`, { isTransient: true });
    });

    const { status, body } = response;
    if (status === 200 || status === 404) return response;
    const { reason } = classifyError(body);
    if (reason === "token-unknown") {
      throw new RunError("the ACL token does not exist; it may have been deleted");
    }
    if (reason === "permission-denied") throw lacksPermission(needs);

    const isTransient = status >= 500 || status === 429 || reason === "token-unresolved";
    throw new RunError(`the agent responded with ${status}: ${body.trim()}`, { isTransient });
  }
}

export const lacksPermission = (needs: string): RunError =>
  new RunError(`the ACL token needs ${needs}`);

/** @throws {RunError} if the body is not JSON, as when another server has the agent's address */
export function parseResponse({ body }: AgentResponse): unknown {
  try {
    return JSON.parse(body);
  } catch {
    throw new RunError("the response is not from an agent; check the agent's address");
  }
}
