/**
 * A unary gRPC call on its own connection, and its errors with the messages of grpc-go.
 *
 * Each message has a five-byte header: a compression flag and the length.
 */
import { STATUS_CODES } from "node:http";
import type { ClientHttp2Stream, IncomingHttpHeaders } from "node:http2";
import type { Duplex } from "node:stream";
import { decodePercent } from "../http-client/index.ts";
import { openSession } from "./http2-session.ts";

const FRAME_HEADER_BYTES = 5;
/** A health check response has two bytes. */
const MESSAGE_MAX_BYTES = 64 * 1024;

export interface UnaryCall {
  readonly authority: string;
  readonly path: string;
  readonly message: Uint8Array;
  readonly timeoutMs: number;
}

/**
 * Returns the response message. Always destroys `stream`.
 * @throws {Error} if the call does not end with status OK and a message
 */
export async function callUnary(
  stream: Duplex,
  call: UnaryCall,
  signal: AbortSignal,
): Promise<Uint8Array> {
  stream.on("error", () => {}); // The session reports it too.
  try {
    return await callOnSession(stream, call, signal);
  } finally {
    stream.destroy();
  }
}

async function callOnSession(
  stream: Duplex,
  { authority, path, message, timeoutMs }: UnaryCall,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const session = await openSession(stream);
  let isHttp2 = false;
  session.on("remoteSettings", () => (isHttp2 = true));
  session.on("error", () => {}); // "close" follows and ends the call.
  const onAbort = (): void => session.destroy();
  signal.addEventListener("abort", onAbort);
  try {
    signal.throwIfAborted();
    const call = session.request({
      ":method": "POST",
      ":path": path,
      ":authority": authority,
      "content-type": "application/grpc",
      "user-agent": "grpc-rollcall",
      te: "trailers",
      "grpc-timeout": `${Math.min(Math.ceil(timeoutMs), 99_999_999)}m`,
    });
    call.end(encodeFrame(message));
    return await readResponse(call, () =>
      session.destroyed
        ? rpcError("Unavailable", isHttp2 ? "transport is closing" : "connection closed")
        : streamResetError(call.rstCode ?? 0),
    );
  } finally {
    signal.removeEventListener("abort", onAbort);
    session.destroy();
  }
}

/** @param errorOnClose returns the error for a call that closed without a status */
function readResponse(call: ClientHttp2Stream, errorOnClose: () => Error): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const chunks: Uint8Array[] = [];
    let receivedBytes = 0;
    let headers: IncomingHttpHeaders | undefined;
    let trailers: IncomingHttpHeaders | undefined;
    call.on("response", (received) => {
      headers = received;
      const contentType = received["content-type"];
      const isGrpc = contentType?.startsWith("application/grpc") === true;
      const httpStatus = Number(received[":status"]);
      if (httpStatus !== 200 || !isGrpc) reject(unexpectedResponse(httpStatus, contentType));
    });
    call.on("trailers", (received: IncomingHttpHeaders) => (trailers = received));
    call.on("data", (chunk: Uint8Array) => {
      receivedBytes += chunk.length;
      chunks.push(chunk);
      if (receivedBytes <= FRAME_HEADER_BYTES + MESSAGE_MAX_BYTES) return;
      reject(rpcError("ResourceExhausted", "grpc: received message larger than max"));
      call.close();
    });
    call.on("error", () => {}); // "close" follows.
    call.on("close", () => {
      const status = (trailers ?? headers)?.["grpc-status"];
      if (typeof status === "string") {
        try {
          assertOk(status, (trailers ?? headers)?.["grpc-message"]);
          resolve(decodeFrame(Buffer.concat(chunks)));
        } catch (error) {
          reject(error);
        }
      } else if (headers !== undefined && call.rstCode === 0) {
        reject(rpcError("Internal", "server closed the stream without sending trailers"));
      } else {
        reject(errorOnClose());
      }
    });
  });
}

/** @throws {Error} for any status but OK */
function assertOk(status: string, message: string | readonly string[] | undefined): void {
  if (status === "0") return;
  if (!/^\d{1,9}$/.test(status)) {
    throw rpcError("Internal", `transport: malformed grpc-status: ${JSON.stringify(status)}`);
  }
  const code = CODES[Number(status)] ?? `Code(${Number(status)})`;
  throw rpcError(code, decodePercent(String(message ?? "")));
}

function encodeFrame(message: Uint8Array): Uint8Array {
  const header = Buffer.alloc(FRAME_HEADER_BYTES);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

/** @throws {Error} if the message is missing, compressed or incomplete */
export function decodeFrame(received: Buffer): Uint8Array {
  if (received.length === 0) throw new Error("EOF");
  if (received.length < FRAME_HEADER_BYTES) throw rpcError("Internal", "unexpected EOF");
  if (received[0] !== 0) {
    const text = "grpc: compressed flag set with identity or empty encoding";
    throw rpcError("Internal", text);
  }
  const message = received.subarray(
    FRAME_HEADER_BYTES,
    FRAME_HEADER_BYTES + received.readUInt32BE(1),
  );
  if (message.length < received.readUInt32BE(1)) throw rpcError("Internal", "unexpected EOF");
  return message;
}

/** gRPC status codes; index = wire value. */
const CODES = [
  "OK",
  "Canceled",
  "Unknown",
  "InvalidArgument",
  "DeadlineExceeded",
  "NotFound",
  "AlreadyExists",
  "PermissionDenied",
  "ResourceExhausted",
  "FailedPrecondition",
  "Aborted",
  "OutOfRange",
  "Unimplemented",
  "Internal",
  "Unavailable",
  "DataLoss",
  "Unauthenticated",
] as const;
type GrpcCode = (typeof CODES)[number];

export function rpcError(code: string, description: string): Error {
  return new Error(`rpc error: code = ${code} desc = ${description}`);
}

const CODE_OF_HTTP_STATUS: Readonly<Record<number, GrpcCode>> = {
  400: "Internal",
  401: "Unauthenticated",
  403: "PermissionDenied",
  404: "Unimplemented",
  429: "Unavailable",
  502: "Unavailable",
  503: "Unavailable",
  504: "Unavailable",
};

/** Returns the error for a response of an HTTP/2 server that does not support gRPC. */
function unexpectedResponse(httpStatus: number, contentType: string | undefined): Error {
  const transport =
    contentType === undefined
      ? "missing content-type field"
      : `received the unexpected content-type ${JSON.stringify(contentType)}`;
  const status = `${STATUS_CODES[httpStatus] ?? ""}: HTTP status code ${httpStatus}`;
  const code = CODE_OF_HTTP_STATUS[httpStatus] ?? "Unknown";
  return rpcError(code, `${status}; transport: ${transport}`);
}

/** HTTP/2 error codes (RFC 9113 §7) and grpc-go's code for each; index = wire value. */
const HTTP2_ERRORS: readonly (readonly [name: string, code: GrpcCode])[] = [
  ["NO_ERROR", "Internal"],
  ["PROTOCOL_ERROR", "Internal"],
  ["INTERNAL_ERROR", "Internal"],
  ["FLOW_CONTROL_ERROR", "ResourceExhausted"],
  ["SETTINGS_TIMEOUT", "Internal"],
  ["STREAM_CLOSED", "Unknown"],
  ["FRAME_SIZE_ERROR", "Unknown"],
  ["REFUSED_STREAM", "Unavailable"],
  ["CANCEL", "Canceled"],
  ["COMPRESSION_ERROR", "Internal"],
  ["CONNECT_ERROR", "Internal"],
  ["ENHANCE_YOUR_CALM", "ResourceExhausted"],
  ["INADEQUATE_SECURITY", "PermissionDenied"],
  ["HTTP_1_1_REQUIRED", "Internal"],
];

function streamResetError(http2Code: number): Error {
  const [name, code] = HTTP2_ERRORS[http2Code] ?? [`UNKNOWN_${http2Code}`, "Unknown"];
  return rpcError(code, `stream terminated by RST_STREAM with error code: ${name}`);
}
