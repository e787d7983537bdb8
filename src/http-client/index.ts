export { connectPermitted, type PermittedAddresses } from "./connect-permitted.ts";
export { parseDialAddress } from "./dial-address.ts";
export { fetchBytes, fetchText } from "./fetch-text.ts";
export type { BytesResponse, FetchLimits, TextRequest, TextResponse } from "./fetch-text.ts";
export { connectThroughProxy, proxyHeaders, selectProxy, usesTunnel } from "./http-proxy.ts";
export { isRedirect, roundTrip } from "./http-round-trip.ts";
export type { HttpResponse } from "./http-round-trip.ts";
export {
  endpointOf,
  hideCredentials,
  parseUrl,
  refererOf,
  resolveUrl,
  showUrl,
} from "./http-url.ts";
export type { HttpUrl } from "./http-url.ts";
export { isLoopbackHost } from "./loopback.ts";
export { clientError, isToken, sendRequest } from "./send-request.ts";
export type { HeaderLists, OutgoingRequest } from "./send-request.ts";
export { sendWithRedirects } from "./send-with-redirects.ts";
