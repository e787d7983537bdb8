import { expect, test } from "vitest";
import { omitAppFeatures } from "./omit-app-features.ts";

test.each([
  ["/ui/src/page.tsx", 'await client.peek().resolve("web");'],
  ["/ui/src/page.tsx", "await api\n  .register(service);"],
  ["/client/src/resources/health.ts", 'import { weightOf } from "../resolve.ts";'],
])("fails the build if %s has %j", (path, code) => {
  expect(() => omitAppFeatures(code, path)).toThrow("leaves out of the web UI");
});

test("accepts other methods with the same names", () => {
  const code = "Promise.resolve(api.catalog\n  .register(node));";
  expect(omitAppFeatures(code, "/ui/src/page.tsx")).toBeUndefined();
});
