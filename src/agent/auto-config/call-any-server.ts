/** Calls of a client agent without a certificate: it asks one server after the other. */
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { parseJoinAddress } from "../../gossip/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import {
  connectInTurn,
  deadlineSignal,
  hostPort,
  ioTimeout,
  type Logger,
  type Platform,
  type Random,
} from "../../platform/index.ts";
import {
  callAsNewClient,
  newClientErrorText,
  type NewClientMethod,
  type RemoteMethods,
} from "../../rpc/index.ts";
import type { TlsConfigurator } from "../../tls/index.ts";
import { discoverAddresses, type DiscoveryPlatform } from "../pools/discover-addresses.ts";

/** The time limit for connecting. Servers queue the handshakes of agents that start together. */
const CONNECT_TIMEOUT_MS = 30_000;

export interface NewClientOptions {
  readonly platform: DiscoveryPlatform & Pick<Platform, "scheduler">;
  readonly logger: Logger;
  readonly memory: MemoryBudget;
  readonly config: () => RuntimeConfig;
  readonly tls: TlsConfigurator;
  /**
   * Returns the RPC addresses of the servers in the gossip pool; none before this agent has joined
   * it.
   */
  readonly knownServers: () => readonly string[];
  /** Called once if no server responds at first. */
  readonly onWaiting: () => void;
}

interface AnyServerCall<M extends NewClientMethod, T> {
  readonly method: M;
  readonly args: RemoteMethods[M]["args"];
  /** Whether an agent without `ca_file` accepts any server, because it has no valid certificate. */
  readonly isExpired: boolean;
  /**
   * Converts a server's reply into the result of the call.
   *
   * @throws {RollcallError} for one that is unusable: the next server is asked
   */
  readonly accept: (reply: RemoteMethods[M]["reply"]) => T;
}

/**
 * Returns the first usable reply; undefined if there is none. The errors of the servers are logged.
 */
export async function callAnyServer<M extends NewClientMethod, T>(
  { platform, logger, memory, config, tls, knownServers }: NewClientOptions,
  { method, args, isExpired, accept }: AnyServerCall<M, T>,
  signal: AbortSignal,
): Promise<T | undefined> {
  const { clock, scheduler, random } = platform;
  const configured = await configuredServerAddresses(config(), { platform, logger }, signal);
  const addresses = shuffle([...new Set([...knownServers(), ...configured])], random);
  if (addresses.length === 0) logger.error("no server addresses available for use");

  const connect = async (address: string, lost: AbortSignal) => {
    using deadline = deadlineSignal(clock, CONNECT_TIMEOUT_MS, {
      signal: lost,
      timeoutError: ioTimeout,
    });
    return await tls.connectAsNewClient(address, isExpired, deadline.signal);
  };
  const report = (addr: string, error: string): void =>
    logger.error(`${method} RPC failed`, { addr, error });
  const connections = connectInTurn(addresses, connect, {
    clock,
    signal,
    discard: (connection) => connection.destroy(),
    onFailure: (address, error) => report(address, newClientErrorText(error)),
  });

  try {
    for await (const [address, connection] of connections) {
      logger.debug(`making ${method} RPC`, { addr: address });
      try {
        const dial = async () => connection;
        return accept(
          await callAsNewClient({ clock, scheduler, memory, dial, signal }, method, args),
        );
      } catch (error) {
        if (signal.aborted || !(error instanceof RollcallError)) throw error;
        report(address, error.message);
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return undefined;
}

/**
 * Returns the addresses in random order, so that agents that start together do not all ask the same
 * server.
 */
const shuffle = (addresses: readonly string[], random: Random): readonly string[] =>
  addresses
    .map((address) => ({ address, order: random.float() }))
    .toSorted((a, b) => a.order - b.order)
    .map(({ address }) => address);

type Settings = Pick<RuntimeConfig, "gossip" | "ports" | "autoConfig">;

/**
 * Returns the RPC addresses in `auto_config.server_addresses`, or else of `retry_join` and
 * `start_join`. Host names are resolved.
 */
async function configuredServerAddresses(
  { gossip, ports, autoConfig }: Settings,
  { platform, logger }: { readonly platform: DiscoveryPlatform; readonly logger: Logger },
  signal: AbortSignal,
): Promise<readonly string[]> {
  const addresses = new Set<string>();
  const entries = autoConfig.isEnabled
    ? autoConfig.serverAddresses
    : [...gossip.lan.retryJoin, ...gossip.lan.startJoin];
  for (const text of await discoverAddresses(entries, { platform, logger }, signal)) {
    try {
      const parsed = parseJoinAddress(text, ports.server);
      // A port in the addresses to join is that of gossip, so those addresses get the RPC port
      // instead.
      const port = autoConfig.isEnabled ? parsed.port : ports.server;
      for (const host of await platform.network.resolve(parsed.host)) {
        addresses.add(hostPort({ host, port }));
      }
    } catch (error) {
      logger.warn("error looking up address", { address: text, error: messageOf(error) });
    }
  }
  return [...addresses];
}
