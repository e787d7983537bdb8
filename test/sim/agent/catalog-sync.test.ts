/**
 * One client cannot stop the synchronization of an agent's other services with the catalog.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { startCpuTimer } from "../../../src/platform/testkit.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const LOW = "22222222-2222-4333-8444-555555555555";

/**
 * An agent with the service `victim`, whose check passes, and a token that may write services with
 * the prefix `my`.
 */
class AttackedAgent implements AsyncDisposable {
  readonly #agent: SimAgent;

  constructor(agent: SimAgent) {
    this.#agent = agent;
  }

  async send(method: string, path: string, token: string, body?: object) {
    return this.#agent.call(`${method} ${path}`, body, token);
  }
  async put(path: string, token: string, body?: object): Promise<void> {
    expect(await this.send("PUT", path, token, body)).toMatchObject({ status: 200 });
  }
  /** Returns the status of the victim's check in the catalog. */
  async victimStatus(): Promise<string | undefined> {
    const { body } = await this.send("GET", "/v1/health/checks/victim", ROOT);
    return (JSON.parse(body) as { Status: string }[])[0]?.Status;
  }
  async namesInCatalog(): Promise<readonly string[]> {
    const { body } = await this.send("GET", "/v1/catalog/services", ROOT);
    return Object.keys(JSON.parse(body) as object).toSorted();
  }
  run(ms: number): Promise<void> {
    return this.#agent.platform.clock.run(ms);
  }
  [Symbol.asyncDispose]() {
    return this.#agent[Symbol.asyncDispose]();
  }
}

async function startAttackedAgent(): Promise<AttackedAgent> {
  const tokens = `tokens { master = "${ROOT}" agent = "${ROOT}" }`;
  const started = await startTestAgent(`acl { enabled = true default_policy = "deny" ${tokens} }`, {
    platform: simPlatform({ seed: "attacked", hostname: "n1" }),
    argv: ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"],
  });
  const agent = new AttackedAgent(started);
  const Rules = 'service_prefix "my" { policy = "write" } node_prefix "" { policy = "read" }';
  const policy = { Name: "low", Rules };
  while ((await agent.send("PUT", "/v1/acl/policy", ROOT, policy)).status !== 200) {
    await agent.run(100);
  }
  await agent.put("/v1/acl/token", ROOT, { SecretID: LOW, Policies: [{ Name: "low" }] });
  const Check = { CheckID: "vic", TTL: "1h", Status: "passing" };
  await agent.put("/v1/agent/service/register", ROOT, { Name: "victim", Check });
  expect(await agent.victimStatus()).toBe("passing");
  return agent;
}

test("a service that was removed from the catalog can be deregistered without effect on others", async () => {
  await using agent = await startAttackedAgent();
  await agent.put("/v1/agent/service/register", LOW, { Name: "myz" });
  await agent.put("/v1/catalog/deregister", LOW, { Node: "n1", ServiceID: "myz" });
  await agent.put("/v1/agent/service/deregister/myz", LOW);
  await agent.put("/v1/agent/check/fail/vic", ROOT);
  await agent.put("/v1/agent/service/register", ROOT, { Name: "other" });
  expect(await agent.victimStatus()).toBe("critical");
  expect(await agent.namesInCatalog()).toEqual(["consul", "other", "victim"]);
});

test("the removal of a service and its check from the catalog does not affect others", async () => {
  await using agent = await startAttackedAgent();
  await agent.put("/v1/catalog/register", LOW, {
    Node: "n1",
    SkipNodeUpdate: true,
    Service: { Service: "myx" },
    Check: { Node: "n1", CheckID: "myxc", Name: "x", ServiceID: "myx", Status: "passing" },
  });
  await agent.run(130_000);
  await agent.put("/v1/agent/check/fail/vic", ROOT);
  await agent.put("/v1/agent/service/register", ROOT, { Name: "other" });
  expect(await agent.victimStatus()).toBe("critical");
  expect(await agent.namesInCatalog()).toEqual(["consul", "other", "victim"]);
});

const LONG = "x".repeat(9_000_000);
test.each([
  ["service", { Name: "my-long", Tags: LONG.match(/.{1,8000}/g) }],
  ["service", { Name: "my-long", Check: { TTL: "1h", Notes: LONG } }],
  ["check", { Name: "my-long", ServiceID: "my", TTL: "1h", Notes: LONG }],
])(
  "refuses a %s that the servers would refuse for its size",
  { tags: "ci" },
  async (kind, body) => {
    await using agent = await startAttackedAgent();
    await agent.put("/v1/agent/service/register", LOW, { Name: "my" });
    expect(await agent.send("PUT", `/v1/agent/${kind}/register`, LOW, body)).toMatchObject({
      status: 413,
      body: expect.stringContaining("max size: 8388608 bytes") as unknown,
    });
    await agent.put("/v1/agent/check/fail/vic", ROOT);
    expect(await agent.victimStatus()).toBe("critical");
    expect(await agent.namesInCatalog()).toEqual(["consul", "my", "victim"]);
  },
);

// With quadratic time, each of these requests takes minutes.
test(
  "registers, changes and deregisters 10,000 checks in linear time",
  { tags: "nightly" },
  async () => {
    await using agent = await startAttackedAgent();
    const cpuSeconds = startCpuTimer();
    const Checks = Array.from({ length: 10_000 }, (_, i) => ({ CheckID: `my${i}`, TTL: "1h" }));
    const Tags = Array.from({ length: 1000 }, (_, i) => `tag${i}`);
    const countInCatalog = async (): Promise<number> => {
      const { body } = await agent.send("GET", "/v1/health/checks/my?filter=Status!=passing", ROOT);
      return (JSON.parse(body) as object[]).length;
    };
    for (const body of [
      { Name: "my", Checks },
      { Name: "my", Checks },
    ]) {
      await agent.put("/v1/agent/service/register?replace-existing-checks", LOW, body);
      await agent.run(1000);
      expect(await countInCatalog()).toBe(10_000);
    }
    await agent.put("/v1/agent/service/register", LOW, { Name: "my", Tags });
    await agent.put("/v1/agent/service/maintenance/my?enable=true", LOW);
    await agent.put("/v1/agent/service/deregister/my", LOW);
    await agent.run(1000);
    expect(await agent.namesInCatalog()).toEqual(["consul", "victim"]);
    expect(cpuSeconds()).toBeLessThan(30);
  },
);

test("2,000 aliases of a service can belong to it", async () => {
  await using agent = await startAttackedAgent();
  const Checks = Array.from({ length: 2000 }, (_, i) => ({
    CheckID: `my${i}`,
    AliasService: "my",
  }));
  await agent.put("/v1/agent/service/register", LOW, { Name: "my", Checks });
  await agent.run(1000);
  await agent.put("/v1/agent/check/fail/vic", ROOT);
  expect(await agent.victimStatus()).toBe("critical");
});
