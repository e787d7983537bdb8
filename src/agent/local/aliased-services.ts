/**
 * The services of this agent that alias checks watch.
 *
 * Thousands of aliases can watch a service with thousands of checks, and can belong to this service
 * themselves. They therefore share the selection of the checks that decide, and are notified once
 * after many changes.
 */
import { decisiveChecks } from "../../checks/index.ts";
import type { HealthCheck } from "../../model/index.ts";
import type { Clock } from "../../platform/index.ts";
import type { LocalState } from "./local-state.ts";

interface AliasedService {
  readonly listeners: Set<() => void>;
  readonly subscriptions: readonly Disposable[];
  /** The cached checks that decide the service's status. Undefined until an alias reads them. */
  checks: readonly HealthCheck[] | undefined;
  /**
   * The timer that notifies the alias checks of a change. Undefined if no notification is pending.
   */
  timer: Disposable | undefined;
}

export class AliasedServices {
  readonly #state: LocalState;
  readonly #clock: Clock;
  readonly #services = new Map<string, AliasedService>();
  /** The decisive checks of the node; undefined after a change. */
  #nodeChecks: readonly HealthCheck[] | undefined;

  constructor(state: LocalState, clock: Clock) {
    this.#state = state;
    this.#clock = clock;
    state.onCheckChange("", () => (this.#nodeChecks = undefined));
  }

  /**
   * Returns the checks that decide the status of the service's aliases, as of the last
   * notification.
   */
  decisiveChecks(serviceId: string): readonly HealthCheck[] {
    const service = this.#services.get(serviceId);
    if (service?.checks !== undefined) return service.checks;
    const checksOf = (id: string): readonly HealthCheck[] =>
      this.#state.checksOfService(id).map(({ check }) => check);
    this.#nodeChecks ??= decisiveChecks(checksOf(""));
    const checks = decisiveChecks([...this.#nodeChecks, ...checksOf(serviceId)]);
    if (service !== undefined) service.checks = checks;
    return checks;
  }

  /**
   * Calls `listener` after changes of this service, its checks, or the checks of the node, until
   * disposed.
   */
  onChange(serviceId: string, listener: () => void): Disposable {
    const service = this.#services.get(serviceId) ?? this.#watch(serviceId);
    service.listeners.add(listener);
    return {
      [Symbol.dispose]: () => {
        service.listeners.delete(listener);
        if (service.listeners.size > 0 || this.#services.get(serviceId) !== service) return;
        this.#services.delete(serviceId);
        for (const one of service.subscriptions) one[Symbol.dispose]();
        service.timer?.[Symbol.dispose]();
      },
    };
  }

  #watch(serviceId: string): AliasedService {
    const notify = (): void => {
      service.timer = undefined;
      service.checks = undefined;
      for (const listener of service.listeners) listener();
    };
    const changed = (): void => void (service.timer ??= this.#clock.after(0, notify));
    const subscriptions = [
      this.#state.onChange(serviceId, changed),
      this.#state.onCheckChange(serviceId, changed),
      this.#state.onCheckChange("", changed),
    ];
    const service: AliasedService = {
      listeners: new Set(),
      subscriptions,
      checks: undefined,
      timer: undefined,
    };
    this.#services.set(serviceId, service);
    return service;
  }
}
