/**
 * Follows the redirects of identity providers and watch handlers, as far as they are harmless.
 *
 * A redirect must not pass a body or credentials to another server, and must not lead to a server
 * that trusts its network, such as the agent's own API or the metadata service of a cloud.
 */
import { isRedirect, type HttpResponse } from "./http-round-trip.ts";
import { resolveUrl, type HttpUrl } from "./http-url.ts";
import { sendRequest, type OutgoingRequest } from "./send-request.ts";

const REDIRECTS_MAX = 10;

/** Sends a request as `sendRequest` does. The result can be a redirect that was not followed. */
export const sendWithRedirects: typeof sendRequest = async (platform, first, options) => {
  let request = first;
  for (let count = 0; count < REDIRECTS_MAX; count += 1) {
    const response = await sendRequest(platform, request, options);
    const url = permittedTargetOf(request, response);
    if (url === undefined) return response;
    request = { ...request, url };
  }
  throw new Error(`stopped after ${REDIRECTS_MAX} redirects`);
};

function permittedTargetOf(request: OutgoingRequest, response: HttpResponse): HttpUrl | undefined {
  const { url: from, method, headers, body } = request;
  const { statusCode, location } = response;
  // Only 307 and 308 ask for the same method again. A GET in its place would lose the body.
  const isRepeatable = method === "GET" || statusCode >= 307;
  if (!isRedirect(response) || !isRepeatable || location === undefined) return undefined;

  const resolved = resolveUrl(from, location);
  if (resolved.kind === "invalid") return undefined;
  const { url } = resolved;
  if (url.scheme === from.scheme && url.authority === from.authority) return url;

  const hasNoSecrets = body.length === 0 && Object.keys(headers).every((name) => name === "accept");
  return method === "GET" && hasNoSecrets && url.scheme === "https" ? url : undefined;
}
