/**
 * The tables of the state store, and the index table with the Raft index at which each last changed. KV keys sort by
 * their bytes, all others by UTF-16 code units.
 */
import { KeyComparator } from "../../go/index.ts";
import {
  CONNECT_NATIVE,
  type AutopilotConfig,
  type DirEntry,
  type FreeVirtualIp,
  type HealthCheck,
  type Peering,
  type PeeringSecrets,
  type Resource,
  type ServiceVirtualIp,
  type TrustBundle,
  type Node,
  type NodeCoordinate,
  type NodeService,
  type PreparedQuery,
  type Session,
  type SystemMetadataEntry,
} from "../../model/index.ts";
import { foldCase, joinKey, shortenKey, shortNodeKeyOf } from "./keys.ts";
import { cloneOpaqueTables, emptyOpaqueTables, type OpaqueTables } from "./opaque-tables.ts";
import { compareTexts, OrderedMap } from "./ordered-map.ts";
import { sizeOfEntry, sizeOfRecord } from "./record-size.ts";
import { Table, type Property } from "./table.ts";

/** A service instance. `Node` has the same spelling as in the node's record. */
export interface ServiceRecord {
  readonly Node: string;
  readonly Service: NodeService;
}
/** Remains of a deleted key, or of a deleted tree under its prefix, so that indexes never decrease. */
export interface TombstoneRecord {
  readonly Key: string;
  readonly Index: number;
}

const nodeTable = (): Table<Node, "byId"> =>
  new Table({
    key: (node) => foldCase(node.Node),
    indexes: { byId: (node) => (node.ID === "" ? [] : [foldCase(node.ID)]) },
  });
const serviceTable = (): Table<ServiceRecord, "byName" | "byMesh" | "byAddress"> =>
  new Table({
    key: ({ Node, Service }) => joinKey(foldCase(Node), foldCase(Service.ID)),
    indexes: {
      byName: ({ Node, Service }) => [
        joinKey(foldCase(Service.Service), foldCase(Node), foldCase(Service.ID)),
      ],
      byMesh: ({ Node, Service }) =>
        meshNames(Service).map((name) =>
          joinKey(foldCase(name), foldCase(Node), foldCase(Service.ID)),
        ),
      byAddress: ({ Node, Service }) => {
        const addresses = addressesOf(Service);
        if (addresses.length === 0) return addresses;
        const instance = shortenKey(joinKey(foldCase(Node), foldCase(Service.ID)));
        return addresses.map((address) => `${joinKey(address, "")}${instance}`);
      },
    },
    counted: ({ Service: { Service, Kind, Connect, Tags } }) => [
      [counted.kind, Service, Connect.Native ? CONNECT_NATIVE : Kind],
      ...tagProperties(Service, Tags ?? []),
    ],
  });
/** Kinds of the properties of instances: how many have a name and a kind, a name and a tag, or a name and a long list of tags, as JSON. */
export const counted = { kind: "kind", tag: "tag", tagList: "list of tags" };
/** Counting a tag takes a microsecond. One write can delete instances with millions of them. */
const COUNTED_TAGS_MAX = 16;
function tagProperties(service: string, tags: readonly string[]): readonly Property[] {
  if (tags.length > COUNTED_TAGS_MAX)
    return [[counted.tagList, service, JSON.stringify(tags), tags]];
  return tags.map((tag) => [counted.tag, service, tag]);
}
/** Returns the distinct addresses of the instance itself, not of its node. */
function addressesOf({ Address, TaggedAddresses }: NodeService): readonly string[] {
  if (TaggedAddresses === null) return Address === "" ? [] : [Address];
  const tagged = Object.values(TaggedAddresses).map((one) => one.Address);
  return [...new Set([Address, ...tagged])].filter((address) => address !== "");
}
/** Returns the name of the service that the instance serves in the mesh; empty if it serves none. */
function meshNames({ Kind, Service, Connect, Proxy }: NodeService): readonly string[] {
  if (Connect.Native) return [Service];
  return Kind === "connect-proxy" ? [Proxy.DestinationServiceName] : [];
}
const checkTable = (): Table<HealthCheck, "byInstance" | "byService" | "byStatus" | "bySession"> =>
  new Table({
    key: (check) => joinKey(foldCase(check.Node), foldCase(check.CheckID)),
    indexes: {
      byInstance: (check) => [
        joinKey(foldCase(check.Node), foldCase(check.ServiceID), foldCase(check.CheckID)),
      ],
      byService: (check) =>
        check.ServiceName === ""
          ? []
          : [joinKey(foldCase(check.ServiceName), foldCase(check.Node), foldCase(check.CheckID))],
      byStatus: (check) => [joinKey(check.Status, foldCase(check.Node), foldCase(check.CheckID))],
      bySession: ({ Type, Node, Definition, CheckID }) =>
        Type === "session"
          ? [joinKey(foldCase(Node), Definition.SessionName, foldCase(CheckID))]
          : NONE,
    },
    // A check shares the tags of its service, until the service gets other ones.
    sizeOf: (check) => sizeOfRecord(check) - Math.floor(sizeOfRecord(check.ServiceTags) / 2),
  });
const NONE: readonly string[] = [];
/** Its queue has the keys with a TTL, in the order of their expiry. */
const kvTable = (): Table<DirEntry, "bySession" | "locked"> =>
  new Table({
    key: (entry) => entry.Key,
    indexes: {
      bySession: (entry) =>
        entry.Session === "" ? NONE : [joinKey(foldCase(entry.Session), entry.Key)],
      locked: (entry) => (entry.Session === "" ? NONE : [entry.Key]),
    },
    sizeOf: sizeOfEntry,
    keyOrder: new KeyComparator(),
    queued: {
      includes: (entry) => entry.ExpiresAt !== undefined,
      compare: (a, b) => (a.ExpiresAt ?? 0) - (b.ExpiresAt ?? 0) || compareTexts(a.Key, b.Key),
    },
  });
const TOMBSTONE_BYTES = 56;
/** Its queue has all tombstones, the oldest first. */
const tombstoneTable = (): Table<TombstoneRecord> =>
  new Table({
    key: (tombstone) => tombstone.Key,
    indexes: {},
    sizeOf: () => TOMBSTONE_BYTES,
    keyOrder: new KeyComparator(),
    queued: {
      includes: () => true,
      compare: (a, b) => a.Index - b.Index || compareTexts(a.Key, b.Key),
    },
  });
const sessionTable = (): Table<Session, "byNode" | "byCheck"> =>
  new Table({
    key: (session) => foldCase(session.ID),
    indexes: {
      byNode: (session) => [joinKey(foldCase(session.Node), session.ID)],
      byCheck: (session) =>
        checksOfSession(session).map((id) =>
          joinKey(shortNodeKeyOf(session.Node), foldCase(id), session.ID),
        ),
    },
  });

const coordinateTable = (): Table<NodeCoordinate> =>
  new Table({ key: ({ Node, Segment }) => joinKey(foldCase(Node), Segment), indexes: {} });
/** Key of the only record in the Autopilot table. */
export const AUTOPILOT_KEY = "autopilot";
const autopilotTable = (): Table<AutopilotConfig> =>
  new Table({ key: () => AUTOPILOT_KEY, indexes: {} });
const systemMetadataTable = (): Table<SystemMetadataEntry> =>
  new Table({ key: ({ Key }) => foldCase(Key), indexes: {} });
/** @param peer "" for a local service */
export const virtualIpKeyOf = (peer: string, service: string): string =>
  joinKey(foldCase(peer), foldCase(service));
const virtualIpTable = (): Table<ServiceVirtualIp> =>
  new Table({
    key: ({ Service }) => virtualIpKeyOf(Service.Peer, Service.ServiceName.Name),
    indexes: {},
  });
const freeVirtualIpTable = (): Table<FreeVirtualIp> =>
  new Table({ key: ({ IsCounter }) => (IsCounter ? "counter" : "freed"), indexes: {} });
const peeringTable = (): Table<Peering, "byName"> =>
  new Table({ key: ({ ID }) => foldCase(ID), indexes: { byName: ({ Name }) => [foldCase(Name)] } });
const peeringSecretsTable = (): Table<PeeringSecrets> =>
  new Table({ key: ({ PeerID }) => foldCase(PeerID), indexes: {} });
const trustBundleTable = (): Table<TrustBundle> =>
  new Table({ key: ({ PeerName }) => foldCase(PeerName), indexes: {} });
const resourceTable = (): Table<Resource> =>
  new Table({
    key: ({ id }) => {
      const { name, type, tenancy } = id ?? {};
      const scope = [tenancy?.partition, tenancy?.peer, tenancy?.namespace];
      return [type?.group, type?.kind, ...scope, name].join("\0");
    },
    indexes: {},
  });
/** `byPrefix` has only the templates. */
const queryTable = (): Table<PreparedQuery, "byName" | "byPrefix" | "bySession"> =>
  new Table({
    key: (query) => foldCase(query.ID),
    indexes: {
      byName: (query) => (query.Name === "" ? [] : [foldCase(query.Name)]),
      byPrefix: (query) => (query.Template.Type === "" ? [] : [foldCase(query.Name)]),
      bySession: (query) =>
        query.Session === "" ? [] : [joinKey(foldCase(query.Session), query.ID)],
    },
  });

/** Returns the IDs of the checks in any of the session's three lists. */
export function checksOfSession(session: Session): readonly string[] {
  return [
    ...new Set([
      ...(session.Checks ?? []),
      ...(session.NodeChecks ?? []),
      ...(session.ServiceChecks ?? []).map((check) => check.ID),
    ]),
  ];
}

/** Names of rows in the index table, as in Consul's snapshots (`IndexEntry` in agent/consul/state/state_store.go). */
export const indexRow = {
  nodes: "nodes",
  services: "services",
  checks: "checks",
  sessions: "sessions",
  kvs: "kvs",
  tombstones: "tombstones",
  autopilot: "autopilot-config",
  coordinates: "coordinates",
  aclBootstrap: "acl-token-bootstrap",
  caRoots: "connect-ca-roots",
  /** Its value is not an index, but the last assigned serial number. */
  caSerial: "connect-ca-builtin-serial",
  configEntries: "config-entries",
  gatewayServices: "gateway-services",
  intentions: "connect-intentions",
  aclTokens: "acl-tokens",
  aclPolicies: "acl-policies",
  aclRoles: "acl-roles",
  aclBindingRules: "acl-binding-rules",
  aclAuthMethods: "acl-auth-methods",
  preparedQueries: "prepared-queries",
  systemMetadata: "system-metadata",
  virtualIps: "service-virtual-ips",
  peerings: "peering",
  trustBundles: "peering-trust-bundles",
  extinction: "service_last_extinction",
  service: (name: string): string => `service.${foldCase(name)}`,
  serviceKind: (kind: string): string => `service_kind.${kind === "" ? "typical" : kind}`,
};

const TYPED_TABLES = {
  nodes: nodeTable,
  services: serviceTable,
  checks: checkTable,
  kv: kvTable,
  tombstones: tombstoneTable,
  sessions: sessionTable,
  preparedQueries: queryTable,
  coordinates: coordinateTable,
  autopilot: autopilotTable,
  systemMetadata: systemMetadataTable,
  virtualIps: virtualIpTable,
  freeVirtualIps: freeVirtualIpTable,
  peerings: peeringTable,
  peeringSecrets: peeringSecretsTable,
  trustBundles: trustBundleTable,
  resources: resourceTable,
} as const;
type TypedName = keyof typeof TYPED_TABLES;
type TypedTables = { readonly [N in TypedName]: ReturnType<(typeof TYPED_TABLES)[N]> };

export interface Tables extends TypedTables {
  readonly opaque: OpaqueTables;
  /** Consul's index table: the index of the last change by the name of the row (`indexRow`). */
  readonly indexes: OrderedMap<number>;
  /**
   * The catalogs that were imported from other clusters, by the peer's folded name. Each has only nodes, services, checks and their
   * indexes. No read of the tables above can return an imported record.
   */
  readonly imported: Map<string, Tables>;
}

const TYPED_NAMES = Object.keys(TYPED_TABLES) as TypedName[];

const typedTablesBy = (create: (name: TypedName) => unknown): TypedTables =>
  Object.fromEntries(TYPED_NAMES.map((name) => [name, create(name)])) as TypedTables;

export const emptyTables = (): Tables => ({
  ...typedTablesBy((name) => TYPED_TABLES[name]()),
  opaque: emptyOpaqueTables(),
  indexes: new OrderedMap(),
  imported: new Map(),
});

/** Returns a copy that later writes do not change, in constant time for each peer. */
export const cloneTables = (tables: Tables): Tables => ({
  ...typedTablesBy((name) => tables[name].clone()),
  opaque: cloneOpaqueTables(tables.opaque),
  indexes: tables.indexes.clone(),
  imported: new Map([...tables.imported].map(([peer, catalog]) => [peer, cloneTables(catalog)])),
});

type Sized = readonly Pick<Table<unknown>, "sizeBytes">[];

export const listTables = (tables: Tables): Sized => [
  ...TYPED_NAMES.map((name) => tables[name]),
  ...Object.values(tables.opaque),
];

/** Returns the estimated memory of all records, in bytes. @param listed the result of `listTables`, if the caller keeps it */
export function sizeOfTables(tables: Tables, listed: Sized = listTables(tables)): number {
  let sizeBytes = 0;
  for (const table of listed) sizeBytes += table.sizeBytes;
  for (const catalog of tables.imported.values()) sizeBytes += sizeOfTables(catalog);
  return sizeBytes;
}

/** Returns the tables with the catalog of a peer, and creates them at their first use. @param peer "" for the local catalog */
export function tablesOfPeer(tables: Tables, peer: string): Tables {
  if (peer === "") return tables;
  const imported = tables.imported.get(foldCase(peer)) ?? emptyTables();
  tables.imported.set(foldCase(peer), imported);
  return imported;
}
