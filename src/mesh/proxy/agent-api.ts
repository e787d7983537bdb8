/** Requests of the proxy to its agent. `src/cli/connect/` implements them with the HTTP API. */
import type { Api, Endpoint, RequestArguments, ValueOf } from "../../api/index.ts";

export interface AgentApi {
  readonly client: Api;
  /**
   * Yields the response, then each changed one, and nothing while the record is missing. Retries
   * after failures. Ends when `signal` aborts.
   */
  follow<E extends Endpoint>(
    signal: AbortSignal,
    endpoint: E,
    ...options: RequestArguments<NoInfer<E>>
  ): AsyncIterable<ValueOf<E>>;
}
