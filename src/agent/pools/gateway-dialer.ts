/**
 * Connects to the servers of other datacenters through mesh gateways, which select the server by
 * the name in the TLS handshake. A server uses the gateways of its own datacenter. It reaches the
 * primary datacenter through that one's gateways too: its own ones cannot start before it has.
 */
import type { Duplex } from "node:stream";
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { parseJoinAddress } from "../../gossip/index.ts";
import {
  exposesServers,
  instanceAddress,
  serverNameOf,
  type CheckServiceNode,
} from "../../model/index.ts";
import {
  deadlineSignal,
  firstSuccess,
  hostPort,
  ioTimeout,
  LONG_STAGGER_MS,
  type IpAddress,
  type Logger,
  type Random,
} from "../../platform/index.ts";
import type { KnownGateways } from "../../server/index.ts";
import type { TlsConfigurator } from "../../tls/index.ts";
import { discoverAddresses, type DiscoveryPlatform } from "./discover-addresses.ts";

/**
 * The time limit for one gateway. It is shorter than the time that callers wait, so that their
 * error can name the gateways.
 */
const ATTEMPT_MS = 5000;
/** The time after a failure or a silence during which a gateway is tried after all others. */
const AVOID_MS = 60_000;
/** The default of `connect envoy`. */
const GATEWAY_PORT = 8443;

export interface GatewayDialerOptions {
  readonly platform: DiscoveryPlatform;
  readonly logger: Logger;
  readonly config: RuntimeConfig;
  readonly tls: Pick<TlsConfigurator, "connectThroughGateway">;
}

export class GatewayDialer {
  readonly #options: GatewayDialerOptions;
  readonly #random: Random;
  /**
   * The time of the last failure, by gateway and by whether it was to reach the primary datacenter.
   */
  readonly #failedAt = new Map<string, number>();
  #configured: { readonly at: number; readonly addresses: readonly string[] } | undefined;
  /**
   * Returns the mesh gateways that the server knows. The server sets this function, because it
   * starts after the pools.
   */
  known: () => KnownGateways = () => ({ local: [], primary: [] });

  constructor(options: GatewayDialerOptions) {
    this.#options = options;
    this.#random = options.platform.random.fork("gateways");
  }

  /**
   * Connects to a server of another datacenter, through the first gateway that works.
   *
   * @param member the server's name in the WAN pool: `node.datacenter`; `*.datacenter` for any
   *   server
   * @param protocol for ALPN
   * @throws {RollcallError} `net/dial` with the reason of each gateway; the signal's reason
   */
  async connect(member: string, protocol: string, signal: AbortSignal): Promise<Duplex> {
    const { platform, config, tls } = this.#options;
    const { clock } = platform;
    const dot = member.lastIndexOf(".");
    const [node, datacenter] = [member.slice(0, dot), member.slice(dot + 1)];
    const serverName = serverNameOf(datacenter, config.dnsDomain, node === "*" ? "" : node);
    const isPrimary = datacenter === config.primaryDatacenter;
    const gateways = await this.#gatewaysTo(isPrimary, signal);

    const attempt = async (gateway: IpAddress, lost: AbortSignal): Promise<Duplex> => {
      const key = keyOf(isPrimary, gateway);
      const markFailed = (): void => void this.#failedAt.set(key, clock.now());
      using deadline = deadlineSignal(clock, ATTEMPT_MS, { signal: lost, timeoutError: ioTimeout });
      using _silence = clock.after(LONG_STAGGER_MS, markFailed);
      try {
        const stream = await tls.connectThroughGateway(
          gateway,
          serverName,
          protocol,
          deadline.signal,
        );
        this.#failedAt.delete(key);
        return stream;
      } catch (error) {
        if (!lost.aborted) markFailed();
        throw new RollcallError(
          "net/dial",
          `mesh gateway ${hostPort(gateway)}: ${messageOf(error)}`,
        );
      }
    };

    try {
      return await firstSuccess(gateways, attempt, {
        clock,
        signal,
        staggerMs: () => LONG_STAGGER_MS,
        discard: (stream) => stream.destroy(),
      });
    } catch (error) {
      signal.throwIfAborted();
      const reason =
        (error as AggregateError).errors.map(messageOf).join("; ") ||
        "no healthy mesh gateway with -expose-servers is registered";
      throw new RollcallError("net/dial", `cannot reach ${serverName}: ${reason}`);
    }
  }

  /** Returns the addresses of the mesh gateways, in the order in which they are tried. */
  async #gatewaysTo(isPrimary: boolean, signal: AbortSignal): Promise<readonly IpAddress[]> {
    const { local, primary } = this.known();
    const groups: (readonly IpAddress[])[] = [addressesOf(local, "lan")];
    if (isPrimary) {
      groups.push(addressesOf(primary, "wan"), await this.#configuredGateways(signal));
    }
    const now = this.#options.platform.clock.now();
    for (const [key, at] of this.#failedAt) if (at < now - AVOID_MS) this.#failedAt.delete(key);
    const all = groups.flatMap((group) => {
      const first = Math.floor(this.#random.float() * group.length);
      return [...group.slice(first), ...group.slice(0, first)];
    });
    const failedAt = (gateway: IpAddress): number =>
      this.#failedAt.get(keyOf(isPrimary, gateway)) ?? -AVOID_MS;
    const distinct = new Map(all.map((gateway) => [hostPort(gateway), gateway]));
    return [...distinct.values()].toSorted((a, b) => failedAt(a) - failedAt(b));
  }

  async #configuredGateways(signal: AbortSignal): Promise<readonly IpAddress[]> {
    const { platform, config } = this.#options;
    const { primaryGateways, discoveryIntervalMs } = config.gatewayFederation;
    const at = platform.clock.now();
    if (this.#configured === undefined || this.#configured.at + discoveryIntervalMs <= at) {
      // Other connections use the previous result meanwhile, which also remains if the cloud does
      // not respond.
      const previous = this.#configured?.addresses ?? [];
      this.#configured = { at, addresses: previous };
      const found = await discoverAddresses(primaryGateways, this.#options, signal);
      if (found.length > 0) this.#configured = { at, addresses: found };
    }
    return this.#configured.addresses.map((text) => parseJoinAddress(text, GATEWAY_PORT));
  }
}

const keyOf = (isPrimary: boolean, gateway: IpAddress): string =>
  `${isPrimary} ${hostPort(gateway)}`;

const addressesOf = (gateways: readonly CheckServiceNode[], network: "lan" | "wan"): IpAddress[] =>
  gateways
    .filter(({ Service }) => exposesServers(Service))
    .filter(({ Checks }) => (Checks ?? []).every(({ Status }) => Status !== "critical"))
    .map(({ Node, Service }) => instanceAddress(Node, Service, network === "wan"))
    .map(({ Address, Port }) => ({ host: Address, port: Port }));
