/**
 * No service becomes healthy because another one uses the ID of its check.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import type { HealthCheck } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestAgent, writeFile } from "../testkit.ts";

const ARGV = ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1", "-config-file=/s.hcl"];
const DEAD = { CheckID: "health", TCP: "127.0.0.1:1", Interval: "1s" };
const ALIVE = { ...DEAD, TCP: "127.0.0.1:8500" };
const TTL = { CheckID: "health", TTL: "30s", Status: "passing" };

const block = (name: string, id: string, port: number): string =>
  `services { name = "${name}" check { id = "${id}" tcp = "127.0.0.1:${port}" interval = "1s" } }\n`;

async function start(file = "") {
  const platform = simPlatform({ seed: "moved", hostname: "n1" });
  const { clock } = platform;
  await writeFile(platform, "/s.hcl", file);
  let agent = await startTestAgent("", { platform, argv: ARGV });
  await clock.run(10_000);
  const put = (path: string, body: object) => agent.call(`PUT /v1/${path}`, JSON.stringify(body));
  return {
    [Symbol.asyncDispose]: () => agent.stop(),
    lines: agent.lines,
    put,
    register: (Name: string, Check?: object) => put("agent/service/register", { Name, Check }),
    async createIndexOf(path: string) {
      const [first] = JSON.parse((await agent.call(`GET /v1/${path}`)).body) as HealthCheck[];
      return first?.CreateIndex ?? NaN;
    },
    async reload(text: string) {
      await writeFile(platform, "/s.hcl", text);
      await clock.until(agent.agent.reload());
    },
    async restart() {
      await agent.stop();
      agent = await startTestAgent("", { platform, argv: ARGV });
      await clock.run(10_000);
    },
    /** Lets time pass, and returns the checks of all services in the catalog. */
    async checks(seconds = 5) {
      await clock.run(1000 * seconds);
      const { body } = await agent.call("GET /v1/health/state/any");
      return (JSON.parse(body) as HealthCheck[])
        .filter(({ ServiceID }) => ServiceID !== "")
        .map(({ ServiceID, CheckID, Status }) => `${ServiceID} ${CheckID} ${Status}`)
        .toSorted();
    },
  };
}

test("both services stay checked, after a restart too, whichever registers last", async () => {
  await using agent = await start();
  await agent.register("one", DEAD);
  await agent.register("two", ALIVE);
  expect(await agent.checks()).toEqual(["one health@one critical", "two health passing"]);
  expect(agent.lines).toContainEqual(expect.stringMatching(/WARN.*same check ID.*health@one/));

  await agent.restart();
  expect(await agent.checks()).toEqual(["one health@one critical", "two health passing"]);

  await agent.register("one", DEAD);
  expect(await agent.checks(0)).toEqual(["one health critical", "two health@two passing"]);
  await agent.restart();
  await agent.put("agent/service/deregister/one", {});
  expect(await agent.checks()).toEqual(["two health@two passing"]);
});

test("a separate check neither ends the former one nor inherits its status", async () => {
  await using agent = await start();
  await agent.register("one", TTL);
  await agent.register("two");
  await agent.put("agent/check/register", { ID: "health", Name: "h", ServiceID: "two", TTL: "1h" });
  expect(await agent.checks()).toEqual(["one health@one passing", "two health critical"]);

  await agent.put("agent/check/pass/health", {});
  expect(await agent.checks(30)).toEqual(["one health@one critical", "two health passing"]);
});

test("a reload keeps both checks and their states, until the files are corrected", async () => {
  const copied = block("one", "health", 8500) + block("two", "health", 1);
  await using agent = await start(copied);
  expect(await agent.checks()).toEqual(["one health@one passing", "two health critical"]);
  await agent.reload(copied);
  expect(await agent.checks(0)).toEqual(["one health@one passing", "two health critical"]);

  await agent.reload(block("one", "own", 8500) + block("two", "health", 1));
  expect(await agent.checks()).toEqual(["one own passing", "two health critical"]);
  await agent.reload(`services { name = "two" }\n${block("one", "health", 8500)}`);
  expect(await agent.checks()).toEqual(["one health passing"]);
});

test("the files don't take a check of the API at a restart or a reload", async () => {
  await using agent = await start(block("one", "health", 8500));
  await agent.register("two", DEAD);
  await agent.restart();
  expect(await agent.checks()).toEqual(["one health@one passing", "two health critical"]);

  await agent.reload(block("one", "health", 8500));
  await agent.restart();
  expect(await agent.checks()).toEqual(["one health passing", "two health@two critical"]);
});

test("the catalog and transactions refuse to take a check from a service that stays", async () => {
  await using agent = await start();
  const Node = "external";
  const checkOf = (ServiceID: string) => ({ Node, CheckID: "health", Name: "h", ServiceID });
  const register = (ID: string, Checks: readonly object[]) =>
    agent.put("catalog/register", {
      Node,
      Address: "10.0.0.9",
      Service: { ID, Service: ID },
      Checks,
    });
  const set = (id: string) => ({ Check: { Verb: "set", Check: checkOf(id) } });
  await register("one", [checkOf("one")]);
  await register("two", []);

  const refusal = /Check .+health.+ belongs to service .+one/;
  expect((await register("two", [checkOf("two")])).body).toMatch(refusal);
  expect((await agent.put("txn", [set("two")])).body).toMatch(refusal);
  const remove = { Check: { Verb: "delete", Check: checkOf("one") } };
  expect((await agent.put("txn", [remove, set("one"), set("two")])).body).toMatch(refusal);
  expect(await agent.checks()).toEqual(["one health critical"]);

  expect((await register("one", [checkOf("ONE")])).status).toBe(200);
  expect((await agent.put("txn", [remove, set("two")])).status).toBe(200);
  const deregister = { Service: { Verb: "delete", Node, Service: { ID: "two", Service: "two" } } };
  expect((await agent.put("txn", [deregister, set("one")])).status).toBe(200);
  expect(await agent.checks()).toEqual(["one health critical"]);
});

test.each([
  ["catalog", "catalog"],
  ["catalog", "txn"],
  ["txn", "catalog"],
] as const)("only one of two concurrent writes gets a check's ID: %s, %s", async (...kinds) => {
  await using agent = await start();
  const node = { Node: "external", Address: "10.0.0.9" };
  const write = (kind: "catalog" | "txn", ServiceID: string) => {
    const Check = { Node: node.Node, CheckID: "health", Name: "h", ServiceID };
    return kind === "txn"
      ? agent.put("txn", [{ Check: { Verb: "set", Check } }])
      : agent.put("catalog/register", { ...node, Check });
  };
  // A write that has failed must not keep the ID.
  expect((await write(kinds[0], "missing")).body).toMatch(/[Uu]nknown service|Missing/);
  for (const ID of ["one", "two"]) {
    await agent.put("catalog/register", { ...node, Service: { ID, Service: ID } });
  }

  const [first, second] = await Promise.all([write(kinds[0], "one"), write(kinds[1], "two")]);
  expect([first.status, second.status].filter((status) => status === 200)).toHaveLength(1);
  expect(await agent.checks()).toEqual([`${first.status === 200 ? "one" : "two"} health critical`]);
});

test("the catalog never has a failed service without its check", async () => {
  await using agent = await start();
  await agent.register("one", DEAD);
  await agent.register("two", ALIVE);
  await agent.checks();

  const kept = await agent.createIndexOf("health/checks/one");
  expect(kept).toBeLessThan(await agent.createIndexOf("catalog/service/two"));
});

test("a service that gets its own check ID loses the kept check, after a restart too", async () => {
  await using agent = await start();
  await agent.register("one", TTL);
  await agent.register("two", ALIVE);
  await agent.restart();
  await agent.register("one");
  expect(await agent.checks(30)).toEqual(["one health@one critical", "two health passing"]);

  await agent.register("one", { ...TTL, CheckID: "own" });
  expect(await agent.checks()).toEqual(["one own passing", "two health passing"]);
  await agent.restart();
  expect(await agent.checks()).toEqual(["one own passing", "two health passing"]);
});

test.each(["health@one", "Health@One"])("a kept check leaves the check %s alone", async (id) => {
  await using agent = await start();
  await agent.register("other", { ...DEAD, CheckID: id });
  await agent.register("one", ALIVE);
  await agent.register("two", ALIVE);
  const other = `other ${id} critical`;
  expect(await agent.checks()).toEqual(["one health@one@one passing", other, "two health passing"]);

  await agent.register("one", ALIVE);
  expect(await agent.checks()).toEqual(["one health passing", other, "two health@two passing"]);
});

test("a check whose own ID ends with its service is not mistaken for a kept one", async () => {
  await using agent = await start();
  await agent.register("one", { ...DEAD, CheckID: "health@one" });
  await agent.register("one", ALIVE);
  expect(await agent.checks()).toEqual(["one health passing", "one health@one critical"]);
});
