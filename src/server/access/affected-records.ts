/**
 * The records of the catalog that a write affects, as the owners whose permissions it needs: those that it creates, and those
 * that it replaces, renames or removes. They are found with the same lookups as the state store uses, which ignore case and also
 * find nodes by their ID.
 */
import { requireAccess, requireAccessToStored, type ResolvedToken } from "../../acl/index.ts";
import { refused } from "../../errors/index.ts";
import {
  foldCase,
  isCheckOfNode,
  sameRecord,
  serviceOfMaintenance,
  type DeregisterRequest,
  type HealthCheck,
  type Node,
  type NodeService,
  type RegisterRequest,
  type TxnOp,
} from "../../model/index.ts";
import { nodeOf, type ReadView } from "../state/index.ts";

interface Owner {
  readonly resource: "node" | "service";
  readonly name: string;
  /** Whether the name is that of a record in the catalog, and not part of the request. */
  readonly isStored: boolean;
}

const given = (resource: Owner["resource"], name: string): Owner => ({
  resource,
  name,
  isStored: false,
});
const stored = (resource: Owner["resource"], name: string): Owner => ({
  resource,
  name,
  isStored: true,
});

/** @throws {RollcallError} `request/forbidden` */
function requireWrites(caller: ResolvedToken, owners: readonly Owner[]): void {
  for (const { resource, name, isStored } of owners) {
    const require = isStored ? requireAccessToStored : requireAccess;
    require(caller, resource, name, "write");
  }
}

/**
 * Only changes need permissions: a service can be registered with the node data that the catalog has already.
 *
 * @throws {RollcallError} `request/forbidden`; `request/refused` for a check of an unknown service
 */
export function requireRegistration(
  caller: ResolvedToken,
  request: RegisterRequest,
  view: ReadView,
): void {
  const { Node: node, Service, Check, Checks } = request;
  const known = view.node(node);
  // Otherwise any caller could fill the log with fields that are skipped.
  const isSkipped = request.SkipNodeUpdate && (Service ?? Check ?? Checks?.[0]) !== undefined;
  const writesNode = known === undefined || (!isSkipped && changesNode(known, nodeOf(request)));
  if (writesNode) requireWrites(caller, affectedByNode(request, view));
  if (Service !== null) requireWrites(caller, affectedByService(node, Service, view));
  for (const check of [...(Checks ?? []), ...(Check === null ? [] : [Check])]) {
    requireWrites(caller, affectedByCheck(node, check, view, Service));
  }
}

/** A missing map is the same as an empty one. */
function changesNode(known: Node, node: Node): boolean {
  const comparable = ({ TaggedAddresses, Meta, ...rest }: Node): object => ({
    ...rest,
    Datacenter: "",
    TaggedAddresses: TaggedAddresses ?? {},
    Meta: Meta ?? {},
  });
  return !sameRecord(comparable(known), comparable(node));
}

/** A node with the same ID and another name is renamed: its services, checks and sessions are deleted. */
function affectedByNode({ ID, Node: name }: Pick<Node, "ID" | "Node">, view: ReadView): Owner[] {
  const renamed = ID === "" ? undefined : view.nodeById(ID);
  const isRenamed = renamed !== undefined && foldCase(renamed.Node) !== foldCase(name);
  return [given("node", name), ...(isRenamed ? [stored("node", renamed.Node)] : [])];
}

const idOfService = ({ ID, Service }: NodeService): string => (ID === "" ? Service : ID);

/** A proxy acts for its destination, so it needs access to that as well. */
function affectedByService(node: string, service: NodeService, view: ReadView): Owner[] {
  const destination = service.Proxy?.DestinationServiceName ?? "";
  const isProxy = service.Kind === "connect-proxy" && destination !== "";
  const replaced = view.service(node, idOfService(service));
  return [
    given("service", service.Service),
    ...(isProxy ? [given("service", destination)] : []),
    ...(replaced === undefined ? [] : [stored("service", replaced.Service.Service)]),
  ];
}

type CheckIds = Pick<HealthCheck, "CheckID" | "Name" | "ServiceID">;

const idOfCheck = ({ CheckID, Name }: CheckIds): string => (CheckID === "" ? Name : CheckID);

/** @param registered the service that the same request registers */
function affectedByCheck(
  node: string,
  check: CheckIds,
  view: ReadView,
  registered: NodeService | null = null,
): Owner[] {
  const CheckID = idOfCheck(check);
  const replaced = view.check(node, CheckID);
  const maintained = view.service(node, serviceOfMaintenance(CheckID) ?? "")?.Service.Service;
  return [
    ownerOfCheck(node, { ...check, CheckID }, view, registered),
    ...(replaced === undefined ? [] : [ownerOfStoredCheck(replaced, view)]),
    ...(maintained === undefined ? [] : [stored("service", maintained)]),
  ];
}

function ownerOfCheck(
  node: string,
  { CheckID, ServiceID }: Omit<CheckIds, "Name">,
  view: ReadView,
  registered: NodeService | null,
): Owner {
  if (ServiceID === "" || isCheckOfNode(CheckID)) return given("node", node);
  if (registered !== null && foldCase(idOfService(registered)) === foldCase(ServiceID)) {
    return given("service", registered.Service);
  }
  const service = view.service(node, ServiceID);
  if (service === undefined) throw refused(`Unknown service '${ServiceID}' for check '${CheckID}'`);
  return stored("service", service.Service.Service);
}

/** The check has the name that its service had when the check was written. The service can have another one now. */
function ownerOfStoredCheck({ Node, ServiceID, ServiceName }: HealthCheck, view: ReadView): Owner {
  if (ServiceID === "") return stored("node", Node);
  return stored("service", view.service(Node, ServiceID)?.Service.Service ?? ServiceName);
}

/** @throws {RollcallError} `request/forbidden`; `request/refused` for an unknown service or check */
export function requireDeregistration(
  caller: ResolvedToken,
  { Node: node, ServiceID, CheckID }: Pick<DeregisterRequest, "Node" | "ServiceID" | "CheckID">,
  view: ReadView,
): void {
  if (ServiceID !== "") {
    const name = view.service(node, ServiceID)?.Service.Service;
    const owner = name === undefined ? undefined : stored("service", name);
    requireRemoval(caller, node, owner, `Unknown service '${ServiceID}'`);
  } else if (CheckID !== "") {
    const check = view.check(node, CheckID);
    const owner = check === undefined ? undefined : ownerOfStoredCheck(check, view);
    requireRemoval(caller, node, owner, `Unknown check '${CheckID}'`);
  } else requireAccess(caller, "node", node, "write");
}

/** Write access to a node allows to remove everything on it. */
function requireRemoval(
  caller: ResolvedToken,
  node: string,
  owner: Owner | undefined,
  unknownText = "",
): void {
  const { authorizer } = caller;
  // The narrower permission first: a recording of the token contains the one that decides.
  if (owner?.resource === "service" && authorizer.allows("service", owner.name, "write")) return;
  if (authorizer.allows("node", node, "write")) return;
  if (owner === undefined) throw refused(unknownText);
  requireWrites(caller, [owner]);
}

/**
 * @param op writes a node, service or check
 * @throws {RollcallError} `request/forbidden`; `request/refused` for a check of an unknown service
 */
export function requireTxnWrite(
  caller: ResolvedToken,
  { Node, Service, Check }: TxnOp,
  view: ReadView,
): void {
  if (Node !== null) {
    const isDeleted = Node.Verb.startsWith("delete");
    const { Node: name } = Node.Node;
    requireWrites(caller, isDeleted ? [given("node", name)] : affectedByNode(Node.Node, view));
  } else if (Service !== null) {
    const owners = affectedByService(Service.Node, Service.Service, view);
    // A deletion by ID needs no name.
    requireWrites(caller, owners.length > 1 ? owners.filter(({ name }) => name !== "") : owners);
  } else if (Check !== null) {
    const { Verb, Check: check } = Check;
    const known = view.check(check.Node, idOfCheck(check));
    if (Verb.startsWith("delete") && known !== undefined) {
      requireRemoval(caller, check.Node, ownerOfStoredCheck(known, view));
    } else requireWrites(caller, affectedByCheck(check.Node, check, view));
  }
}
