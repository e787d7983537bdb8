/** Reduces commands to the statuses and coordinates of known records. A server with a full storage must still detect failures. */
import {
  isGatewayVirtualIpTag,
  isSameCheck,
  isSameNode,
  isSameService,
  NODE_MAINTENANCE,
  SERVICE_MAINTENANCE_PREFIX,
  VIRTUAL_IP_TAG,
  ZERO_CHECK,
  type Command,
  type HealthCheck,
  type NodeService,
  type RegisterRequest,
  type TxnOp,
} from "../../model/index.ts";
import { nodeOf } from "./catalog-write.ts";
import { storageDemandsOf } from "./log-command.ts";
import { ReadView } from "./read-view.ts";
import { SHORT_LENGTH } from "./storage-demand.ts";
import type { Tables } from "./tables.ts";

/** Returns the command in a form that adds no data; undefined if it has none. Only the texts of checks can differ in its effect. */
export function withoutGrowth({ type, body }: Command, tables: Tables): Command | undefined {
  const view = new ReadView(tables);
  if (type === "Register") {
    const request = onlyStatuses(body, tables);
    return request && { type, body: request };
  }
  if (type === "Txn") {
    const Ops = mapAll(body.Ops, (op) => operationWithoutGrowth(op, tables));
    return Ops && { type, body: { ...body, Ops } };
  }
  if (type !== "CoordinateBatchUpdate") return undefined;
  const known = (body ?? []).filter(({ Node, Segment }) =>
    view.coordinatesOfNode(Node).some((one) => one.Segment === Segment),
  );
  return { type, body: known };
}

const addsNothing = (command: Command, tables: Tables): boolean =>
  storageDemandsOf(command, tables).length === 0;

function operationWithoutGrowth(op: TxnOp, tables: Tables): TxnOp | undefined {
  if (addsNothing({ type: "Txn", body: { Datacenter: "", Ops: [op] } }, tables)) return op;
  const { KV, Node, Service, Check } = op;
  if (KV !== null || Node !== null || Service !== null || Check === null) return undefined;
  const check = withNewStatus(Check.Check, new ReadView(tables));
  return check && { ...op, Check: { ...Check, Check: check } };
}

/** Consul's agents send the node and the service with each status of a check. */
function onlyStatuses(request: RegisterRequest, tables: Tables): RegisterRequest | undefined {
  const { Service, Check, Checks, PeerName = "" } = request;
  const local = new ReadView(tables);
  const view = local.ofPeer(PeerName);
  const node = view.node(request.Node);
  if (node === undefined) return undefined;
  if (!request.SkipNodeUpdate && !isSameNode(node, nodeOf(request))) return undefined;
  // The command creates the node again if a pending one deletes it.
  const ofNode = { NodeMeta: node.Meta, TaggedAddresses: node.TaggedAddresses };
  const isChanged = Service !== null && !isStored(node.Node, Service, view);
  const omitted = { SkipNodeUpdate: true, Service: isChanged ? Service : null, Check: null };
  const body = { ...request, ...ofNode, ...omitted, Checks: null };
  if (isChanged && !addsNothing({ type: "Register", body }, tables)) return undefined;
  const given = Check === null ? Checks : [Check, ...(Checks ?? [])];
  const checks = mapAll(given, (check) => withNewStatus(check, local));
  return checks && { ...body, Checks: checks };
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
