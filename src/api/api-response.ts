/** A response of the HTTP API, which decodes its body with the schema of its route. */
import type { Endpoints } from "@rollcall/client";
import { classifyError, messageOf, type ErrorReason } from "../errors/index.ts";
import { jsonDecoder, type Static, type TSchema } from "../model/index.ts";
import { ApiError, unexpectedStatus } from "./api-error.ts";
import { RESPONSES, type SelectedJson } from "./responses.ts";

type Schemas = typeof RESPONSES;
/** The decoded response of an endpoint. It is the body's text if the route declares no JSON. */
export type ValueOf<E> = E extends keyof Schemas ? Static<ReturnType<Schemas[E]>> : string;
type JsonOf<E> = E extends keyof SelectedJson
  ? SelectedJson[E]
  : E extends keyof Endpoints
    ? Endpoints[E]["answer"]
    : unknown;

/** What a connection receives. */
export interface RawResponse {
  readonly status: number;
  readonly body: string;
  /** Whether the body exceeds the request's `bodyMaxBytes`. `body` is then "". */
  readonly isTooLarge?: boolean;
  /** The headers, by their names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
}

const decoders = new Map<string, (body: string) => unknown>();

function decoderOf(endpoint: string): (body: string) => unknown {
  const schemas: Readonly<Record<string, () => TSchema>> = RESPONSES;
  const schemaOf = schemas[endpoint];
  if (schemaOf === undefined) return (body) => body;
  const decode = decoders.get(endpoint) ?? jsonDecoder(schemaOf(), { unknown: "ignore" });
  decoders.set(endpoint, decode);
  return decode;
}

export class ApiResponse<E extends string = string> implements RawResponse {
  readonly status: number;
  readonly body: string;
  readonly isTooLarge: boolean;
  readonly headers: RawResponse["headers"];
  /** The known cause of an error response, such as `permission-denied`. */
  readonly reason: ErrorReason | undefined;
  /** X-Consul-Index, or 0 if it is missing. Indexes of events use all 64 bits. */
  readonly index: bigint;
  /** Whether ACLs have hidden a part of the result. An agent only tells a caller with a token. */
  readonly isPartial: boolean;
  readonly #endpoint: string | undefined;

  constructor({ status, body, headers, isTooLarge = false }: RawResponse, endpoint?: E) {
    const index = headers.get("x-consul-index") ?? "";
    this.status = status;
    this.body = body;
    this.isTooLarge = isTooLarge;
    this.headers = headers;
    this.reason = status >= 400 ? classifyError(body).reason : undefined;
    this.index = /^\d{1,20}$/.test(index) ? BigInt(index) : 0n;
    this.isPartial = headers.get("x-consul-results-filtered-by-acls") === "true";
    this.#endpoint = endpoint;
  }

  /**
   * Returns the body of a response with status 200.
   *
   * @param alsoStatus another status with which the endpoint sends a complete result
   * @throws {ApiError} for other statuses: `Unexpected response code: 500 (No cluster leader)`
   */
  text(alsoStatus = 200): string {
    if (this.status === 200 || this.status === alsoStatus) return this.body;
    throw unexpectedStatus(this.status, this.body);
  }

  /**
   * Decodes the body as Go does: unknown fields are ignored, and missing ones are zero.
   *
   * @throws {ApiError} as `text` does, or if the body does not match the route's schema
   */
  value(alsoStatus?: number): ValueOf<E> {
    const body = this.text(alsoStatus);
    try {
      return decoderOf(this.#endpoint ?? "")(body) as ValueOf<E>;
    } catch (error) {
      throw new ApiError("request/bad", messageOf(error), { cause: error, outcome: "unknown" });
    }
  }

  /** Returns `value`, or undefined for the status 404. */
  valueIfFound(): ValueOf<E> | undefined {
    return this.status === 404 ? undefined : this.value();
  }

  /**
   * Checks the body as `value` does, but returns its plain JSON, with the fields of later versions.
   * Code that is shared with the web UI takes this form.
   */
  json(): JsonOf<E> {
    this.value();
    return JSON.parse(this.body) as JsonOf<E>;
  }
}
