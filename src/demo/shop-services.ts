/**
 * The four programs of the demo's shop. None knows the address of another one: each asks its agent.
 *
 *     storefront ──> checkout ──> payments (in dc1, or else in dc2)
 *                        └──────> products
 */
import type { Client } from "@rollcall/client";
import { platformRuntime } from "../embed/index.ts";
import { hostPort, pause } from "../platform/index.ts";
import { waitUntil, type DemoContext } from "./demo-context.ts";

/** The key with the discount, in percent. */
export const DISCOUNT_KEY = "shop/discount";
/**
 * For how long a failed call is repeated. A health check notices a failed instance much earlier.
 */
const RETRY_MS = 10_000;

/** A key that an app reads only at its start, so a change needs a rollout. */
export interface ShopSetting {
  readonly prefix: string;
  readonly name: string;
  readonly initial: string;
  /** Matches the values with which the app can start. `rule` describes them. */
  readonly pattern: RegExp;
  readonly rule: string;
}

export const CURRENCY: ShopSetting = {
  prefix: "config/checkout/",
  name: "currency",
  initial: "USD",
  pattern: /^(USD|EUR)$/,
  rule: "USD or EUR",
};

export const PAYMENT_DELAY: ShopSetting = {
  prefix: "config/payments/",
  name: "delay-ms",
  initial: "5",
  pattern: /^\d{1,3}$/,
  rule: "from 0 to 999",
};

export const keyOf = ({ prefix, name }: ShopSetting): string => prefix + name;

/** The response of the storefront. The last three fields name the instances that took part. */
export interface Order {
  readonly item: string;
  readonly discount: string;
  readonly total: string;
  readonly checkout: string;
  readonly products: string;
  readonly payments: string;
}
type Product = Readonly<{ item: string; price: number; instance: string }>;

interface InstanceContext extends Pick<DemoContext, "platform" | "scope" | "signal"> {
  readonly id: string;
  /** A client of the instance's own agent, with the token of its service. */
  readonly client: Client;
}

/** Starts an app, and returns the function that computes a response from its setting's value. */
type Program = (context: InstanceContext) => Promise<(value: string) => Promise<unknown>>;

export const SHOP_SERVICES = {
  async storefront(context) {
    const fetchService = context.scope.use(context.client.serviceFetch());
    return () => call<Order>(context, "checkout", () => fetchService("http://checkout/"));
  },

  async checkout(context) {
    const { id, client, scope } = context;
    const fetchService = scope.use(client.serviceFetch());
    const discount = scope.use(await client.liveConfig("shop/", DISCOUNT_SCHEMA));

    return async (currency): Promise<Order> => {
      const product = await call<Product>(context, "products", () =>
        fetchService("http://products/"),
      );
      const payments = await call<string>(context, "payments", () => fetchPayments(context));
      const price = product.price * (1 - discount.value / 100);
      return {
        item: product.item,
        discount: `${discount.value}%`,
        total: (currency === "EUR" ? "€" : "$") + price.toFixed(2),
        checkout: id,
        products: product.instance,
        payments,
      };
    };
  },

  async products({ id }) {
    return async (): Promise<Product> => ({ item: "teapot", price: 20, instance: id });
  },

  async payments({ id, platform, signal }) {
    return async (delayMs) => {
      await pause(platform.clock, Number(delayMs), signal);
      return id;
    };
  },
} satisfies Record<string, Program>;

/** Reads the discount from the keys below `shop/`. After an invalid value, the last one remains. */
const DISCOUNT_SCHEMA = {
  "~standard": {
    validate(keys: unknown) {
      const { discount = 0 } = keys as { discount?: unknown };
      return typeof discount === "number" && discount >= 0 && discount <= 100
        ? { value: discount }
        : { issues: [{ message: "the discount must be a number from 0 to 100" }] };
    },
  },
};

/** Finds an instance with the prepared query `payments`, because only a query can fail over. */
async function fetchPayments({ client, platform }: InstanceContext): Promise<Response> {
  // Any server answers a stale read, so the shop also works during an election.
  const result = await client.query.execute("payments", { consistency: "stale" });
  const instance = result?.Nodes?.[0]?.Service;
  if (!instance?.Port) throw new Error("no datacenter has a healthy instance");

  const address = hostPort({ host: instance.Address, port: instance.Port });
  return platformRuntime(platform).fetch(`http://${address}/`, {});
}

/**
 * Repeats a request until an instance responds.
 *
 * @throws {Error} if the response is an error
 */
async function call<T>(
  context: InstanceContext,
  service: string,
  send: () => Promise<Response>,
): Promise<T> {
  return readResponse(await waitUntil(context, `${service} responds`, send, RETRY_MS));
}

/**
 * Returns the JSON body of a response.
 *
 * @throws {Error} with the text of the response, if its status is an error
 */
export async function readResponse<T>(response: Response): Promise<T> {
  if (!response.ok) throw new Error((await response.text()).trim());
  return (await response.json()) as T;
}
