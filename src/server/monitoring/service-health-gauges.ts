/**
 * The gauge `health.instances`: the number of instances of each service in each status, which the
 * leader exports with `telemetry.service_health`.
 *
 * The numbers are those of the catalog's summary. A summary of 10,000 instances takes tens of
 * milliseconds, and a busy catalog changes all the time, so only the changed nodes are counted
 * again. That happens in the background, because a report of the gauges cannot wait.
 */
import { getOrCreate, runInPortions, type Steps } from "../../collections/index.ts";
import { CatalogSummarizer, type CatalogSummary, type NodeInfo } from "../../model/index.ts";
import type { Gauge, Labels, Platform } from "../../platform/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { foldCase, nodeInfo, type Store, type StoreObserver } from "../state/index.ts";

/** The time for which changes are collected before they are counted. */
const DELAY_MS = 2000;
const STATUSES = ["passing", "warning", "critical", "maintenance"] as const;

type Status = (typeof STATUSES)[number];
type CountsOfService = Readonly<Record<Status, number> & { service: string }>;

interface Series {
  readonly status: Status;
  /** The same list in each report, so that its text for Prometheus is formatted only once. */
  readonly labels: Labels;
  value: number;
}

interface ServiceHealthOptions {
  readonly platform: Pick<Platform, "clock" | "scheduler">;
  readonly store: Store;
  readonly consensus: Pick<Consensus, "isLeader" | "subscribe">;
}

export class ServiceHealthGauges implements Disposable {
  readonly #options: ServiceHealthOptions;
  readonly #subscription: Disposable;
  /** Undefined while this server does not lead. */
  #counter: InstanceCounter | undefined;

  constructor(options: ServiceHealthOptions) {
    this.#options = options;
    this.#subscription = options.consensus.subscribe(() => this.#followLeadership());
    this.#followLeadership();
  }

  /** Returns no gauges on a follower, or before a new leader has counted all nodes. */
  read(): readonly Gauge[] {
    return this.#counter?.gauges ?? [];
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.#counter?.[Symbol.dispose]();
  }

  #followLeadership(): void {
    if (this.#options.consensus.isLeader) {
      this.#counter ??= new InstanceCounter(this.#options);
    } else {
      this.#counter?.[Symbol.dispose]();
      this.#counter = undefined;
    }
  }
}

class InstanceCounter implements StoreObserver, Disposable {
  readonly #options: ServiceHealthOptions;
  readonly #observation: Disposable;
  /** The counts that each node has added to `#totals`, by its name after `foldCase`. */
  readonly #byNode = new Map<string, readonly CountsOfService[]>();
  /** The series of each service, by its name. */
  readonly #totals = new Map<string, readonly Series[]>();
  #changedNodes = new Set<string>();
  /** The timer of the next count. It stays set while that count runs. */
  #timer: Disposable | undefined;
  #isDisposed = false;
  /** Whether `#totals` has had all nodes. A part of them could show a healthy service as down. */
  #isComplete = false;

  constructor(options: ServiceHealthOptions) {
    this.#options = options;
    this.#observation = options.store.observe(this);
    this.restored();
  }

  get gauges(): readonly Gauge[] {
    if (!this.#isComplete) return [];
    return [...this.#totals.values()].flatMap((series) =>
      series.map(({ value, labels }) => ({ name: "health.instances", value, labels })),
    );
  }

  applied: NonNullable<StoreObserver["applied"]> = ({ services, checks }, _index, changes) => {
    for (const { table, previous, next } of changes) {
      if (table !== services && table !== checks) continue;
      this.#changedNodes.add(foldCase(((next ?? previous) as { readonly Node: string }).Node));
    }
    if (this.#changedNodes.size > 0) this.#countAfter(DELAY_MS);
    return false;
  };

  restored(): void {
    for (const node of this.#byNode.keys()) this.#changedNodes.add(node);
    for (const { Node } of this.#options.store.view().nodes()) {
      this.#changedNodes.add(foldCase(Node));
    }
    this.#countAfter(0);
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#observation[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
  }

  #countAfter(delayMs: number): void {
    this.#timer ??= this.#options.platform.clock.after(delayMs, () => void this.#countChanged());
  }

  async #countChanged(): Promise<void> {
    const nodes = this.#changedNodes;
    this.#changedNodes = new Set();
    const pause = () => this.#options.platform.scheduler.yield("bulk", "summaries");
    for (const node of nodes) {
      await runInPortions(this.#count(node), pause);
      await pause();
      if (this.#isDisposed) return;
    }

    this.#isComplete = true;
    this.#timer = undefined;
    if (this.#changedNodes.size > 0) this.#countAfter(DELAY_MS);
  }

  *#count(node: string): Steps {
    const info = nodeInfo(this.#options.store.view(), node);
    const current = info === undefined ? [] : yield* countInstances(info);

    for (const counts of current) this.#add(counts, 1);
    for (const counts of this.#byNode.get(node) ?? []) this.#add(counts, -1);
    if (current.length === 0) this.#byNode.delete(node);
    else this.#byNode.set(node, current);
  }

  #add(counts: CountsOfService, sign: 1 | -1): void {
    const { service } = counts;
    const series = getOrCreate(this.#totals, service, () =>
      STATUSES.map((status): Series => ({
        status,
        value: 0,
        labels: [
          ["service", service],
          ["status", status],
        ],
      })),
    );
    for (const one of series) one.value += sign * counts[one.status];
    if (series.every(({ value }) => value === 0)) this.#totals.delete(service);
  }
}

/** Returns the counts of each service on a node. */
function* countInstances(node: NodeInfo): Steps<readonly CountsOfService[]> {
  const summary = new CatalogSummarizer();
  yield* summary.addInSteps(node);
  const states = summary.result(() => null).Services ?? [];
  const inMaintenance = new Set(
    states.filter((state) => state.Maintenance === totalOf(state)).map(({ Name }) => Name),
  );
  return states.map((state) => {
    const { Name: service, ProxyFor, Passing, Unchecked, Warning, Critical, Maintenance } = state;
    const counts = { passing: Passing + Unchecked, warning: Warning, critical: Critical };
    // The sidecar proxy of a service in maintenance mode may be stopped. Its failed check would
    // raise an alert under the name of the proxy, so the proxy shares the maintenance mode.
    return ProxyFor?.length && ProxyFor.every((name) => inMaintenance.has(name))
      ? { service, passing: 0, warning: 0, critical: 0, maintenance: totalOf(state) }
      : { service, ...counts, maintenance: Maintenance };
  });
}

type ServiceState = NonNullable<CatalogSummary["Services"]>[number];

const totalOf = ({ Passing, Unchecked, Warning, Critical, Maintenance }: ServiceState): number =>
  Passing + Unchecked + Warning + Critical + Maintenance;
