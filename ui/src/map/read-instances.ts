/** Reads the instances that the cards of a small map list. */
import type { CheckServiceNode } from "@rollcall/client";
import {
  faultsForService,
  instanceOf,
  markRestarts,
  NO_FAULTS,
  withSidecars,
  worstOf,
  type Instance,
} from "../../../src/status/index.ts";
import { catalog, faults, overview } from "../api/catalog.ts";
import { usePolled } from "../api/use-polled.ts";

/** A change of the catalog summary is read at once. This only finds replaced instances. */
const POLL_MS = 30_000;

/** Returns the instances by service. After an error it returns none, rather than outdated ones. */
export function useInstances(services: readonly string[]) {
  const { Services, FailingChecks } = catalog.value.value ?? {};
  const failing = FailingChecks?.map(({ Node, CheckID, Status }) => [Node, CheckID, Status]);
  const { value, error } = usePolled(
    async (api, options) => {
      const read = async (path: string): Promise<readonly Instance[]> => {
        const answer = await api.call("GET /v1/health/service/:service", { ...options, path });
        return ((answer.value ?? []) as readonly CheckServiceNode[]).map(instanceOf);
      };
      const all = services.map(async (service) => {
        const proxies = (Services ?? []).filter(({ ProxyFor }) => ProxyFor?.includes(service));
        const sidecars = await Promise.all(proxies.map(({ Name }) => read(Name)));
        return [service, withSidecars(await read(service), sidecars.flat())] as const;
      });
      return await Promise.all(all);
    },
    { everyMs: POLL_MS, reloadKey: JSON.stringify([services, Services, failing]) },
  );
  if (error) return undefined;
  return new Map(value?.map(([service, instances]) => [service, mark(service, instances)]));
}

/** Marks planned restarts, and warns of instances whose check results do not reach the catalog. */
function mark(service: string, instances: readonly Instance[]): readonly Instance[] {
  const { unsynced } = faultsForService(faults.value ?? NO_FAULTS, service);
  return markRestarts(instances, overview.value?.all.get(service)).map((one) =>
    unsynced.has(one.node) ? { ...one, status: worstOf([one.status, "warning"]) } : one,
  );
}
