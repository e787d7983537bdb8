/** An upstream is a service or prepared query that callers reach through a local port. */
import { goQuote, splitHostPort } from "../encoding/go/index.ts";
import { invalidConfig } from "../errors/index.ts";
import { parseQueryName } from "../model/index.ts";
import type { IpAddress } from "../platform/index.ts";

export const UPSTREAM_CONNECT_TIMEOUT_MS = 10_000;

export interface UpstreamSettings {
  readonly kind: "service" | "prepared-query";
  readonly name: string;
  /** The tag that an instance of a service must have, or "" for any instance. */
  readonly tag: string;
  /** The datacenter of the upstream, or "" for the datacenter of the agent. */
  readonly datacenter: string;
  readonly listen: IpAddress;
  readonly connectTimeoutMs: number;
}

/** `[TAG.]NAME.service[.DATACENTER[.dc]].consul`, in which a final `.consul` alone is optional. */
const SERVICE_NAME = /^(?:(.+)\.)?([^.]+)\.service(?:(?:\.([\w-]+)(?:\.dc)?)?\.consul\.?)?$/;

/**
 * Parses `NAME:PORT` or `NAME:ADDRESS:PORT`. The name is that of a service, or a DNS name such as
 * `primary.db.service` or `db.query`.
 *
 * @throws {RollcallError} `config/invalid`
 */
export function parseUpstream(given: string): UpstreamSettings {
  const [, name = "", address = ""] = /^([^:]+):(.+)$/.exec(given) ?? [];
  if (name === "") throw invalidConfig(`invalid upstream ${goQuote(given)}: expected name:port`);
  const listen = parseAddress(address.includes(":") ? address : `:${address}`, "127.0.0.1");
  const common = { listen, connectTimeoutMs: UPSTREAM_CONNECT_TIMEOUT_MS };

  const query = parseQueryName(name.replace(/\.query$/, ".query.consul"));
  if (query !== undefined) return { kind: "prepared-query", ...query, tag: "", ...common };
  const [, tag = "", service = name, datacenter = ""] = SERVICE_NAME.exec(name) ?? [];
  return { kind: "service", name: service, tag, datacenter, ...common };
}

/**
 * Parses `host:port` from a flag.
 *
 * @throws {RollcallError} `config/invalid`
 */
export function parseAddress(given: string, defaultHost: string): IpAddress {
  const parsed = splitHostPort(given);
  if (typeof parsed === "string") throw invalidConfig(parsed);
  const port = Number(parsed.port);
  if (!/^\d{1,5}$/.test(parsed.port) || port < 1 || port > 65_535) {
    throw invalidConfig(`address ${given}: invalid port`);
  }
  return { host: parsed.host || defaultHost, port };
}

/** Returns the name of an upstream for logs and metrics, in the form that `parseUpstream` reads. */
export function labelOf({ kind, name, tag, datacenter }: UpstreamSettings): string {
  const scope = datacenter === "" ? "" : `.${datacenter}.consul`;
  if (kind === "prepared-query") return `${name}.query${scope}`;
  if (tag !== "") return `${tag}.${name}.service${scope}`;
  return scope === "" ? name : `${name}.service${scope}`;
}
