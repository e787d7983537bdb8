/**
 * Calls a URL of the configuration. The URL of a webhook is its password, so no result contains
 * more of it than its host. A redirect is a failure, because only the configuration may name an
 * address.
 */
import { messageOf } from "../../errors/index.ts";
import {
  endpointOf,
  parseUrl,
  sendRequest,
  type HeaderLists,
  type HttpUrl,
} from "../../http-client/index.ts";
import { TOOL_LIMITS } from "../../limits/index.ts";
import { deadlineSignal, type Platform } from "../../platform/index.ts";
import type { Format } from "./formats.ts";
import { shorten } from "./message-text.ts";

const TIMEOUT_MS = TOOL_LIMITS.notify_timeout.value * 1000;
const RESPONSE_MAX_BYTES = 4096;
/** Shorter parts of a URL, such as `webhook`, are words that an error may contain by chance. */
const SECRET_MIN_CHARS = 8;

export type WebhookPlatform = Pick<Platform, "clock" | "network" | "host">;

export interface WebhookRequest {
  readonly url: HttpUrl;
  readonly headers: HeaderLists;
  /** The body of a POST request. Without it, the method is GET. */
  readonly json?: object;
  readonly errorOf: Format["errorOf"];
}

export interface WebhookResult {
  /** The HTTP status of the response; 0 without one. */
  readonly statusCode: number;
  /** The reason of the failure, without secrets; "" after a success. */
  readonly error: string;
}

/** Returns the URL in a setting; undefined unless it is a valid URL for HTTP or HTTPS. */
export function parseWebhookUrl(text: string): HttpUrl | undefined {
  const parsed = parseUrl(text);
  if (parsed.kind === "invalid") return undefined;
  const { url } = parsed;
  const isHttp = url.scheme === "http" || url.scheme === "https";
  return isHttp && url.authority !== "" && typeof endpointOf(url) !== "string" ? url : undefined;
}

/** Sends one request, and waits at most ten seconds for the whole response. Never rejects. */
export async function callWebhook(
  platform: WebhookPlatform,
  request: WebhookRequest,
  signal: AbortSignal,
): Promise<WebhookResult> {
  const { url, headers, json } = request;
  using deadline = deadlineSignal(platform.clock, TIMEOUT_MS, {
    signal,
    timeoutError: () => new Error(`no response within ${TIMEOUT_MS / 1000} s`),
  });
  try {
    const { statusCode, body, bodyProblem } = await sendRequest(
      platform,
      {
        url,
        method: json === undefined ? "GET" : "POST",
        headers: {
          "user-agent": ["Rollcall"],
          ...(json !== undefined && { "content-type": ["application/json; charset=utf-8"] }),
          ...headers,
        },
        host: headers["host"]?.[0],
        body: json === undefined ? "" : JSON.stringify(json),
      },
      {
        signal: deadline.signal,
        tls: {},
        bodyMaxBytes: RESPONSE_MAX_BYTES,
        followsRedirects: false,
      },
    );
    const inBody = bodyProblem ?? request.errorOf(new TextDecoder().decode(body));
    return { statusCode, error: withoutSecrets(errorOfResponse(statusCode, inBody), request) };
  } catch (error) {
    return { statusCode: 0, error: withoutSecrets(messageOf(error) || "no response", request) };
  }
}

function errorOfResponse(statusCode: number, inBody: string | undefined): string {
  const status = `status ${statusCode}`;
  if (statusCode >= 300 && statusCode < 400) return `${status}: redirects are not followed`;
  if (inBody) return `${status}: ${inBody}`;
  if (statusCode < 200 || statusCode >= 300) return status;
  return inBody === undefined
    ? ""
    : `${status}, but the response does not match the configured format`;
}

/** Hides the parts of the URL and of the headers that a receiver has repeated in its error. */
function withoutSecrets(error: string, { url, headers }: WebhookRequest): string {
  const secrets = [url.userInfo ?? "", url.path, url.query, ...Object.values(headers).flat()]
    .flatMap((text) => text.split(/%[\da-f]{2}|[\s/?&=:]/i))
    .filter((part) => part.length >= SECRET_MIN_CHARS)
    .toSorted((a, b) => b.length - a.length);
  return shorten(secrets.reduce((text, secret) => text.replaceAll(secret, "hidden"), error));
}
