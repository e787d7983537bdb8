/**
 * The permissions for the agent's services and checks (Consul: agent/acl.go). A service needs
 * access to its name, and a check without a service to the node. A change also needs access to the
 * records whose IDs differ only in case, because the catalog has one record for all of them.
 */
import {
  requireAccess,
  requireAccessToStored,
  requireChoices,
  type ResolvedToken,
} from "../../acl/index.ts";
import { reasonOf, RollcallError } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import { isLoopbackHost } from "../../http-client/index.ts";
import {
  checksOfService,
  COMMAND_BYTES_MAX,
  commandTooLarge,
  foldCase,
  isCheckOfNode,
  serviceOfMaintenance,
  sidecarDefinition,
  type CheckDefinition,
  type HealthCheck,
  type ServiceDefinition,
} from "../../model/index.ts";
import type { LocalService } from "../local-agent.ts";
import { callerOf } from "../permission.ts";
import { givenTokenOf } from "../query-options.ts";
import type { HttpRequest } from "../request.ts";

export function canReadCheck({ authorizer }: ResolvedToken, check: HealthCheck): boolean {
  return check.ServiceID === ""
    ? authorizer.allows("node", check.Node, "read")
    : authorizer.allows("service", check.ServiceName, "read");
}

/**
 * Returns the service that the path names; undefined if it does not exist, or the caller may not
 * read it.
 *
 * @throws {RollcallError} `request/forbidden` for a caller that may read no service at all
 */
export async function readableService(request: HttpRequest): Promise<LocalService | undefined> {
  const caller = await callerOf(request);
  const id = request.pathParameter;
  if (!caller.authorizer.allowsAny("service", "read")) requireAccess(caller, "service", id, "read");
  const found = request.context.agent.services().get(id);
  if (found === undefined) return undefined;
  return caller.authorizer.allows("service", found.service.Service, "read") ? found : undefined;
}

/**
 * Requires the permissions to register a service, including those for its sidecar and for whatever
 * the registration replaces.
 */
export async function authorizeService(
  request: HttpRequest,
  service: ServiceDefinition,
): Promise<void> {
  const { permissions } = request.context;
  if (permissions === undefined) return;
  // Resolve both tokens before any permission is checked, because another client can register the
  // same ID while a token is being resolved.
  const caller = await callerOf(request);
  const sidecarToken = service.Connect?.SidecarService?.Token ?? "";
  const sidecarCaller = sidecarToken === "" ? caller : await permissions.resolve(sidecarToken);
  requireRegistration(request, caller, service);
  const sidecar = sidecarDefinition(service);
  if (sidecar !== undefined) requireRegistration(request, sidecarCaller, sidecar);
}

function requireRegistration(
  request: HttpRequest,
  caller: ResolvedToken,
  definition: ServiceDefinition,
): void {
  const id = definition.ID || definition.Name;
  const known = request.context.agent.services().get(id);
  const service = { ...definition, Service: definition.Name };
  requireChoices(caller, { service }, known && [{ service: known.service }]);
  requireServiceWrites(request, caller, id);
  const checks = checksOfService(definition);
  // The ID of each check can repeat that of the service, so limit their total size first.
  const idBytes = checks.reduce((sum, { CheckID }) => sum + CheckID.length, 0);
  if (idBytes > COMMAND_BYTES_MAX) throw commandTooLarge(idBytes);
  const checkIds = new Set(checks.map(({ CheckID }) => foldCase(CheckID)));
  for (const checkId of checkIds) requireCheckWrites(request, caller, checkId, id);
}

/** Requires the permissions to register a check, including those for a check that it replaces. */
export async function authorizeCheck(
  request: HttpRequest,
  { CheckID, Name, ServiceID }: CheckDefinition,
): Promise<void> {
  const { permissions, agent } = request.context;
  if (permissions === undefined) return;
  const caller = await callerOf(request);
  const ServiceName = ServiceID === "" ? "" : agent.services().get(ServiceID)?.service.Service;
  if (ServiceName === undefined) {
    throw new RollcallError("request/not-found", `ServiceID "${ServiceID}" does not exist`);
  }
  requireCheckWrite(request, caller, { ServiceName });
  requireCheckWrites(request, caller, CheckID || Name);
}

/** Requires the permissions to change a registered service. */
export async function authorizeServiceChange(request: HttpRequest, id: string): Promise<void> {
  const { permissions, agent } = request.context;
  const caller = await callerOf(request);
  if (!agent.services().has(id)) throw unknownRecord("service", id);
  if (permissions !== undefined) requireServiceWrites(request, caller, id);
}

/** Requires the permissions to change a registered check. */
export async function authorizeCheckChange(request: HttpRequest, id: string): Promise<void> {
  const { permissions, agent } = request.context;
  const caller = await callerOf(request);
  if (!agent.checksWithSameId(id).some(({ CheckID }) => CheckID === id)) {
    throw unknownRecord("check", id);
  }
  if (permissions !== undefined) requireCheckWrites(request, caller, id);
}

/**
 * Requires the permissions to set a check's status. A wrapper of `rollcall run` may still report
 * its app's health after its token was revoked, just as the agent's probes keep running. Otherwise
 * a sick app would stay in lookups. A thief of that token gains nothing from another machine.
 */
export async function authorizeCheckUpdate(request: HttpRequest, id: string): Promise<void> {
  try {
    await authorizeCheckChange(request, id);
  } catch (error) {
    const reason = reasonOf(error);
    const isRevoked = reason === "token-unknown" || reason === "permission-denied";
    const isWrapper = isRevoked && request.context.agent.isWrapperToken(id, givenTokenOf(request));
    if (!isWrapper || !(await isFromMachineOf(request, id))) throw error;
  }
}

/** Whether a request comes from the agent's machine, or from the address of a check's instance. */
async function isFromMachineOf({ peerHost, context }: HttpRequest, id: string): Promise<boolean> {
  const { agent, platform } = context;
  const serviceId = agent.checksWithSameId(id)[0]?.ServiceID ?? "";
  const own = platform.network.interfaces().map(({ address }) => address);
  // The peer of a Unix socket has no address.
  const isKnown = ["", agent.services().get(serviceId)?.service.Address, ...own].includes(peerHost);
  return isKnown || (await isLoopbackHost(platform.network, peerHost));
}

function unknownRecord(kind: "service" | "check", id: string): RollcallError {
  const hint = `Ensure that the ${kind} ID is passed, not the ${kind} name.`;
  return new RollcallError("request/not-found", `Unknown ${kind} ID ${goQuote(id)}. ${hint}`);
}

/** Requires access to all services that the catalog does not distinguish from this ID. */
function requireServiceWrites({ context }: HttpRequest, caller: ResolvedToken, id: string): void {
  for (const { service } of context.agent.servicesWithSameId(id)) {
    requireAccessToStored(caller, "service", service.Service, "write");
  }
}

/**
 * Requires access to all checks that the catalog does not distinguish from this ID.
 *
 * @param ownService the ID of a service to which the caller has access
 */
function requireCheckWrites(
  request: HttpRequest,
  caller: ResolvedToken,
  id: string,
  ownService = "",
): void {
  if (isCheckOfNode(id)) requireCheckWrite(request, caller, { ServiceName: "" });
  requireServiceWrites(request, caller, serviceOfMaintenance(id) ?? "");
  for (const check of request.context.agent.checksWithSameId(id)) {
    const isOwn = ownService !== "" && foldCase(check.ServiceID) === foldCase(ownService);
    if (!isOwn) requireCheckWrite(request, caller, check);
  }
}

function requireCheckWrite(
  { config }: HttpRequest,
  caller: ResolvedToken,
  { ServiceName }: Pick<HealthCheck, "ServiceName">,
): void {
  if (ServiceName === "") requireAccess(caller, "node", config.nodeName, "write");
  else requireAccessToStored(caller, "service", ServiceName, "write");
}
