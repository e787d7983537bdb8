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

test("the shared client sends no write", async () => {
  const location = new URL("http://agent/ui/");
  const fetch = vi.fn<() => Promise<Response>>(async () => Response.json(true));
  vi.stubGlobal("location", location);
  vi.stubGlobal("document", { baseURI: location.href, querySelector: () => null });
  vi.stubGlobal("fetch", fetch);
  const { client } = await import("./connection.ts");

  await expect(client.value.kv.put("a", "1")).rejects.toThrow("the client of an action");
  expect(fetch).not.toHaveBeenCalled();
});
