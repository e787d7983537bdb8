/** Finds routes without loading the code of all of them, which would delay the start of an agent. */
import { Router, type Route } from "../route.ts";
import { catalogRoutes } from "./catalog.ts";
import { healthRoutes } from "./health.ts";
import { kvRoutes } from "./kv.ts";
import { ROUTES } from "./routes.ts";
import { statusRoutes } from "./status.ts";

export class RouteFinder {
  /** No other route may have a path below one of these. */
  readonly #frequent = new Router([
    ...catalogRoutes,
    ...healthRoutes,
    ...kvRoutes,
    ...statusRoutes,
  ]);
  readonly #pages: readonly Route[];
  /** Undefined until the first request for another route. */
  #all: Router | undefined;

  /** @param pages the routes outside of the API */
  constructor(pages: readonly Route[]) {
    this.#pages = pages;
  }

  /** @param path decoded and clean */
  find(path: string): Route | undefined {
    return this.#routerOf(path).find(path);
  }

  isRedirected(path: string): boolean {
    return this.#routerOf(path).isRedirected(path);
  }

  #routerOf(path: string): Router {
    if (this.#all === undefined && this.#frequent.find(path) !== undefined) return this.#frequent;
    return (this.#all ??= new Router([...ROUTES, ...this.#pages]));
  }
}
