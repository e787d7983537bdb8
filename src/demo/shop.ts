/** Runs the instances of the demo's shop as HTTP servers, registers them, and places orders. */
import { createServer, type ServerResponse } from "node:http";
import { platformRuntime } from "../embed/index.ts";
import { messageOf } from "../errors/index.ts";
import { DisposableScope, hostPort, pause, type IpAddress } from "../platform/index.ts";
import type { DemoCluster } from "./demo-cluster.ts";
import { LOOPBACK, waitUntil, type DemoContext } from "./demo-context.ts";
import { shopPage } from "./shop-page.ts";
import { DISCOUNT_KEY, readResponse, SHOP_SERVICES, type Order } from "./shop-services.ts";

const INSTANCES = {
  "products-1": { service: "products", node: "client-1" },
  "products-2": { service: "products", node: "client-2" },
  "payments-1": { service: "payments", node: "client-1" },
  "payments-2": { service: "payments", node: "client-2" },
  "payments-dc2": { service: "payments", node: "server-4" },
  "checkout-1": { service: "checkout", node: "client-1" },
  "checkout-2": { service: "checkout", node: "client-2" },
  "storefront-1": { service: "storefront", node: "client-1" },
} as const;
export type InstanceId = keyof typeof INSTANCES;

const ORDER_INTERVAL_MS = 500;

export class Shop implements AsyncDisposable {
  /** The URL of the storefront. A browser gets a page, and any other request places an order. */
  url = "";
  /** The results of all calls of `order`. */
  readonly orders = { servedCount: 0, failedCount: 0, last: undefined as Order | undefined };
  readonly #context: DemoContext;
  readonly #cluster: DemoCluster;
  /** The secrets of the tokens, by the name of their service. */
  readonly #tokens = new Map<string, string>();
  readonly #running = new Map<InstanceId, DisposableScope>();

  constructor(context: DemoContext, cluster: DemoCluster) {
    this.#context = context;
    this.#cluster = cluster;
  }

  /** Resolves when all instances are healthy. From then on, it places two orders a second. */
  async start(): Promise<void> {
    await this.#configure();

    const ids = Object.keys(INSTANCES) as InstanceId[];
    for (const id of ids) await this.startInstance(id);
    for (const id of ids) await this.waitForCheck(id, "passing");

    await this.order();
    void this.#keepOrdering();
  }

  isRunning(id: InstanceId): boolean {
    return this.#running.has(id);
  }

  /**
   * Starts an instance on a free port, and registers it with its agent.
   *
   * @returns the port
   */
  async startInstance(id: InstanceId): Promise<number> {
    const { platform, signal, host, ports } = this.#context;
    const { service, node } = INSTANCES[id];
    const client = this.#cluster.connect(node, this.#tokens.get(service));
    const scope = new DisposableScope();
    this.#running.set(id, scope);

    // The token is new, so a server may not have it yet.
    await waitUntil(this.#context, `${node} knows the token of ${id}`, () =>
      client.acl.token.self(),
    );
    const compute = await SHOP_SERVICES[service]({ platform, signal, scope, id, client });
    const server = createServer(({ url, headers }, response) => {
      const wantsPage = service === "storefront" && headers.accept?.includes("text/html");
      if (url === "/health") response.end("ok");
      else if (url !== "/") response.writeHead(404).end();
      else if (wantsPage) send(response, 200, "text/html", shopPage(this.#cluster.uiUrl));
      else void respond(response, compute());
    });

    const local =
      service === "storefront" ? { host, port: ports.shop } : { host: LOOPBACK, port: 0 };
    const listener = await platform.network.listen(local, (stream) =>
      server.emit("connection", stream),
    );
    const { port } = scope.use(listener).address as IpAddress;
    const Address = ["0.0.0.0", "::"].includes(local.host) ? LOOPBACK : local.host;
    const url = `http://${hostPort({ host: Address, port })}/`;
    if (service === "storefront") this.url = url;

    const Check = { Name: "HTTP check", HTTP: `${url}health`, Interval: "1s" };
    await client.agent.register({ ID: id, Name: service, Address, Port: port, Check });
    return port;
  }

  /** Closes the port of an instance. It stays registered, so only its health check can tell. */
  async crashInstance(id: InstanceId): Promise<void> {
    await this.#running.get(id)?.[Symbol.asyncDispose]();
    this.#running.delete(id);
  }

  /** Waits until the catalog has this status for the health check of an instance. */
  async waitForCheck(id: InstanceId, status: "passing" | "critical"): Promise<void> {
    const { node } = INSTANCES[id];
    const { health } = this.#cluster.connect(node);
    // A lookup of the service would appear in the graph of usage, and that of its node does not.
    await waitUntil(this.#context, `the check of ${id} is ${status}`, async () =>
      (await health.node(node)).some((check) => check.ServiceID === id && check.Status === status),
    );
  }

  /**
   * Places an order at the storefront.
   *
   * @returns undefined if the order has failed
   */
  async order(): Promise<Order | undefined> {
    const { platform, log } = this.#context;
    const order = await platformRuntime(platform)
      .fetch(this.url, {})
      .then(readResponse<Order>)
      .catch((error: unknown) => {
        log(`An order has failed: ${messageOf(error)}`);
        return undefined;
      });
    this.orders[order === undefined ? "failedCount" : "servedCount"] += 1;
    return (this.orders.last = order);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const id of this.#running.keys()) await this.crashInstance(id);
  }

  async #configure(): Promise<void> {
    const { acl, kv, query } = this.#cluster.connect("client-1");
    for (const ServiceName of Object.keys(SHOP_SERVICES)) {
      const token = { Description: ServiceName, ServiceIdentities: [{ ServiceName }] };
      this.#tokens.set(ServiceName, (await acl.token.create(token)).SecretID);
    }

    await kv.put(DISCOUNT_KEY, "10");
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

async function respond(response: ServerResponse, result: Promise<unknown>): Promise<void> {
  try {
    send(response, 200, "application/json", `${JSON.stringify(await result, null, 2)}\n`);
  } catch (error) {
    send(response, 503, "text/plain", `${messageOf(error)}\n`);
  }
}

function send(response: ServerResponse, status: number, type: string, body: string): void {
  const headers = { "Content-Type": `${type}; charset=utf-8`, "Cache-Control": "no-store" };
  response.writeHead(status, headers).end(body);
}
