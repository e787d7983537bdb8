/**
 * Passes Envoy's gRPC calls on to the agent, with the current secret of a token file. Envoy reads
 * its token only at its start, so a token rotation would otherwise need a restart.
 *
 * The relay listens on a loopback port, and requires a random password that only Envoy has.
 */
import { timingSafeEqual } from "node:crypto";
import { messageOf, refused } from "../../errors/index.ts";
import {
  GrpcChannel,
  GrpcServer,
  refuseCall,
  toFrames,
  type Call,
  type CallHandler,
  type ClientCall,
} from "../../grpc/index.ts";
import { LimitLog, LIMITS, MemoryBudget } from "../../limits/index.ts";
import { deadlineSignal, noLogger, noMeter, pause, type Platform } from "../../platform/index.ts";
import type { TokenFile } from "../api/token-file.ts";
import type { BootstrapOptions, GrpcAddress } from "./envoy-bootstrap.ts";

const TOKEN_HEADER = "x-consul-token";
/** How often the relay reads the file and pings the agent, and how long it waits for the agent. */
const INTERVAL_MS = 10_000;
/** Both are far above the configuration of a large gateway. Neither is allocated in advance. */
const MESSAGE_MAX_BYTES = 2 ** 28;
const MEMORY_BYTES = 2 ** 31;

interface RelayOptions {
  readonly platform: Platform;
  readonly agent: GrpcAddress;
  readonly tokenFile: Pick<TokenFile, "read">;
  /** Runs before each call, with its token. If it rejects, the call fails, and Envoy retries. */
  readonly beforeCall: (token: string) => Promise<void>;
}

export interface XdsRelay extends AsyncDisposable {
  /** The settings that connect Envoy to the relay. */
  readonly bootstrap: Pick<BootstrapOptions, "grpc" | "token">;
}

export async function startXdsRelay(options: RelayOptions): Promise<XdsRelay> {
  const { clock, network, random, scheduler } = options.platform;
  const password = Buffer.from(random.bytes(16)).toString("hex");
  const server = new GrpcServer({
    clock,
    scheduler,
    memory: new MemoryBudget(
      MEMORY_BYTES,
      new LimitLog({ clock, logger: noLogger, meter: noMeter }),
    ),
    messageMaxBytes: LIMITS.xds_request_size.value,
    callsMax: 32,
    closesUnaccepted: true,
    start(call) {
      const given = Buffer.from(call.header(TOKEN_HEADER));
      const isEnvoy =
        given.length === password.length && timingSafeEqual(given, Buffer.from(password));
      return isEnvoy
        ? relayCall(options, call)
        : refuseCall(call, "unauthenticated", "wrong password");
    },
  });

  const listener = await network.listen({ host: "127.0.0.1", port: 0 }, (socket) =>
    server.accept(socket),
  );
  return {
    bootstrap: { grpc: { address: listener.address }, token: password },
    async [Symbol.asyncDispose]() {
      server[Symbol.dispose]();
      await listener[Symbol.asyncDispose]();
    },
  };
}

/** Relays a call until the token changes. Envoy then keeps its configuration, and calls again. */
function relayCall(
  { platform, agent, tokenFile, beforeCall }: RelayOptions,
  call: Call,
): CallHandler {
  const closed = new AbortController();
  const { signal } = closed;
  let onStart: (upstream: ClientCall) => void = () => {};
  const started = new Promise<ClientCall>((resolve) => (onStart = resolve));

  const relay = async (): Promise<void> => {
    const token = await tokenFile.read(0);
    await beforeCall(token);
    using channel = await connect(platform, agent, signal);
    const upstream = channel.start(
      { path: call.method, metadata: { [TOKEN_HEADER]: token } },
      {
        receive: (message) => call.send(toFrames([message])),
        closed: (error) => call.end(error?.status ?? "ok", error?.description ?? ""),
      },
    );
    onStart(upstream);

    for (;;) {
      await pause(platform.clock, INTERVAL_MS, signal);
      if (signal.aborted) return;
      if ((await tokenFile.read()) !== token) return call.end("ok", "the token was rotated");

      // Envoy's own pings end here, so they miss an agent that is gone without closing its socket.
      using deadline = deadlineSignal(platform.clock, INTERVAL_MS, { signal, timeoutError });
      const close = (): void => channel[Symbol.dispose]();
      deadline.signal.addEventListener("abort", close);
      await channel.ping();
      deadline.signal.removeEventListener("abort", close);
    }
  };

  call.accept(MESSAGE_MAX_BYTES);
  relay().catch((error: unknown) => call.end("unavailable", messageOf(error)));
  return {
    receive: (message) => void started.then((upstream) => upstream.send(message)),
    ended: () => void started.then((upstream) => upstream.finish()),
    closed: () => closed.abort(),
  };
}

const timeoutError = () => refused("the agent's gRPC port is not responding");

async function connect(
  { clock, network }: Platform,
  { address, authorities, client }: GrpcAddress,
  signal: AbortSignal,
): Promise<GrpcChannel> {
  // Like Envoy with a direct connection, the relay verifies only the certificate's authority.
  const security = authorities !== undefined && {
    tls: { acceptsAnyName: true, alpn: ["h2"], context: { ca: authorities, ...client } },
  };
  using deadline = deadlineSignal(clock, INTERVAL_MS, { signal, timeoutError });
  const socket = await network.connect(address, { signal: deadline.signal, ...security });
  return new GrpcChannel(socket, {
    clock,
    authority: "local_agent",
    messageMaxBytes: MESSAGE_MAX_BYTES,
  });
}
