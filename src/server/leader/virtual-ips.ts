/** Enables virtual IPs, and gives them to the instances that were registered before. */
import { runInPortions, forEachInSteps, type Steps } from "../../collections/index.ts";
import { messageOf } from "../../errors/index.ts";
import {
  SYSTEM_METADATA,
  virtualIpFor,
  type Command,
  type NodeService,
} from "../../model/index.ts";
import { every, type Logger, type Platform } from "../../platform/index.ts";
import { systemMetadataCommand, type ReadView, type Store } from "../state/index.ts";

const INTERVAL_MS = 5000;

interface VirtualIpOptions {
  readonly store: Store;
  /**
   * Commits a command through Raft.
   *
   * @throws {RollcallError} the store's error
   */
  readonly apply: (command: Command) => Promise<void>;
}

/** Sets the system metadata that enables virtual IPs. */
export async function enableVirtualIps({ store, apply }: VirtualIpOptions): Promise<void> {
  for (const key of [SYSTEM_METADATA.virtualIps, SYSTEM_METADATA.gatewayVirtualIps]) {
    if (store.view().systemMetadata(key) === undefined) {
      await apply(systemMetadataCommand(key, "true"));
    }
  }
}

/**
 * Assigns virtual IPs to the instances that lack one, because agents do not register an unchanged
 * instance again. Runs until it is disposed, or all instances have their addresses.
 */
export function maintainVirtualIps(
  options: VirtualIpOptions & Pick<Platform, "clock" | "scheduler"> & { readonly logger: Logger },
): Disposable {
  const { clock, scheduler, logger, store, apply } = options;
  let isRunning = false;
  const run = async (): Promise<void> => {
    if (isRunning) return;
    isRunning = true;
    try {
      const pause = () => scheduler.yield("bulk", "virtual IPs");
      for (const command of await runInPortions(missingAddresses(store.view()), pause)) {
        await apply(command);
      }
      timer[Symbol.dispose]();
    } catch (error) {
      logger.warn("Cannot assign virtual IPs to services", { error: messageOf(error) });
    }
    isRunning = false;
  };
  const timer = every(clock, INTERVAL_MS, () => void run());
  void run();
  return timer;
}

/**
 * Returns commands that register an instance again, unless it has changed meanwhile. The state
 * store then assigns its addresses.
 */
function* missingAddresses(view: ReadView): Steps<Command[]> {
  const gateways = view.configEntries.list("terminating-gateway");
  const servedBy = ({ Kind, Service, Proxy }: NodeService): readonly string[] => {
    if (Kind === "connect-proxy") return [Proxy.DestinationServiceName];
    if (Kind !== "terminating-gateway") return [Service];
    const linked = view.configEntries.find("terminating-gateway", Service)?.Services ?? [];
    return linked.map(({ Name }) => Name);
  };
  const instances = [
    ...view.allMeshInstances(),
    ...gateways.flatMap(({ Name }) => view.instances(Name)),
  ];
  const commands: Command[] = [];
  yield* forEachInSteps(instances, ({ Node, Service }) => {
    const isOutdated = (name: string): boolean =>
      virtualIpFor(name, Service) !== (view.virtualIp(name)?.address ?? "");
    if (!servedBy(Service).some(isOutdated)) return;
    const op = { Verb: "cas", Node, Service };
    const Ops = [{ KV: null, Node: null, Service: op, Check: null }];
    commands.push({ type: "Txn", body: { Datacenter: "", Ops } });
  });
  return commands;
}
