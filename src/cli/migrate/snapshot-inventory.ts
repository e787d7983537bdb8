/** Decodes a snapshot completely, and collects what decides whether its cluster can move. */
import { messageOf } from "../../errors/index.ts";
import {
  AclAuthMethod,
  AclBindingRule,
  AclPolicy,
  AclRole,
  AclToken,
  AutopilotConfig,
  CaConfiguration,
  CaRoot,
  CONFIG_ENTRY_REQUEST,
  DirEntry,
  entryOfRecord,
  isConfigEntryKind,
  msgpackCodec,
  oncePer,
  PreparedQuery,
  RegisterRequest,
  reportingUnknownFields,
  Session,
  unknownFieldsOf,
  type ConfigEntry,
  type NodeService,
  type OpaqueRecord,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import { MsgpackReader } from "../../msgpack/index.ts";
import { decodeArchive, readArchive } from "../../server/snapshot/index.ts";
import {
  decodeSnapshot,
  entriesAfterConsul116,
  keysWithTtl,
  ReadView,
  recordsWithTemplatedPolicies,
  snapshotRecords,
  type SnapshotRecord,
} from "../../server/state/index.ts";
import { versionIn } from "./read-cluster.ts";

export class SnapshotInventory {
  /** Numbers of records, by Consul's name of their type. */
  readonly counts = new Map<string, number>();
  readonly unknownTypes = new Set<string>();
  /** The kind and name of entries whose kind is unknown. */
  readonly unknownEntries: string[] = [];
  /** Unknown fields that have a value, as `ACLToken: Name`. Config entries know their own. */
  readonly unknownFields = new Set<string>();
  /** Errors of the decoder, except those for unknown types. */
  readonly faults = new Set<string>();
  readonly entries: ConfigEntry[] = [];
  /** Proxies and gateways, without those of peers. */
  readonly proxies: { readonly node: string; readonly service: NodeService }[] = [];
  /** The names of the other services, without those of peers. */
  readonly serviceNames = new Set<string>();
  /** Whether the agent of a node is alive. A node without an agent has no entry. */
  readonly agents = new Map<string, boolean>();
  /** The versions of Consul that the servers report. */
  readonly serverVersions = new Set<string>();
  readonly serverNames = new Set<string>();
  readonly sessionNodes = new Set<string>();
  readonly policies: AclPolicy[] = [];
  readonly authMethods: AclAuthMethod[] = [];
  /** The records for which a leader refuses a server of Consul 1.16. */
  laterRecords: readonly string[] = [];
  ca: Pick<CaConfiguration, "Provider" | "Config"> = { Provider: "consul", Config: null };
}

/** @throws {RollcallError} if the archive is incomplete or a checksum is wrong */
export async function takeInventory(archive: Uint8Array): Promise<SnapshotInventory> {
  const inventory = new SnapshotInventory();
  const addFault = (error: unknown): void => void inventory.faults.add(messageOf(error));
  await readArchive([archive], { write: () => Promise.resolve() });
  const records = snapshotRecords((record) => {
    try {
      addRecord(inventory, record);
    } catch (error) {
      addFault(`${record.type}: ${messageOf(error)}`);
    }
  });
  // The archive's buffer can change after a write.
  const write = async (slice: Uint8Array): Promise<void> => records.push(Uint8Array.from(slice));
  await readArchive([archive], { write }).then(records.end).catch(addFault);
  // A server does the same.
  if (inventory.unknownTypes.size > 0) return inventory;
  try {
    const view = new ReadView((await decodeArchive([archive], decodeSnapshot)).content.tables);
    const finders = [entriesAfterConsul116, recordsWithTemplatedPolicies, keysWithTtl];
    inventory.laterRecords = finders.flatMap((find) => find(view));
  } catch (error) {
    addFault(error);
  }
  return inventory;
}

/** The types that add nothing to the inventory but their unknown fields. */
const OTHER_SCHEMAS: Readonly<Record<string, TSchema>> = {
  KVS: DirEntry,
  PreparedQuery,
  Autopilot: AutopilotConfig,
  ConnectCA: CaRoot,
  ACLToken: AclToken,
  ACLRole: AclRole,
  ACLBindingRule: AclBindingRule,
};
const codecOf = oncePer((schema: TSchema) => msgpackCodec(reportingUnknownFields(schema)));

function addRecord(inventory: SnapshotInventory, record: SnapshotRecord): void {
  const { type } = record;
  inventory.counts.set(type, (inventory.counts.get(type) ?? 0) + 1);
  // Valid records can have any number of elements.
  const from = new MsgpackReader(record.body, 0, Infinity);
  const read = <T extends TSchema>(schema: T): Static<T> => {
    const value = codecOf(schema).read(from) as Static<T> & object;
    for (const name of unknownFieldsOf(value)) inventory.unknownFields.add(`${type}: ${name}`);
    return value;
  };
  const other = OTHER_SCHEMAS[type];
  if (!record.isKnown) inventory.unknownTypes.add(type);
  else if (other !== undefined) read(other);
  else if (type === "Register") addRegistration(inventory, read(RegisterRequest));
  else if (type === "Session") inventory.sessionNodes.add(read(Session).Node);
  else if (type === "ACLPolicy") inventory.policies.push(read(AclPolicy));
  else if (type === "ACLAuthMethod") inventory.authMethods.push(read(AclAuthMethod));
  else if (type === "ConnectCAConfig") inventory.ca = read(CaConfiguration);
  else if (type === "ConfigEntry") {
    const entry = CONFIG_ENTRY_REQUEST.read(from)["Entry"] as OpaqueRecord &
      Record<"Kind" | "Name", string>;
    if (isConfigEntryKind(entry.Kind)) inventory.entries.push(entryOfRecord(entry));
    else inventory.unknownEntries.push(`${entry.Kind} ${entry.Name}`);
  }
}

function addRegistration(inventory: SnapshotInventory, request: RegisterRequest): void {
  const { Node: node, Service: service, Check, PeerName } = request;
  if (PeerName) return;
  if (service !== null && service.Kind !== "") inventory.proxies.push({ node, service });
  if (service?.Kind === "") inventory.serviceNames.add(service.Service);
  if (service?.ID === "consul") inventory.serverNames.add(node);
  const version = service?.ID === "consul" ? service.Meta?.["version"] : undefined;
  if (version !== undefined) inventory.serverVersions.add(versionIn(version));
  if (Check?.CheckID === "serfHealth") inventory.agents.set(node, Check.Status === "passing");
}
