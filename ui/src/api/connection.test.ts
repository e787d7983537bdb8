import { afterEach, expect, test, vi } from "vitest";

afterEach(() => void vi.unstubAllGlobals());

test.each([
  ["no-leader", "only the agent's own endpoints respond", /\/v1\/agent\//],
  ["no-agent", "nothing responds", /^$/],
])("the state is %s if %s", async (state, _, responding) => {
  // The module reads the address of the page when it loads.
  const location = new URL("http://agent/ui/");
  vi.stubGlobal("location", location);
  vi.stubGlobal("document", { baseURI: location.href, querySelector: () => null });
  vi.stubGlobal("fetch", async (url: string | URL) => {
    if (responding.test(String(url))) return Response.json({});
    throw new DOMException("The operation timed out.", "TimeoutError");
  });
  const { connectionState } = await import("./connection.ts");

  expect(await connectionState()).toBe(state);
});
