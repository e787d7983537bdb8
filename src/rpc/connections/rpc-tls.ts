/**
 * TLS of the connections between agents, as the RPC port and its callers use it. Consul: `RPCTLS`
 * in agent/pool/conn.go.
 */
import type { Duplex } from "node:stream";
import { RollcallError } from "../../errors/index.ts";
import { deadlineSignal, type Clock, type IpAddress, type Network } from "../../platform/index.ts";
import { ipAddress } from "../known-server.ts";

export interface SecuredConnection {
  readonly stream: Duplex;
  /** Whether the other side may act as a server of this datacenter. */
  readonly isServer: boolean;
  /** The protocol that the handshake has negotiated (ALPN); "" for none. */
  readonly protocol: string;
}

export interface RpcTls {
  /** Whether the RPC port refuses connections without TLS. */
  readonly isRequired: boolean;
  /** Logs that a connection was refused because it does not use TLS. */
  logPlaintext(peer: IpAddress): void;
  /**
   * Performs the handshake as the server, after the byte that selects TLS.
   *
   * @param protocols for ALPN. As in Consul, the client then needs a certificate, whatever
   *   `verify_incoming` is
   * @returns undefined if it failed: the connection is closed and the failure logged
   */
  accept(
    stream: Duplex,
    peer: IpAddress,
    protocols?: readonly string[],
  ): Promise<SecuredConnection | undefined>;
  /** Performs the TLS handshake with a client agent that has no certificate yet. */
  acceptNewClient(stream: Duplex, peer: IpAddress): Promise<Duplex | undefined>;
  /**
   * Returns the certificates of the authorities that can sign the servers' certificates, in PEM
   * format.
   */
  authorities(): readonly string[];
  /**
   * Connects to the RPC port of a server, with TLS if the configuration requires it. Sends nothing
   * else.
   *
   * @param address `host:port`
   * @throws {RollcallError} `net/dial`, or the signal's reason
   */
  readonly connect: (address: string, datacenter: string, signal: AbortSignal) => Promise<Duplex>;
  /**
   * Reports that a server closed a connection of this agent before its first reply: it may not
   * accept the certificate.
   */
  readonly refused: (server: string, error: string) => void;
  /**
   * Connects to the RPC port of a server of this datacenter, without a client certificate: for the
   * methods that new client agents call.
   *
   * @throws {RollcallError} `net/dial`, or the signal's reason
   */
  readonly connectAsNewClient: (address: string, signal: AbortSignal) => Promise<Duplex>;
  /**
   * Calls the listener when open connections may violate new settings, and must be replaced.
   *
   * @param side "dialer" for connections that this agent opened, "acceptor" for those that it
   *   accepted
   */
  onChange(side: "dialer" | "acceptor", listener: () => void): Disposable;
}

/** Returns an `RpcTls` whose connections do not use TLS. */
export const plaintextRpc = (network: Network): RpcTls => ({
  isRequired: false,
  logPlaintext: () => {},
  accept: async (stream) => {
    stream.destroy();
    return undefined;
  },
  acceptNewClient: async (stream) => void stream.destroy(),
  authorities: () => [],
  connect: (address, _datacenter, signal) => network.connect(ipAddress(address), { signal }),
  connectAsNewClient: () => Promise.reject(new RollcallError("net/dial", "TLS is disabled")),
  refused: () => {},
  onChange: () => ({ [Symbol.dispose]: () => {} }),
});

const DIAL_TIMEOUT_MS = 10_000;

/**
 * The destination of a connection: the server's name in its pool, and a value of `CONNECTION_TYPE`.
 * A mesh gateway needs both.
 */
type Target = Readonly<{ name: string; type: number }>;
/**
 * Opens a connection to a server, as `RpcTls.connect` does. The caller must first send the bytes of
 * `prefaceOf`.
 */
export type DialServer = (
  ...args: [...Parameters<RpcTls["connect"]>, target?: Target]
) => Promise<Duplex>;

/**
 * Connects to a server.
 *
 * @throws {RollcallError} `net/dial`, also after a timeout
 */
export async function dialServer(
  { clock, dial }: { readonly clock: Clock; readonly dial: DialServer },
  address: string,
  datacenter: string,
  target?: Target,
): Promise<Duplex> {
  using deadline = deadlineSignal(clock, DIAL_TIMEOUT_MS, {
    timeoutError: () => new RollcallError("net/dial", `dial tcp ${address}: i/o timeout`),
  });
  return await dial(address, datacenter, deadline.signal, target);
}
