/** Prepared queries: stored service queries with failover to other datacenters (`/v1/query`). */
import type {
  PreparedQuery,
  PreparedQueryExecuteResponse,
  PreparedQueryExplainResponse,
  PreparedQueryInput,
} from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/**
 * The prepared queries: stored lookups of a service, which can fail over to other datacenters. A
 * query with a name needs `query:read` to be read, and `query:write` to be written.
 *
 * @example
 *   await client.query.create({
 *     Name: "web",
 *     Service: { Service: "web", Failover: { NearestN: 2 } },
 *   });
 *   const result = await client.query.execute("web");
 */
export class Queries {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the queries that the token may read. */
  async list(options: Options<"GET /v1/query"> = {}): Promise<readonly PreparedQuery[]> {
    return (await this.#transport.call("GET /v1/query", options)).value ?? [];
  }

  /** Creates a query, and returns its ID. */
  async create(
    query: PreparedQueryInput,
    options: Options<"POST /v1/query"> = {},
  ): Promise<string> {
    return (await this.#transport.call("POST /v1/query", { ...options, body: query })).value.ID;
  }

  /** Returns the query with an ID, or undefined if there is none. */
  async get(
    id: string,
    options: Options<"GET /v1/query/:query"> = {},
  ): Promise<PreparedQuery | undefined> {
    const answer = await this.#transport.call("GET /v1/query/:query", { ...options, path: id });
    return answer.status === 404
      ? undefined
      : (answer.value as readonly PreparedQuery[] | null)?.[0];
  }

  /**
   * Replaces the query with an ID.
   *
   * @throws {ApiError} for an unknown ID
   */
  async update(
    id: string,
    query: PreparedQueryInput,
    options: Options<"PUT /v1/query/:query"> = {},
  ): Promise<void> {
    await this.#transport.call("PUT /v1/query/:query", { ...options, path: id, body: query });
  }

  /** Deletes the query with an ID. */
  async delete(id: string, options: Options<"DELETE /v1/query/:query"> = {}): Promise<void> {
    await this.#transport.call("DELETE /v1/query/:query", { ...options, path: id });
  }

  /**
   * Returns the instances that the query with a name or an ID finds, or undefined if there is no
   * such query. The token of the query, or else that of the client, must be allowed to read the
   * instances.
   */
  async execute(
    query: string,
    options: Options<"GET /v1/query/:query"> = {},
  ): Promise<PreparedQueryExecuteResponse | undefined> {
    const request = { ...options, path: `${query}/execute` };
    const answer = await this.#transport.call("GET /v1/query/:query", request);
    return answer.status === 404 ? undefined : (answer.value as PreparedQueryExecuteResponse);
  }

  /** Returns the query that a template renders for a name, or undefined if none matches. */
  async explain(
    query: string,
    options: Options<"GET /v1/query/:query"> = {},
  ): Promise<PreparedQueryExplainResponse | undefined> {
    const request = { ...options, path: `${query}/explain` };
    const answer = await this.#transport.call("GET /v1/query/:query", request);
    return answer.status === 404 ? undefined : (answer.value as PreparedQueryExplainResponse);
  }
}
