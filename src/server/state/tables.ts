/**
 * The tables of the state store, and the index table with the Raft index at which each last
 * changed. KV keys sort by their bytes, all others by UTF-16 code units. Snapshots, restores, sizes
 * and verification loop over the rows of `TABLES`.
 */
import { intentionsOf } from "../../mesh/intentions/index.ts";
import { KeyComparator } from "../../encoding/go/index.ts";
import {
  AutopilotConfig,
  CONNECT_NATIVE,
  foldedNamesOf,
  FreeVirtualIp,
  msgpackCodec,
  PeeringSecrets,
  PreparedQuery,
  Resource,
  Session,
  SYSTEM_METADATA,
  SystemMetadataEntry,
  TEMPORARY_MARK,
  TrustBundle,
  type HealthCheck,
  type Node,
  type NodeService,
  type OpaqueRecord,
  type ServiceIntentions,
} from "../../model/index.ts";
import { TOKEN_INDEXES } from "./acl/token-indexes.ts";
import { foldCase, joinKey, shortenKey, shortNodeKeyOf } from "./keys.ts";
import { referenceKeysOf } from "./entry-references.ts";
import { getIndex, getRecords, getText, OPAQUE_RECORD } from "./opaque-record.ts";
import { compareTexts, OrderedMap } from "./ordered-map.ts";
import { decodeInAdvance, decodeIntention, decodeStoredEntry } from "./record-decoder.ts";
import { part, partsOfEntry } from "./record-parts.ts";
import { sizeOfConfigEntry, sizeOfEntry, sizeOfOpaqueRecord, sizeOfRecord } from "./record-size.ts";
import * as codecs from "./snapshot-codecs.ts";
import { Table, type Property, type TableSchema } from "./table.ts";

/** A service instance. `Node` has the same spelling as in the node's record. */
export interface ServiceRecord {
  readonly Node: string;
  readonly Service: NodeService;
}

type IndexRow = string | undefined;

interface TableRow<R, I extends string, X extends IndexRow = IndexRow> extends TableSchema<R, I> {
  /**
   * The row of the index table that a change bumps, by its name in Consul's snapshots; undefined if
   * there is none.
   */
  readonly indexRow: X;
  /** Returns the index to which a restored record raises that row. Default: its `ModifyIndex`. */
  readonly modifyIndexOf?: (record: R) => number;
}

/** A table whose records have a type of their own in snapshots. */
export interface StoredTable<R, I extends string, X extends IndexRow = IndexRow> extends TableRow<
  R,
  I,
  X
> {
  /** The type byte, and Consul's name of it (`requestTypeStrings`). */
  readonly code: number;
  readonly name: string;
  readonly codec: codecs.RecordCodec<R>;
}

const table = <R, X extends IndexRow, I extends string = never>(
  code: number,
  name: string,
  codec: codecs.RecordCodec<R>,
  row: TableRow<NoInfer<R>, I, X>,
): StoredTable<R, I, X> => ({ code, name, codec, ...row });

/**
 * Returns the schema of a table of `OpaqueRecord`s.
 *
 * @param secondaryKeyOf returns the keys in the secondary index, which leaves out "". Each also
 *   names a part of the table.
 * @param partsOf returns the other parts that a record is in
 */
const opaque = (
  key: (record: OpaqueRecord) => string,
  secondaryKeyOf: (record: OpaqueRecord) => string | readonly string[] = () => "",
  partsOf: (record: OpaqueRecord, successor?: OpaqueRecord) => readonly string[] = () => NONE,
) => ({
  key,
  parts: (record: OpaqueRecord, successor?: OpaqueRecord) =>
    partsOf(record, successor)
      .concat(secondaryKeyOf(record))
      .filter((one) => one !== ""),
  indexes: {
    secondary: (record: OpaqueRecord) => {
      const keys = secondaryKeyOf(record);
      return (typeof keys === "string" ? [keys] : keys).filter((one) => one !== "");
    },
  },
  sizeOf: sizeOfOpaqueRecord,
  modifyIndexOf: (record: OpaqueRecord) => getIndex(record, "ModifyIndex"),
});

const folded =
  (field: string) =>
  (record: OpaqueRecord): string =>
    foldCase(getText(record, field));

/**
 * Returns the source and the destination of an intention as one key, which is unique among
 * intentions.
 */
const intentionEnds = (intention: OpaqueRecord): string =>
  ["SourceNS", "SourceName", "DestinationNS", "DestinationName"]
    .map((field) => joinKey(folded(field)(intention), ""))
    .join("");

const NONE: readonly string[] = [];
const TOMBSTONE_BYTES = 56;
/** The key of the only record in the table of autopilot. */
export const AUTOPILOT_KEY = "autopilot";
/** The key of the only record in the table of the CA's configuration. */
export const CA_CONFIG_KEY = "";

/**
 * Returns the key of a service in the table of virtual IPs.
 *
 * @param peer "" for a local service
 */
export const virtualIpKeyOf = (peer: string, service: string): string =>
  joinKey(foldCase(peer), foldCase(service));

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

const NODES: TableRow<Node, "byId" | "byAddress", string> = {
  indexRow: "nodes",
  key: (node) => foldCase(node.Node),
  indexes: {
    byId: (node) => (node.ID === "" ? [] : [foldCase(node.ID)]),
    byAddress: (node) => [joinKey(node.Address, shortNodeKeyOf(node.Node))],
  },
  parts: (node) => [part.nodeId(node.ID)],
};
const SERVICES: TableRow<ServiceRecord, "byName" | "byMesh" | "byAddress", string> = {
  indexRow: "services",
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
  parts: ({ Service }) => [
    part.service(Service.Service),
    ...meshNames(Service).map(part.mesh),
    ...addressesOf(Service).map(part.address),
  ],
  counted: ({ Service: { Service, Kind, Connect, Tags } }) => [
    [counted.kind, Service, Connect.Native ? CONNECT_NATIVE : Kind],
    ...tagProperties(Service, Tags ?? []),
  ],
};
/**
 * The kinds of properties by which the table counts instances: a service name together with a kind,
 * with a tag, or with a long list of tags as JSON.
 */
export const counted = { kind: "kind", tag: "tag", tagList: "list of tags" };
/**
 * The largest number of tags of one instance that are counted one by one. Counting a tag takes a
 * microsecond, and one write can delete instances with millions of them.
 */
const COUNTED_TAGS_MAX = 16;
function tagProperties(service: string, tags: readonly string[]): readonly Property[] {
  if (tags.length > COUNTED_TAGS_MAX) {
    return [[counted.tagList, service, JSON.stringify(tags), tags]];
  }
  return tags.map((tag) => [counted.tag, service, tag]);
}
/** Returns the distinct addresses of the instance itself, not of its node. */
function addressesOf({ Address, TaggedAddresses }: NodeService): readonly string[] {
  if (TaggedAddresses === null) return Address === "" ? [] : [Address];
  const tagged = Object.values(TaggedAddresses).map((one) => one.Address);
  return [...new Set([Address, ...tagged])].filter((address) => address !== "");
}
/**
 * Returns the name of the service that the instance serves in the mesh; empty if it serves none.
 */
function meshNames({ Kind, Service, Connect, Proxy }: NodeService): readonly string[] {
  if (Connect.Native) return [Service];
  return Kind === "connect-proxy" ? [Proxy.DestinationServiceName] : [];
}
const CHECKS: TableRow<HealthCheck, "byInstance" | "byService" | "byStatus" | "bySession", string> =
  {
    indexRow: "checks",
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
  };

const TOKENS = opaque((token) => getText(token, "SecretID"), folded("AccessorID"));
const ENTRIES = opaque(
  (entry) => joinKey(foldCase(getText(entry, "Kind")), foldCase(getText(entry, "Name"))),
  (entry) => getRecords(entry, "Sources").map((source) => getText(source, "LegacyID")),
  partsOfEntry,
);

/**
 * The definitions of all tables, in the order in which Consul writes them to a snapshot
 * (agent/consul/fsm/snapshot_oss.go).
 */
export const TABLES = {
  virtualIps: table(32, "ServiceVirtualIP", codecs.VIRTUAL_IP, {
    indexRow: "service-virtual-ips",
    key: ({ Service }) => virtualIpKeyOf(Service.Peer, Service.ServiceName.Name),
    parts: ({ Service }) => (Service.Peer === "" ? NONE : [part.imported]),
  }),
  freeVirtualIps: table(33, "FreeVirtualIP", msgpackCodec(FreeVirtualIp), {
    indexRow: undefined,
    key: ({ IsCounter }) => (IsCounter ? "counter" : "freed"),
  }),
  // A snapshot stores these three tables together, as registrations.
  nodes: NODES,
  services: SERVICES,
  checks: CHECKS,
  coordinates: table(6, "CoordinateBatchUpdate", codecs.COORDINATE, {
    indexRow: "coordinates",
    key: ({ Node, Segment }) => joinKey(foldCase(Node), Segment),
    parts: ({ Node }) => [part.node(Node)],
  }),
  sessions: table(3, "Session", msgpackCodec(Session), {
    indexRow: "sessions",
    key: (session) => foldCase(session.ID),
    indexes: {
      byNode: (session) => [joinKey(foldCase(session.Node), session.ID)],
      byCheck: (session) =>
        checksOfSession(session).map((id) =>
          joinKey(shortNodeKeyOf(session.Node), foldCase(id), session.ID),
        ),
    },
  }),
  /** The ACL tokens. Their key is the secret, because legacy tokens have no accessor. */
  aclTokens: table(17, "ACLToken", OPAQUE_RECORD, {
    indexRow: "acl-tokens",
    ...TOKENS,
    indexes: { ...TOKENS.indexes, ...TOKEN_INDEXES },
    // They would add up to half to the size of a token, so the backup of a full cluster of 3.0.0
    // would no longer fit into its quota.
    unmeasuredIndexes: Object.keys(TOKEN_INDEXES),
  }),
  aclPolicies: table(19, "ACLPolicy", OPAQUE_RECORD, {
    indexRow: "acl-policies",
    ...opaque(folded("ID"), folded("Name")),
  }),
  aclRoles: table(23, "ACLRole", OPAQUE_RECORD, {
    indexRow: "acl-roles",
    ...opaque(folded("ID"), folded("Name")),
  }),
  aclBindingRules: table(25, "ACLBindingRule", OPAQUE_RECORD, {
    indexRow: "acl-binding-rules",
    ...opaque(folded("ID"), (rule) => joinKey(folded("AuthMethod")(rule), folded("ID")(rule))),
  }),
  aclAuthMethods: table(27, "ACLAuthMethod", OPAQUE_RECORD, {
    indexRow: "acl-auth-methods",
    ...opaque(folded("Name")),
  }),
  /** The KV store. The table's queue has the keys with a TTL, in the order of their expiry. */
  kv: table(2, "KVS", codecs.KV_ENTRY, {
    indexRow: "kvs",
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
  }),
  /** The markers of deleted keys. The table's queue has all of them, the oldest first. */
  tombstones: table(5, "Tombstone", codecs.TOMBSTONE, {
    indexRow: "tombstones",
    key: (tombstone) => tombstone.Key,
    modifyIndexOf: (tombstone) => tombstone.Index,
    sizeOf: () => TOMBSTONE_BYTES,
    keyOrder: new KeyComparator(),
    queued: {
      includes: () => true,
      compare: (a, b) => a.Index - b.Index || compareTexts(a.Key, b.Key),
    },
  }),
  /** The prepared queries. The index `byPrefix` has only the templates. */
  preparedQueries: table(7, "PreparedQuery", msgpackCodec(PreparedQuery), {
    indexRow: "prepared-queries",
    key: (query) => foldCase(query.ID),
    indexes: {
      byName: (query) => (query.Name === "" ? [] : [foldCase(query.Name)]),
      byPrefix: (query) => (query.Template.Type === "" ? [] : [foldCase(query.Name)]),
      bySession: (query) =>
        query.Session === "" ? [] : [joinKey(foldCase(query.Session), query.ID)],
    },
  }),
  autopilot: table(9, "Autopilot", msgpackCodec(AutopilotConfig), {
    indexRow: "autopilot-config",
    key: () => AUTOPILOT_KEY,
  }),
  intentions: table(12, "Intention", OPAQUE_RECORD, {
    indexRow: "connect-intentions",
    ...opaque(folded("ID"), intentionEnds),
    onPut: decodeInAdvance((record) => foldedNamesOf(decodeIntention(record))),
  }),
  caRoots: table(13, "ConnectCA", OPAQUE_RECORD, {
    indexRow: "connect-ca-roots",
    ...opaque((root) => getText(root, "ID")),
  }),
  caProviderStates: table(14, "ConnectCAProviderState", OPAQUE_RECORD, {
    indexRow: "connect-ca-builtin",
    ...opaque((state) => getText(state, "ID")),
  }),
  caConfig: table(15, "ConnectCAConfig", OPAQUE_RECORD, {
    indexRow: undefined,
    ...opaque(() => CA_CONFIG_KEY),
  }),
  configEntries: table(22, "ConfigEntry", codecs.CONFIG_ENTRY, {
    indexRow: "config-entries",
    ...ENTRIES,
    indexes: { ...ENTRIES.indexes, byService: referenceKeysOf },
    sizeOf: sizeOfConfigEntry,
    onPut: decodeInAdvance((record) => {
      const entry = decodeStoredEntry(record);
      if (entry?.Kind === "service-intentions") {
        intentionsOf(entry as ServiceIntentions).map(foldedNamesOf);
      }
    }),
  }),
  federationStates: table(30, "FederationState", codecs.FEDERATION_STATE, {
    indexRow: "federation-states",
    ...opaque(folded("Datacenter")),
  }),
  /** The queue has the temporary marks of deleted tokens, the oldest first. */
  systemMetadata: table(31, "SystemMetadata", msgpackCodec(SystemMetadataEntry), {
    indexRow: "system-metadata",
    key: ({ Key }) => foldCase(Key),
    queued: {
      includes: ({ Key, Value }) =>
        Value === TEMPORARY_MARK && foldCase(Key).startsWith(SYSTEM_METADATA.markPrefix),
      compare: (a, b) => a.ModifyIndex - b.ModifyIndex || compareTexts(a.Key, b.Key),
    },
  }),
  // In a snapshot, the index table comes at this point.
  peerings: table(35, "Peering", codecs.PEERING, {
    indexRow: "peering",
    key: ({ ID }) => foldCase(ID),
    indexes: { byName: ({ Name }) => [foldCase(Name)] },
    parts: ({ Name }) => [foldCase(Name)],
  }),
  trustBundles: table(38, "PeeringTrustBundle", codecs.embedded(TrustBundle), {
    indexRow: "peering-trust-bundles",
    key: ({ PeerName }) => foldCase(PeerName),
    parts: () => NONE,
  }),
  peeringSecrets: table(40, "PeeringSecrets", codecs.embedded(PeeringSecrets), {
    indexRow: undefined,
    key: ({ PeerID }) => foldCase(PeerID),
  }),
  resources: table(42, "Resource", codecs.embedded(Resource), {
    indexRow: undefined,
    key: ({ id }) => {
      const { name, type, tenancy } = id ?? {};
      const scope = [tenancy?.partition, tenancy?.peer, tenancy?.namespace];
      return [type?.group, type?.kind, ...scope, name].join("\0");
    },
  }),
} as const;

type Rows = typeof TABLES;
export type TableName = keyof Rows;
type NameWith<P> = { [N in TableName]: Rows[N] extends P ? N : never }[TableName];
type IndexedTableName = NameWith<{ indexRow: string }>;
export type OpaqueTableName = NameWith<{ indexes?: { secondary: unknown } }>;
type NamedTables = {
  readonly [N in TableName]: Rows[N] extends TableSchema<infer R, infer I> ? Table<R, I> : never;
};

/** Returns one of these tables, and adds the dependency on it, or on one of its parts. */
export type TableReader<Names extends TableName> = <N extends Names>(
  name: N,
  part?: string,
) => Tables[N];

export const TABLE_NAMES = Object.keys(TABLES) as TableName[];

/**
 * Returns the row of a table, for code that treats all records alike; undefined for the tables of
 * registrations.
 */
export function storedTable(name: TableName): StoredTable<object, string> | undefined {
  if (name === "nodes" || name === "services" || name === "checks") return undefined;
  const row: { readonly codec: object } = TABLES[name];
  return row as StoredTable<object, string>;
}

const byName = (create: (name: TableName) => unknown): object =>
  Object.fromEntries(TABLE_NAMES.map((name) => [name, create(name)]));

/**
 * Names of rows in the index table, as in Consul's snapshots (`IndexEntry` in
 * agent/consul/state/state_store.go).
 */
export const indexRow = {
  ...(byName((name) => TABLES[name].indexRow) as Record<IndexedTableName, string>),
  aclBootstrap: "acl-token-bootstrap",
  /**
   * The row that stores the last serial number that the built-in CA has assigned. Its value is not
   * a Raft index.
   */
  caSerial: "connect-ca-builtin-serial",
  gatewayServices: "gateway-services",
  extinction: "service_last_extinction",
  service: (name: string): string => `service.${foldCase(name)}`,
  serviceKind: (kind: string): string => `service_kind.${kind === "" ? "typical" : kind}`,
};

export interface Tables extends NamedTables {
  /** Consul's index table: the index of the last change by the name of the row (`indexRow`). */
  readonly indexes: OrderedMap<number>;
  /**
   * The catalogs that were imported from other clusters, by the peer's name in lower case. Each has
   * only nodes, services, checks and their indexes. No read of the tables above can return an
   * imported record.
   */
  readonly imported: Map<string, Tables>;
}

export const emptyTables = (): Tables => ({
  ...(byName((name) => new Table<never, string>(TABLES[name])) as NamedTables),
  indexes: new OrderedMap(),
  imported: new Map(),
});

/** Returns a copy that later writes do not change, in constant time for each peer. */
export const cloneTables = (tables: Tables): Tables => ({
  ...(byName((name) => tables[name].clone()) as NamedTables),
  indexes: tables.indexes.clone(),
  imported: new Map([...tables.imported].map(([peer, catalog]) => [peer, cloneTables(catalog)])),
});

/**
 * Exchanges the records of two states, in constant time for each peer. Each table stays the same
 * object, so all code that refers to it sees the other records.
 *
 * @param copy has no peer that `tables` lacks
 */
export function swapTables(tables: Tables, copy: Tables): void {
  for (const name of TABLE_NAMES) tables[name].swap(copy[name] as never);
  tables.indexes.swap(copy.indexes);
  for (const [peer, catalog] of tables.imported) swapTables(catalog, tablesOfPeer(copy, peer));
}

type Sized = readonly Pick<Table<unknown>, "sizeBytes">[];

export const listTables = (tables: Tables): Sized => TABLE_NAMES.map((name) => tables[name]);

/**
 * Returns the estimated memory of all records, in bytes.
 *
 * @param listed the result of `listTables`, if the caller keeps it
 */
export function sizeOfTables(tables: Tables, listed: Sized = listTables(tables)): number {
  let sizeBytes = 0;
  for (const table of listed) sizeBytes += table.sizeBytes;
  for (const catalog of tables.imported.values()) sizeBytes += sizeOfTables(catalog);
  return sizeBytes;
}

/**
 * Returns the tables with the catalog of a peer, and creates them at their first use.
 *
 * @param peer "" for the local catalog
 */
export function tablesOfPeer(tables: Tables, peer: string): Tables {
  if (peer === "") return tables;
  const imported = tables.imported.get(foldCase(peer)) ?? emptyTables();
  tables.imported.set(foldCase(peer), imported);
  return imported;
}
