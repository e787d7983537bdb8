import { expect, test } from "vitest";
import { Router } from "../route.ts";
import { RouteFinder } from "./route-finder.ts";
import { ROUTES } from "./routes.ts";

test("the first request gets the same route or redirect as with all routes", () => {
  const router = new Router(ROUTES);
  const paths = ROUTES.flatMap(({ prefix }) => [prefix, `${prefix}x`, prefix.slice(0, -1)]);
  const different = paths.filter(
    (path) =>
      new RouteFinder([]).find(path) !== router.find(path) ||
      new RouteFinder([]).isRedirected(path) !== router.isRedirected(path),
  );
  expect(paths).toContain("/v1/kv");
  expect(different).toEqual([]);
});
