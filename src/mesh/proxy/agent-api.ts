/** Requests of the proxy to its agent. `src/cli/connect/` implements them with the HTTP API. */
import type { SendGet } from "../../forward/index.ts";

/** Path and query of a GET request. */
export interface GetRequest {
  readonly path: string;
  readonly query?: readonly (readonly [name: string, value: string])[];
  /** Whether requests block on the hash of the last response instead of its index. */
  readonly usesHash?: boolean;
}

export interface AgentApi {
  /** Sends a GET request to the agent and returns the response, whatever its status. */
  readonly send: SendGet;
  /**
   * Yields the body of the response, then each changed one. Retries after failures. Ends when
   * `signal` aborts.
   */
  follow(request: GetRequest, signal: AbortSignal): AsyncIterable<string>;
  /**
   * Sends a GET request to the agent and returns the body of the response.
   *
   * @throws {RollcallError} if there is no response with status 200
   */
  get(request: GetRequest, signal: AbortSignal): Promise<string>;
  /**
   * Sends a POST request to the agent and returns the body of the response.
   *
   * @throws {RollcallError} if there is no response with status 200
   */
  post(path: string, body: string, signal: AbortSignal): Promise<string>;
}
