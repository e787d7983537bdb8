/** The table of everything that `migrate check` looks for. To add a finding, add a row. */
import {
  announcesGateways,
  mergedEntriesOf,
  parsePolicy,
  privilegedSettingsOf,
} from "../../acl/index.ts";
import { unsupportedPartOf, validatePatternsOfEntry } from "../../connect/config-entries/index.ts";
import { faultOfEntry } from "../../connect/xds/index.ts";
import { messageOf } from "../../errors/index.ts";
import { foldCase, isAtLeast, requiresJwt, unsupportedFieldOf } from "../../model/index.ts";
import { findMoreTraffic } from "./mesh-traffic.ts";
import { isReadReplica, type Cluster, type ClusterAgent } from "./read-cluster.ts";
import type { SnapshotInventory } from "./snapshot-inventory.ts";

export interface Facts {
  readonly snapshot: SnapshotInventory;
  /** Undefined if only a snapshot file is checked. */
  readonly cluster: Cluster | undefined;
  /** What an agent reports for the configuration files; undefined if none were given. */
  readonly config: Readonly<Record<"errors" | "warnings", readonly string[]>> | undefined;
}

/** A blocker needs a change by the user. A wait ends when the servers are ready. A difference does not prevent the move. */
export type Severity = "blocker" | "wait" | "difference";

export interface Finding {
  readonly ID: string;
  readonly Severity: Severity;
  readonly Text: string;
  /** The records, agents or settings that it applies to. */
  readonly Subjects: readonly string[];
}

type Row = readonly [id: string, text: string, find: (facts: Facts) => Iterable<string>];

const agents =
  (matches: (agent: ClusterAgent) => boolean) =>
  ({ cluster }: Facts): string[] =>
    (cluster?.agents ?? []).filter(matches).map(({ name }) => name);

const versions =
  (matches: (version: string) => boolean) =>
  ({ cluster, snapshot }: Facts): string[] => {
    const ofAgents = cluster?.agents
      .filter(({ isRollcall }) => !isRollcall)
      .map(({ version }) => version);
    return (ofAgents ?? [...snapshot.serverVersions])
      .filter(matches)
      .map((version) => `Consul ${version}`);
  };

const isBetween = (version: string, first: string, end: string): boolean =>
  isAtLeast(version, first) && !isAtLeast(version, end);

const counted = (count: number | undefined, one: string, many = `${one}s`): string[] =>
  count ? [`${count} ${count === 1 ? one : many}`] : [];

const proxies = (
  { snapshot }: Facts,
  matches: (proxy: SnapshotInventory["proxies"][number]) => boolean,
): string[] =>
  snapshot.proxies.filter(matches).map(({ node, service }) => `${service.ID} on ${node}`);

/** Read replicas do not count for a quorum, and a Consul leader always reports them as unhealthy. */
const votingServers = (cluster: Cluster | undefined): Cluster["servers"] =>
  (cluster?.servers ?? []).filter(({ role }) => role !== "replica");

/** Returns the type of the CA's login to Vault, if it matches. */
function vaultLoginsOf({ snapshot: { ca } }: Facts, types: RegExp): string[] {
  const method = ca.Config?.["AuthMethod"] ?? ca.Config?.["auth_method"] ?? {};
  return Object.values(method).filter(
    (one): one is string => typeof one === "string" && types.test(one),
  );
}

/** Returns the records with settings for which their writers can lack the permission. Other kinds of entries always need it. */
function privilegedRecordsOf({ snapshot: { entries, proxies: all } }: Facts): string[] {
  const byName = new Map(entries.map((one) => [`${one.Kind}/${foldCase(one.Name)}`, one]));
  const find = (kind: string, name: string) => byName.get(`${kind}/${foldCase(name)}`);
  const describe = (record: string, ...args: Parameters<typeof privilegedSettingsOf>): string[] =>
    privilegedSettingsOf(...args).map(([setting]) => `${record} (${setting})`);
  return [
    ...entries
      .filter(({ Kind }) => Kind === "service-defaults")
      .flatMap((entry) => describe(`${entry.Kind} ${entry.Name}`, { entry })),
    ...all.flatMap(({ node, service }) =>
      describe(
        `${service.ID} on ${node}`,
        { service: { ...service, announcesGateways: announcesGateways(find) } },
        mergedEntriesOf(service, find),
      ),
    ),
  ];
}

const isOfAcls = (field: string): boolean => field.startsWith("ACL");

const ENTERPRISE_TAGS = ["ft_ns", "ft_ap", "ap", "segment"];
const AUTH_METHOD_TYPES = new Set(["jwt", "kubernetes", "oidc"]);

const BLOCKERS: readonly Row[] = [
  [
    "version",
    "Rollcall works only beside Consul 1.8 to 1.22.",
    versions((version) => !isBetween(version, "1.8.0", "1.23.0")),
  ],
  [
    "enterprise",
    "Rollcall does not replace Consul Enterprise.",
    agents(
      ({ tags }) => /\+ent/.test(tags["build"] ?? "") || ENTERPRISE_TAGS.some((tag) => tags[tag]),
    ),
  ],
  [
    "read-replicas",
    "Consul lets these servers vote despite read_replica. Rollcall would not. Restart them without it, and add read replicas after the move.",
    agents((agent) => !agent.isRollcall && isReadReplica(agent)),
  ],
  [
    "config-errors",
    "An agent does not start with this configuration.",
    ({ config }) => config?.errors ?? [],
  ],
  [
    "bootstrap",
    "These servers would form a new cluster after their replacement. Restart them without bootstrap or bootstrap_expect = 1.",
    (facts) =>
      votingServers(facts.cluster).length > 1
        ? agents(({ tags }) => tags["bootstrap"] === "1")(facts)
        : [],
  ],
  [
    "snapshot",
    "Rollcall cannot load this state. Please report it.",
    ({ snapshot }) => snapshot.faults,
  ],
  [
    "unknown-records",
    "Rollcall cannot load records of these types. Consul Enterprise or a later version wrote them.",
    ({ snapshot }) => snapshot.unknownTypes,
  ],
  [
    "unknown-entries",
    "Config entries of unknown kinds would have no effect. Delete them.",
    ({ snapshot }) => snapshot.unknownEntries,
  ],
  [
    "unknown-restrictions",
    "Unknown fields may restrict access, and Rollcall cannot enforce them. Remove them.",
    ({ snapshot }) => [...snapshot.unknownFields].filter(isOfAcls),
  ],
  [
    "resources",
    "Consul's experimental API of resources is not implemented.",
    ({ snapshot }) => counted(snapshot.counts.get("Resource"), "resource"),
  ],
  [
    "mesh-settings",
    "These settings of the service mesh are not implemented. Remove them.",
    ({ snapshot }) => [
      ...snapshot.entries.flatMap((entry) => {
        const part = unsupportedPartOf(entry)?.replace(`${entry.Kind} `, "") ?? faultOfEntry(entry);
        return part === undefined ? [] : [`${entry.Kind} ${entry.Name} ${part}`];
      }),
      ...snapshot.proxies.flatMap(({ node, service: { ID, Proxy } }) => {
        const feature = unsupportedFieldOf(Proxy);
        return feature === undefined ? [] : [`${ID} on ${node} (${feature})`];
      }),
    ],
  ],
  [
    "regular-expressions",
    "Envoy refuses these expressions. Rollcall denies their sources, and skips their routes. Correct them.",
    ({ snapshot }) =>
      snapshot.entries.flatMap((entry) => {
        const error = validatePatternsOfEntry(entry);
        return error === undefined ? [] : [`${entry.Kind} ${entry.Name}: ${error}`];
      }),
  ],
  [
    "ca-provider",
    'Only the built-in CA and Vault are implemented. Change to one with "consul connect ca set-config".',
    ({ snapshot: { ca } }) =>
      ["consul", "vault"].includes(ca.Provider) ? [] : [`provider ${ca.Provider}`],
  ],
  [
    "vault-login",
    "The CA cannot log in to Vault with this auth method. Give it a token or another auth method.",
    (facts) => vaultLoginsOf(facts, /^alicloud$/),
  ],
  [
    "vault-with-1.8",
    "With Vault as the CA, Rollcall can miss changes of its settings that these versions make. Upgrade to Consul 1.16 first.",
    (facts) =>
      facts.snapshot.ca.Provider === "vault"
        ? versions((version) => isBetween(version, "1.8.0", "1.9.0"))(facts)
        : [],
  ],
  [
    "auth-methods",
    "Logins with these auth methods would fail: their type is not implemented.",
    ({ snapshot }) =>
      snapshot.authMethods
        .filter(({ Type }) => !AUTH_METHOD_TYPES.has(Type))
        .map(({ Name, Type }) => `${Name} (${Type})`),
  ],
  [
    "policies",
    "Rollcall refuses the rules of these ACL policies. Change them.",
    ({ snapshot }) =>
      snapshot.policies.flatMap(({ Name, Rules }) => {
        try {
          parsePolicy(Rules);
          return [];
        } catch (error) {
          return [`${Name}: ${messageOf(error)}`];
        }
      }),
  ],
];

const WAITS: readonly Row[] = [
  [
    "servers-not-ready",
    "These servers are not healthy voters with all data.",
    ({ cluster }) =>
      votingServers(cluster)
        .filter(({ role, isHealthy }) => !isHealthy || role === "nonvoter")
        .map(({ name }) => name),
  ],
  [
    "servers-missing",
    "A server is missing. The move needs three, and at least as many as bootstrap_expect.",
    ({ cluster }) => {
      if (cluster === undefined || isSingleServer(cluster)) return [];
      const wanted = Math.max(3, expectedServers(cluster));
      const { length } = votingServers(cluster);
      return length < wanted ? [`${length} of ${wanted} servers`] : [];
    },
  ],
];

const expectedServers = ({ servers }: Cluster): number =>
  Math.max(...servers.map(({ agent }) => Number(agent?.tags["expect"] ?? 1)));

/** Such a cluster moves with a snapshot. */
export const isSingleServer = (cluster: Cluster): boolean =>
  votingServers(cluster).length === 1 && expectedServers(cluster) === 1;

/** Whether a server runs Consul 1.8, or presents itself so. */
export function runsConsul18({ cluster, snapshot }: Facts): boolean {
  const ofServers = cluster?.agents
    .filter(({ isServer }) => isServer)
    .map(({ version }) => version);
  return (ofServers ?? [...snapshot.serverVersions]).some(
    (version) => !isAtLeast(version, "1.9.0"),
  );
}

const DIFFERENCES: readonly Row[] = [
  [
    "untested-version",
    "Only Consul 1.8 and 1.16 were tested. Try the move on a copy of the cluster first.",
    versions(
      (version) => isBetween(version, "1.9.0", "1.16.0") || isBetween(version, "1.17.0", "1.23.0"),
    ),
  ],
  [
    "no-way-back",
    "Rollcall writes the records of Consul 1.16. To keep a way back, upgrade to Consul 1.16 first.",
    versions((version) => isBetween(version, "1.9.0", "1.16.0")),
  ],
  [
    "later-records",
    "Consul 1.16 would lose these parts, so a Rollcall leader adds no such server. Remove them before you go back to it.",
    ({ snapshot }) => snapshot.laterRecords,
  ],
  [
    "way-back-to-1.8",
    'These servers lack api_compatibility = "1.8". When no server has it or runs Consul 1.8, there is no way back to that version.',
    (facts) =>
      runsConsul18(facts)
        ? agents(
            ({ isServer, isRollcall, version }) =>
              isServer && isRollcall && isAtLeast(version, "1.9.0"),
          )(facts)
        : [],
  ],
  [
    "envoy",
    "Rollcall is tested with Envoy 1.36 to 1.40. Upgrade each older Envoy together with the agent on its node.",
    (facts) => {
      const moved = new Set(agents(({ isRollcall }) => isRollcall)(facts));
      const { length } = proxies(
        facts,
        ({ node }) => facts.snapshot.agents.has(node) && !moved.has(node),
      );
      return counted(length, "proxy", "proxies");
    },
  ],
  [
    "jwt",
    "These intentions also require a JWT where Consul does not: for TCP, for the built-in proxy, and if the default policy allows connections.",
    ({ snapshot }) =>
      snapshot.entries
        .filter(
          (entry) =>
            "Sources" in entry &&
            [entry, ...(entry.Sources ?? []).flatMap((one) => one.Permissions ?? [])].some(
              requiresJwt,
            ),
        )
        .map(({ Name }) => Name),
  ],
  [
    "mesh-write",
    "These settings keep working, but with ACLs only mesh:write can add or change them. Give it to the tokens that write them: an agent that has left registers its proxies again.",
    privilegedRecordsOf,
  ],
  [
    "vault-credentials",
    "This login to Vault keeps working. To change it or its address, name its files or its cloud in connect.ca_config of the servers.",
    (facts) => vaultLoginsOf(facts, /^(approle|aws|azure|gcp|jwt|kubernetes)$/),
  ],
  [
    "mesh-traffic",
    "With these settings, Envoy can pass traffic that it refuses with Consul. See docs/envoy-differences.md.",
    ({ snapshot }) => findMoreTraffic(snapshot),
  ],
  [
    "sessions",
    "The sessions of these servers end when they leave, and release their locks.",
    (facts) =>
      agents(
        ({ name, isServer, isRollcall }) =>
          isServer && !isRollcall && facts.snapshot.sessionNodes.has(name),
      )(facts),
  ],
  [
    "unknown-fields",
    "These fields of a later version are stored, but have no effect.",
    ({ snapshot }) => [...snapshot.unknownFields].filter((field) => !isOfAcls(field)),
  ],
  ["config-warnings", "An agent logs these warnings.", ({ config }) => config?.warnings ?? []],
  [
    "datacenters",
    "Other datacenters move separately, in any order. Check each of them before the first moves.",
    ({ cluster }) => cluster?.otherDatacenters ?? [],
  ],
];

const TABLE = { blocker: BLOCKERS, wait: WAITS, difference: DIFFERENCES } as const;

export function findingsOf(facts: Facts): readonly Finding[] {
  return (Object.keys(TABLE) as Severity[]).flatMap((Severity) =>
    TABLE[Severity]
      .map(([ID, Text, find]) => ({ ID, Severity, Text, Subjects: [...new Set(find(facts))] }))
      .filter(({ Subjects }) => Subjects.length > 0),
  );
}
