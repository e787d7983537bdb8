/**
 * @rollcall/client does not register a service again after `deregister()`. The agent's responses
 * are scripted, the clock is simulated.
 */
import { Client } from "@rollcall/client";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { simRuntime } from "./sim-client.ts";

const TTL_MS = 15_000;

/**
 * Simulates an agent that has lost all services. A registration is pending until its function in
 * `responses` is called.
 */
function agentWithoutServices() {
  const world = simPlatform({ seed: 1 });
  const calls: string[] = [];
  const responses: (() => void)[] = [];
  const fetch = async (url: string): Promise<Response> => {
    const [, , , resource, action = ""] = new URL(url).pathname.split("/");
    calls.push(action);
    if (resource === "check") return new Response("unknown check", { status: 404 });
    if (action === "register") await new Promise<void>((resolve) => responses.push(resolve));
    return new Response();
  };
  const client = new Client({ runtime: { ...simRuntime(world, "10.0.0.1"), fetch } });
  return { client, clock: world.clock, calls, responses };
}

test("deregister() waits for a running registration, and deregisters the service afterwards", async () => {
  const { client, clock, calls, responses } = agentWithoutServices();
  const registering = client.register({ Name: "web" });
  await clock.settle();
  responses.shift()?.();
  const registration = await registering;
  await clock.run(TTL_MS / 2);
  expect(calls).toEqual(["register", "update", "register"]);

  const deregistered = registration.deregister();
  await clock.settle();
  expect(calls).toHaveLength(3);
  responses.shift()?.();
  await deregistered;
  await clock.run(TTL_MS);
  expect(calls.slice(3)).toEqual(["deregister"]);
});

test("a check that is still running at deregister() does not register the service again", async () => {
  const { client, clock, calls, responses } = agentWithoutServices();
  const checks: (() => void)[] = [];
  const check = (): Promise<void> => new Promise((resolve) => checks.push(resolve));
  const registering = client.register({ Name: "web" }, { check });
  checks.shift()?.();
  await clock.settle();
  responses.shift()?.();
  const registration = await registering;
  await clock.run(TTL_MS / 2);
  checks.shift()?.();
  await clock.settle();
  expect([calls, checks.length]).toEqual([["register", "update"], 1]);

  await registration.deregister();
  checks.shift()?.();
  await clock.run(TTL_MS);
  expect(calls.slice(2)).toEqual(["deregister"]);
});
