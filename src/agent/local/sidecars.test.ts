/**
 * Sidecars and gateways, registered with a complete agent: what Consul 1.8 answers and registers
 * (testdata). In the last case, the protocol of the upstream `ups` is that of its config entry; the
 * recording has an earlier value. The errors have the texts of Consul 1.16.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestAgent, writeFile } from "../testkit.ts";
import type { SimAgent } from "../simulation/world.testkit.ts";

interface RecordedCase {
  readonly title: string;
  readonly entries: readonly object[];
  readonly register: readonly object[];
  readonly answers: readonly { readonly status: number; readonly body: string }[];
  readonly services: Readonly<Record<string, object>>;
  readonly checks: readonly object[];
}

const recorded = JSON.parse(
  readFileSync(new URL("../../mesh/testdata/registrations.json", import.meta.url), "utf8"),
) as readonly RecordedCase[];

const register = (agent: SimAgent, body: object) =>
  agent.send({ method: "PUT", path: "/v1/agent/service/register", body: JSON.stringify(body) });

const servicesOf = async (agent: SimAgent): Promise<Record<string, object>> =>
  (await agent.get("/v1/agent/services")) as Record<string, object>;

test.each(recorded)("$title", async ({ entries, register: bodies, answers, services, checks }) => {
  await using agent = await startTestAgent("");
  for (const entry of entries) await agent.put("/v1/config", entry);
  const responses = [];
  for (const body of bodies) {
    const { status, body: text } = await register(agent, body);
    responses.push({ status, body: text });
  }
  expect(responses).toEqual(answers);
  // Consul 1.8 does not report the datacenter.
  const expected = Object.entries(services).map(([id, one]) => [id, { ...one, Datacenter: "dc1" }]);
  expect(await servicesOf(agent)).toEqual(Object.fromEntries(expected));
  const registered = Object.values((await agent.get("/v1/agent/checks")) as object);
  expect(registered).toMatchObject(checks);
  expect(registered).toHaveLength(checks.length);
});

const WEB = { Name: "web", Port: 80, Connect: { SidecarService: {} } };

test("a sidecar has the locality of its service, unless it has its own", async () => {
  await using agent = await startTestAgent("");
  const [Locality, other] = [
    { Region: "eu", Zone: "a" },
    { Region: "eu", Zone: "b" },
  ];
  await register(agent, { ...WEB, Locality });
  await register(agent, {
    Name: "db",
    Port: 81,
    Locality,
    Connect: { SidecarService: { Locality: other } },
  });
  expect(await servicesOf(agent)).toMatchObject({
    "web-sidecar-proxy": { Locality },
    "db-sidecar-proxy": { Locality: other },
  });
});

test("a sidecar is removed with its service; a proxy that was registered by itself stays", async () => {
  await using agent = await startTestAgent("");
  const proxy = { Name: "proxy", ID: "db-sidecar-proxy", Kind: "connect-proxy", Port: 1 };
  await register(agent, WEB);
  await register(agent, { Name: "db" });
  await register(agent, { ...proxy, Proxy: { DestinationServiceName: "db" } });
  await agent.put("/v1/agent/service/deregister/web");
  await agent.put("/v1/agent/service/deregister/db");
  expect(Object.keys(await servicesOf(agent))).toEqual(["db-sidecar-proxy"]);
  expect(await agent.get("/v1/agent/checks")).toEqual({});
});

// ports.sidecar_min_port and ports.sidecar_max_port
test("assigns the ports of the configured range, and refuses a sidecar if none is left", async () => {
  const range = "ports { sidecar_min_port = 5000 sidecar_max_port = 5001 }";
  await using agent = await startTestAgent(range);
  const sidecarOf = (Name: string, Port = 0) => ({ Name, Connect: { SidecarService: { Port } } });
  await register(agent, { Name: "other", Port: 5000 });
  await register(agent, sidecarOf("web"));
  expect(await servicesOf(agent)).toMatchObject({ "web-sidecar-proxy": { Port: 5001 } });
  expect(await register(agent, sidecarOf("db"))).toMatchObject({
    status: 400,
    body: "Invalid SidecarService: no port provided for sidecar_service and none left in the configured range [5000, 5001]",
  });
  expect(await register(agent, sidecarOf("db", 7000))).toMatchObject({ status: 200 });
  await using without = await startTestAgent(
    "ports { sidecar_min_port = 0 sidecar_max_port = 0 }",
    {
      platform: simPlatform({ seed: 2 }),
    },
  );
  expect(await register(without, sidecarOf("db"))).toMatchObject({
    status: 400,
    body: "Invalid SidecarService: no port provided for sidecar_service and auto-assignment disabled in config",
  });
});

test("sidecars of files and of the API keep their ports after a restart, and end with their services", async () => {
  const platform = simPlatform({ seed: 1, hostname: "n1" });
  const argv = ["-data-dir=/data", "-config-dir=/etc/consul", "-bind=127.0.0.1"];
  const start = () => startTestAgent("", { platform, argv });
  const configure = (hcl: string) => writeFile(platform, "/etc/consul/services.hcl", hcl);
  const ports = async (agent: SimAgent) => {
    const services = Object.entries(await servicesOf(agent)) as [string, { Port: number }][];
    return Object.fromEntries(services.map(([id, { Port }]) => [id, Port]));
  };
  const web = 'service { name = "web" port = 80 connect { sidecar_service {} } }';
  await configure("");
  {
    await using agent = await start();
    await platform.clock.until(register(agent, { ...WEB, Name: "api" }));
  }
  await configure(web);
  await using agent = await start();
  const api = { api: 80, "api-sidecar-proxy": 21000 };
  expect(await ports(agent)).toEqual({ ...api, web: 80, "web-sidecar-proxy": 21001 });
  await configure('service { name = "web" port = 80 }');
  await platform.clock.until(agent.agent.reload());
  expect(await ports(agent)).toEqual({ ...api, web: 80 });
  await platform.clock.until(agent.put("/v1/agent/service/deregister/api"));
  expect(await ports(agent)).toEqual({ web: 80 });
});

test("an agent starts again after services of the API have taken all ports for sidecars", async () => {
  const platform = simPlatform({ seed: 1, hostname: "n1" });
  const argv = ["-data-dir=/data", "-config-dir=/etc/consul", "-bind=127.0.0.1"];
  const hcl = `ports { sidecar_min_port = 5000 sidecar_max_port = 5000 }
    service { name = "web" port = 80 connect { sidecar_service {} } }`;
  await writeFile(platform, "/etc/consul/services.hcl", hcl);
  {
    await using agent = await startTestAgent("", { platform, argv });
    await platform.clock.until(register(agent, { Name: "other", Port: 5000 }));
  }
  await using agent = await startTestAgent("", { platform, argv });
  expect(await servicesOf(agent)).toMatchObject({ other: {}, "web-sidecar-proxy": { Port: 5000 } });
});

test("configured sidecars keep their ports after a restart, whatever the order of their definitions", async () => {
  const platform = simPlatform({ seed: 1, hostname: "n1" });
  const argv = ["-data-dir=/data", "-config-dir=/etc/consul", "-bind=127.0.0.1"];
  const definitionOf = (name: string) =>
    `services { name = "${name}" port = 80 connect { sidecar_service {} } }`;
  const configure = (...names: string[]) =>
    writeFile(platform, "/etc/consul/services.hcl", names.map(definitionOf).join("\n"));
  await configure("c");
  {
    await using agent = await startTestAgent("", { platform, argv });
    await configure("b", "c");
    await platform.clock.until(agent.agent.reload());
  }
  await configure("a", "b", "c");
  await using agent = await startTestAgent("", { platform, argv });
  expect(await servicesOf(agent)).toMatchObject({
    "c-sidecar-proxy": { Port: 21000 },
    "b-sidecar-proxy": { Port: 21001 },
    "a-sidecar-proxy": { Port: 21002 },
  });
});

test("refuses unknown fields in a sidecar, but not beside it, as Consul 1.16 does", async () => {
  await using agent = await startTestAgent("");
  const registerWith = (Connect: object) => register(agent, { Name: "a", Port: 1, Connect });
  for (const SidecarService of [{ Typo: 1 }, { Proxy: { Typo: 1 } }, { Check: { Typo: 1 } }]) {
    expect(await registerWith({ SidecarService })).toMatchObject({
      status: 400,
      body: 'Request decode failed: json: unknown field "Typo"',
    });
  }
  const beside = await registerWith({ Typo: 1, SidecarService: { Connect: { Typo: 1 } } });
  expect(beside.status).toBe(200);
});
