/** Decides for each log command whether a server with a full storage accepts it. It must still delete, detect failures and release locks. */
import {
  isGatewayVirtualIpTag,
  isKvWrite,
  isSameCheck,
  isSameNode,
  isSameService,
  NODE_MAINTENANCE,
  SERVICE_MAINTENANCE_PREFIX,
  VIRTUAL_IP_TAG,
  ZERO_CHECK,
  type Command,
  type DirEntry,
  type HealthCheck,
  type NodeService,
  type OpaqueRecord,
  type RegisterRequest,
  type TxnOp,
} from "../../model/index.ts";
import { nodeOf } from "./catalog-write.ts";
import { getRecord, getText } from "./opaque-record.ts";
import type { ReadView } from "./read-view.ts";

type BodyOf<T, C = Command> = C extends Command ? (T extends C["type"] ? C["body"] : never) : never;
/** Returns the body to propose; undefined if the command adds data. */
type Rule<B> = (body: B, view: ReadView) => B | undefined;

const accept = <B>(body: B): B => body;
const refuse = (): undefined => undefined;
const acceptIf =
  <B>(isAccepted: (body: B, view: ReadView) => boolean): Rule<B> =>
  (body, view) =>
    isAccepted(body, view) ? body : undefined;
const acceptDeletes = acceptIf<BodyOf<"ACL">>((body) => getText(body, "Op").startsWith("delete"));

const RULES: { readonly [T in Command["type"]]: Rule<BodyOf<T>> } = {
  Register: onlyStatuses,
  Deregister: accept,
  KVS: acceptIf(({ Op, DirEnt }, view) => keepsKeySize(Op, DirEnt, view)),
  Session: acceptIf(({ Op }) => Op === "destroy"),
  Tombstone: accept,
  ExpireKeys: accept,
  Txn: (body, view) => {
    const Ops = mapAll(body.Ops, (op) => operationWithoutGrowth(op, view));
    return Ops && { ...body, Ops };
  },
  CoordinateBatchUpdate: (batch, view) =>
    (batch ?? []).filter(({ Node, Segment }) =>
      view.coordinatesOfNode(Node).some((known) => known.Segment === Segment),
    ),
  PreparedQuery: acceptIf(({ Op }) => Op === "delete"),
  Intention: acceptDeletes,
  ConfigEntry: acceptDeletes,
  FederationState: acceptDeletes,
  UpdateVirtualIP: acceptIf(({ ManualIPs }) => (ManualIPs?.length ?? 0) === 0),
  // These have few records, and certificates must not expire.
  Autopilot: accept,
  SystemMetadata: accept,
  ConnectCA: accept,
  ConnectCALeaf: accept,
  // An operator may need this token to delete data.
  ACLBootstrap: accept,
  ACL: acceptDeletes,
  ACLTokenSet: refuse,
  ACLTokenDelete: accept,
  ACLPolicySet: refuse,
  ACLPolicyDelete: accept,
  ACLRoleSet: refuse,
  ACLRoleDelete: accept,
  ACLBindingRuleSet: refuse,
  ACLBindingRuleDelete: accept,
  ACLAuthMethodSet: refuse,
  ACLAuthMethodDelete: accept,
  // Existing peerings continue, so that their deletions and the health of their instances arrive.
  PeeringWrite: acceptIf(
    ({ Peering }, view) => view.peerings.byId(Peering?.ID ?? "") !== undefined,
  ),
  PeeringDelete: accept,
  PeeringTerminate: accept,
  PeeringSecretsWrite: accept,
  TrustBundleWrite: accept,
  TrustBundleDelete: accept,
  // Only Consul servers propose it.
  Resource: refuse,
};

/** Returns the command in a form that adds no data; undefined if it has none. Only the texts of checks can differ in its effect. */
export function withoutGrowth({ type, body }: Command, view: ReadView): Command | undefined {
  const accepted = (RULES[type] as Rule<Command["body"]>)(body, view);
  return accepted === undefined ? undefined : ({ type, body: accepted } as Command);
}

/** The output of a check, and the value of a released key, may grow to this length. That adds less than half of their size. */
const SHORT_LENGTH = 256;

function keepsKeySize(verb: string, { Key, Value }: DirEntry, view: ReadView): boolean {
  if (!isKvWrite(verb) || verb.startsWith("delete")) return true;
  const known = view.key(Key);
  const length = Value?.length ?? 0;
  if (verb === "unlock" && (known === undefined || length <= SHORT_LENGTH)) return true;
  return known !== undefined && length <= (known.Value?.length ?? 0);
}

function operationWithoutGrowth(op: TxnOp, view: ReadView): TxnOp | undefined {
  const { KV, Node, Service, Check } = op;
  if (KV !== null) return keepsKeySize(KV.Verb, KV.DirEnt, view) ? op : undefined;
  const verb =
    (Node ?? Service ?? Check ?? op.Session)?.Verb ??
    getText(getRecord(op as OpaqueRecord, "Intention"), "Op");
  if (verb === "get" || verb.startsWith("delete")) return op;
  if (Node !== null || Service !== null || Check === null) return undefined;
  const check = withNewStatus(Check.Check, view);
  return check && { ...op, Check: { ...Check, Check: check } };
}

/** Consul's agents send the node and the service with each status of a check. */
function onlyStatuses(request: RegisterRequest, local: ReadView): RegisterRequest | undefined {
  const { Service, Check, Checks, PeerName = "" } = request;
  const view = local.ofPeer(PeerName);
  const node = view.node(request.Node);
  if (node === undefined) return undefined;
  if (!request.SkipNodeUpdate && !isSameNode(node, nodeOf(request))) return undefined;
  if (Service !== null && !isStored(node.Node, Service, view)) return undefined;
  const given = Check === null ? Checks : [Check, ...(Checks ?? [])];
  const checks = mapAll(given, (check) => withNewStatus(check, local));
  // The command creates the node again if a pending one deletes it.
  const ofNode = { NodeMeta: node.Meta, TaggedAddresses: node.TaggedAddresses };
  const omitted = { SkipNodeUpdate: true, Service: null, Check: null };
  return checks && { ...request, ...ofNode, ...omitted, Checks: checks };
}

function isStored(node: string, service: NodeService, view: ReadView): boolean {
  const known = view.service(node, service.ID)?.Service;
  return known !== undefined && isSameService(comparable(known), comparable(service));
}

/** Omits the differences between a registration and its stored form. */
function comparable(given: NodeService): NodeService {
  const { LocallyRegisteredAsSidecar: _, ...service } = given;
  const addresses = Object.entries(service.TaggedAddresses ?? {}).filter(
    ([tag]) => tag !== VIRTUAL_IP_TAG && !isGatewayVirtualIpTag(tag),
  );
  const { Tags, Meta } = service;
  return {
    ...service,
    Tags: Tags ?? [],
    Meta: Meta ?? {},
    TaggedAddresses: Object.fromEntries(addresses),
  };
}

const STATUSES: ReadonlySet<string> = new Set(["passing", "warning", "critical", ""]);

/** Returns the stored check with the given status and output; undefined if more differs. Cuts an output that is longer than before. */
function withNewStatus(check: HealthCheck, view: ReadView): HealthCheck | undefined {
  const known = view.ofPeer(check.PeerName ?? "").check(check.Node, check.CheckID);
  if (known === undefined) return check.PeerName ? undefined : asMaintenance(check, view);
  if (!STATUSES.has(check.Status)) return undefined;
  const { Status, Output, ServiceName, ServiceTags } = known;
  if (!isSameCheck(known, { ...check, Status, Output, ServiceName, ServiceTags })) return undefined;
  return {
    ...known,
    Status: check.Status,
    Output: shorten(check.Output, Math.max(Output.length, SHORT_LENGTH)),
    // The state machine takes them from the service.
    ServiceTags: known.ServiceID === "" ? ServiceTags : null,
    ModifyIndex: check.ModifyIndex,
  };
}

/** Returns the check with short texts, if it starts the maintenance mode of a stored node or service. Each has only one. */
function asMaintenance(check: HealthCheck, view: ReadView): HealthCheck | undefined {
  const { Node, CheckID, ServiceID, Status, ModifyIndex } = check;
  const isOfNode = ServiceID === "";
  const owner = isOfNode ? view.node(Node) : view.service(Node, ServiceID);
  const id = isOfNode ? NODE_MAINTENANCE : SERVICE_MAINTENANCE_PREFIX + ServiceID;
  if (owner === undefined || CheckID !== id || Status !== "critical") return undefined;
  const texts = {
    Name: shorten(check.Name),
    Notes: shorten(check.Notes),
    Type: shorten(check.Type),
  };
  return { ...ZERO_CHECK, ...texts, Node, CheckID, ServiceID, Status, ModifyIndex };
}

const shorten = (text: string, length = SHORT_LENGTH): string =>
  text.slice(0, length).replace(/[\ud800-\udbff]$/, "");

/** Returns undefined if `map` does so for any item. */
function mapAll<T>(items: readonly T[] | null, map: (item: T) => T | undefined): T[] | undefined {
  const mapped = (items ?? []).map(map);
  return mapped.includes(undefined) ? undefined : (mapped as T[]);
}
