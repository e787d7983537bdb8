/**
 * Estimates what a log command adds to the state, and for which use. The storage quota gives each use its own limit.
 *
 * Each record is compared with the stored one of its key, and a record that shrinks makes no room for another. Otherwise many pending
 * commands could each claim the same room.
 */
import { mutateIntentions } from "../../connect/intentions/index.ts";
import {
  IntentionMutation,
  isGatewayVirtualIpTag,
  isKvWrite,
  sameRecord,
  VIRTUAL_IP_TAG,
  type CoordinateBatch,
  type DirEntry,
  type HealthCheck,
  type KvsRequest,
  type Node,
  type NodeService,
  type OpaqueRecord,
  type PeeringWriteRequest,
  type PreparedQueryRequest,
  type RegisterRequest,
  type ServiceVirtualIp,
  type SessionRequest,
  type TxnOp,
  type TxnRequest,
} from "../../model/index.ts";
import { nodeOf } from "./catalog-write.ts";
import { joinKey } from "./keys.ts";
import { getRecord, getRecords, getText } from "./opaque-record.ts";
import { ReadView } from "./read-view.ts";
import { recordDecoder } from "./record-decoder.ts";
import { sizeOfEntry, sizeOfKey, sizeOfRecord } from "./record-size.ts";
import type { OpaqueTableName, Tables } from "./tables.ts";

/** In the order in which a cluster stops accepting them. */
export const STORAGE_USES = [
  /** Plain keys, and records of other clusters. */
  "data",
  /** Sessions, locks, and the keys near a lock. */
  "lock",
  /** The catalog, config entries, prepared queries and new ACL records. */
  "cluster",
  /** A known key is acquired or released, with a value that is short or no longer than before. */
  "handover",
  /** A change that can take access away. */
  "restriction",
] as const;
export type StorageUse = (typeof STORAGE_USES)[number];

export interface StorageDemand {
  readonly use: StorageUse;
  readonly bytes: number;
  /** The key or session that grows, with its size before the command. */
  readonly record?: Readonly<{ kind: "key" | "session"; name: string; sizeBytes: number }>;
}

/** Returns a demand for each record that a command writes. Its row in log-command.ts names the rule. */
export type StorageRule<B> = (body: B, tables: Tables) => readonly StorageDemand[];

/** For commands that a full storage accepts: they delete, or write the few records that a cluster needs. */
export const nothing = (): readonly StorageDemand[] => [];
const isDelete = (body: OpaqueRecord): boolean => getText(body, "Op").startsWith("delete");

export const ofKvs: StorageRule<KvsRequest> = ({ Op, DirEnt }, tables) =>
  demandsOfKey(Op, DirEnt, tables);

export const ofSession: StorageRule<SessionRequest> = ({ Op, Session }) => {
  const record = { kind: "session", name: Session.ID, sizeBytes: 0 } as const;
  return Op === "destroy" ? [] : [{ use: "lock", bytes: growthOf(Session), record }];
};

export const ofTxn: StorageRule<TxnRequest> = ({ Ops }, tables) =>
  (Ops ?? []).flatMap((op) => demandsOfOperation(op, tables));

export const ofCoordinates: StorageRule<CoordinateBatch> = (batch, tables) =>
  (batch ?? []).map((given) => {
    const known = new ReadView(tables).coordinatesOfNode(given.Node);
    const isKnown = known.some(({ Segment }) => Segment === given.Segment);
    return { use: "cluster", bytes: isKnown ? 0 : growthOf(given) };
  });

export const ofQuery: StorageRule<PreparedQueryRequest> = ({ Op, Query }, tables) => {
  if (Op === "delete" || Query === null) return [];
  const bytes = growthOf(Query, new ReadView(tables).preparedQuery(Query.ID));
  return [{ use: "cluster", bytes }];
};

export const ofConfigEntry: StorageRule<OpaqueRecord> = (body, tables) =>
  isDelete(body) ? [] : [demandOfEntry(getRecord(body, "Entry"), tables)];

export const ofFederationState: StorageRule<OpaqueRecord> = (body, tables) => {
  const state = getRecord(body, "State");
  const bytes = opaqueGrowthOf(state, stored(tables, "federationStates", state));
  return isDelete(body) ? [] : [{ use: "cluster", bytes }];
};

export const ofVirtualIp: StorageRule<ServiceVirtualIp> = ({ Service, ManualIPs }, tables) => {
  const known = new ReadView(tables).virtualIp(Service.ServiceName.Name, Service.Peer);
  return [{ use: "cluster", bytes: growthOf(ManualIPs ?? [], known?.manual ?? []) }];
};

/** Existing peerings continue, so that their deletions and the health of their instances arrive. */
export const ofPeering: StorageRule<PeeringWriteRequest> = ({ Peering }, tables) =>
  new ReadView(tables).peerings.byId(Peering?.ID ?? "") === undefined
    ? [{ use: "cluster", bytes: growthOf(Peering) }]
    : [];

export const ofLegacyAcl: StorageRule<OpaqueRecord> = (body) =>
  isDelete(body) ? [] : [{ use: "cluster", bytes: growthOf(body) }];

export const ofResource: StorageRule<unknown> = (body) => [{ use: "data", bytes: growthOf(body) }];

/** Index entries double the size of most records. */
const growthOf = (next: unknown, known?: unknown): number =>
  2 * (sizeOfRecord(next) - sizeOfRecord(known));

/** The output of a check, and the value of a lock, may grow to this length in a full cluster. */
export const SHORT_LENGTH = 256;

function demandsOfKey(verb: string, given: DirEntry, { kv }: Tables): readonly StorageDemand[] {
  if (!isKvWrite(verb) || verb.startsWith("delete")) return [];
  const { Key: name, Value } = given;
  const known = kv.get(name);
  const kept = verb === "unlock" ? "" : (known?.Session ?? "");
  const next = { ...given, Session: verb === "lock" ? given.Session : kept };
  const sizeBytes = known === undefined ? 0 : sizeOfStoredKey(known);
  const demand = {
    bytes: sizeOfStoredKey(next) - sizeBytes,
    record: { kind: "key", name, sizeBytes },
  } as const;
  const isShort = (Value?.length ?? 0) <= Math.max(known?.Value?.length ?? 0, SHORT_LENGTH);
  if (isShort && (verb === "unlock" || (verb === "lock" && known !== undefined)))
    return [{ ...demand, use: "handover" }];
  const isNearLock = verb === "lock" || kv.index("locked").hasPrefix(neighborhoodOf(name));
  return [{ ...demand, use: isNearLock ? "lock" : "data" }];
}

function sizeOfStoredKey(entry: DirEntry): number {
  const { Key, Session, Value } = entry;
  const ofLock = Session === "" ? 0 : sizeOfKey(Key) + sizeOfKey(joinKey(Session, Key));
  return sizeOfKey(Key) + sizeOfEntry(Value?.length ? entry : { ...entry, Value: null }) + ofLock;
}

/**
 * Returns the folder above that of a key, but never the root. The winner of an election publishes itself with plain writes near its
 * lock: Vault holds `core/lock` and writes `core/leader/ID`, Patroni holds `leader` and writes `sync` and `history`.
 */
function neighborhoodOf(key: string): string {
  const own = key.lastIndexOf("/");
  if (own < 0) return key;
  const above = key.lastIndexOf("/", own - 1);
  return key.slice(0, (above < 0 ? own : above) + 1);
}

function demandsOfOperation(op: TxnOp, tables: Tables): readonly StorageDemand[] {
  const { KV, Node, Service, Check } = op;
  if (KV !== null) return demandsOfKey(KV.Verb, KV.DirEnt, tables);
  const verb = (Node ?? Service ?? Check ?? op.Session)?.Verb;
  if (verb === undefined) return ofIntention(getRecord(op as OpaqueRecord, "Intention"), tables);
  if (verb === "get" || verb.startsWith("delete")) return [];
  const peer = (Node?.Node ?? Service?.Service ?? Check?.Check)?.PeerName;
  const view = new ReadView(tables).ofPeer(peer);
  const use = peer ? "data" : "cluster";
  if (Node !== null) return [{ use, bytes: growthOfNode(Node.Node, view) }];
  if (Service !== null)
    return [{ use, bytes: growthOfService(Service.Node, Service.Service, view) }];
  return Check === null ? [] : [{ use, bytes: growthOfCheck(Check.Check, view) }];
}

export function ofRegistration(request: RegisterRequest, tables: Tables): StorageDemand[] {
  const { Service, Check, Checks, PeerName } = request;
  const view = new ReadView(tables).ofPeer(PeerName);
  return [
    // Also with `SkipNodeUpdate`: the command creates the node again if a pending one deletes it.
    growthOfNode(nodeOf(request), view),
    Service === null ? 0 : growthOfService(request.Node, Service, view),
    ...[Check, ...(Checks ?? [])].map((check) => (check ? growthOfCheck(check, view) : 0)),
  ].map((bytes) => ({ use: PeerName ? "data" : "cluster", bytes }));
}

const growthOfNode = (node: Node, view: ReadView): number => growthOf(node, view.node(node.Node));

// The comparisons below omit what the state machine adds to a record. Otherwise each update could grow by that much.

function growthOfService(node: string, given: NodeService, view: ReadView): number {
  const known = view.service(node, given.ID)?.Service;
  // Another name can get a virtual IP, which outlives the instance.
  if (known === undefined || !sameRecord(namesOf(known), namesOf(given))) return growthOf(given);
  const isAssigned = ([tag, address]: readonly [string, object]): boolean =>
    (tag === VIRTUAL_IP_TAG || isGatewayVirtualIpTag(tag)) &&
    sameRecord(address, known.TaggedAddresses?.[tag] ?? {});
  const comparable = (service: NodeService): unknown => ({
    ...service,
    PeerName: "",
    LocallyRegisteredAsSidecar: false,
    TaggedAddresses: Object.entries(service.TaggedAddresses ?? {}).filter((it) => !isAssigned(it)),
  });
  return growthOf(comparable(given), comparable(known));
}

const namesOf = ({ Kind, Service, Proxy, Connect }: NodeService): readonly unknown[] => [
  Kind,
  Service,
  Proxy.DestinationServiceName,
  Connect.Native,
];

function growthOfCheck(given: HealthCheck, view: ReadView): number {
  const known = view.check(given.Node, given.CheckID);
  if (known?.ServiceID !== given.ServiceID) return growthOf(given);
  const comparable = (check: HealthCheck): unknown => ({
    ...check,
    PeerName: "",
    Status: check.Status.padEnd("critical".length),
    ...(check.ServiceID !== "" && { ServiceName: "", ServiceTags: null }),
  });
  return growthOf(comparable(given), comparable(known));
}

const ADDED_FIELDS = { Hash: null, Status: null, CreateIndex: null, ModifyIndex: null };

const opaqueGrowthOf = (next: OpaqueRecord, known: OpaqueRecord | undefined): number =>
  known === undefined
    ? growthOf(next)
    : growthOf({ ...next, ...ADDED_FIELDS }, { ...known, ...ADDED_FIELDS });

const stored = (tables: Tables, name: OpaqueTableName, given: OpaqueRecord) =>
  tables[name].get(tables[name].keyOf(given));

function demandOfEntry(entry: OpaqueRecord, tables: Tables): StorageDemand {
  const known = stored(tables, "configEntries", entry);
  const kind = getText(entry, "Kind");
  if (kind === "service-intentions")
    return { use: useOfIntentions(entry, known), bytes: opaqueGrowthOf(entry, known) };
  const linkedBy = (gateway: OpaqueRecord): readonly string[] =>
    getRecords(gateway, "Services").map((service) => getText(service, "Name"));
  const linked = new Set(linkedBy(known ?? {}));
  // A newly linked service gets a virtual IP, which can outlive the link.
  const isNew = kind === "terminating-gateway" && linkedBy(entry).some((one) => !linked.has(one));
  return { use: "cluster", bytes: opaqueGrowthOf(entry, isNew ? undefined : known) };
}

const decodeMutation = recordDecoder(IntentionMutation);

export function ofIntention(body: OpaqueRecord, tables: Tables): readonly StorageDemand[] {
  if (isDelete(body)) return [];
  if ((body["Mutation"] ?? null) === null) {
    const next = getRecord(body, "Intention");
    const known = stored(tables, "intentions", next);
    return [{ use: useOfIntentions(next, known), bytes: opaqueGrowthOf(next, known) }];
  }
  const { intentions } = new ReadView(tables);
  const mutation = decodeMutation(getRecord(body, "Mutation"));
  const entry = mutateIntentions(intentions, getText(body, "Op"), mutation);
  const [next, known] = [entry, entry && intentions.entry(entry.Name)].map((one) =>
    one?.Sources?.find(({ Name }) => Name === mutation.Value?.Name),
  );
  const bytes = known === undefined ? growthOf(body) : growthOf(next, known);
  return [{ use: useOfIntentions(next, known), bytes }];
}

const useOfIntentions = (next: unknown, known: unknown): StorageUse =>
  countAllows(next) <= countAllows(known) ? "restriction" : "cluster";

/** Counts the sources and permissions that allow. */
function countAllows(value: unknown): number {
  if (typeof value !== "object" || value === null) return 0;
  const { Action, Sources, Permissions } = value as Readonly<Record<string, unknown>>;
  const parts = [Sources ?? [], Permissions ?? []].flat();
  return parts.reduce((sum: number, part) => sum + countAllows(part), Action === "allow" ? 1 : 0);
}

/** Any update of an ACL record can take access away, and so can a new policy that denies. */
export function ofAcls(table: OpaqueTableName, field: string): StorageRule<OpaqueRecord> {
  return (body, tables) =>
    getRecords(body, field).map((next) => {
      const known = stored(tables, table, next);
      const canRestrict = known !== undefined || getText(next, "Rules").includes('"deny"');
      return { use: canRestrict ? "restriction" : "cluster", bytes: opaqueGrowthOf(next, known) };
    });
}
