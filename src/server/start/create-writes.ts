/** The way of a command from a handler or a leader routine into the log. */
import type { Command } from "../../model/index.ts";
import type { Consensus } from "../consensus.ts";
import { valueOf, type EndpointContext } from "../endpoints/index.ts";
import type { LocalState, ServerSetup } from "./server-setup.ts";

export interface Writes {
  /** For the leader's own writes, which the storage quota never refuses. */
  readonly apply: Consensus["apply"];
  /** For the data of clients. */
  readonly applyWithinQuota: EndpointContext["apply"];
  /** @throws {RollcallError} the store's error */
  readonly applyOrThrow: (command: Command) => Promise<void>;
}

export function createWrites(
  { config, metrics }: ServerSetup,
  { invalidations, pendingOwners, quota }: LocalState,
  consensus: Consensus,
): Writes {
  const timed = invalidations.track(metrics.timeApply((command) => consensus.apply(command)));
  const apply = config.acl.enabled ? pendingOwners.track(timed) : timed;
  return {
    apply,
    applyWithinQuota: quota.enforce(apply),
    applyOrThrow: async (command) => void valueOf(await apply(command)),
  };
}
