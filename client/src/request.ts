/** The parameters of a call, and their encoding as an HTTP request. */
import type { Endpoints } from "./endpoints.ts";

/** The method and the path of an endpoint, such as `GET /v1/health/service/:service`. */
export type Endpoint = keyof Endpoints;

/**
 * Consul's consistency modes. `default`: the leader responds. `consistent`: the leader first
 * confirms with a majority that it still leads. `stale`: any server responds, even without a
 * leader. `maxStale`, such as `10s`, limits the staleness.
 */
export type Consistency =
  | "default"
  | "consistent"
  | "stale"
  | Readonly<{
      /** The greatest age that a stale result may have, such as `10s`. */
      maxStale: string;
    }>;

/** The options that each call accepts. */
export interface CallOptions {
  /** Replaces the client's token. */
  readonly token?: string;
  /** How current the result of a read must be. */
  readonly consistency?: Consistency;
  /** Ends the call with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Limit for the call, including retries. The `wait` time of a blocking query is added. */
  readonly timeoutMs?: number;
}

/**
 * The query parameters of an endpoint, with the names of the HTTP API, and the options of every
 * call.
 */
export type Options<E extends Endpoint> = Endpoints[E]["query"] & CallOptions;

/** The options of a call of an endpoint, together with its path parameter and its body. */
export type CallRequest<E extends Endpoint> = Options<E> & {
  /** Replaces the `:name` in the endpoint. */
  readonly path?: string;
} & (Endpoints[E]["body"] extends undefined
    ? unknown
    : {
        /** The body of the request. */
        readonly body?: Endpoints[E]["body"];
      });

/** A request to any endpoint. */
export type AnyRequest = CallOptions & {
  readonly path?: string;
  readonly body?: unknown;
  readonly dc?: unknown;
  readonly index?: unknown;
  readonly wait?: unknown;
};

const CALL_OPTIONS = new Set(["token", "consistency", "signal", "timeoutMs", "path", "body"]);

/** @throws {RangeError} if `path` is not allowed in a URL */
export function urlOf(base: string, endpoint: Endpoint, request: AnyRequest): string {
  const template = endpoint.slice(endpoint.indexOf(" ") + 1);
  const colon = template.indexOf(":");
  const isKey = template.includes("/kv/");
  const path =
    colon === -1 ? template : template.slice(0, colon) + encodePath(request.path ?? "", isKey);
  const query = encodeQuery(request);
  return `${base}${path}${query === "" ? "" : `?${query}`}`;
}

/** Escapes slashes only if HTTP clients would otherwise normalize the path. */
function encodePath(name: string, isKey: boolean): string {
  const segments = name.split("/");
  const wouldBeNormalized = segments.some(
    (segment, at) =>
      segment === "." || segment === ".." || (segment === "" && at < segments.length - 1),
  );
  if (!wouldBeNormalized) return segments.map(encodeURIComponent).join("/");
  // Agents also normalize an escaped key. A transaction can use such keys.
  if (isKey || segments.length === 1) {
    throw new RangeError(`not allowed in a URL path: ${JSON.stringify(name)}`);
  }
  return encodeURIComponent(name);
}

function encodeQuery(request: AnyRequest): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(request)) {
    if (CALL_OPTIONS.has(name) || value === undefined || value === false) continue;
    for (const item of Array.isArray(value) ? (value as readonly unknown[]) : [value]) {
      parameters.append(name, item === true ? "1" : String(item));
    }
  }
  const { consistency = "default" } = request;
  if (typeof consistency === "object") parameters.append("max_stale", consistency.maxStale);
  else if (consistency !== "default") parameters.append(consistency, "");
  return parameters.toString();
}

export function bodyOf({ body }: AnyRequest): RequestInit["body"] {
  if (body === undefined || typeof body === "string") return body;
  if (body instanceof Uint8Array || body instanceof ReadableStream) {
    return body as RequestInit["body"];
  }
  return JSON.stringify(body);
}
