/** Tells the denied token of a service from a fault of the whole agent. */
import type { LocalState } from "./local-state.ts";
import { isForbidden } from "./refusals.ts";

/**
 * Returns the sorted names of the services whose tokens the servers deny. A sidecar counts as its
 * service. Returns none if the servers also refuse anything else, such as a check of the node.
 */
export function findDeniedServices(state: LocalState): readonly string[] {
  const ofChecks = [...state.refusedChecks].map(
    ([id, refusal]) => [state.checks.get(id)?.check.ServiceID ?? "", refusal] as const,
  );

  const names = new Set<string>();
  for (const [id, refusal] of [...state.refusedServices, ...ofChecks]) {
    const service = state.services.get(id)?.service;
    if (service === undefined || !isForbidden(refusal)) return [];
    const isSidecar = service.Kind === "connect-proxy";
    names.add(isSidecar ? service.Proxy.DestinationServiceName : service.Service);
  }
  return [...names].toSorted();
}
