/**
 * The sources that `migrate check` reads, and the functions with which detectors select from them.
 */
import type { CertificateFault } from "../../agent/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import {
  isAtLeast,
  isSupportedConsul,
  type ConfigEntryKind,
  type ConfigEntryOf,
  type NodeService,
} from "../../model/index.ts";
import type { Host } from "../../platform/index.ts";
import type { Cluster, ClusterAgent } from "./read-cluster.ts";
import type { SnapshotInventory } from "./snapshot-inventory.ts";

export interface Facts {
  readonly snapshot: SnapshotInventory;
  /** The facts about the running cluster. Undefined if only a snapshot file is checked. */
  readonly cluster: Cluster | undefined;
  /** The result of loading the configuration files. Undefined if none were given. */
  readonly config: CheckedConfig | undefined;
  /** The machine on which the check runs. */
  readonly host: Pick<Host, "hostname" | "os">;
}

/** The configuration files as an agent on this machine would load them. */
export interface CheckedConfig {
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
  readonly certificateFaults: readonly CertificateFault[];
  /** The resulting configuration. Undefined if the files cannot be loaded. */
  readonly settings: RuntimeConfig | undefined;
  /**
   * The memory limit of this process. An agent on this machine has the same limit, unless its
   * container or systemd unit sets another.
   */
  readonly memoryLimitBytes: number;
}

/** A source that a detector needs and lacks. The text says how to provide it. */
export interface Unread {
  readonly unread: string;
}

/** Returns the records, agents or settings to which a row of the table applies. */
export type Find = (facts: Facts) => Iterable<string | Unread>;

const NO_CLUSTER: Unread = { unread: "The running cluster. Rerun the check without -snapshot." };
export const NO_CONFIG: Unread = {
  unread: "Agent configuration. Pass the files for each kind of agent.",
};

export const ofCluster =
  (find: (cluster: Cluster, facts: Facts) => ReturnType<Find>): Find =>
  (facts) =>
    facts.cluster === undefined ? [NO_CLUSTER] : find(facts.cluster, facts);

export const ofConfig =
  (find: (settings: RuntimeConfig, facts: Facts) => ReturnType<Find>): Find =>
  (facts) =>
    facts.config?.settings === undefined ? [NO_CONFIG] : find(facts.config.settings, facts);

export const agents = (matches: (agent: ClusterAgent, facts: Facts) => boolean): Find =>
  ofCluster((cluster, facts) =>
    cluster.agents.filter((agent) => matches(agent, facts)).map(({ name }) => name),
  );

/**
 * Returns the versions of the agents that run Consul, from `first` to before `end`. A snapshot has
 * only those of the servers.
 */
export function versionsBetween(
  { cluster, snapshot }: Facts,
  first: string,
  end?: string,
): string[] {
  const ofAgents = cluster?.agents.flatMap(({ isRollcall, version }) =>
    isRollcall ? [] : version,
  );
  return (ofAgents ?? [...snapshot.serverVersions])
    .filter((one) => isAtLeast(one, first) && (end === undefined || !isAtLeast(one, end)))
    .map((version) => `Consul ${version}`);
}

/** Returns the versions before Consul 1.16 that the servers or the client agents run. */
export function olderVersions({ cluster, snapshot }: Facts, kind: "servers" | "clients"): string[] {
  const ofAgents = cluster?.agents.flatMap(({ isRollcall, isServer, version }) =>
    !isRollcall && isServer === (kind === "servers") ? version : [],
  );
  return (ofAgents ?? (kind === "servers" ? [...snapshot.serverVersions] : []))
    .filter((one) => !isSupportedConsul(one))
    .map((version) => `Consul ${version}`);
}

/** Applies `find` only while an agent runs this version of Consul, or a later one. */
export const since =
  (version: string, find: Find): Find =>
  (facts) =>
    versionsBetween(facts, version).length > 0 ? find(facts) : [];

export const entriesOf = <K extends ConfigEntryKind>({ snapshot }: Facts, kind: K) =>
  snapshot.state.configEntries.list(kind);

/** Names config entries by their kind and name. */
export const entries =
  <K extends ConfigEntryKind>(kind: K, matches: (entry: ConfigEntryOf<K>) => unknown) =>
  (facts: Facts): string[] =>
    entriesOf(facts, kind)
      .filter(matches)
      .map(({ Name }) => `${kind} ${Name}`);

/** Names proxies and gateways by their ID and node. */
export const proxies =
  (matches: (service: NodeService, node: string) => unknown) =>
  ({ snapshot }: Facts): string[] =>
    snapshot.proxies
      .filter(({ service, node }) => matches(service, node))
      .map(({ node, service }) => `${service.ID} on ${node}`);

export const all =
  (...finds: readonly Find[]): Find =>
  (facts) =>
    finds.flatMap((find) => [...find(facts)]);

export const counted = (count: number | undefined, one: string, many = `${one}s`): string[] =>
  count ? [`${count} ${count === 1 ? one : many}`] : [];

/**
 * Returns the servers without read replicas. Those do not count for a quorum, and a Consul leader
 * always reports them as unhealthy.
 */
export const votingServers = ({ servers }: Cluster): Cluster["servers"] =>
  servers.filter(({ role }) => role !== "replica");

export const expectedServers = ({ servers }: Cluster): number =>
  Math.max(...servers.map(({ agent }) => Number(agent?.tags["expect"] ?? 1)));

export const isSingleServer = (cluster: Cluster): boolean =>
  votingServers(cluster).length === 1 && expectedServers(cluster) === 1;
