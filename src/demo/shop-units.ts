/** The instances of the demo's shop, each as the `rollcall run` command that a user would write. */
import { join } from "node:path";
import { DisposableScope, hostPort, type IpAddress } from "../platform/index.ts";
import type { DemoCluster } from "./demo-cluster.ts";
import { LOOPBACK, type DemoContext } from "./demo-context.ts";
import type { Unit } from "./supervisor.ts";

/** The key with the discount, in percent. */
export const DISCOUNT_KEY = "shop/discount";
export const CURRENCY_KEY = "config/checkout/currency";
export const DELAY_KEY = "config/payments/delay-ms";

/**
 * The key prefixes of each service's settings, and the upstreams that it calls. An upstream is
 * listed under the variable in which the app expects its URL.
 */
export const SERVICES = {
  storefront: { prefixes: [], upstreams: { CHECKOUT_URL: "checkout" } },
  checkout: {
    prefixes: ["shop/", "config/checkout/"],
    // Only a prepared query can fail over to another datacenter.
    upstreams: { PRODUCTS_URL: "products", PAYMENTS_URL: "payments.query.consul" },
  },
  products: { prefixes: [], upstreams: {} },
  payments: { prefixes: ["config/payments/"], upstreams: {} },
} as const;

export const INSTANCES = {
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

/** These are shorter than the defaults, so that a rollout takes only a few seconds. */
const TIMING_FLAGS = ["-drain=300ms", "-settle=2s", "-stop-timeout=5s"];

export const tokenFileOf = ({ directory }: DemoCluster, service: string): string =>
  join(directory, `${service}.token`);

export const configFlagsOf = (service: keyof typeof SERVICES): readonly string[] =>
  SERVICES[service].prefixes.map((prefix) => `-config=${prefix}`);

/** Returns a unit for each instance, with free ports, and the URL at which its app will listen. */
export async function createUnits(
  context: DemoContext,
  cluster: DemoCluster,
): Promise<readonly (Unit & Readonly<{ id: InstanceId; url: string }>)[]> {
  // Each port stays open until all are chosen, so that none is chosen twice.
  await using listeners = new DisposableScope();
  const reservePort = async (host = LOOPBACK, port = 0): Promise<number> => {
    const opening = context.platform.network.listen({ host, port }, (stream) => stream.destroy());
    return (listeners.use(await opening).address as IpAddress).port;
  };

  const units = [];
  for (const id of Object.keys(INSTANCES) as InstanceId[]) {
    const { service, node } = INSTANCES[id];
    const isPublic = service === "storefront";
    const host = isPublic ? context.host : LOOPBACK;
    const port = await reservePort(host, isPublic ? context.ports.shop : 0);
    const address = ["0.0.0.0", "::"].includes(host) ? LOOPBACK : host;

    const env: Record<string, string> = { INSTANCE: id, HOST: host, PORT: `${port}` };
    if (isPublic) env["ADMIN_URL"] = cluster.uiUrl;
    const upstreamFlags: string[] = [];
    for (const [variable, name] of Object.entries(SERVICES[service].upstreams)) {
      const localPort = await reservePort();
      upstreamFlags.push(`-upstream=${name}:${localPort}`);
      env[variable] = `http://${LOOPBACK}:${localPort}/`;
    }

    const args = [
      `-name=${service}`,
      `-id=${id}`,
      `-address=${address}`,
      `-port=${port}`,
      "-check=/health",
      ...configFlagsOf(service),
      ...upstreamFlags,
      ...TIMING_FLAGS,
      `-http-addr=${cluster.agent(node).httpAddress}`,
      `-token-file=${tokenFileOf(cluster, service)}`,
      `-state-dir=${join(cluster.directory, id)}`,
      "--",
      ...context.appCommand,
      service,
    ];
    units.push({ id, args, env, url: `http://${hostPort({ host: address, port })}/` });
  }
  return units;
}
