/**
 * The records of the catalog that a write affects, as the owners whose permissions it needs: those
 * that it creates, and those that it replaces, renames or removes. They are found with the same
 * lookups as the state store uses, which ignore case and also find nodes by their ID. What commands
 * in flight write counts as stored.
 */
import {
  announcesGateways,
  mergedEntriesOf,
  requireAccess,
  requireAccessToStored,
  requireChoices,
  type ResolvedToken,
} from "../../acl/index.ts";
import { refused } from "../../errors/index.ts";
import {
  EXTERNAL_NODE_META,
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
import type { Records } from "./access-rule.ts";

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

/**
 * Requires write access to each of the given nodes and services.
 *
 * @throws {RollcallError} `request/forbidden`
 */
function requireWrites(caller: ResolvedToken, owners: readonly Owner[]): void {
  for (const { resource, name, isStored } of owners) {
    const require = isStored ? requireAccessToStored : requireAccess;
    require(caller, resource, name, "write");
  }
}

/**
 * Requires the permissions for a registration in the catalog. Only changes need permissions, so a
 * service can be registered with the node data that the catalog has already.
 *
 * @throws {RollcallError} `request/forbidden`; `request/refused` for a check of an unknown service
 */
export function requireRegistration(
  caller: ResolvedToken,
  request: RegisterRequest,
  records: Records,
): void {
  const { Node: node, Service, Check, Checks } = request;
  const { view, pending } = records;
  const known = view.node(node);
  // `SkipNodeUpdate` waives the permission for the node only if the request also writes a service
  // or check. Without that condition, any caller could fill the log with requests that need no
  // permission, because all their fields are skipped.
  const isSkipped = request.SkipNodeUpdate && (Service ?? Check ?? Checks?.[0]) !== undefined;
  // A request that leaves its node unchanged needs no write permission for the node. That outcome
  // would confirm a guessed address of a node that the caller may not read. So the exception needs
  // read permission, or the node's ID, which is too long to guess.
  const canCompare = (): boolean =>
    request.ID !== "" || caller.authorizer.allows("node", node, "read");
  const writesNode =
    known === undefined ||
    pending.mayRemoveNode(node) ||
    (!isSkipped &&
      (changesNode(known, nodeOf(request)) ||
        pending.mayChangeNode(nodeOf(request)) ||
        !canCompare()));
  if (writesNode) requireNode(caller, nodeOf(request), records);
  if (Service !== null) requireService(caller, node, Service, records);
  for (const check of [...(Checks ?? []), ...(Check === null ? [] : [Check])]) {
    requireWrites(caller, affectedByCheck(node, check, records, Service));
  }
}

/**
 * Whether a registration would change the stored node. A missing map counts as equal to an empty
 * one.
 */
export function changesNode(known: Node, node: Node): boolean {
  const comparable = ({ TaggedAddresses, Meta, ...rest }: Node): object => ({
    ...rest,
    Datacenter: "",
    TaggedAddresses: TaggedAddresses ?? {},
    Meta: Meta ?? {},
  });
  return !sameRecord(comparable(known), comparable(node));
}

/**
 * Requires the permissions to write a node. Making it an external node needs more, because servers
 * then send the requests in its checks. The token of each machine may write its own node, and must
 * not use that. A token that registers external services differs in that it may write a service.
 */
function requireNode(caller: ResolvedToken, node: Node, records: Records): void {
  requireWrites(caller, affectedByNode(node, records));
  const isExternal = (one: Node | undefined): boolean => one?.Meta?.[EXTERNAL_NODE_META] === "true";
  const becomesExternal = isExternal(node) && !isExternal(records.view.node(node.Node));
  if (becomesExternal && !caller.authorizer.allowsAny("service", "write")) {
    requireAccess(caller, "service", "any service", "write");
  }
}

/**
 * Returns the nodes that the registration of a node affects. A stored node with the same ID and
 * another name is among them: it is renamed, and its services, checks and sessions are deleted.
 */
function affectedByNode(
  { ID, Node: name }: Pick<Node, "ID" | "Node">,
  { view, pending }: Records,
): Owner[] {
  const names = ID === "" ? [] : [view.nodeById(ID)?.Node ?? name, ...pending.namesOfNode(ID)];
  const renamed = names.filter((other) => foldCase(other) !== foldCase(name));
  return [given("node", name), ...renamed.map((other) => stored("node", other))];
}

export const idOfService = ({ ID, Service }: NodeService): string => (ID === "" ? Service : ID);

/**
 * Requires the permissions to write or delete a service instance, including those for the names and
 * settings that it chooses.
 *
 * @param isDeleted the settings in the request then have no effect
 */
function requireService(
  caller: ResolvedToken,
  node: string,
  service: NodeService,
  records: Records,
  isDeleted = false,
): void {
  const { view } = records;
  const { find } = view.configEntries;
  const id = idOfService(service);
  const choicesOf = (one: NodeService) => ({
    service: { ...one, announcesGateways: one.Kind === "mesh-gateway" && announcesGateways(find) },
  });
  const known = isDeleted ? service : view.service(node, id)?.Service;
  requireChoices(caller, choicesOf(service), [
    ...(known === undefined ? [] : [choicesOf(known)]),
    ...mergedEntriesOf(service, find),
  ]);
  const owners = ownersOfService(node, id, records);
  // A deletion by ID needs no name.
  const isUnowned = service.Service === "" && owners.length === 0;
  requireWrites(caller, isUnowned ? [given("service", "")] : owners);
}

function ownersOfService(node: string, id: string, { view, pending }: Records): Owner[] {
  const known = view.service(node, id)?.Service.Service;
  const names = [...(known === undefined ? [] : [known]), ...pending.namesOfService(node, id)];
  return names.map((name) => stored("service", name));
}

type CheckIds = Pick<HealthCheck, "CheckID" | "Name" | "ServiceID">;

export const idOfCheck = ({ CheckID, Name }: CheckIds): string => (CheckID === "" ? Name : CheckID);

/**
 * Returns the nodes and services that the write of a check affects: its new owner, and its present
 * one.
 *
 * @param registered the service that the same request registers
 */
function affectedByCheck(
  node: string,
  check: CheckIds,
  records: Records,
  registered: NodeService | null,
): Owner[] {
  const CheckID = idOfCheck(check);
  return [
    ...ownersOfGivenCheck(node, { ...check, CheckID }, records, registered),
    ...ownersOfCheck(node, CheckID, records),
    ...ownersOfService(node, serviceOfMaintenance(CheckID) ?? "", records),
  ];
}

function ownersOfGivenCheck(
  node: string,
  { CheckID, ServiceID }: Omit<CheckIds, "Name">,
  records: Records,
  registered: NodeService | null,
): Owner[] {
  if (ServiceID === "" || isCheckOfNode(CheckID)) return [given("node", node)];
  if (registered !== null && foldCase(idOfService(registered)) === foldCase(ServiceID)) {
    return [given("service", registered.Service)];
  }
  if (records.view.service(node, ServiceID) === undefined) {
    throw unknownServiceOf({ CheckID, ServiceID });
  }
  return ownersOfService(node, ServiceID, records);
}

export const unknownServiceOf = ({ CheckID, ServiceID }: Omit<CheckIds, "Name">): Error =>
  refused(`Unknown service ID '${ServiceID}' for check ID '${CheckID}'`);

function ownersOfCheck(node: string, id: string, records: Records): Owner[] {
  const { view, pending } = records;
  const known = view.check(node, id);
  const renamed = known === undefined ? [] : pending.namesOfService(node, known.ServiceID);
  return [
    ...(known === undefined ? [] : [ownerOfStoredCheck(known, view)]),
    ...renamed.map((name) => stored("service", name)),
    ...pending
      .serviceIdsOfCheck(node, id)
      .flatMap((serviceId) =>
        serviceId === "" ? [stored("node", node)] : ownersOfService(node, serviceId, records),
      ),
  ];
}

/**
 * Returns the node or the service that owns a stored check. The service is looked up, because it
 * may have been renamed since the check was written.
 */
function ownerOfStoredCheck({ Node, ServiceID, ServiceName }: HealthCheck, view: ReadView): Owner {
  if (ServiceID === "") return stored("node", Node);
  return stored("service", view.service(Node, ServiceID)?.Service.Service ?? ServiceName);
}

/**
 * Requires the permissions to remove a node, a service or a check from the catalog.
 *
 * @throws {RollcallError} `request/forbidden`; `request/refused` for an unknown service or check
 */
export function requireDeregistration(
  caller: ResolvedToken,
  { Node: node, ServiceID, CheckID }: Pick<DeregisterRequest, "Node" | "ServiceID" | "CheckID">,
  records: Records,
): void {
  if (ServiceID !== "") {
    const owners = ownersOfService(node, ServiceID, records);
    requireRemoval(caller, node, owners, `Unknown service ID '${ServiceID}'`);
  } else if (CheckID !== "") {
    requireRemoval(
      caller,
      node,
      ownersOfCheck(node, CheckID, records),
      `Unknown check ID '${CheckID}'`,
    );
  } else requireAccess(caller, "node", node, "write");
}

/**
 * Requires the permission to remove records. Write access to their node is enough, because it
 * allows removing everything on that node.
 */
function requireRemoval(
  caller: ResolvedToken,
  node: string,
  owners: readonly Owner[],
  unknownText = "",
): void {
  const { authorizer } = caller;
  // Check the service permission before the broader node permission, because a recording of the
  // token (`ACL.Record`) contains the permission that has allowed the call.
  const isOwnService = ({ resource, name }: Owner): boolean =>
    resource === "service" && authorizer.allows("service", name, "write");
  if (owners.length > 0 && owners.every(isOwnService)) return;
  if (authorizer.allows("node", node, "write")) return;
  if (owners.length === 0) throw refused(unknownText);
  requireWrites(caller, owners);
}

/**
 * Requires the permissions for an operation of a transaction that writes to the catalog.
 *
 * @param op writes a node, service or check
 * @param registered the service of the check, if an earlier operation of the transaction writes it
 * @throws {RollcallError} `request/forbidden`; `request/refused` for a check of an unknown service
 */
export function requireTxnWrite(
  caller: ResolvedToken,
  { Node, Service, Check }: TxnOp,
  records: Records,
  registered: NodeService | null,
): void {
  if (Node !== null) {
    if (Node.Verb.startsWith("delete")) requireWrites(caller, [given("node", Node.Node.Node)]);
    else requireNode(caller, Node.Node, records);
  } else if (Service !== null) {
    const isDeleted = Service.Verb.startsWith("delete");
    requireService(caller, Service.Node, Service.Service, records, isDeleted);
  } else if (Check !== null) {
    const { Verb, Check: check } = Check;
    const owners = Verb.startsWith("delete")
      ? ownersOfCheck(check.Node, idOfCheck(check), records)
      : [];
    if (owners.length > 0) requireRemoval(caller, check.Node, owners);
    else requireWrites(caller, affectedByCheck(check.Node, check, records, registered));
  }
}
