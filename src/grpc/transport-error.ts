/**
 * The errors of calls that end without a status from the server. They have the texts of grpc-go,
 * which health checks report.
 */
import { STATUS_CODES } from "node:http";
import { GrpcError, type Status } from "./status.ts";

/** An error whose status the client has chosen. The server may still have executed the call. */
export class TransportError extends GrpcError {}

const STATUS_OF_HTTP: Readonly<Record<number, Status>> = {
  400: "internal",
  401: "unauthenticated",
  403: "permissionDenied",
  404: "unimplemented",
  429: "unavailable",
  502: "unavailable",
  503: "unavailable",
  504: "unavailable",
};

/** Returns the error for a response of an HTTP/2 server that does not support gRPC. */
export function unexpectedResponse(
  httpStatus: number,
  contentType: string | undefined,
): TransportError {
  const problems: string[] = [];
  if (httpStatus !== 200) {
    const status = `${httpStatus} (${STATUS_CODES[httpStatus] ?? ""})`;
    problems.push(`unexpected HTTP status code received from server: ${status}`);
  }
  if (contentType === undefined) problems.push("malformed header: missing HTTP content-type");
  else if (!contentType.startsWith("application/grpc")) {
    problems.push(`transport: received unexpected content-type ${JSON.stringify(contentType)}`);
  }
  return new TransportError(STATUS_OF_HTTP[httpStatus] ?? "unknown", problems.join("; "));
}

/** HTTP/2 error codes (RFC 9113 §7) and grpc-go's status for each; index = wire value. */
const HTTP2_ERRORS: readonly (readonly [name: string, code: Status])[] = [
  ["NO_ERROR", "internal"],
  ["PROTOCOL_ERROR", "internal"],
  ["INTERNAL_ERROR", "internal"],
  ["FLOW_CONTROL_ERROR", "resourceExhausted"],
  ["SETTINGS_TIMEOUT", "internal"],
  ["STREAM_CLOSED", "unknown"],
  ["FRAME_SIZE_ERROR", "unknown"],
  ["REFUSED_STREAM", "unavailable"],
  ["CANCEL", "canceled"],
  ["COMPRESSION_ERROR", "internal"],
  ["CONNECT_ERROR", "internal"],
  ["ENHANCE_YOUR_CALM", "resourceExhausted"],
  ["INADEQUATE_SECURITY", "permissionDenied"],
  ["HTTP_1_1_REQUIRED", "internal"],
];

/** Returns the error for a call that the server has reset. */
export function streamResetError(http2Code: number): TransportError {
  const [name, code] = HTTP2_ERRORS[http2Code] ?? [`UNKNOWN_${http2Code}`, "unknown"];
  return new TransportError(code, `stream terminated by RST_STREAM with error code: ${name}`);
}
