/** Deploys the demo's shop with the commands that a user would run, and places orders. */
import { platformRuntime } from "../embed/index.ts";
import { messageOf } from "../errors/index.ts";
import { pause } from "../platform/index.ts";
import type { Order } from "./app/shop-app.ts";
import type { DemoCluster } from "./demo-cluster.ts";
import { waitUntil, type DemoContext } from "./demo-context.ts";
import {
  configFlagsOf,
  createUnits,
  CURRENCY_KEY,
  DELAY_KEY,
  DISCOUNT_KEY,
  INSTANCES,
  SERVICES,
  tokenFileOf,
  type InstanceId,
} from "./shop-units.ts";
import { Supervisor } from "./supervisor.ts";

const ORDER_INTERVAL_MS = 500;

export class Shop implements AsyncDisposable {
  /** The URL of the storefront. A browser gets a page, and any other request places an order. */
  url = "";
  /** The results of all calls of `order`. */
  readonly orders = { servedCount: 0, failedCount: 0, last: undefined as Order | undefined };
  readonly #context: DemoContext;
  readonly #cluster: DemoCluster;
  readonly #supervisors = new Map<InstanceId, Supervisor>();

  constructor(context: DemoContext, cluster: DemoCluster) {
    this.#context = context;
    this.#cluster = cluster;
  }

  /** Resolves when all instances are healthy. From then on, it places two orders a second. */
  async start(): Promise<void> {
    await this.#createTokens();
    await this.#configure();

    for (const unit of await createUnits(this.#context, this.#cluster)) {
      if (unit.id === "storefront-1") this.url = unit.url;
      this.#supervisors.set(unit.id, new Supervisor(this.#context, unit));
      this.instance(unit.id).start();
    }
    for (const id of this.#supervisors.keys()) await this.waitForHealth(id, "passing");

    await this.order();
    void this.#keepOrdering();
  }

  instance(id: InstanceId): Supervisor {
    const supervisor = this.#supervisors.get(id);
    if (supervisor === undefined) throw new Error(`Instance ${id} has not started`);
    return supervisor;
  }

  /**
   * Waits until the catalog has this status for an instance.
   *
   * @returns the output of the check that fails, or "" if the instance is passing
   */
  waitForHealth(id: InstanceId, status: "passing" | "critical"): Promise<string> {
    const { node } = INSTANCES[id];
    const { health } = this.#cluster.connect(node);
    return waitUntil(this.#context, `${id} is ${status}`, async () => {
      const checks = (await health.node(node)).filter(({ ServiceID }) => ServiceID === id);
      const failing = checks.find(({ Status }) => Status !== "passing");
      if (status === "critical") return failing?.Output;
      return checks.length > 0 && failing === undefined && "";
    });
  }

  /**
   * Places an order at the storefront.
   *
   * @returns undefined if the order has failed
   */
  async order(): Promise<Order | undefined> {
    const { platform, log } = this.#context;
    let order: Order | undefined;
    try {
      const response = await platformRuntime(platform).fetch(this.url, {});
      if (!response.ok) throw new Error((await response.text()).trim());
      order = (await response.json()) as Order;
    } catch (error) {
      log(`An order failed: ${messageOf(error)}`);
    }
    this.orders[order === undefined ? "failedCount" : "servedCount"] += 1;
    return (this.orders.last = order);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#supervisors.values()].map((one) => one[Symbol.asyncDispose]()));
  }

  async #createTokens(): Promise<void> {
    const { signal, log, runCommand } = this.#context;
    const cluster = this.#cluster;
    for (const service of Object.keys(SERVICES) as (keyof typeof SERVICES)[]) {
      const args = [
        ...configFlagsOf(service),
        `-http-addr=${cluster.agent("client-1").httpAddress}`,
        `-directory=${cluster.directory}`,
        `-output=${tokenFileOf(cluster, service)}`,
        service,
      ];
      await runCommand("secure add-service", args, { signal, log });
    }
  }

  async #configure(): Promise<void> {
    const { kv, query } = this.#cluster.connect("client-1");
    await kv.put(DISCOUNT_KEY, "10");
    await kv.put(CURRENCY_KEY, "USD");
    for (const dc of ["dc1", "dc2"]) await kv.put(DELAY_KEY, "5", { dc });

    const Service = { Service: "payments", Failover: { Datacenters: ["dc2"] } };
    await query.create({ Name: "payments", Service });
  }

  async #keepOrdering(): Promise<void> {
    const { platform, signal } = this.#context;
    while (!signal.aborted) {
      await this.order();
      await pause(platform.clock, ORDER_INTERVAL_MS, signal);
    }
  }
}
