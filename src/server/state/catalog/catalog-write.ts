/**
 * Log commands 0 Register, 1 Deregister and 6 CoordinateBatchUpdate: nodes, services, checks and
 * coordinates (Consul: agent/consul/state/catalog.go, coordinate.go). A registration writes the
 * node, then its service, then its checks, and skips each that does not change.
 */
import { forEachInSteps, type Steps } from "../../../collections/index.ts";
import { RollcallError, refused } from "../../../errors/index.ts";
import {
  DEFAULT_SERVICE,
  isGatewayVirtualIpTag,
  isSameCheck,
  isSameNode,
  isSameService,
  sameRecord,
  SERF_HEALTH,
  validateServiceMeta,
  WEIGHT_MAX,
  type CoordinateBatch,
  type DeregisterRequest,
  type HealthCheck,
  type Node,
  type NodeService,
  type RegisterRequest,
  type ServiceAddress,
} from "../../../model/index.ts";
import { keptFieldsOf } from "../../../encoding/msgpack/index.ts";
import { deletesMisspelledInstance, MISSING_SERVICE } from "./check-spelling.ts";
import { foldCase, joinKey } from "../keys.ts";
import { destroySessionsOfCheck, destroySessionsOfNode } from "./session-write.ts";
import { indexRow, type ServiceRecord, type Tables } from "../tables.ts";
import { releaseVirtualIp, withVirtualIps } from "./virtual-ip-write.ts";
import { dependency } from "../watch-registry.ts";
import type { WriteTx } from "../write-tx.ts";

export function* register(local: WriteTx, request: RegisterRequest): Steps {
  const { Service, Check, Checks, PeerName = "" } = request;
  const name = request.Node;
  const checks = Check === null ? (Checks ?? []) : [Check, ...(Checks ?? [])];
  if ([Service, ...checks].some((record) => (record?.PeerName || PeerName) !== PeerName)) {
    throw refused(
      "Cannot register services and checks for multiple peer names in one registration request",
    );
  }
  const tx = local.ofPeer(PeerName);
  const known = tx.tables.nodes.get(foldCase(name));
  const node = nodeOf(request);
  if (known === undefined || !(request.SkipNodeUpdate || isSameNode(known, node))) {
    yield* insert("node", putNode(tx, node));
  }
  if (Service !== null && !isRegistered(tx, name, Service)) {
    yield* insert("service", putService(tx, name, PeerName ? { ...Service, PeerName } : Service));
  }
  for (const check of checks) {
    if (foldCase(check.Node) !== foldCase(name)) {
      throw refused(`check node "${check.Node}" does not match node "${name}"`);
    }
    const record = PeerName ? { ...check, PeerName } : check;
    yield* insert("check", putCheck(tx, record), ` on node "${check.Node}"`);
    yield;
  }
}

/**
 * Returns whether the stored instance equals the given one. It then gets no virtual IP, even if its
 * service has none.
 */
function isRegistered(tx: WriteTx, node: string, given: NodeService): boolean {
  const known = tx.tables.services.get(joinKey(foldCase(node), foldCase(given.ID)))?.Service;
  return known !== undefined && tx.peer === "" && sameRecord(known, withoutAgentState(given));
}

/** Omits the field that only the agent of an instance needs. */
function withoutAgentState(service: NodeService): NodeService {
  if (service.LocallyRegisteredAsSidecar === undefined) return service;
  const { LocallyRegisteredAsSidecar: _, ...stored } = service;
  return stored;
}

/** Adds Consul's context to the error of a write. */
function* insert(noun: string, write: Steps, suffix = ""): Steps {
  try {
    yield* write;
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    throw refused(`failed inserting ${noun}: ${error.message}${suffix}`);
  }
}

/** Returns the node of a registration. Only registrations in snapshots have indexes. */
export function nodeOf(request: RegisterRequest): Node {
  const { ID, Node, Address, Datacenter, TaggedAddresses, NodeMeta, Locality } = request;
  const { CreateIndex = 0, ModifyIndex = 0, PeerName } = request;
  return {
    ...(PeerName ? { PeerName } : {}),
    ...keptFieldsOf(request),
    ID,
    Node,
    Address,
    Datacenter,
    TaggedAddresses,
    Meta: NodeMeta,
    Locality,
    CreateIndex,
    ModifyIndex,
  };
}

export function* putNode(tx: WriteTx, node: Node): Steps {
  const known = (yield* replaceRenamedNode(tx, node)) ?? tx.tables.nodes.get(foldCase(node.Node));
  if (known !== undefined && isSameNode(known, node)) return;
  tx.put(tx.tables.nodes, {
    ...node,
    CreateIndex: known?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
  tx.bump(indexRow.nodes);
  tx.invalidate(dependency.node(foldCase(node.Node)), dependency.nodeServices(foldCase(node.Node)));
  if (known !== undefined && known.Node !== node.Node) yield* updateNodeSpelling(tx, node.Node);
  yield* bumpServicesOfNode(tx, node.Node);
}

/** Updates the node's services and checks after its name changed in case only. */
function* updateNodeSpelling(tx: WriteTx, name: string): Steps {
  const { services, checks } = tx.tables;
  const ofNode = joinKey(foldCase(name), "");
  for (const record of services.rows.values(ofNode)) {
    tx.put(services, { ...record, Node: name });
    yield;
  }
  for (const check of checks.rows.values(ofNode)) {
    tx.put(checks, { ...check, Node: name });
    invalidateCheck(tx, check);
    tx.bump(indexRow.checks);
    yield;
  }
}

/**
 * Returns the registered node with this ID. If it has another name, deletes it first: the node was
 * renamed.
 */
function* replaceRenamedNode(tx: WriteTx, node: Node): Steps<Node | undefined> {
  if (node.ID === "") return undefined;
  const known = nodeById(tx.tables, node.ID);
  if (known === undefined) {
    const owner = otherOwnerOfName(tx.tables, node, { ignoresNodesWithoutId: true });
    if (owner !== undefined) {
      throw refused(`Error while renaming Node ID: "${node.ID}": ${nameReserved(node, owner)}`);
    }
    return undefined;
  }
  if (foldCase(known.Node) === foldCase(node.Node)) return known;
  const owner = otherOwnerOfName(tx.tables, node, { ignoresNodesWithoutId: false });
  if (owner !== undefined) {
    throw refused(
      `Error while renaming Node ID: "${node.ID}" (${node.Address}): ${nameReserved(node, owner)}`,
    );
  }
  yield* deleteNode(tx, known.Node);
  return known;
}

const nameReserved = (node: Node, owner: Node): string =>
  `Node name ${node.Node} is reserved by node ${owner.ID} with name ${owner.Node} (${owner.Address})`;

/** Returns another node that has this name, if it has a serfHealth check that is not critical. */
function otherOwnerOfName(
  tables: Tables,
  node: Node,
  { ignoresNodesWithoutId }: { readonly ignoresNodesWithoutId: boolean },
): Node | undefined {
  const owner = tables.nodes.get(foldCase(node.Node));
  if (owner === undefined || owner.ID === node.ID) return undefined;
  if (owner.ID === "" && ignoresNodesWithoutId) return undefined;
  const health = tables.checks.get(joinKey(foldCase(owner.Node), foldCase(SERF_HEALTH)));
  return health === undefined || health.Status === "critical" ? undefined : owner;
}

export function nodeById(tables: Tables, id: string): Node | undefined {
  return tables.nodes.index("byId").get(foldCase(id));
}

/** Replaces weights that an agent would reject by the default ones. */
function withValidWeights(service: NodeService): NodeService {
  const { Passing, Warning } = service.Weights;
  const isValid = Passing >= 1 && Passing <= WEIGHT_MAX && Warning >= 0 && Warning <= WEIGHT_MAX;
  return isValid ? service : { ...service, Weights: DEFAULT_SERVICE.Weights };
}

export function* putService(tx: WriteTx, node: string, given: NodeService): Steps {
  const owner = tx.tables.nodes.get(foldCase(node));
  if (owner === undefined) throw refused("Missing node registration");
  const error = validateServiceMeta(given);
  if (error !== undefined) {
    throw refused(`Invalid Service Meta for node ${node} and serviceID ${given.ID}: ${error}`);
  }
  const service = withVirtualIps(tx, withValidWeights(withoutAgentState(given)));
  const key = joinKey(foldCase(node), foldCase(service.ID));
  const known = tx.tables.services.get(key);
  if (known !== undefined && isSameService(known.Service, service)) return;
  if (known !== undefined && foldCase(known.Service.Service) !== foldCase(service.Service)) {
    removeInstance(tx, known);
  }
  putInstance(tx, owner.Node, { ...service, CreateIndex: known?.Service.CreateIndex ?? tx.index });
  yield;
}

function putInstance(tx: WriteTx, Node: string, service: NodeService): void {
  const record: ServiceRecord = { Node, Service: { ...service, ModifyIndex: tx.index } };
  invalidateNames(tx, () => tx.put(tx.tables.services, record));
  tx.bump(indexRow.services, indexRow.service(service.Service), indexRow.serviceKind(service.Kind));
  tx.invalidate(dependency.nodeServices(foldCase(Node)));
}

/** Replaces the virtual IPs of linked services in all instances of a terminating gateway. */
export function* setGatewayAddresses(
  tx: WriteTx,
  gateway: string,
  addresses: Readonly<Record<string, ServiceAddress>>,
): Steps {
  const instances = tx.tables.services.index("byName").values(joinKey(foldCase(gateway), ""));
  for (const { Node, Service } of instances) {
    yield;
    const given = Object.entries(Service.TaggedAddresses ?? {});
    const others = Object.fromEntries(given.filter(([tag]) => !isGatewayVirtualIpTag(tag)));
    const updated = { ...Service, TaggedAddresses: { ...others, ...addresses } };
    if (sameRecord(Service, updated)) continue;
    // Consul stores a copy with empty `Tags` and `Meta` in place of nil. So does this store, so
    // that both count the next registration without these fields as a change.
    putInstance(tx, Node, { ...updated, Tags: Service.Tags ?? [], Meta: Service.Meta ?? {} });
  }
}

export function* putCheck(tx: WriteTx, check: HealthCheck): Steps {
  const { tables } = tx;
  const node = tables.nodes.get(foldCase(check.Node));
  if (node === undefined) throw refused("Missing node registration");
  const instance =
    check.ServiceID === ""
      ? undefined
      : tables.services.get(joinKey(foldCase(check.Node), foldCase(check.ServiceID)));
  if (check.ServiceID !== "" && instance === undefined) {
    throw refused(MISSING_SERVICE);
  }
  if (check.CheckID === "") throw refused("failed inserting check: object missing primary index");
  const record: HealthCheck = {
    ...check,
    Node: node.Node,
    Status: check.Status === "" ? "critical" : check.Status,
    ServiceName: instance?.Service.Service ?? check.ServiceName,
    ServiceTags: instance?.Service.Tags ?? check.ServiceTags,
  };
  const known = tables.checks.get(tables.checks.keyOf(record));
  const isUnchanged = known !== undefined && isSameCheck(known, record);
  if (record.Status === "critical") yield* destroySessionsOfCheck(tx, record.Node, record.CheckID);
  if (isUnchanged) {
    tx.bumpSilently(indexRow.checks);
    return;
  }
  if (known !== undefined) invalidateCheck(tx, known);
  invalidateCheck(tx, record);
  tx.put(tables.checks, {
    ...record,
    CreateIndex: known?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
  tx.bump(indexRow.checks);
  yield* bumpServicesOfCheck(tx, record);
  // The check moved to another service. Consul does not bump the old one's rows, and its blocking
  // queries miss the change.
  if (known !== undefined && known.ServiceID !== record.ServiceID) {
    yield* bumpServicesOfCheck(tx, known);
  }
}

export function* deregister(local: WriteTx, request: DeregisterRequest): Steps {
  const tx = local.ofPeer(request.PeerName);
  if (request.ServiceID !== "") yield* deleteService(tx, request.Node, request.ServiceID);
  else if (request.CheckID !== "") yield* deleteCheck(tx, request.Node, request.CheckID);
  else yield* deleteNode(tx, request.Node);
  if (yield* deletesMisspelledInstance(tx)) throw refused(MISSING_SERVICE);
}

export function* deleteNode(tx: WriteTx, name: string): Steps {
  const { tables } = tx;
  if (tables.nodes.get(foldCase(name)) === undefined) return;
  const prefix = joinKey(foldCase(name), "");
  for (const { Service } of tables.services.rows.values(prefix)) {
    yield* deleteService(tx, name, Service.ID);
  }
  for (const { CheckID } of tables.checks.rows.values(prefix)) {
    yield* deleteCheck(tx, name, CheckID);
  }
  deleteCoordinatesOfNode(tx, name);
  yield* destroySessionsOfNode(tx, name);
  tx.remove(tables.nodes, foldCase(name));
  tx.bump(indexRow.nodes);
  tx.invalidate(dependency.node(foldCase(name)), dependency.nodeServices(foldCase(name)));
}

export function* deleteService(tx: WriteTx, node: string, id: string): Steps {
  const { tables } = tx;
  const key = joinKey(foldCase(node), foldCase(id));
  const record = tables.services.get(key);
  if (record === undefined) return;
  for (const check of tables.checks
    .index("byInstance")
    .values(joinKey(foldCase(node), foldCase(id), ""))) {
    yield* deleteCheck(tx, node, check.CheckID);
  }
  tx.bumpSilently(indexRow.checks);
  removeInstance(tx, record);
  releaseVirtualIp(tx, record.Service.Service, { deleted: record.Service });
  yield;
}

/** Invalidates the list of services if a write adds or removes a name, a kind or a tag. */
function invalidateNames(tx: WriteTx, write: () => void): void {
  const { services } = tx.tables;
  const before = services.propertyChanges;
  write();
  if (services.propertyChanges !== before) tx.invalidate(dependency.serviceNames());
}

/**
 * Deletes a service instance. With the last instance it deletes the service's row of the index
 * table.
 */
function removeInstance(tx: WriteTx, record: ServiceRecord): void {
  const { tables } = tx;
  const { Service } = record;
  invalidateNames(tx, () => tx.remove(tables.services, tables.services.keyOf(record)));
  tx.bump(indexRow.services, indexRow.serviceKind(Service.Kind));
  tx.invalidate(dependency.nodeServices(foldCase(record.Node)));
  if (tables.services.index("byName").hasPrefix(joinKey(foldCase(Service.Service), ""))) {
    tx.bump(indexRow.service(Service.Service));
  } else {
    tx.deleteRow(indexRow.service(Service.Service));
    tx.bump(indexRow.extinction);
  }
}

export function* deleteCheck(tx: WriteTx, node: string, id: string): Steps {
  const { tables } = tx;
  const check = tx.remove(tables.checks, joinKey(foldCase(node), foldCase(id)));
  if (check === undefined) return;
  invalidateCheck(tx, check);
  tx.bump(indexRow.checks);
  yield* bumpServicesOfCheck(tx, check);
  if (check.ServiceID === "") tx.bump(indexRow.services);
  yield* destroySessionsOfCheck(tx, check.Node, check.CheckID);
  yield;
}

/** Invalidates the reads that return this check. */
function invalidateCheck(tx: WriteTx, check: HealthCheck): void {
  tx.invalidate(
    dependency.nodeChecks(foldCase(check.Node)),
    dependency.serviceChecks(foldCase(check.ServiceName)),
    dependency.checkStatus(check.Status),
  );
}

/**
 * Raises the index of every service on a node. Health results contain the node and its checks, so a
 * change of these affects all its services.
 */
function* bumpServicesOfNode(tx: WriteTx, node: string): Steps {
  // Do this only once for each node in a command, because one command can change thousands of
  // checks. Services that the command adds later get its index anyway.
  if (tx.nodesWithBumpedServices.has(foldCase(node))) return;
  tx.nodesWithBumpedServices.add(foldCase(node));
  const instances = tx.tables.services.rows.values(joinKey(foldCase(node), ""));
  yield* forEachInSteps(instances, ({ Service }) =>
    tx.bump(indexRow.service(Service.Service), indexRow.serviceKind(Service.Kind)),
  );
}

/**
 * Raises the index of the services that a check affects: its own service, or all services on the
 * node for a check of a node.
 */
function* bumpServicesOfCheck(tx: WriteTx, { Node, ServiceID }: HealthCheck): Steps {
  if (ServiceID === "") {
    yield* bumpServicesOfNode(tx, Node);
    return;
  }
  const instance = tx.tables.services.get(joinKey(foldCase(Node), foldCase(ServiceID)));
  if (instance === undefined) return;
  const { Service, Kind } = instance.Service;
  tx.bump(indexRow.service(Service), indexRow.serviceKind(Kind));
}

/**
 * Stores a batch of network coordinates. Ignores coordinates of nodes that were deregistered since
 * they sent them.
 */
export function applyCoordinates(tx: WriteTx, batch: CoordinateBatch): void {
  const { coordinates, nodes } = tx.tables;
  for (const { Node, Segment, Coord } of batch ?? []) {
    const node = nodes.get(foldCase(Node));
    if (node !== undefined && Coord !== null) {
      tx.put(coordinates, { Node: node.Node, Segment, Coord });
    }
  }
  tx.bump(indexRow.coordinates);
}

function deleteCoordinatesOfNode(tx: WriteTx, node: string): void {
  const { coordinates } = tx.tables;
  const ofNode = coordinates.rows.values(joinKey(foldCase(node), ""));
  for (const coordinate of ofNode) tx.remove(coordinates, coordinates.keyOf(coordinate));
  if (ofNode.length > 0) tx.bump(indexRow.coordinates);
}
