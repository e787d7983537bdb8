/**
 * The public listener: accepts TLS connections of other services, and passes those that intentions
 * allow to the service.
 */
import type { Duplex } from "node:stream";
import { messageOf } from "../../errors/index.ts";
import { relay, type Traffic } from "../../forward/index.ts";
import { BUDGET_SHARE, LimitLog, MemoryBudget } from "../../limits/index.ts";
import {
  deadlineSignal,
  hostPort,
  noMeter,
  RepeatLimit,
  type IpAddress,
  type Logger,
  type Platform,
  type StreamListener,
} from "../../platform/index.ts";
import { startHandshake, type Handshake } from "../../tls/index.ts";
import type { Authorizer } from "./authorizer.ts";
import type { Identity } from "./identity.ts";
import type { InboundSettings } from "./settings.ts";

export interface InboundOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly traffic: Traffic;
  readonly authorizer: Pick<Authorizer, "admit">;
  readonly settings: InboundSettings;
  /** Returns the current certificate and authorities. */
  readonly identity: () => Identity;
}

/**
 * Opens the proxy's public listener, which accepts connections from other services.
 *
 * @throws {RollcallError} `net/bind`
 */
export function listenInbound(options: InboundOptions): Promise<StreamListener> {
  const { platform, settings, logger } = options;
  const { clock, scheduler, host } = platform;
  const limitLog = new LimitLog({ clock, logger, meter: noMeter });
  const memory = new MemoryBudget(BUDGET_SHARE * host.memoryLimitBytes, limitLog);
  const failures = new RepeatLimit(clock);
  return platform.network.listen(settings.listen, (stream, peer) => {
    const accept = async (): Promise<void> => {
      const caller = await secureCaller(
        stream,
        startHandshake({ scheduler, memory }, peer.host, () => stream.destroy()),
        options,
      );
      await serve(caller, options);
    };
    accept().catch((error: unknown) => {
      stream.destroy();
      // "EOF" is not logged: the agent's check of this port connects and closes at once.
      const text = messageOf(error);
      const admitted = text === "EOF" ? undefined : failures.admit(`${peer.host} ${text}`);
      if (admitted === undefined) return;
      logger.error("inbound connection failed", { peer: hostPort(peer), error: text, ...admitted });
    });
  });
}

interface Caller {
  readonly stream: Duplex;
  readonly uri: string;
}

/**
 * Performs the TLS handshake of an incoming connection and identifies the caller.
 *
 * @throws {RollcallError} `net/dial` without a valid certificate of a service
 */
async function secureCaller(
  stream: Duplex,
  handshake: Handshake,
  { platform: { network, clock }, settings, identity }: InboundOptions,
): Promise<Caller> {
  using _handshake = handshake;
  using deadline = deadlineSignal(clock, settings.handshakeTimeoutMs, {
    timeoutError: () => new Error("the TLS handshake took too long"),
  });
  await handshake.turn();
  const accepted = await network.secureAccepted(stream, {
    signal: deadline.signal,
    tls: { context: identity().tls, requiresCertificate: true },
  });
  const uri = /(?:^|, )URI:([^,]+)/.exec(accepted.clientNames)?.[1] ?? "";
  return { stream: accepted.stream, uri };
}

async function serve({ stream, uri }: Caller, options: InboundOptions): Promise<void> {
  const { platform, settings, authorizer, logger, traffic } = options;
  using admission = authorizer.admit(uri, () => stream.destroy());
  const { isAllowed, reason } = await admission.decision;
  if (!isAllowed) {
    traffic.deniedCount += 1;
    logger.error("connection denied", { client: uri, reason });
    stream.destroy();
    return;
  }
  if (stream.destroyed) return;
  const { local, connectTimeoutMs } = settings;
  const service = await connectLocally(platform, local, connectTimeoutMs);
  await relay(stream, service, traffic, platform.clock);
}

async function connectLocally(
  { network, clock }: Platform,
  local: IpAddress,
  timeoutMs: number,
): Promise<Duplex> {
  using deadline = deadlineSignal(clock, timeoutMs, {
    timeoutError: () =>
      new Error(`the service did not accept the connection within ${timeoutMs} ms`),
  });
  return await network.connect(local, { signal: deadline.signal });
}
