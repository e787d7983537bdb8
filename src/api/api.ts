/** Requests to an agent's HTTP API, with the paths, parameters and responses of its routes. */
import type { Endpoints } from "@rollcall/client";
import type { Query } from "../encoding/go/index.ts";
import { ApiResponse, type RawResponse, type ValueOf } from "./api-response.ts";
import type { RESPONSES } from "./responses.ts";

export interface ApiRequest {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The path without percent-encoding, such as `/v1/kv/a b`. */
  readonly path: string;
  readonly query?: Query;
  readonly body?: Uint8Array | string | AsyncIterable<Uint8Array> | undefined;
  /** Replaces the ACL token of the command line and the environment. */
  readonly token?: string | undefined;
  /** Whether the request only looks at a service or key, and so does not count as its use. */
  readonly isVisit?: boolean;
  /** The size at which to stop reading the response's body; see `isTooLarge`. */
  readonly bodyMaxBytes?: number;
  /** Replaces the body of a response with the status 200, while it arrives. */
  readonly filterBody?: (chunks: AsyncIterable<Buffer>) => AsyncGenerator<Buffer, void>;
  /** Aborts the request with `request/aborted`. */
  readonly signal?: AbortSignal | undefined;
}

/** Sends a request on a real or simulated connection. It rejects only if there is no response. */
export type Send = (request: ApiRequest) => Promise<RawResponse>;

/**
 * The method and the path of a route, such as `GET /v1/kv/:key`. A suffix selects another of the
 * route's responses, as in `GET /v1/kv/:key?keys`.
 */
export type Endpoint = keyof Endpoints | keyof typeof RESPONSES;

type RouteOf<E> = E extends keyof Endpoints
  ? Endpoints[E]
  : E extends `${infer Route}${`?${string}` | "/execute" | "/explain" | "/clone"}`
    ? Endpoints[Route & keyof Endpoints]
    : E extends `GET /v1/config/${string}`
      ? Endpoints["GET /v1/config/:kindAndName"]
      : never;

/** Go's client sends some flags with a value, and numbers can have 64 bits. */
type Parameter<T> = T extends boolean ? T | "1" | "true" : T extends number ? T | bigint : T;
type Parameters<Q> = { readonly [Name in keyof Q]?: Parameter<Q[Name]> | undefined };

/** The parameters of an endpoint. `true` is sent without a value, `false` and undefined are not. */
export type QueryOf<E extends Endpoint> = Parameters<
  RouteOf<E>["query"] & Record<"stale" | "consistent" | "pretty", boolean>
>;

/** The options of a request. `path` replaces the endpoint's `:name`. */
type Options<E extends Endpoint> = Omit<ApiRequest, "method" | "path" | "query" | "body"> & {
  readonly query?: QueryOf<E>;
  readonly body?: RouteOf<E>["body"] extends undefined ? never : ApiRequest["body"];
};
export type RequestArguments<E extends Endpoint> = E extends `${string}:${string}`
  ? [options: Options<E> & { readonly path: string }]
  : [options?: Options<E>];

/** Returns the request for an endpoint. */
export function requestOf<E extends Endpoint>(
  endpoint: E,
  ...[options]: RequestArguments<NoInfer<E>>
): ApiRequest {
  type Value = string | number | bigint | boolean | undefined | readonly string[];
  type Given = Omit<Partial<ApiRequest>, "query"> & { query?: Record<string, Value> };
  const { path = "", query = {}, ...rest } = (options ?? {}) as Given;
  const [method, template = "", selector] = endpoint.split(/[ ?]/);
  const given = Object.entries(query).flatMap(([name, values]) =>
    [values]
      .flat()
      .filter((value) => value !== undefined && value !== false)
      .map((value) => [name, value === true ? "" : String(value)] as const),
  );
  return {
    ...rest,
    method: method as ApiRequest["method"],
    path: template.replace(/:\w+/, () => path),
    query: [...new URLSearchParams(selector), ...given],
  };
}

/** A caller that needs a deadline or a token for all its requests wraps `send` in another `Api`. */
export class Api {
  readonly #send: Send;

  constructor(send: Send) {
    this.#send = send;
  }

  /**
   * Returns the decoded response, which must have the status 200.
   *
   * @throws {ApiError}
   */
  async call<E extends Endpoint>(
    endpoint: E,
    ...options: RequestArguments<NoInfer<E>>
  ): Promise<ValueOf<E>> {
    return (await this.request<E>(endpoint, ...options)).value();
  }

  /** Returns what `call` does, or undefined for the status 404. */
  async callIfFound<E extends Endpoint>(
    endpoint: E,
    ...options: RequestArguments<NoInfer<E>>
  ): Promise<ValueOf<E> | undefined> {
    return (await this.request<E>(endpoint, ...options)).valueIfFound();
  }

  /**
   * Returns the response, whatever its status.
   *
   * @throws {ApiError} if there is none
   */
  async request<E extends Endpoint>(
    endpoint: E,
    ...options: RequestArguments<NoInfer<E>>
  ): Promise<ApiResponse<E>> {
    return new ApiResponse(await this.send(requestOf<E>(endpoint, ...options)), endpoint);
  }

  /** Does what `request` does for a path that is only known at run time, such as a watch's. */
  async send(request: ApiRequest): Promise<ApiResponse> {
    return new ApiResponse(await this.#send(request));
  }
}
