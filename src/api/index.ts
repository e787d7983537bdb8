export { Api, requestOf } from "./api.ts";
export type { ApiRequest, Endpoint, QueryOf, RequestArguments, Send } from "./api.ts";
export { ApiError, unexpectedStatus } from "./api-error.ts";
export { ApiResponse } from "./api-response.ts";
export type { RawResponse, ValueOf } from "./api-response.ts";
