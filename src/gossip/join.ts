/** Joining a cluster: a push/pull with each of the given addresses. */
import { formatErrorList, messageOf, RollcallError } from "../errors/index.ts";
import { PORT_MAX } from "../encoding/go/index.ts";
import {
  attemptAll,
  hostPort,
  type Clock,
  type IpAddress,
  type Logger,
  type Network,
} from "../platform/index.ts";
import type { MemberAddress } from "./member.ts";
import type { PushPulls } from "./push-pull.ts";
import { NO_KEY_TEXT } from "./wire/index.ts";

interface JoinOptions {
  readonly clock: Clock;
  readonly network: Pick<Network, "resolve">;
  readonly defaultPort: number;
  readonly pushPulls: Pick<PushPulls, "exchange">;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** The resolved addresses to skip, as `host:port`. */
  readonly except?: readonly string[] | undefined;
  readonly keyAdvice?: string | undefined;
}

/**
 * Joins the addresses in their order, and continues after a failure. If a host name has several
 * addresses, all are joined: one of them may be this node's own (memberlist: `Join`). Unlike in
 * memberlist, a silent address delays the next one only briefly.
 *
 * @returns the number of successful exchanges
 * @throws {RollcallError} `net/dial` with the reason for each address if all failed; the signal's
 *   reason
 */
export async function joinAll(addresses: readonly string[], options: JoinOptions): Promise<number> {
  const { logger, signal, keyAdvice, except = [], pushPulls } = options;
  let joinedCount = 0;
  // These two functions return the reasons of their failures.
  const joinAddress = async (address: MemberAddress): Promise<readonly string[]> => {
    try {
      await pushPulls.exchange(address, "join", { signal });
      joinedCount += 1;
      return [];
    } catch (error) {
      return [`Failed to join ${hostPort(address)}: ${messageOf(error)}`];
    }
  };
  const joinName = async (text: string): Promise<readonly string[]> => {
    try {
      const resolved = await addressesOf(text, options);
      const wanted = resolved.filter((address) => !except.includes(hostPort(address)));
      return (await attemptAll(wanted, joinAddress, options)).flat();
    } catch (error) {
      return [messageOf(error)];
    }
  };

  const failures = (await attemptAll(addresses, joinName, options)).flat().map((reason) => {
    const hasAdvice = keyAdvice !== undefined && reason.includes(NO_KEY_TEXT);
    return hasAdvice ? `${reason}. ${keyAdvice}` : reason;
  });
  if (joinedCount === 0 && failures.length > 0) {
    throw new RollcallError("net/dial", formatErrorList(failures));
  }
  // Log the failures even after a success, which may be only the exchange with this node itself.
  for (const reason of failures) logger.warn(`memberlist: ${reason}`);
  return joinedCount;
}

/**
 * Resolves a join address to the IP addresses and the port to contact.
 *
 * @throws {RollcallError} for an invalid address or an unknown host name
 */
export async function addressesOf(
  text: string,
  { network, defaultPort }: Pick<JoinOptions, "network" | "defaultPort">,
): Promise<readonly MemberAddress[]> {
  const { host, port } = parseJoinAddress(text, defaultPort);
  const name = text.slice(0, Math.max(0, text.indexOf("/")));
  try {
    return (await network.resolve(host)).map((address) => ({ host: address, port, name }));
  } catch (error) {
    const reason = `Failed to resolve ${text}: ${messageOf(error)}`;
    throw new RollcallError("net/dial", reason, { cause: error });
  }
}

/**
 * Parses `host`, `host:port` or `[v6]:port`, each optionally after `name/` (memberlist:
 * `resolveAddr`).
 *
 * @throws {RollcallError} `request/bad` for an invalid address
 */
export function parseJoinAddress(text: string, defaultPort: number): IpAddress {
  const address = text.slice(text.indexOf("/") + 1);
  const { host, port } = splitHostPort(address);
  const portNumber = port === undefined ? defaultPort : Number(port);
  const isPort = Number.isInteger(portNumber) && portNumber > 0 && portNumber <= PORT_MAX;
  if (host === "" || !isPort) {
    throw new RollcallError("request/bad", `Failed to resolve ${text}: invalid address`);
  }
  return { host, port: portNumber };
}

function splitHostPort(address: string): { host: string; port?: string } {
  const bracketed = /^\[([^\]]*)\](?::(\d+))?$/.exec(address);
  if (bracketed !== null) {
    const [, host = "", port] = bracketed;
    return port === undefined ? { host } : { host, port };
  }
  const colon = address.indexOf(":");
  // Several colons without brackets: an IPv6 address without a port.
  if (colon < 0 || colon !== address.lastIndexOf(":")) return { host: address };
  return { host: address.slice(0, colon), port: address.slice(colon + 1) };
}
