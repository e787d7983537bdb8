/**
 * Single instances of the catalog in this server's state store, for the proxies that no agent
 * serves.
 */
import {
  mergeServiceConfig,
  resolveServiceConfig,
  serviceConfigRequest,
} from "../../mesh/proxy-config/index.ts";
import { isProxyKind, type NodeService } from "../../model/index.ts";
import type { Job, Scheduler } from "../../platform/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { CachedResult, Store } from "../state/index.ts";

/**
 * An instance in two forms: as it was `registered`, and as the `service` that also has the settings
 * of config entries if it is a proxy.
 */
type Instance = Readonly<Record<"service" | "registered", NodeService>>;
type Found = CachedResult<{ readonly instance: Instance | undefined }>;

/** Finds and watches single service instances in the catalog. The caller must check permissions. */
export interface CatalogInstances {
  /** Returns an instance; a proxy with the settings of config entries. */
  readonly find: (node: string, id: string) => NodeService | undefined;
  /**
   * Calls the listener with the instance at once, and whenever it may have changed, but only while
   * the store has the state.
   */
  readonly watch: (
    node: string,
    id: string,
    listener: (instance: Instance | undefined) => void,
  ) => Disposable;
}

export function catalogInstances(
  store: Store,
  consensus: Pick<Consensus, "condition" | "onCondition">,
  scheduler: Scheduler,
): CatalogInstances {
  const read = (node: string, id: string): Found =>
    store.read(JSON.stringify(["instance", node, id]), (view) => {
      const service = view.service(node, id)?.Service;
      if (service === undefined || !isProxyKind(service.Kind)) {
        return { instance: service && { service, registered: service } };
      }
      const settings = resolveServiceConfig(view.configEntries.find, serviceConfigRequest(service));
      return { instance: { service: mergeServiceConfig(service, settings), registered: service } };
    });

  return {
    find: (node, id) => read(node, id).value.instance?.service,
    watch: (node, id, listener) => {
      let found: Found | undefined;
      const run = (): void => {
        found?.removeWaiter(waiter);
        if (!consensus.condition.hasState) return;
        found = read(node, id);
        found.addWaiter(waiter);
        listener(found.value.instance);
      };

      // One config entry can change thousands of proxies, so each is updated in a job of its own.
      const job: Job = { priority: "bulk", client: "proxies", run };
      const waiter = { wake: () => scheduler.add(job) };
      const subscription = consensus.onCondition(waiter.wake);
      run();
      return {
        [Symbol.dispose]: () => {
          subscription[Symbol.dispose]();
          found?.removeWaiter(waiter);
          scheduler.delete(job);
        },
      };
    },
  };
}
