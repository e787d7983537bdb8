/**
 * gRPC check: calls grpc.health.v1.Health/Check. SERVING is passing, everything else critical. The
 * target is `host:port`, or `host:port/service` for one service.
 *
 *     HealthCheckRequest  { string service = 1; }
 *     HealthCheckResponse { ServingStatus status = 1; }    0 unknown, 1 serving, 2 not serving
 */
import { messageOf } from "../errors/index.ts";
import { GrpcChannel, GrpcError, NO_RESPONSE } from "../grpc/index.ts";
import { connectPermitted, parseDialAddress } from "../http-client/index.ts";
import { readFields, writeFields } from "../model/index.ts";
import { HTTP2_ONLY, startActiveCheck, timeoutMsOf, tlsOptionsOf } from "./active-check.ts";
import type { CheckContext, CheckResult, RunningCheck } from "./check-context.ts";
import { limitResponse } from "./http2-session.ts";

export const GRPC_HEALTH_PATH = "/grpc.health.v1.Health/Check";
const STATUS_NAMES = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"];
/** The size limit of a response. A usual response has only two bytes. */
const RESPONSE_MAX_BYTES = 64 * 1024;
/** The `grpc-timeout` header has at most eight digits. */
const TIMEOUT_HEADER_MAX_MS = 99_999_999;

export function startGrpc(context: CheckContext): RunningCheck {
  const { definition } = context;
  const target = definition.GRPC;
  const timeoutMs = timeoutMsOf(definition);
  const timeoutOutput = new GrpcError("deadlineExceeded", "context deadline exceeded").message;

  async function run(signal: AbortSignal): Promise<CheckResult> {
    try {
      const status = await checkHealth(context, timeoutMs, signal);
      if (status === "SERVING") {
        return { status: "passing", output: `gRPC check ${target}: success` };
      }
      return { status: "critical", output: `gRPC ${target} serving status: ${status}` };
    } catch (error) {
      if (signal.aborted) return { status: "critical", output: timeoutOutput };
      const isEmpty = error instanceof GrpcError && error.description === NO_RESPONSE;
      return { status: "critical", output: isEmpty ? "EOF" : messageOf(error) };
    }
  }

  return startActiveCheck(context, { run, timeoutMs, timeoutOutput });
}

async function checkHealth(
  context: CheckContext,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<string> {
  const { platform, definition, permitted } = context;
  const [address = "", service = ""] = definition.GRPC.split(/\/(.*)/s);
  const parsed = parseDialAddress(address);
  if (parsed.kind === "invalid") throw connectionError(parsed.message);
  const tls = definition.GRPCUseTLS ? { tls: tlsOptionsOf(context, HTTP2_ONLY) } : {};
  const remote = context.exposedAt?.() ?? parsed.address;
  const stream = await connectPermitted(
    platform.network,
    remote,
    { signal, ...tls },
    permitted,
  ).catch((error: unknown) => {
    throw connectionError(messageOf(error));
  });

  using channel = new GrpcChannel(limitResponse(stream, platform.scheduler), {
    clock: platform.clock,
    authority: address.startsWith(":") ? `localhost${address}` : address,
    messageMaxBytes: RESPONSE_MAX_BYTES,
  });
  const metadata = {
    "user-agent": "grpc-rollcall",
    "grpc-timeout": `${Math.min(Math.ceil(timeoutMs), TIMEOUT_HEADER_MAX_MS)}m`,
  };
  const request = { path: GRPC_HEALTH_PATH, metadata };
  const { response } = await channel.unary(request, encodeHealthRequest(service), signal);

  const status = decodeServingStatus(response);
  if (status === undefined) {
    throw new GrpcError(
      "internal",
      "grpc: failed to unmarshal the received message: proto: cannot parse invalid wire-format data",
    );
  }
  return status;
}

/** Formats a dial or TLS error as grpc-go does. */
function connectionError(problem: string): Error {
  const stage = problem.startsWith("dial ")
    ? "Error while dialing"
    : "authentication handshake failed";
  const description = JSON.stringify(`transport: ${stage}: ${problem}`);
  return new GrpcError("unavailable", `connection error: desc = ${description}`);
}

/**
 * Encodes a `HealthCheckRequest`. An empty `service` stands for the whole server, and protobuf
 * omits the field then.
 */
export function encodeHealthRequest(service: string): Uint8Array {
  return writeFields(service === "" ? [] : [[1, Buffer.from(service)]]);
}

/**
 * Returns the name of the status in a HealthCheckResponse, or its number if it has no name.
 *
 * @returns undefined if it is malformed
 */
export function decodeServingStatus(message: Uint8Array): string | undefined {
  let status = 0n;
  try {
    for (const { number, value } of readFields(message)) {
      if (number === 1 && typeof value === "bigint") status = value;
    }
  } catch {
    return undefined;
  }
  return STATUS_NAMES[Number(status)] ?? String(status);
}
