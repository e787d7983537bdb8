/** The flags that describe one instance of a service, with its health check and its weight. */
import { hostPort } from "../../platform/index.ts";
import type { Weights } from "../../model/index.ts";
import { Failure } from "../base/command.ts";
import { flag, type CommandFlag, type CommandFlags } from "../base/flags.ts";

/** Ports and weights have 16 bits in an SRV record. */
const MAX_UINT16 = 65_535;

/** Returns the flags. `defaults` describes the command's own defaults, for the help. */
export function instanceFlags(
  defaults: Readonly<{ id: string; check: string; checkHost: string }>,
): readonly CommandFlag[] {
  return [
    flag("text", "address", "Address of the service. Default: the node's address."),
    flag(
      "text",
      "check",
      `Health check: an HTTP path that must return 2xx, such as /health, or "tcp" to test that the port accepts connections. The check connects to -address if set, or ${defaults.checkHost} otherwise. Default: ${defaults.check}.`,
    ),
    flag("text", "id", `Service ID, which must be unique on the agent. Default: ${defaults.id}.`),
    flag(
      "text",
      "name",
      "Name that clients use to look up the service, shared by all of its instances.",
    ),
    flag("int", "port", "Port that this instance listens on."),
    flag("list", "tag", "Tag to add to the service. May be repeated."),
    flag(
      "int",
      "weight",
      `This instance's share of the traffic, relative to the other instances, from 1 to ${MAX_UINT16}. Default: 1.`,
    ),
  ];
}

/** The target of a health check. */
export interface CheckTarget {
  readonly host: string;
  readonly port: number;
  /** The URL that must return 2xx, or undefined for a TCP check. */
  readonly url: string | undefined;
}

/**
 * Returns the target that `-check`, `-address` and `-port` describe. Without `-check`, it is that
 * of a TCP check.
 *
 * @throws {Failure} if `-check` is neither a path nor `tcp`, or the port or address is invalid
 */
export function checkTargetFrom(flags: CommandFlags): CheckTarget {
  const path = checkPathFrom(flags);
  const port = flags.int("port");
  if (!isPort(port)) {
    throw new Failure(`The health check requires a -port between 1 and ${MAX_UINT16}`);
  }

  const host = requireHost(flags.text("address") || "127.0.0.1");
  return { host, port, url: path && `http://${hostPort({ host, port })}${path}` };
}

/**
 * Returns the HTTP path of `-check`, or undefined for a TCP check.
 *
 * @throws {Failure} if `-check` is neither a path nor `tcp`
 */
export function checkPathFrom(flags: CommandFlags): string | undefined {
  const check = flags.has("check") ? flags.text("check") : "tcp";
  if (check === "tcp") return undefined;
  if (/^\/[^\s\p{Cc}]*$/u.test(check)) return check;
  throw new Failure(
    `-check must be an HTTP path, such as /health, or "tcp", not ${JSON.stringify(check)}`,
  );
}

const isPort = (port: number): boolean => port >= 1 && port <= MAX_UINT16;

/** @throws {Failure} unless the value of `-port` is in range */
export function requirePort(port: number): number {
  if (isPort(port)) return port;
  throw new Failure(`-port must be between 1 and ${MAX_UINT16}`);
}

/** @throws {Failure} unless the value of `-address` can be the host of a URL */
export function requireHost(host: string): string {
  if (/^[\w.:-]+$/.test(host) && URL.canParse(`http://${hostPort({ host, port: 1 })}`)) return host;
  throw new Failure(`-address must be a hostname or an IP address, not ${JSON.stringify(host)}`);
}

/**
 * Returns the weights for `-weight`, or null without that flag. An instance with a warning keeps
 * the default weight of 1.
 *
 * @throws {Failure} if the weight is out of range
 */
export function weightsFrom(flags: CommandFlags): Weights | null {
  if (!flags.has("weight")) return null;

  const weight = flags.int("weight");
  if (weight < 1 || weight > MAX_UINT16) {
    throw new Failure(
      `-weight must be between 1 and ${MAX_UINT16}. To stop all traffic to an instance, use "rollcall maint".`,
    );
  }
  return { Passing: weight, Warning: 1 };
}
