/**
 * How the instances of a service roll out good and bad settings.
 *
 * @module-tag ci
 */
import { describe, expect, test } from "vitest";
import type { SimWrapper } from "../../../src/cli/run/testkit.ts";
import { GOOD, LIMIT_MS, PREFIX, startOrders, TURN, type OrdersCluster } from "./orders-cluster.ts";

/** Returns the modes with which each instance has started its app, as in "v1 crash v1", sorted. */
const histories = ({ wrappers }: OrdersCluster) =>
  wrappers.map(({ modes }) => modes.join(" ")).toSorted();

async function change(cluster: OrdersCluster, mode: string): Promise<void> {
  await cluster.set("mode", `${mode}\n`);
  await cluster.clock.run(15_000);
}

/** Changes the mode, and returns the first instance that starts its app with it. */
async function beginTurn(cluster: OrdersCluster, mode: string): Promise<SimWrapper> {
  const find = () => cluster.wrappers.find(({ modes }) => modes.includes(mode));
  await cluster.set("mode", mode);
  await cluster.waitFor(() => find() !== undefined);
  return find() as SimWrapper;
}

const copyOf = (name: string, value: string): string => JSON.stringify({ [name]: btoa(value) });

describe("good settings", () => {
  test("reach one instance at a time, and become the last healthy copy", async () => {
    await using cluster = await startOrders(3);
    expect(await cluster.request("GET", `${GOOD}?raw`)).toBe(copyOf("mode", "v1\n"));

    await beginTurn(cluster, "v2");
    await cluster.clock.run(1900);
    expect(histories(cluster)).toEqual(["v1", "v1", "v1 v2"]);
    expect((await cluster.rollout()).text).toMatch(/^applied by 0 of 3, .* is taking its turn$/);

    await cluster.clock.run(10_000);
    expect(await cluster.rollout()).toMatchObject({ state: "applied", text: "applied by 3 of 3" });
    expect(await cluster.request("GET", `${GOOD}?raw`)).toBe(copyOf("mode", "v2"));
    expect(await cluster.request("GET", TURN)).toBe("");
  });

  test("cause one restart for several quick writes, and none for dot names", async () => {
    await using cluster = await startOrders(1);
    await cluster.set("mode", "half-done");
    await cluster.clock.run(800);
    await change(cluster, "v2");
    await cluster.set("notes/.draft", "x");
    await cluster.set("folder/", "");
    await cluster.clock.run(5000);
    expect(histories(cluster)).toEqual(["v1 v2"]);
  });

  test("that change during a turn follow once it has finished", async () => {
    await using cluster = await startOrders(3);
    await beginTurn(cluster, "v2");
    await change(cluster, "v3");
    expect(histories(cluster)).toEqual(["v1 v2 v3", "v1 v3", "v1 v3"]);
  });
});

describe("bad settings", () => {
  test.each([
    ["crash", /: exit status 3$/],
    ["late-crash", /: exit status 3$/],
    ["sick", /: not healthy after 3s: http:.*\/health returned 503$/],
  ])("in the %s mode are tried by one instance, and reported", async (mode, reason) => {
    await using cluster = await startOrders(3);
    await change(cluster, mode);
    expect(histories(cluster)).toEqual(["v1", "v1", `v1 ${mode} v1`]);

    const { state, text } = await cluster.rollout();
    expect([state, text]).toEqual(["rejected", expect.stringMatching(reason)]);
    expect(await cluster.problems()).toEqual([text]);
  });

  test("are rejected if the check fails once while they settle", async () => {
    await using cluster = await startOrders(2);
    const holder = await beginTurn(cluster, "v2");
    await cluster.clock.run(300);
    holder.interpret = () => "sick";
    await cluster.clock.run(1100);
    holder.interpret = (mode) => mode;
    await cluster.clock.run(10_000);
    expect(histories(cluster)).toEqual(["v1", "v1 v2 v1"]);
  });

  test("are forgotten after an undo, without a restart", async () => {
    await using cluster = await startOrders(2);
    await change(cluster, "crash");
    await change(cluster, "v1");
    expect(histories(cluster)).toEqual(["v1", "v1 crash v1"]);
    expect([await cluster.request("GET", TURN), await cluster.problems()]).toEqual(["", []]);
  });

  test("are tried again after the turn is deleted", async () => {
    await using cluster = await startOrders(1);
    await change(cluster, "crash");
    await cluster.request("DELETE", TURN);
    await cluster.clock.run(10_000);
    expect(histories(cluster)).toEqual(["v1 crash v1 crash v1"]);
  });

  test("stay on the instances that have switched, but not in the copy", async () => {
    await using cluster = await startOrders(3);
    const first = await beginTurn(cluster, "v2");
    for (const other of cluster.wrappers.filter((one) => one !== first)) {
      other.interpret = (mode) => (mode === "v2" ? "crash" : mode);
    }
    await cluster.clock.run(15_000);
    expect(histories(cluster)).toEqual(["v1", "v1 v2", "v1 v2 v1"]);
    expect(await cluster.request("GET", `${GOOD}?raw`)).toBe(copyOf("mode", "v1\n"));
  });

  test.each([
    ["NODE_OPTIONS", { "node/options": "--require=evil" }],
    [
      "base64 copy",
      Object.fromEntries(["a", "b", "c", "d"].map((name) => [name, "x".repeat(100_000)])),
    ],
  ])("are rejected before any drain because of %s", async (reason, settings) => {
    await using cluster = await startOrders(2);
    for (const [name, value] of Object.entries(settings)) await cluster.set(name, value);
    await cluster.clock.run(3000);
    expect(await cluster.problems()).toEqual([expect.stringContaining(reason)]);
    expect(histories(cluster)).toEqual(["v1", "v1"]);
  });

  test("end the wrapper if the previous ones no longer start either", async () => {
    await using cluster = await startOrders(2);
    const holder = await beginTurn(cluster, "sick");
    holder.startError = "ENOENT";
    await cluster.clock.run(10_000);
    expect([holder.exitCode, (await cluster.rollout()).state]).toEqual([1, "rejected"]);
  });
});

describe("a starting instance", () => {
  test("runs the last healthy settings during a rejection", async () => {
    await using cluster = await startOrders(1);
    await change(cluster, "crash");
    const added = cluster.start();
    await cluster.clock.run(10_000);
    expect(added.modes).toEqual(["v1"]);
  });

  test("runs the rejected settings if only those work", async () => {
    await using cluster = await startOrders(1);
    await change(cluster, "crash");
    const added = cluster.start();
    added.interpret = (mode) => (mode === "v1" ? "crash" : "fine");
    await cluster.clock.run(10_000);
    expect([added.modes, added.servedMode]).toEqual([["v1", "crash"], "crash"]);
  });

  test("falls back to the copy if it cannot spawn the app with the current settings", async () => {
    await using cluster = await startOrders(0);
    await cluster.request("PUT", GOOD, copyOf("mode", "v0"));
    await cluster.set("mode", "huge");
    const added = cluster.start();
    await cluster.clock.run(10_000);
    expect([added.servedMode, (await cluster.rollout()).state]).toEqual(["v0", "rejected"]);
  });

  test("keeps the last healthy settings if none work", async () => {
    await using cluster = await startOrders(1);
    await change(cluster, "sick");
    const added = cluster.start();
    added.interpret = () => "sick";
    await cluster.clock.run(15_000);
    expect(added.modes).toEqual(["v1", "sick", "v1"]);
  });

  test("falls back to the copy if untried settings fail, and then rejects them", async () => {
    await using cluster = await startOrders(1);
    cluster.wrappers[0]?.signal("SIGTERM");
    await change(cluster, "late-crash");
    const added = cluster.start();
    await cluster.clock.run(15_000);
    expect(added.modes.slice(0, 2)).toEqual(["late-crash", "v1"]);
    expect([added.servedMode, (await cluster.rollout()).state]).toEqual(["v1", "rejected"]);
  });

  test.each([copyOf("ld_preload", "evil"), "[]", "{", '{"a":1}'])(
    "never runs the forged copy %s",
    async (copy) => {
      await using cluster = await startOrders(0);
      await cluster.set("mode", "crash");
      await cluster.request("PUT", GOOD, copy);
      const added = cluster.start();
      await cluster.clock.run(5000);
      expect([added.modes, added.exitCode]).toEqual([["crash"], 3]);
    },
  );
});

describe("a turn", () => {
  test("of a killed wrapper becomes a rejection after its limit", async () => {
    await using cluster = await startOrders(3);
    (await beginTurn(cluster, "v2")).kill();
    await cluster.clock.run(LIMIT_MS - 3000);
    expect((await cluster.rollout()).state).toBe("rolling");

    await cluster.clock.run(7000);
    expect(await cluster.problems()).toEqual([expect.stringContaining("its turn within 36s")]);
    expect(histories(cluster)).toEqual(["v1", "v1", "v1 v2"]);
  });

  test("gets its whole limit again after a connection error", async () => {
    await using cluster = await startOrders(3);
    (await beginTurn(cluster, "v2")).kill();
    await cluster.clock.run(LIMIT_MS - 10_000);
    cluster.clients[0]?.crash();
    await cluster.clock.until(cluster.clients[0]!.start());
    await cluster.clock.run(LIMIT_MS - 10_000);
    expect((await cluster.rollout()).state).toBe("rolling");
  });

  test("outlasts a minute without servers", async () => {
    await using cluster = await startOrders(2);
    await beginTurn(cluster, "v2");
    cluster.servers[0]?.crash();
    await cluster.clock.run(60_000);
    expect(histories(cluster)).toEqual(["v1", "v1 v2"]);

    await cluster.clock.until(cluster.servers[0]!.start());
    await cluster.clock.run(60_000);
    expect((await cluster.rollout()).text).toBe("applied by 2 of 2");
  });

  test("passes on at once if its holder is stopped", async () => {
    await using cluster = await startOrders(3);
    (await beginTurn(cluster, "v2")).signal("SIGTERM");
    await cluster.clock.run(12_000);
    expect((await cluster.rollout()).text).toBe("applied by 2 of 2");
  });

  test("is reported while the servers are too slow for it to begin", async () => {
    await using cluster = await startOrders(1);
    const slowLink = cluster.world.network.links.between("10.0.0.1", "10.0.0.2", {
      latency: { kind: "uniform", minMs: 3500, maxMs: 3600 },
    });
    await cluster.set("mode", "v2");
    // Each of the three attempts takes about 50 s on this link.
    await cluster.clock.run(240_000);
    expect(await cluster.problems()).toEqual([expect.stringContaining("cannot begin its turn")]);

    slowLink[Symbol.dispose]();
    await cluster.clock.run(30_000);
    expect([histories(cluster), await cluster.problems()]).toEqual([["v1 v2"], []]);
  });

  test("is given back if the settings change before it is confirmed", async () => {
    await using cluster = await startOrders(1);
    const latency = { kind: "uniform", minMs: 200, maxMs: 201 } as const;
    cluster.world.network.links.between("10.0.0.1", "10.0.0.2", { latency });
    await cluster.set("mode", "crash");
    while ((await cluster.request("GET", TURN)) === "") await cluster.clock.run(20);

    await change(cluster, "v2");
    expect(histories(cluster)).toEqual(["v1 v2"]);
  });

  test("restarts nothing while the catalog still has the instance as passing", async () => {
    await using cluster = await startOrders(1);
    await cluster.set("mode", "v2");

    // These writes stand for an agent whose own writes don't arrive.
    const Check = { CheckID: "orders-8001:run", ServiceID: "orders-8001", Status: "passing" };
    for (let count = 0; count < 250; count += 1) {
      await cluster.request("PUT", "catalog/register", { Node: "c1", SkipNodeUpdate: true, Check });
      await cluster.clock.run(50);
    }
    expect(histories(cluster)).toEqual(["v1"]);
    expect(cluster.wrappers[0]?.log).toContain("has not taken the instance out of discovery");
  });

  test("is deleted if it is malformed", async () => {
    await using cluster = await startOrders(1);
    await cluster.request("PUT", TURN, '{"Node":1}');
    await change(cluster, "v2");
    expect(histories(cluster)).toEqual(["v1 v2"]);
  });

  test("is reported if it claims an endless limit", async () => {
    await using cluster = await startOrders(1);
    const Instance = "é".repeat(600);
    await cluster.request("PUT", TURN, {
      Node: "x",
      Instance,
      Nonce: "",
      Version: "",
      LimitMs: 1e15,
    });
    await cluster.clock.run(80_000);
    expect(await cluster.problems()).toEqual([expect.stringMatching(/^stuck at .*: é+$/)]);
  });
});

describe("an instance that was already failing", () => {
  test("gets a fix", async () => {
    await using cluster = await startOrders(2);
    for (const one of cluster.wrappers) one.interpret = (mode) => (mode === "v1" ? "sick" : mode);
    await cluster.clock.run(2000);
    await change(cluster, "v2");
    expect((await cluster.rollout()).text).toBe("applied by 2 of 2");
  });

  test("cannot reject, and keeps the last healthy instance from restarting", async () => {
    await using cluster = await startOrders(2);
    const [sick, healthy] = cluster.wrappers as [SimWrapper, SimWrapper];
    sick.interpret = () => "sick";
    await cluster.clock.run(2000);
    await change(cluster, "v2");
    await cluster.clock.run(5000);
    expect([sick.modes, healthy.modes]).toEqual([["v1", "v2", "v1"], ["v1"]]);
    expect(await cluster.problems()).toEqual([
      expect.stringMatching(/^stuck at orders-8001 on c1: the app fails with both/),
      expect.stringMatching(/^stuck at orders-8002 on c1: it is the only healthy instance/),
    ]);

    sick.interpret = (mode) => mode;
    await cluster.clock.run(15_000);
    expect((await cluster.rollout()).text).toBe("applied by 2 of 2");
  });
});

describe("an instance keeps its settings and warns", () => {
  test("if the prefix is emptied, and a new instance gets them too", async () => {
    await using cluster = await startOrders(1);
    await cluster.request("DELETE", `kv/${PREFIX}?recurse`);
    await cluster.clock.run(6000);
    expect(await cluster.problems()).toEqual([expect.stringContaining("has no settings")]);

    cluster.start();
    await cluster.clock.run(5000);
    expect(histories(cluster)).toEqual(["v1", "v1"]);
  });

  test.each([
    ["settings", "key:read"],
    ["state", "key:write"],
    ["nodes", "node:read"],
  ] as const)("while its token lacks the rule for %s", async (rule, permission) => {
    await using cluster = await startOrders(1);
    await cluster.revoke(rule);
    await change(cluster, "v2");
    expect(histories(cluster)).toEqual(["v1"]);
    expect(await cluster.problems()).toEqual([expect.stringContaining(permission)]);
    expect(cluster.wrappers[0]?.log.match(/Warning: keeping the current/g)).toHaveLength(1);

    await cluster.revoke();
    await cluster.clock.run(10_000);
    expect([histories(cluster), await cluster.problems()]).toEqual([["v1 v2"], []]);
  });
});
