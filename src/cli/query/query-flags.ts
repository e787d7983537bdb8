/** The flags that define a prepared query. */
import { formatDuration, MILLISECOND } from "../../encoding/go/index.ts";
import type { PreparedQuery } from "../../model/index.ts";
import { Failure } from "../base/command.ts";
import { flag, type CommandFlags } from "../base/flags.ts";

type Failover = PreparedQuery["Service"]["Failover"];

const PEER_PREFIX = "peer:";

export const queryFlags = [
  flag(
    "list",
    "failover",
    "Datacenters to try, in order, when no local instance is healthy, such as dc2,dc3. Use peer:NAME for a peered cluster.",
  ),
  flag(
    "text",
    "file",
    "JSON file containing the full query, for templates and other fields that have no flag. Use - for stdin. Flags override the file.",
    { value: "path" },
  ),
  flag(
    "text",
    "near",
    'Sort the instances by their round-trip time from this node. Use "_agent" for the caller\'s node.',
  ),
  flag(
    "int",
    "nearest",
    "Fail over to this many of the nearest datacenters, before those in -failover.",
  ),
  flag("bool", "only-passing", "Also exclude instances in the warning state."),
  flag("text", "service", "Service to look up. Default: the query's name."),
  flag(
    "list",
    "tag",
    "Tag that instances must have, or !TAG for one they must not have. May be repeated.",
  ),
  flag("duration", "ttl", "How long DNS clients may cache an answer. Default: the service's TTL."),
];

/**
 * Returns the query with the fields that the flags set. An empty value clears a list.
 *
 * @throws {Failure} for an invalid failover order
 */
export function applyQueryFlags(query: PreparedQuery, flags: CommandFlags): PreparedQuery {
  const Service = {
    ...query.Service,
    ...(flags.has("service") && { Service: flags.text("service") }),
    ...(flags.has("near") && { Near: flags.text("near") }),
    ...(flags.has("only-passing") && { OnlyPassing: flags.bool("only-passing") }),
    ...(flags.has("tag") && { Tags: flags.list("tag").filter(Boolean) }),
    Failover: {
      ...query.Service.Failover,
      ...(flags.has("failover") && parseFailover(flags.list("failover"))),
      ...(flags.has("nearest") && { NearestN: flags.int("nearest") }),
    },
  };
  if (Service.Failover.NearestN !== 0 && Service.Failover.Targets?.length) {
    throw new Failure(
      "-nearest can't be combined with peers. Pass -nearest=0 and list all targets in -failover.",
    );
  }

  const TTL = formatDuration(flags.durationMs("ttl") * MILLISECOND);
  return { ...query, Service, ...(flags.has("ttl") && { DNS: { TTL } }) };
}

function parseFailover(values: readonly string[]): Omit<Failover, "NearestN"> {
  const names = values.flatMap((value) => value.toLowerCase().split(/[,\s]/)).filter(Boolean);
  const invalid = names.find((name) => !/^(peer:)?[\w-]+$/.test(name));
  if (invalid !== undefined) {
    throw new Failure(`-failover takes datacenter names and peer:NAME, not "${invalid}"`);
  }
  if (!names.some((name) => name.startsWith(PEER_PREFIX))) {
    return { Datacenters: names, Targets: null };
  }

  const blank = { Peer: "", Datacenter: "", Partition: "", Namespace: "" };
  const Targets = names.map((name) =>
    name.startsWith(PEER_PREFIX)
      ? { ...blank, Peer: name.slice(PEER_PREFIX.length) }
      : { ...blank, Datacenter: name },
  );
  return { Datacenters: null, Targets };
}

/** Returns the failover order, such as "nearest 2, dc3", or "none". */
export function describeFailover({ NearestN, Datacenters, Targets }: Failover): string {
  const steps = [
    ...(NearestN > 0 ? [`nearest ${NearestN}`] : []),
    ...(Datacenters ?? []),
    ...(Targets ?? []).map(({ Peer, Datacenter }) => (Peer ? PEER_PREFIX + Peer : Datacenter)),
  ];
  return steps.join(", ") || "none";
}
