/**
 * Checks that run through the proxy of their service. test/interop/mesh/envoy.test.ts runs them
 * through Envoy.
 */
import { expect, test } from "vitest";
import { DEFAULT_SERVICE, ZERO_CHECK, type HealthCheck } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestAgent } from "../testkit.ts";
import { ExposedChecks } from "./exposed-checks.ts";
import { LocalState } from "./local-state.ts";
import { startWorld, type SimAgent } from "../simulation/world.testkit.ts";

const httpCheck = (CheckID: string, HTTP = "http://127.0.0.1:80/health") => ({
  CheckID,
  Name: CheckID,
  HTTP,
  Interval: "1s",
});
const EXPOSING = { SidecarService: { Proxy: { Expose: { Checks: true } } } };

const register = (agent: SimAgent, body: object) => agent.put("/v1/agent/service/register", body);

async function portsOf(agent: SimAgent): Promise<Record<string, number>> {
  await agent.platform.clock.settle();
  const checks = (await agent.get("/v1/agent/checks")) as Record<string, HealthCheck>;
  const ofWeb = Object.values(checks).filter(({ ServiceName }) => ServiceName === "web");
  return Object.fromEntries(ofWeb.map((one) => [one.CheckID, one.ExposedPort]));
}

test("HTTP and gRPC checks without TLS connect to the proxy, until it is deregistered", async () => {
  await using agent = await startTestAgent("");
  const Checks = [
    httpCheck("http"),
    { CheckID: "grpc", Name: "grpc", GRPC: "127.0.0.1:81/a", Interval: "1s" },
    httpCheck("https", "https://127.0.0.1:82/"),
    { CheckID: "tcp", Name: "tcp", TCP: "127.0.0.1:83", Interval: "1s" },
  ];
  await register(agent, { Name: "web", Port: 80, Checks, Connect: EXPOSING });
  expect(await portsOf(agent)).toEqual({ http: 21_500, grpc: 21_501, https: 0, tcp: 0 });
  const dialedPorts = async (): Promise<readonly string[]> => {
    await agent.platform.clock.run(3000);
    const checks = (await agent.get("/v1/agent/checks")) as Record<string, HealthCheck>;
    return ["http", "grpc"].map(
      (id) => /dial tcp [\d.]+:(\d+)/.exec(checks[id]?.Output ?? "")?.[1] ?? "",
    );
  };
  expect(await dialedPorts()).toEqual(["21500", "21501"]);
  await agent.put("/v1/agent/service/deregister/web-sidecar-proxy");
  expect(await portsOf(agent)).toEqual({ http: 0, grpc: 0, https: 0, tcp: 0 });
  expect(await dialedPorts()).toEqual(["80", "81"]);
});

// ports.expose_min_port and ports.expose_max_port
test("a check keeps its port; a check without one gets the next that is released", async () => {
  await using agent = await startTestAgent(
    "ports { expose_min_port = 5000 expose_max_port = 5001 }",
  );
  const web = { Name: "web", Port: 80, Connect: EXPOSING };
  await register(agent, { ...web, Checks: [httpCheck("a"), httpCheck("b"), httpCheck("c")] });
  expect(await portsOf(agent)).toEqual({ a: 5000, b: 5001, c: 0 });
  await register(agent, { ...web, Checks: [httpCheck("c"), httpCheck("b")] });
  await agent.put("/v1/agent/check/deregister/a");
  expect(await portsOf(agent)).toEqual({ b: 5001, c: 5000 });
});

test("a config entry exposes checks", async () => {
  await using agent = await startTestAgent("");
  await register(agent, { Name: "web", Checks: [httpCheck("a")], Connect: { SidecarService: {} } });
  expect(await portsOf(agent)).toEqual({ a: 0 });
  await agent.put("/v1/config", { Kind: "proxy-defaults", Expose: { Checks: true } });
  expect(await portsOf(agent)).toEqual({ a: 21_500 });
});

test("a proxy does not expose the checks of a service with another name", async () => {
  await using agent = await startTestAgent("");
  await register(agent, { Name: "web", Checks: [httpCheck("a")] });
  const Proxy = {
    DestinationServiceName: "other",
    DestinationServiceID: "web",
    Expose: { Checks: true },
  };
  await register(agent, { Kind: "connect-proxy", Name: "proxy", Port: 1, Proxy });
  expect(await portsOf(agent)).toEqual({ a: 0 });
});

test("checks keep their ports after a restart of the agent, and a new check gets another one", async () => {
  await using cluster = await startWorld("s1");
  const { clock } = cluster;
  const send = async (path: string, body?: object): Promise<string> => {
    const agent = await cluster.leader();
    return (await agent.call(`${body === undefined ? "GET" : "PUT"} ${path}`, body)).body;
  };
  const add = (Name: string) =>
    send("/v1/agent/service/register", {
      Name,
      Checks: [httpCheck(Name)],
      Connect: { SidecarService: {} },
    });
  const ports = async (): Promise<readonly unknown[]> => {
    await clock.run(10_000);
    const checks = JSON.parse(await send("/v1/agent/checks")) as Record<string, HealthCheck>;
    return ["b", "c", "d"].map((id) => checks[id]?.ExposedPort);
  };
  await send("/v1/config", { Kind: "proxy-defaults", Expose: { Checks: true } });
  for (const name of ["c", "a", "b"]) await add(name);
  await send("/v1/agent/service/deregister/a", {});
  expect(await ports()).toEqual([21_502, 21_500, undefined]);
  await cluster.restart(await cluster.leader());
  await add("d");
  expect(await ports()).toEqual([21_502, 21_500, 21_501]);
});

test.each([
  ["keeps the port of a check that waits for its proxy", "a", 5000, true],
  ["keeps the last port of the range", "a", 5002, true],
  ["releases the port of a check that is gone", "gone", 5000, false],
  ["releases a port that a service uses now", "a", 5001, false],
  ["releases a port below the range", "a", 4999, false],
  ["releases a port above the range", "a", 5003, false],
])("after a restart, the agent %s", (_, id, port, isKept) => {
  const state = new LocalState(simPlatform({ seed: 1 }).clock);
  const entry = { token: "", origin: "api", definition: undefined, deregisterAfterMs: 0 } as const;
  state.putService({ ...DEFAULT_SERVICE, ID: "web", Service: "web", Port: 5001 }, entry);
  state.putCheck({ ...ZERO_CHECK, CheckID: "a", ServiceID: "web" }, entry);
  const saved: unknown[] = [];
  const store = {
    exposedPorts: new Map([[id, port]]),
    saveExposedPorts: (ports: ReadonlyMap<string, number>) => saved.push([...ports]),
  };
  const config = () => ({ ports: { exposeMin: 5000, exposeMax: 5002 } });
  new ExposedChecks({ state, store, config } as never).update();
  expect(saved).toEqual([isKept ? [[id, port]] : []]);
});
