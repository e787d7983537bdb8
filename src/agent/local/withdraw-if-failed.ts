/** Removes an instance from the catalog if it has failed and the servers refuse its check. Otherwise it would keep receiving traffic. */
import { CONSUL_SERVICE, foldCase } from "../../model/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import type { CheckEntry, LocalState } from "./local-state.ts";
import { isLasting, refusalOf } from "./refusals.ts";
import type { RegistrationContext } from "./registration-context.ts";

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
 * Uses the agent's token, which may deregister everything on its node. It does not write the check with that token: a registration could
 * then change records that its own token may not.
 *
 * @throws an outage
 */
export async function withdrawIfFailed(
  { state, delegate, logger, config, node }: RegistrationContext & { readonly delegate: Delegate },
  ServiceID: string,
): Promise<void> {
  if (unreportedFailuresOf(state, ServiceID).length === 0) return;
  // The leader registers this service.
  if (foldCase(ServiceID) === CONSUL_SERVICE) return;
  const { datacenter: Datacenter, name: Node } = node();
  const request = { Datacenter, Node, ServiceID, CheckID: "", Token: config().tokens.agent };
  if ((await refusalOf(delegate.call("Catalog.Deregister", request))) !== undefined) return;
  logger.warn(
    "Keeping a failed service out of the catalog, because the servers refuse its checks: register it with a valid token, or free their storage",
    { service: ServiceID },
  );
}
