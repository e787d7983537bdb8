/**
 * Compares the agent's local state with the catalog, and marks every record that differs.
 * Anti-entropy then writes the marked records.
 */
import {
  CONSUL_SERVICE,
  entriesOf,
  foldCase,
  SERF_HEALTH,
  SERVICE_MAINTENANCE_PREFIX,
  HealthCheck,
  Node,
  NodeService,
  isSameCheck,
  isSameNode,
  isSameService,
  isGatewayVirtualIpTag,
  VIRTUAL_IP_TAG,
  withStoredExtensions,
  ZERO_CHECK,
} from "../../model/index.ts";
import type { Scheduler } from "../../platform/index.ts";
import type { NodeInfo } from "../identity/node-info.ts";
import type { CheckEntry, LocalState, Removal, ServiceEntry } from "./local-state.ts";

/** The services or checks that must be removed from the catalog, by ID. */
export type Removals = Map<string, Removal>;

/**
 * Marks the services that differ from the catalog, and those that only the catalog has.
 *
 * @param refused removals that the servers refused earlier: they are marked again, with their
 *   tokens
 * @param isStale whether the result may lack this agent's last writes. A change that is marked then
 *   stays marked, because it may undo such a write.
 */
export async function markServices(
  scheduler: Scheduler,
  state: LocalState,
  remoteServices: Readonly<Record<string, NodeService>>,
  refused: Removals,
  isStale = false,
): Promise<void> {
  const ids = [...state.services.keys()];
  for (const id of ids) {
    await scheduler.yield("bulk", "anti-entropy");
    const entry = state.services.get(id);
    if (entry === undefined) continue;
    const staysMarked = isStale && state.unsyncedServices.has(id);
    const remote = Object.hasOwn(remoteServices, id) ? remoteServices[id] : undefined;
    if (remote !== undefined && entry.service.EnableTagOverride) {
      adoptTags(state, entry, remote.Tags);
    }
    const current = state.services.get(id) ?? entry;
    const isSame = remote !== undefined && sameService(remote, current.service);
    mark(state.unsyncedServices, id, !isSame || staysMarked || state.refusedServices.has(id));
  }
  for (const [id, { Service }] of entriesOf(remoteServices)) {
    const local = state.services.get(id);
    // The token of the local service may not replace a service with another name.
    const isConflict = state.refusedServices.has(id) && local?.service.Service !== Service;
    if ((local !== undefined && !isConflict) || id === CONSUL_SERVICE) continue;
    markRemoved(state.removedServices, id, refused.get(id) ?? { token: "", serviceId: "" });
  }
}

/**
 * Marks the checks that differ from the catalog, and those that only the catalog has.
 *
 * @param refused see `markServices`
 * @param isStale see `markServices`
 */
export async function markChecks(
  scheduler: Scheduler,
  state: LocalState,
  remoteChecks: readonly HealthCheck[],
  refused: Removals,
  isStale = false,
): Promise<void> {
  const present = new Set<string>();
  for (const remote of remoteChecks) {
    await scheduler.yield("bulk", "anti-entropy");
    const { CheckID: id, ServiceID: serviceId } = remote;
    present.add(id);
    const local = state.checks.get(id);
    if (local !== undefined) {
      const staysMarked = (isStale && state.unsyncedChecks.has(id)) || state.refusedChecks.has(id);
      mark(state.unsyncedChecks, id, !sameCheck(remote, local) || staysMarked);
    }
    const isConflict = state.refusedChecks.has(id) && local?.check.ServiceID !== serviceId;
    if ((local === undefined || isConflict) && id !== SERF_HEALTH) {
      markRemoved(state.removedChecks, id, refused.get(id) ?? { token: "", serviceId });
    }
  }
  for (const id of state.checks.keys()) if (!present.has(id)) state.unsyncedChecks.add(id);
}

/**
 * Marks as unsynced the local services, and their checks, whose IDs differ from a deregistered ID
 * at most in case. The catalog ignores the case of IDs, so it has deleted them too.
 */
export function markOtherSpellings(state: LocalState, deregistered: Iterable<string>): void {
  for (const id of new Set([...deregistered].map((one) => foldCase(one)))) {
    for (const { service } of state.servicesWithSameId(id)) {
      state.unsyncedServices.add(service.ID);
      for (const { check } of state.checksOfService(service.ID)) {
        state.unsyncedChecks.add(check.CheckID);
      }
    }
  }
}

/**
 * Marks the local checks that replace removed ones in the catalog, which ignores the case of IDs.
 *
 * @returns the removals that must precede them, because the record belongs to another service
 */
export function markSuccessors(
  state: LocalState,
  removedIds: readonly string[],
): readonly string[] {
  const successors = successorsOf(state, removedIds);
  return removedIds.filter((id) => {
    const removal = state.removedChecks.get(id);
    const successor = successors.get(foldCase(id));
    if (removal === undefined || successor === undefined) return false;
    state.unsyncedChecks.add(successor.CheckID);
    if (successor.ServiceID !== removal.serviceId) return true;
    state.removedChecks.delete(id);
    return false;
  });
}

/**
 * Omits the removals that would delete a newer check, or leave a service without any of its checks:
 * it would count as passing.
 */
export function safeRemovalsOf(
  state: LocalState,
  removedIds: readonly string[],
): readonly string[] {
  const serviceOf = (id: string): string => state.removedChecks.get(id)?.serviceId ?? "";
  const isUnwritten = ({ check: { CheckID } }: CheckEntry): boolean =>
    state.unsyncedChecks.has(CheckID) || state.refusedChecks.has(CheckID);
  const waiting = new Set(removedIds.map(serviceOf));
  for (const serviceId of waiting) {
    const checks = serviceId === "" ? [] : state.checksOfService(serviceId);
    if (checks.length === 0 || !checks.every(isUnwritten)) waiting.delete(serviceId);
  }
  // No new check replaces the check of the maintenance mode, so its removal never waits for other
  // checks to be written.
  const mustWait = (id: string): boolean =>
    waiting.has(serviceOf(id)) && !id.startsWith(SERVICE_MAINTENANCE_PREFIX);
  const successors = successorsOf(state, removedIds);
  return removedIds.filter((id) => !mustWait(id) && successors.get(foldCase(id)) === undefined);
}

/**
 * Returns the latest local check for each ID, ignoring case. The keys are the results of
 * `foldCase`, so that an ID is searched only once, even if it has thousands of spellings.
 */
function successorsOf(
  state: LocalState,
  ids: readonly string[],
): ReadonlyMap<string, HealthCheck | undefined> {
  const folded = new Set(ids.map((id) => foldCase(id)));
  return new Map([...folded].map((id) => [id, state.checksWithSameId(id).at(-1)?.check]));
}

function mark(unsynced: Set<string>, id: string, isUnsynced: boolean): void {
  if (isUnsynced) unsynced.add(id);
  else unsynced.delete(id);
}

/**
 * Marks a record of the catalog that does not exist locally. A removal that is already marked keeps
 * its token.
 */
function markRemoved(removed: Removals, id: string, removal: Removal): void {
  // A deregistration with an empty ID would remove the whole node.
  if (id !== "" && !removed.has(id)) removed.set(id, removal);
}

function adoptTags(state: LocalState, entry: ServiceEntry, tags: NodeService["Tags"]): void {
  if (JSON.stringify(entry.service.Tags ?? []) === JSON.stringify(tags ?? [])) return;
  state.putService({ ...entry.registered, Tags: tags }, entry);
}

export function sameNode(remote: Node, info: NodeInfo): boolean {
  const expected = {
    ...remote,
    ID: info.id,
    Node: info.name,
    Address: info.address,
    Datacenter: info.datacenter,
    TaggedAddresses: info.taggedAddresses,
    Meta: info.meta,
    Locality: info.locality,
  };
  return isSameNode(remote, withStoredExtensions(Node, expected, remote));
}

/**
 * Whether the catalog's copy of a service equals the local one, apart from the virtual IPs that the
 * servers add. Missing tags can be null or [], both in a definition and in the catalog.
 */
export function sameService(remote: NodeService, service: NodeService): boolean {
  // The state store adds virtual IPs to a service, so they are no difference.
  const virtual = Object.entries(remote.TaggedAddresses ?? {}).filter(
    ([tag]) => tag === VIRTUAL_IP_TAG || isGatewayVirtualIpTag(tag),
  );
  const TaggedAddresses =
    virtual.length === 0
      ? service.TaggedAddresses
      : { ...service.TaggedAddresses, ...Object.fromEntries(virtual) };
  const expected = { ...service, TaggedAddresses, Tags: service.Tags ?? [] };
  const stored = { ...remote, Tags: remote.Tags ?? [] };
  return isSameService(stored, withStoredExtensions(NodeService, expected, remote));
}

/**
 * Reports whether a check in the catalog equals the local check. Ignores the output if its write is
 * deferred.
 */
function sameCheck(remote: HealthCheck, { check, isOutputDeferred }: CheckEntry): boolean {
  const Output = isOutputDeferred ? remote.Output : check.Output;
  const expected = { ...ZERO_CHECK, ...check, ServiceTags: check.ServiceTags ?? [], Output };
  const stored = { ...remote, ServiceTags: remote.ServiceTags ?? [] };
  return isSameCheck(stored, withStoredExtensions(HealthCheck, expected, remote));
}
