/**
 * gRPC check: calls grpc.health.v1.Health/Check. SERVING is passing, everything else critical. The target is
 * `host:port`, or `host:port/service` for one service.
 *
 *     HealthCheckRequest  { string service = 1; }
 *     HealthCheckResponse { ServingStatus status = 1; }    0 unknown, 1 serving, 2 not serving
 */
import { messageOf } from "../errors/index.ts";
import { deadlineExceeded, GrpcClient, GrpcError } from "../grpc/index.ts";
import { parseDialAddress } from "../http-client/index.ts";
import { HTTP2_ONLY, startActiveCheck, timeoutMsOf, tlsOptionsOf } from "./active-check.ts";
import type { CheckContext, CheckResult, RunningCheck } from "./check-context.ts";
import { limitResponse } from "./http2-session.ts";

export const GRPC_HEALTH_PATH = "/grpc.health.v1.Health/Check";
const SERVICE_FIELD = (1 << 3) | 2;
const STATUS_FIELD = BigInt((1 << 3) | 0);
const SERVING = 1n;
/** A response has two bytes. */
const responseMaxBytes = 64 * 1024;

export function startGrpc(context: CheckContext): RunningCheck {
  const { definition } = context;
  const target = definition.GRPC;
  const timeoutMs = timeoutMsOf(definition);
  const timeoutOutput = deadlineExceeded().message;

  async function run(signal: AbortSignal): Promise<CheckResult> {
    try {
      if (await checkHealth(context, timeoutMs, signal)) {
        return { status: "passing", output: `gRPC check ${target}: success` };
      }
      return { status: "critical", output: "gRPC application didn't report service healthy" };
    } catch (error) {
      return { status: "critical", output: signal.aborted ? timeoutOutput : messageOf(error) };
    }
  }

  return startActiveCheck(context, { run, timeoutMs, timeoutOutput });
}

async function checkHealth(
  context: CheckContext,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const { platform, definition } = context;
  const [address = "", service = ""] = definition.GRPC.split(/\/(.*)/s);
  const parsed = parseDialAddress(address);
  if (parsed.kind === "invalid") throw connectionError(parsed.message);
  const tls = definition.GRPCUseTLS ? { tls: tlsOptionsOf(context, HTTP2_ONLY) } : {};
  const stream = await platform.network
    .connect(context.exposedAt?.() ?? parsed.address, { signal, ...tls })
    .catch((error: unknown) => {
      throw connectionError(messageOf(error));
    });
  const authority = address.startsWith(":") ? `localhost${address}` : address;
  const message = encodeHealthRequest(service);
  const call = { authority, path: GRPC_HEALTH_PATH, message, responseMaxBytes, timeoutMs, signal };
  const limited = limitResponse(stream, context.timetable.reading);
  using client = await GrpcClient.open(limited, platform.clock);
  const isHealthy = isServing(await client.unary(call));
  if (isHealthy === undefined) {
    throw new GrpcError(
      "internal",
      "grpc: failed to unmarshal the received message unexpected EOF",
    );
  }
  return isHealthy;
}

/** Formats a dial or TLS error as grpc-go does. */
function connectionError(problem: string): Error {
  const stage = problem.startsWith("dial ")
    ? "Error while dialing"
    : "authentication handshake failed:";
  const description = JSON.stringify(`transport: ${stage} ${problem}`);
  return new GrpcError("unavailable", `connection error: desc = ${description}`);
}

/** An empty `service` stands for the whole server; protobuf omits the field. */
export function encodeHealthRequest(service: string): Uint8Array {
  const bytes = Buffer.from(service);
  if (bytes.length === 0) return bytes;
  const length: number[] = [];
  let rest = bytes.length;
  for (; rest > 0x7f; rest >>>= 7) length.push((rest & 0x7f) | 0x80);
  return Buffer.concat([Buffer.from([SERVICE_FIELD, ...length, rest]), bytes]);
}

/** Decodes a HealthCheckResponse. @returns undefined if it is malformed */
export function isServing(message: Uint8Array): boolean | undefined {
  let status = 0n;
  let at = 0;
  const readVarint = (): bigint | undefined => {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = message[at];
      if (byte === undefined) return undefined;
      at += 1;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    return undefined;
  };
  while (at < message.length) {
    const key = readVarint();
    if (key === undefined || key >> 3n === 0n) return undefined;
    const wireType = key & 7n;
    if (wireType === 0n) {
      const value = readVarint();
      if (value === undefined) return undefined;
      if (key === STATUS_FIELD) status = value;
    } else {
      const length =
        wireType === 1n ? 8n : wireType === 5n ? 4n : wireType === 2n ? readVarint() : undefined;
      if (length === undefined || length > BigInt(message.length - at)) return undefined;
      at += Number(length);
    }
  }
  return status === SERVING;
}
