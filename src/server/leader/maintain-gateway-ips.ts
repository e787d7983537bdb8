/** Updates the virtual IPs in the registrations of terminating gateways after their config entries have changed. */
import { messageOf } from "../../errors/index.ts";
import type { Command } from "../../model/index.ts";
import { every, runInPortions, type Clock, type Logger } from "../../platform/index.ts";
import { outdatedGatewayIps } from "../endpoints/index.ts";
import { indexRow, type Store } from "../state/index.ts";

const INTERVAL_MS = 1000;

export interface GatewayIpsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
  readonly datacenter: string;
  /** @throws {RollcallError} the store's error */
  readonly apply: (command: Command) => Promise<void>;
}

/** Runs until it is disposed. Also follows the catalog: the leader can compute a registration just before an entry changes. */
export function maintainGatewayIps(options: GatewayIpsOptions): Disposable {
  const { clock, logger, store, datacenter, apply } = options;
  let checkedIndex = 0;
  /** The gateways that had an entry at the last update. */
  let previous: readonly string[] = [];
  let isUpdating = false;
  const update = async (): Promise<void> => {
    const index = store.indexes.index(indexRow.configEntries, indexRow.services);
    if (isUpdating || index === checkedIndex) return;
    isUpdating = true;
    const entries = store.view().configEntries.list("terminating-gateway");
    const names = entries.map(({ Name }) => Name);
    try {
      const gateways = new Set([...previous, ...names]);
      await runInPortions(
        clock,
        outdatedGatewayIps(store, datacenter, gateways),
        (command) => command && apply(command),
      );
      previous = names;
      checkedIndex = index;
    } catch (error) {
      logger.warn("Cannot update the virtual IPs of terminating gateways", {
        error: messageOf(error),
      });
    }
    isUpdating = false;
  };
  return every(clock, INTERVAL_MS, () => void update());
}
