/**
 * `config_entries.bootstrap`. test/interop/mesh/bootstrap-entries.test.ts compares it with Consul.
 */
import { expect, test } from "vitest";
import type { ConfigEntry } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestAgent, writeFile } from "../testkit.ts";
import { startWorld, type SimAgent } from "../simulation/world.testkit.ts";

const bootstrap = (...entries: readonly string[]): string =>
  `config_entries { ${entries.map((entry) => `bootstrap { ${entry} }`).join("\n")} }`;
const ROUTER = 'kind = "service-router" name = "web"';
const HTTP = 'kind = "service-defaults" name = "web" protocol = "http"';
const DENY = 'kind = "service-intentions" name = "*" sources = [{ name = "*", action = "deny" }]';

const namesOf = async (agent: SimAgent, kind: string): Promise<readonly string[]> =>
  ((await agent.get(`/v1/config/${kind}`)) as readonly ConfigEntry[]).map(({ Name }) => Name);

test("creates the entries in an order in which they are valid", async () => {
  await using agent = await startTestAgent(bootstrap(ROUTER, HTTP, DENY));
  expect(await namesOf(agent, "service-router")).toEqual(["web"]);
  const decision = await agent.get("/v1/connect/intentions/check?source=a&destination=b");
  expect(decision).toEqual({ Allowed: false });
  expect(agent.lines.filter((line) => line.includes("[ERROR]"))).toEqual([]);
});

test("logs an entry that contradicts the others, and creates the remaining ones", async () => {
  await using agent = await startTestAgent(bootstrap(ROUTER, DENY));
  expect(await namesOf(agent, "service-router")).toEqual([]);
  expect(await namesOf(agent, "service-intentions")).toEqual(["*"]);
  expect(agent.lines.filter((line) => line.includes("[ERROR]"))).toEqual([
    expect.stringMatching(/config_entries.bootstrap.*kind=service-router name=web.*protocol/),
  ]);
});

test("a reload creates new entries, and does not change existing ones", async () => {
  const platform = simPlatform({ seed: 1, hostname: "n1" });
  await writeFile(platform, "/etc/a.hcl", bootstrap(HTTP));
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/etc/a.hcl"];
  await using agent = await startTestAgent("", { platform, argv });
  await agent.put("/v1/config", { Kind: "service-defaults", Name: "web", Protocol: "grpc" });
  await writeFile(platform, "/etc/a.hcl", bootstrap(HTTP, ROUTER));
  await platform.clock.until(agent.agent.reload());
  expect(await namesOf(agent, "service-router")).toEqual(["web"]);
  expect(await agent.get("/v1/config/service-defaults/web")).toMatchObject({ Protocol: "grpc" });
});

test("a new leader creates a deleted entry again, also with ACLs", async () => {
  const acl = 'acl { enabled = true, default_policy = "deny", tokens { master = "root" } }';
  await using cluster = await startWorld("s1", { hcl: `${acl}\n${bootstrap(HTTP)}` });
  const statusOf = async (method: "DELETE" | "GET"): Promise<number> => {
    const leader = await cluster.leader();
    return (await leader.call(`${method} /v1/config/service-defaults/web?token=root&consistent`))
      .status;
  };
  expect(await statusOf("GET")).toBe(200);
  await statusOf("DELETE");
  expect(await statusOf("GET")).toBe(404);
  await cluster.restart(await cluster.leader());
  expect(await statusOf("GET")).toBe(200);
});

test("a secondary datacenter creates no entries", async () => {
  await using agent = await startTestAgent(`primary_datacenter = "dc2"\n${bootstrap(HTTP)}`);
  expect(await namesOf(agent, "service-defaults")).toEqual([]);
});
