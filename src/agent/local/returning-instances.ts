/**
 * Keeps healthy instances of `rollcall run` in the catalog while their wrappers register them
 * again.
 *
 * An agent that restarts may have lost an instance whose app is running, and a wrapper can't
 * register before the servers have confirmed its token. The first sync would remove the instance,
 * and the next would add it as starting, so callers would lose a healthy app just when the servers
 * return. So the agent withholds these writes for a few seconds. It never withholds a failure.
 */
import {
  isProcessCheck,
  SERF_HEALTH,
  STARTING_OUTPUT,
  type HealthCheck,
} from "../../model/index.ts";
import type { Clock } from "../../platform/index.ts";
import type { LocalState } from "./local-state.ts";

/** A wrapper tries every second, and the first results of its probes take another one. */
const RETURN_MS = 5000;

export class ReturningInstances implements Disposable {
  readonly #state: LocalState;
  /** Whether the agent has had each instance since, by ID. Its absence is deliberate if so. */
  readonly #hasReturned = new Map<string, boolean>();
  readonly #timer: Disposable | undefined;

  /**
   * @param catalogChecks the checks of this node, as the agent's first read has found them
   * @param onEnd called when the withheld writes are due
   */
  constructor(
    { state, clock }: { readonly state: LocalState; readonly clock: Clock },
    catalogChecks: readonly HealthCheck[],
    onEnd: () => void,
  ) {
    this.#state = state;
    for (const id of healthyInstancesOf(catalogChecks)) {
      if (!state.removedServices.has(id)) this.#hasReturned.set(id, state.services.has(id));
    }
    if (this.#hasReturned.size === 0) return;

    this.#timer = clock.after(RETURN_MS, () => {
      this.#hasReturned.clear();
      onEnd();
    });
  }

  /** Whether the catalog keeps its version of a service and its checks for now. */
  isAwaited(serviceId: string): boolean {
    const hasReturned = this.#hasReturned.get(serviceId);
    if (hasReturned === undefined) return false;
    if (!this.#state.services.has(serviceId)) return !hasReturned;

    this.#hasReturned.set(serviceId, true);
    const checks = this.#state.checksOfService(serviceId).map(({ check }) => check);
    const critical = checks.filter(({ Status }) => Status === "critical");
    return critical.length > 0 && critical.every(lacksResult);
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }
}

/** Whether a check is critical only because nothing has reported the app's health to it. */
function lacksResult(check: HealthCheck): boolean {
  const { Output, Type } = check;
  if (!isProcessCheck(check)) return Output === "" && Type !== "maintenance";
  return Output === "" || Output === STARTING_OUTPUT || Output.startsWith("TTL expired");
}

/** Leaves out the instances that haven't reported since their node last failed. */
function healthyInstancesOf(checks: readonly HealthCheck[]): readonly string[] {
  const node = checks.find(({ CheckID }) => CheckID === SERF_HEALTH);
  if (node?.Status !== "passing") return [];

  const recoveryIndex = node.ModifyIndex === node.CreateIndex ? 0 : node.ModifyIndex;
  const idsOf = (select: (check: HealthCheck) => boolean) =>
    new Set(checks.filter(select).map(({ ServiceID }) => ServiceID));
  const current = idsOf(({ ModifyIndex }) => ModifyIndex > recoveryIndex);
  const failing = idsOf(({ Status }) => Status === "critical");
  return [...idsOf(isProcessCheck)].filter((id) => current.has(id) && !failing.has(id));
}
