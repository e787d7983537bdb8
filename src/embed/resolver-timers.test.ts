import { expect, test } from "vitest";
import { Client, type Runtime } from "@rollcall/client";

// The runtime of an embedded agent can't unref a timer, so one that is left delays the exit.
test("a resolver whose instances all fail leaves no timer when it closes", async () => {
  const timers = new Set<object>();
  const failing = {
    Node: { Node: "a", Address: "10.0.0.1" },
    Service: { ID: "web", Service: "web", Port: 80 },
    Checks: [{ CheckID: "ready", ServiceID: "web", Status: "critical" }],
  };
  const runtime: Runtime = {
    fetch: async (url) =>
      url.includes("/health/")
        ? Response.json([failing], { headers: { "X-Consul-Index": "1" } })
        : new Response("", { status: 404 }),
    after: () => {
      const timer = { unref: () => {}, cancel: (): void => void timers.delete(timer) };
      timers.add(timer);
      return timer;
    },
    nowMs: () => 0,
    random: () => 0,
    env: () => undefined,
    onExit: () => () => {},
  };

  const resolver = new Client({ runtime }).resolver("web");
  expect(await resolver.instances()).toEqual([]);
  resolver.close();

  await expect.poll(() => timers.size).toBe(0);
});
