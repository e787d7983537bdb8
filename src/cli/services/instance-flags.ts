/** The flags that describe one instance of a service, with its health check and its weight. */
import { hostPort } from "../../platform/index.ts";
import type { Weights } from "../../model/index.ts";
import { Failure } from "../command.ts";
import { flag, type CommandFlag, type CommandFlags } from "../flags.ts";

/** Ports and weights have 16 bits in an SRV record. */
const MAX_UINT16 = 65_535;

/** Returns the flags. `defaults` describes the command's own defaults, for the help. */
export function instanceFlags(
  defaults: Readonly<{ id: string; check: string }>,
): readonly CommandFlag[] {
  return [
    flag("text", "address", "Address of the service. Default: the node's address."),
    flag(
      "text",
      "check",
      `Health check: an HTTP path that must return 2xx, such as /health, or "tcp" to test that the port accepts connections. The check connects to -address if set, or 127.0.0.1 otherwise. Default: ${defaults.check}.`,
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
  const check = flags.has("check") ? flags.text("check") : "tcp";
  if (check !== "tcp" && !/^\/[^\s\p{Cc}]*$/u.test(check)) {
    throw new Failure(
      `-check must be an HTTP path, such as /health, or "tcp", not ${JSON.stringify(check)}`,
    );
  }

  const port = flags.int("port");
  if (port < 1 || port > MAX_UINT16) {
    throw new Failure(`The health check requires a -port between 1 and ${MAX_UINT16}`);
  }

  const host = flags.text("address") || "127.0.0.1";
  const origin = `http://${hostPort({ host, port })}`;
  if (!/^[\w.:-]+$/.test(host) || !URL.canParse(origin)) {
    throw new Failure(`-address must be a hostname or an IP address, not ${JSON.stringify(host)}`);
  }
  return { host, port, url: check === "tcp" ? undefined : origin + check };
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
