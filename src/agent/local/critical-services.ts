/**
 * Deregisters the services that stay critical for `deregister_critical_service_after`.
 *
 * Many apps fail their own health check while the cluster has no leader, and never register again.
 * So the time counts only while a leader answers, and starts again when one returns.
 */
import { dueForDeregistration, REAP_INTERVAL_MS, type ReapableCheck } from "../../checks/index.ts";
import { reasonOf } from "../../errors/index.ts";
import type { Instant } from "../../platform/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";
import { isForbidden } from "./refusals.ts";
import type { RegistrationContext } from "./registration-context.ts";

export interface CriticalServicesOptions extends RegistrationContext {
  readonly delegate: Delegate;
  /** Called for a service that must be deregistered, with its overdue check. */
  readonly onOverdue: (serviceId: string, checkId: string) => void;
}

export class CriticalServices implements Disposable {
  readonly #options: CriticalServicesOptions;
  #timer: Disposable;
  /** Since when a leader has answered: Infinity during an outage, -Infinity if none was seen. */
  #leaderSince = -Infinity;
  #isDisposed = false;

  constructor(options: CriticalServicesOptions) {
    this.#options = options;
    this.#timer = this.#schedule();
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#timer[Symbol.dispose]();
  }

  #schedule(): Disposable {
    return this.#options.platform.clock.after(REAP_INTERVAL_MS, () => void this.#reap());
  }

  async #reap(): Promise<void> {
    const { platform, onOverdue } = this.#options;
    this.#timer = this.#schedule();
    if (this.#criticalChecks().length === 0) {
      this.#leaderSince = -Infinity;
      return;
    }

    const hasLeader = await this.#hasLeader();
    const now = platform.clock.now();
    this.#leaderSince = hasLeader ? Math.min(this.#leaderSince, now) : Infinity;
    if (this.#isDisposed) return;
    for (const { serviceId, checkId } of dueForDeregistration(this.#criticalChecks(), now)) {
      onOverdue(serviceId, checkId);
    }
  }

  #criticalChecks(): readonly ReapableCheck[] {
    return [...this.#options.state.checks.values()].flatMap(
      ({ check, criticalSince, deregisterAfterMs }) =>
        criticalSince === undefined || deregisterAfterMs === 0
          ? []
          : {
              checkId: check.CheckID,
              serviceId: check.ServiceID,
              criticalSince: Math.max(criticalSince, this.#leaderSince) as Instant,
              deregisterAfterMs,
            },
    );
  }

  /** Returns whether a leader with a quorum answers a read. A refusal by ACLs is an answer too. */
  async #hasLeader(): Promise<boolean> {
    const { delegate, config, node } = this.#options;
    const query = {
      Consistency: "consistent",
      Token: config().tokens.agent,
      IsVisit: true,
    } as const;
    try {
      await delegate.call("Health.NodeChecks", { ...DEFAULT_QUERY, ...query, Node: node().name });
      return true;
    } catch (error) {
      return isForbidden(error) || reasonOf(error) === "token-unknown";
    }
  }
}
