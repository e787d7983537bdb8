/**
 * Removes an instance from the catalog if it has failed or moved, and the servers refuse to record
 * that. Otherwise it would keep receiving traffic.
 */
import { CONSUL_SERVICE, foldCase } from "../../model/index.ts";
import type { Instant } from "../../platform/index.ts";
import { DEFAULT_QUERY, isOutage, type Delegate } from "../../rpc/index.ts";
import type { CheckEntry, LocalState } from "./local-state.ts";
import { isForbidden, isLasting, isStorageFull, refusalOf } from "./refusals.ts";
import type { RegistrationContext } from "./registration-context.ts";

/** How long a service whose token is denied may fail before it leaves the catalog. */
const RECOVERY_MS = 10_000;

/** Returns the critical checks of a service that ACLs or a full storage keep out of the catalog. */
export function unreportedFailuresOf(state: LocalState, serviceId: string): readonly CheckEntry[] {
  if (state.refusedChecks.size === 0) return [];
  return state
    .checksOfService(serviceId)
    .filter(
      ({ check }) =>
        check.Status === "critical" && isLasting(state.refusedChecks.get(check.CheckID)),
    );
}

/**
 * Returns how much longer the agent waits for a failed service to recover, before it withdraws it.
 * A denied token can't bring the service back, so a mere restart would otherwise hide it for good.
 */
export function recoveryWaitMs(state: LocalState, serviceId: string, now: Instant): number {
  const waits = unreportedFailuresOf(state, serviceId).map(({ check, criticalSince = now }) =>
    isForbidden(state.refusedChecks.get(check.CheckID)) ? criticalSince + RECOVERY_MS - now : 0,
  );
  return waits.length === 0 ? 0 : Math.max(0, Math.min(...waits));
}

type Context = RegistrationContext & { readonly delegate: Delegate };

/**
 * Returns those of the services of which a full storage keeps a version with another name, address
 * or port, or with a tag that they have lost. Clients would otherwise dial the old port. Test:
 * "limits.storage_max_bytes makes all agents refuse new data with status 507, …".
 *
 * @throws an outage
 */
export async function findOutdated(
  { state, delegate, config, node }: Context,
  ids: ReadonlySet<string>,
): Promise<ReadonlySet<string>> {
  const refused = [...ids].filter((id) => isStorageFull(state.refusedServices.get(id)));
  if (refused.length === 0) return new Set();
  const query = {
    ...DEFAULT_QUERY,
    Node: node().name,
    Token: config().tokens.agent,
    IsVisit: true,
  };
  const reply = await delegate.call("Catalog.NodeServices", query).catch((error: unknown) => {
    if (isOutage(error)) throw error;
  });
  const catalog = new Map(Object.entries(reply?.value.NodeServices?.Services ?? {}));
  return new Set(
    refused.filter((id) => {
      const [stored, current] = [catalog.get(id), state.services.get(id)?.service];
      if (stored === undefined || current === undefined) return false;
      const tags = new Set(current.Tags);
      return (
        (["Service", "Address", "Port"] as const).some((name) => stored[name] !== current[name]) ||
        (stored.Tags ?? []).some((tag) => !tags.has(tag))
      );
    }),
  );
}

/**
 * Deregisters a service from the catalog if its record there is outdated or hides a failing check.
 * It uses the agent's token, which may deregister everything on its node. It does not write the
 * check with that token: a registration could then change records that its own token may not.
 *
 * @throws an outage
 */
export async function withdrawIfWrong(
  { state, delegate, logger, config, node }: Context,
  ServiceID: string,
  outdated: ReadonlySet<string>,
): Promise<void> {
  const hasFailed = unreportedFailuresOf(state, ServiceID).length > 0;
  if (!hasFailed && !outdated.has(ServiceID)) return;
  // The leader registers the service `consul`, so this agent must not withdraw it.
  if (foldCase(ServiceID) === CONSUL_SERVICE) return;
  const { datacenter: Datacenter, name: Node } = node();
  const request = { Datacenter, Node, ServiceID, CheckID: "", Token: config().tokens.agent };
  if ((await refusalOf(delegate.call("Catalog.Deregister", request))) !== undefined) return;
  logger.warn(
    hasFailed
      ? "Keeping a failed service out of the catalog, because the servers refuse its checks: register it with a valid token, or free their storage"
      : "Keeping a changed service out of the catalog, because the servers refuse the change: free their storage",
    { service: ServiceID },
  );
}
