/**
 * Finds routes without loading the code of all of them, which would delay the start of an agent.
 */
import { Router, type Route } from "../route.ts";
import { catalogRoutes } from "./catalog.ts";
import { healthRoutes } from "./health.ts";
import { kvRoutes } from "./kv.ts";
import { ROUTES } from "./routes.ts";
import { statusRoutes } from "./status.ts";

/**
 * The path parameters for names that a request body can set to any text. Keys are not among them:
 * transactions can address each key.
 */
const NAME_PARAMETERS = new Set(["service", "check", "node", "gateway", "kindAndName"]);
/**
 * The path of the endpoint that issues a certificate for any name. `..` is not accepted as a part
 * of that name, because a reverse proxy that allows only some paths would take the request for one
 * to another endpoint.
 */
const LEAF_PREFIX = "/v1/agent/connect/ca/leaf/";

export class RouteFinder {
  /**
   * The frequently used routes, which are loaded at the start. No other route may have a path below
   * one of these.
   */
  readonly #frequent = new Router([
    ...catalogRoutes,
    ...healthRoutes,
    ...kvRoutes,
    ...statusRoutes,
  ]);
  readonly #pages: readonly Route[];
  /** All routes. Undefined until the first request that is not for a frequent route. */
  #all: Router | undefined;
  /**
   * The last search in `#frequent`. Each request calls `isRedirected` and `find` with the same
   * path.
   */
  #last: { readonly path: string; readonly route?: Route | undefined } = { path: "" };

  /**
   * Creates a finder that has loaded only the frequent routes.
   *
   * @param pages the routes outside of the API
   */
  constructor(pages: readonly Route[]) {
    this.#pages = pages;
  }

  /**
   * Returns the route for a path, and loads all routes unless it is a frequent one.
   *
   * @param path the path of a request, after percent-decoding
   */
  find(path: string): Route | undefined {
    return this.#findFrequent(path) ?? this.#loadAll().find(path);
  }

  isRedirected(path: string): boolean {
    return this.#findFrequent(path) === undefined && this.#loadAll().isRedirected(path);
  }

  prefixOfName(path: string): string | undefined {
    const { parameter = "", prefix } = this.find(path) ?? {};
    if (prefix === LEAF_PREFIX && path.includes("/..")) return undefined;
    return NAME_PARAMETERS.has(parameter) ? prefix : undefined;
  }

  #findFrequent(path: string): Route | undefined {
    if (this.#all !== undefined) return undefined;
    if (path !== this.#last.path) this.#last = { path, route: this.#frequent.find(path) };
    return this.#last.route;
  }

  #loadAll(): Router {
    return (this.#all ??= new Router([...ROUTES, ...this.#pages]));
  }
}
