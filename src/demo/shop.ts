/** Runs the instances of the demo's shop as HTTP servers, registers them, and places orders. */
import { createServer, type ServerResponse } from "node:http";
import { platformRuntime } from "../embed/index.ts";
import { messageOf } from "../errors/index.ts";
import { DisposableScope, hostPort, pause, type IpAddress } from "../platform/index.ts";
import type { DemoCluster } from "./demo-cluster.ts";
import { LOOPBACK, waitUntil, type DemoContext } from "./demo-context.ts";
import { shopPage } from "./shop-page.ts";
import {
  CURRENCY,
  DISCOUNT_KEY,
  keyOf,
  PAYMENT_DELAY,
  readResponse,
  SHOP_SERVICES,
  type Order,
} from "./shop-services.ts";
import { WrappedApp } from "./wrapped-app.ts";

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

/** The services that run as under `rollcall run`. The others register themselves. */
const SETTINGS = new Map([
  ["checkout", CURRENCY],
  ["payments", PAYMENT_DELAY],
]);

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
  readonly #scopes = new Map<InstanceId, DisposableScope>();
  readonly #wrapped = new Map<InstanceId, WrappedApp>();
  readonly #crashed = new Set<InstanceId>();

  constructor(context: DemoContext, cluster: DemoCluster) {
    this.#context = context;
    this.#cluster = cluster;
  }

  /** Resolves when all instances are healthy. From then on, it places two orders a second. */
  async start(): Promise<void> {
    await this.#configure();

    const ids = Object.keys(INSTANCES) as InstanceId[];
    for (const id of ids) await this.#startInstance(id);
    for (const id of ids) await this.waitForCheck(id, "passing");

    await this.order();
    void this.#keepOrdering();
  }

  isRunning(id: InstanceId): boolean {
    return !this.#crashed.has(id);
  }

  /** Closes the port of an instance. It stays registered, so only its health check can tell. */
  async crashInstance(id: InstanceId): Promise<void> {
    const wrapped = this.#wrapped.get(id);
    await (wrapped ? wrapped.setCrashed(true) : this.#scopes.get(id)?.[Symbol.asyncDispose]());
    this.#crashed.add(id);
  }

  /** Restarts a crashed instance. One that registers itself gets another port. */
  async restartInstance(id: InstanceId): Promise<void> {
    const wrapped = this.#wrapped.get(id);
    await (wrapped ? wrapped.setCrashed(false) : this.#startInstance(id));
    this.#crashed.delete(id);
  }

  /** Waits until the catalog has this status for the health check of an instance. */
  async waitForCheck(id: InstanceId, status: "passing" | "critical"): Promise<void> {
    const { node } = INSTANCES[id];
    const { health } = this.#cluster.connect(node);
    await waitUntil(this.#context, `the check for ${id} is ${status}`, async () =>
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
        log(`An order failed: ${messageOf(error)}`);
        return undefined;
      });
    this.orders[order === undefined ? "failedCount" : "servedCount"] += 1;
    return (this.orders.last = order);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#scopes.values()].map((scope) => scope[Symbol.asyncDispose]()));
  }

  async #configure(): Promise<void> {
    const { acl, kv, query } = this.#cluster.connect("client-1");
    for (const ServiceName of Object.keys(SHOP_SERVICES)) {
      const token = { Description: ServiceName, ServiceIdentities: [{ ServiceName }] };
      this.#tokens.set(ServiceName, (await acl.token.create(token)).SecretID);
    }

    await kv.put(DISCOUNT_KEY, "10");
    for (const setting of SETTINGS.values()) await kv.put(keyOf(setting), setting.initial);
    await kv.put(keyOf(PAYMENT_DELAY), PAYMENT_DELAY.initial, { dc: "dc2" });

    const Service = { Service: "payments", Failover: { Datacenters: ["dc2"] } };
    await query.create({ Name: "payments", Service });
  }

  /** Starts an instance on a free port, and registers it with its agent. */
  async #startInstance(id: InstanceId): Promise<void> {
    const { platform, signal, host, ports } = this.#context;
    const { service, node } = INSTANCES[id];
    const token = this.#tokens.get(service) ?? "";
    const client = this.#cluster.connect(node, token);
    const scope = new DisposableScope();
    this.#scopes.set(id, scope);

    // The token is new, so a server may not have it yet.
    await waitUntil(this.#context, `${node} has the token for ${id}`, () =>
      client.acl.token.self(),
    );
    const compute = await SHOP_SERVICES[service]({ platform, signal, scope, id, client });

    const setting = SETTINGS.get(service);
    if (setting !== undefined) {
      const port = await findFreePort(this.#context);
      const agentUrl = this.#cluster.agent(node).httpAddress;
      const listen = (value: string) =>
        this.#listen(service, { host: LOOPBACK, port }, () => compute(value));
      const options = { id, service, port, agentUrl, token, setting, listen };
      this.#wrapped.set(id, scope.use(new WrappedApp(this.#context, options)));
      return;
    }

    const local =
      service === "storefront" ? { host, port: ports.shop } : { host: LOOPBACK, port: 0 };
    const listener = scope.use(await this.#listen(service, local, () => compute("")));
    const { port } = listener.address as IpAddress;
    const Address = ["0.0.0.0", "::"].includes(local.host) ? LOOPBACK : local.host;
    const url = `http://${hostPort({ host: Address, port })}/`;
    if (service === "storefront") this.url = url;

    const Check = { Name: "HTTP check", HTTP: `${url}health`, Interval: "1s" };
    await client.agent.register({ ID: id, Name: service, Address, Port: port, Check });
  }

  #listen(service: string, address: IpAddress, compute: () => Promise<unknown>) {
    const server = createServer(({ url, headers }, response) => {
      const wantsPage = service === "storefront" && headers.accept?.includes("text/html");
      if (url === "/health") response.end("ok");
      else if (url !== "/") response.writeHead(404).end();
      else if (wantsPage) send(response, 200, "text/html", shopPage(this.#cluster.uiUrl));
      else void respond(response, compute());
    });
    return this.#context.platform.network.listen(address, (stream) =>
      server.emit("connection", stream),
    );
  }

  async #keepOrdering(): Promise<void> {
    const { platform, signal } = this.#context;
    while (!signal.aborted) {
      await this.order();
      await pause(platform.clock, ORDER_INTERVAL_MS, signal);
    }
  }
}

async function findFreePort({ platform: { network } }: DemoContext): Promise<number> {
  await using listener = await network.listen({ host: LOOPBACK, port: 0 }, (stream) =>
    stream.destroy(),
  );
  return (listener.address as IpAddress).port;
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
