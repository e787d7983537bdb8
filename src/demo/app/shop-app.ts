/**
 * The four services of the demo's shop. They stand for a user's apps, so they know nothing about
 * Rollcall: each reads its settings from environment variables, and calls the others at fixed URLs.
 *
 *     storefront ──> checkout ──> payments
 *                        └──────> products
 */
import { createServer, type Server, type ServerResponse } from "node:http";
import { shopPage } from "./shop-page.ts";

/** A call that reaches no instance is repeated for about ten seconds. */
const [ATTEMPTS_MAX, RETRY_DELAY_MS] = [100, 100];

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

/** The app's process. Tests replace it, to run the app in virtual time. */
export interface AppRuntime {
  /** The environment variables, such as `INSTANCE`, `CURRENCY` and `PRODUCTS_URL`. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Sends a request on a new connection. It rejects only if there is no complete response. */
  readonly get: (url: string) => Promise<Readonly<{ status: number; body: string }>>;
  readonly sleep: (durationMs: number) => Promise<void>;
}

/** Reads a service's settings, and returns the function that computes a response. */
type Service = (runtime: AppRuntime) => () => Promise<unknown>;

const SERVICES: Readonly<Record<string, Service>> = {
  storefront: (runtime) => () => call<Order>(runtime, "CHECKOUT_URL"),

  checkout(runtime) {
    const { CURRENCY = "USD", DISCOUNT = "0", INSTANCE = "" } = runtime.env;
    if (!/^(USD|EUR)$/.test(CURRENCY)) throw new Error("CURRENCY must be USD or EUR");
    if (!/^(\d\d?|100)$/.test(DISCOUNT)) throw new Error("DISCOUNT must be from 0 to 100");

    return async (): Promise<Order> => {
      const product = await call<Product>(runtime, "PRODUCTS_URL");
      const payments = await call<string>(runtime, "PAYMENTS_URL");
      const price = product.price * (1 - Number(DISCOUNT) / 100);
      return {
        item: product.item,
        discount: `${DISCOUNT}%`,
        total: (CURRENCY === "EUR" ? "€" : "$") + price.toFixed(2),
        checkout: INSTANCE,
        products: product.instance,
        payments,
      };
    };
  },

  products({ env: { INSTANCE = "" } }) {
    return async (): Promise<Product> => ({ item: "teapot", price: 20, instance: INSTANCE });
  },

  payments({ env: { DELAY_MS = "0", INSTANCE = "" }, sleep }) {
    if (!/^\d{1,3}$/.test(DELAY_MS)) throw new Error("DELAY_MS must be from 0 to 999");
    return () => sleep(Number(DELAY_MS)).then(() => INSTANCE);
  },
};

/**
 * Returns the HTTP server of a service, which doesn't listen yet.
 *
 * @throws {Error} if the service is unknown, or one of its settings is invalid
 */
export function createShopApp(service: string, runtime: AppRuntime): Server {
  const compute = SERVICES[service]?.(runtime);
  if (compute === undefined) throw new Error(`The shop has no service named "${service}"`);

  return createServer(({ url, headers }, response) => {
    const wantsPage = service === "storefront" && headers.accept?.includes("text/html");
    if (url === "/health") response.end("ok");
    else if (url !== "/") response.writeHead(404).end();
    else if (wantsPage) send(response, 200, "text/html", shopPage(runtime.env["ADMIN_URL"] ?? ""));
    else void respond(response, compute());
  });
}

/**
 * Returns the JSON response of the service whose URL is in an environment variable.
 *
 * @throws {Error} if the response is an error, or no attempt gets a response
 */
async function call<T>({ env, get, sleep }: AppRuntime, variable: string): Promise<T> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const response = await get(env[variable] ?? "").catch(() => undefined);
    if (response?.status === 200) return JSON.parse(response.body) as T;
    if (response !== undefined) throw new Error(response.body.trim());
    await sleep(RETRY_DELAY_MS);
  }
  throw new Error(`${variable.replace("_URL", "").toLowerCase()} doesn't respond`);
}

async function respond(response: ServerResponse, result: Promise<unknown>): Promise<void> {
  try {
    send(response, 200, "application/json", `${JSON.stringify(await result, null, 2)}\n`);
  } catch (error) {
    send(response, 503, "text/plain", `${(error as Error).message}\n`);
  }
}

function send(response: ServerResponse, status: number, type: string, body: string): void {
  const headers = { "Content-Type": `${type}; charset=utf-8`, "Cache-Control": "no-store" };
  response.writeHead(status, headers).end(body);
}
