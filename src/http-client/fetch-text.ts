/**
 * Requests to identity providers and clouds, with a deadline and a size limit. By default they
 * follow no redirects, which could lead to an address that the operator did not configure.
 */
import type { IncomingHttpHeaders } from "node:http";
import { messageOf } from "../errors/index.ts";
import {
  deadlineExceeded,
  deadlineSignal,
  type Platform,
  type TlsOptions,
} from "../platform/index.ts";
import { parseUrl, showUrl } from "./http-url.ts";
import { clientError, sendRequest, type HeaderLists } from "./send-request.ts";
import { sendWithRedirects } from "./send-with-redirects.ts";

export interface TextRequest {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  readonly url: string;
  readonly headers?: HeaderLists;
  readonly body?: string | Uint8Array;
  readonly tls?: TlsOptions;
  /** Whether to ignore the proxy that environment variables name. */
  readonly ignoresProxy?: boolean;
  /** Whether to follow the redirects that `sendWithRedirects` permits. */
  readonly allowsRedirects?: boolean;
  readonly signal?: AbortSignal;
}
export interface BytesResponse {
  readonly statusCode: number;
  readonly statusText: string;
  /** The headers of the response, but only those that repair-response.ts keeps. */
  readonly headers: IncomingHttpHeaders;
  readonly body: Uint8Array;
}
export type TextResponse = Omit<BytesResponse, "body"> & { readonly body: string };
export interface FetchLimits {
  /** The time limit of the whole request, until the end of the body. */
  readonly timeoutMs: number;
  readonly bodyMaxBytes: number;
}

/**
 * Sends an HTTP request and returns the response with its body as text.
 *
 * @throws {Error} with the message of Go's client, if there is no complete response
 */
export async function fetchText(
  platform: Pick<Platform, "clock" | "network" | "host">,
  request: TextRequest,
  limits: FetchLimits,
): Promise<TextResponse> {
  const response = await fetchBytes(platform, request, limits);
  return { ...response, body: new TextDecoder().decode(response.body) };
}

/**
 * Sends an HTTP request and returns the response with its body as bytes.
 *
 * @throws {Error} as `fetchText`
 */
export async function fetchBytes(
  platform: Pick<Platform, "clock" | "network" | "host">,
  request: TextRequest,
  { timeoutMs, bodyMaxBytes }: FetchLimits,
): Promise<BytesResponse> {
  const { method, headers = {}, body = "", tls = {}, ignoresProxy = false, signal } = request;
  const parsed = parseUrl(request.url);
  if (parsed.kind === "invalid") throw new Error(parsed.problem);
  const { url } = parsed;
  const fail = (problem: string): Error => new Error(clientError(method, showUrl(url), problem));
  using deadline = deadlineSignal(platform.clock, timeoutMs, {
    signal,
    timeoutError: deadlineExceeded,
  });
  const send = request.allowsRedirects ? sendWithRedirects : sendRequest;
  const response = await send(
    platform,
    {
      url,
      method,
      headers: { accept: ["application/json"], ...headers },
      host: headers["host"]?.[0],
      body,
      ignoresProxy,
    },
    {
      signal: deadline.signal,
      tls,
      bodyMaxBytes,
      rejectsLongBody: true,
      followsRedirects: false,
    },
  ).catch((error: unknown) => {
    throw fail(messageOf(error));
  });
  if (response.bodyProblem !== undefined) throw fail(response.bodyProblem);
  const { statusCode, statusText, headers: responseHeaders, body: received } = response;
  return { statusCode, statusText, headers: responseHeaders, body: received };
}
