/**
 * The status with which a call ends ("Status codes and their use in gRPC" in the documentation of
 * gRPC).
 */

/** The status codes of gRPC. ONLY APPEND: the index is the wire value. */
const STATUSES = [
  "ok",
  "canceled",
  "unknown",
  "invalidArgument",
  "deadlineExceeded",
  "notFound",
  "alreadyExists",
  "permissionDenied",
  "resourceExhausted",
  "failedPrecondition",
  "aborted",
  "outOfRange",
  "unimplemented",
  "internal",
  "unavailable",
  "dataLoss",
  "unauthenticated",
] as const;
export type Status = (typeof STATUSES)[number];

/** A call that ended with another status than "ok". Its message is that of grpc-go. */
export class GrpcError extends Error {
  readonly status: Status;
  readonly description: string;

  /** @param name of a status that gRPC does not define */
  constructor(status: Status, description: string, name: string = status) {
    super(
      `rpc error: code = ${name.charAt(0).toUpperCase()}${name.slice(1)} desc = ${description}`,
    );
    this.status = status;
    this.description = description;
  }
}

/**
 * The maximum length of a status description that is sent. Clients limit the size of headers, and a
 * description can repeat a part of the request.
 */
const DESCRIPTION_CHARS = 1024;

/** Returns the headers that end a call. */
export function statusHeaders(status: Status, description: string): Record<string, string> {
  const text = description.slice(0, DESCRIPTION_CHARS).toWellFormed();
  return {
    "grpc-status": String(STATUSES.indexOf(status)),
    "grpc-message": text.replaceAll(/[^ -$&-~]/gu, encodeURIComponent),
  };
}

/** Returns the error in the headers that end a call; undefined for the status "ok". */
export function errorOfHeaders(
  headers: Readonly<Record<string, string | string[] | undefined>> = {},
): GrpcError | undefined {
  const code = String(headers["grpc-status"]);
  if (code === "0") return undefined;
  if (!/^\d{1,9}$/.test(code)) {
    return new GrpcError("internal", `transport: malformed grpc-status: ${JSON.stringify(code)}`);
  }
  const description = String(headers["grpc-message"] ?? "").replaceAll(
    /(?:%[0-9a-f]{2})+/gi,
    (escapes) => Buffer.from(escapes.replaceAll("%", ""), "hex").toString(),
  );
  const status = STATUSES[Number(code)];
  return new GrpcError(status ?? "unknown", description, status ?? `Code(${Number(code)})`);
}
