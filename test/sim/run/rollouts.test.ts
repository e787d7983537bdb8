/**
 * How the instances of a service roll out good and bad settings, with whole agents. `scenarios/`
 * has many more sequences, with light agents.
 *
 * @module-tag extended
 */
import { describe, expect, test } from "vitest";
import type { SimWrapper } from "../../../src/cli/run/testkit.ts";
import { RECOVERED_OUTPUT } from "../../../src/status/index.ts";
import { PREFIX, startOrders, type OrdersCluster } from "./orders-cluster.ts";
import { statusOf } from "./status-of.ts";

/** Longer than the longest pause between an instance's first and second trial, and that trial. */
const SECOND_TRIAL_MS = 110_000;

/** Returns the modes with which each instance has started its app, as in "v1 crash v1", sorted. */
const histories = ({ wrappers }: OrdersCluster) =>
  wrappers.map(({ modes }) => modes.join(" ")).toSorted();

async function change(cluster: OrdersCluster, mode: string): Promise<void> {
  await cluster.set("mode", `${mode}\n`);
  await cluster.clock.run(25_000);
}

/** Changes the mode, and returns the first instance that starts its app with it. */
async function beginTurn(cluster: OrdersCluster, mode: string): Promise<SimWrapper> {
  const find = () => cluster.wrappers.find(({ modes }) => modes.includes(mode));
  await cluster.set("mode", mode);
  await cluster.waitFor(() => find() !== undefined);
  return find() as SimWrapper;
}

/** Makes the apps fail their checks while they have this mode. */
function makeSick(wrappers: readonly SimWrapper[], sickMode: string): void {
  for (const one of wrappers) one.interpret = (mode) => (mode === sickMode ? "sick" : mode);
}

describe("good settings", () => {
  test("reach one instance at a time, and no keys are written", async () => {
    await using cluster = await startOrders(3);
    await beginTurn(cluster, "v2");
    await cluster.clock.run(1900);
    expect(histories(cluster)).toEqual(["v1", "v1", "v1 v2"]);
    expect((await cluster.rollout()).text).toMatch(/^applied by 0 of 3, .* is taking its turn$/);

    await cluster.clock.run(20_000);
    expect(await cluster.rollout()).toMatchObject({ state: "applied", text: "applied by 3 of 3" });
    expect(JSON.parse(await cluster.request("GET", "kv/?keys"))).toEqual([`${PREFIX}mode`]);
  });

  test("cause one restart for several quick writes, and none for the same values", async () => {
    await using cluster = await startOrders(1);
    await cluster.set("mode", "half-done");
    await cluster.clock.run(800);
    await change(cluster, "v2");
    await cluster.set("notes/.draft", "x");
    await cluster.set("folder/", "");
    await cluster.set(".retry", "1");
    await cluster.clock.run(5000);
    expect([histories(cluster), (await cluster.rollout()).state]).toEqual([["v1 v2"], "applied"]);
  });

  test("that change during a turn follow once it has finished", async () => {
    await using cluster = await startOrders(3);
    await beginTurn(cluster, "v2");
    await change(cluster, "v3");
    expect(histories(cluster)).toEqual(["v1 v2 v3", "v1 v3", "v1 v3"]);
  });

  test("survive one failed probe while they settle", async () => {
    await using cluster = await startOrders(2);
    const first = await beginTurn(cluster, "v2");
    await cluster.clock.run(1500);
    first.interpret = () => "sick";
    await cluster.clock.run(1100);
    first.interpret = (mode) => mode;
    await cluster.clock.run(15_000);
    expect(histories(cluster)).toEqual(["v1 v2", "v1 v2"]);
  });

  test("are not blamed for an agent that is down during their trial", async () => {
    await using cluster = await startOrders(2);
    await beginTurn(cluster, "v2");
    cluster.clients[0]?.crash();
    await cluster.clock.run(60_000);
    await cluster.clock.until(cluster.clients[0]!.start());
    await cluster.clock.run(30_000);
    expect(histories(cluster)).toEqual(["v1 v2", "v1 v2"]);
  });

  test("reach all failing instances at once", async () => {
    await using cluster = await startOrders(3);
    makeSick(cluster.wrappers, "v1");
    await cluster.clock.run(5000);
    await cluster.set("mode", "v2");
    await cluster.clock.run(2000);
    expect(histories(cluster)).toEqual(["v1 v2", "v1 v2", "v1 v2"]);
  });
});

describe("bad settings", () => {
  test.each([
    ["crash", /: the app exited with status 3$/],
    ["late-crash", /: the app exited with status 3$/],
    ["sick", /: HTTP GET http:.*\/health: 503 X$/],
    ["huge", /: the app could not be started: .*argument list too long/],
  ])("in the %s mode are tried twice by one instance, and reported", async (mode, reason) => {
    await using cluster = await startOrders(3);
    await change(cluster, mode);
    expect((await cluster.rollout()).state).toBe("failed");

    await cluster.clock.run(SECOND_TRIAL_MS);
    const trial = mode === "huge" ? "v1" : `${mode} v1`;
    expect(histories(cluster)).toEqual(["v1", "v1", `v1 ${trial} ${trial}`]);

    const { state, text } = await cluster.rollout();
    expect([state, text]).toEqual(["rejected", expect.stringMatching(reason)]);
    expect(await cluster.problems()).toEqual([text]);
  });

  test("show in the status while their trial is undecided", async () => {
    await using cluster = await startOrders(2);
    await beginTurn(cluster, "sick");
    expect(await statusOf(cluster)).toContain("healthy (1 instance starting or stopping)");
  });

  test.each(["crash", "sick"])("in the %s mode cause no planned restart", async (mode) => {
    await using cluster = await startOrders(1);
    await beginTurn(cluster, mode);
    const outputs = new Set<string | undefined>();
    for (let count = 0; count < 100; count += 1) {
      await cluster.clock.run(100);
      outputs.add((await cluster.processCheck())?.Output);
    }
    const rollback = expect.stringMatching(/^Restarting, because new settings have failed: .*3/);
    expect([...outputs].slice(-2)).toEqual([rollback, RECOVERED_OUTPUT]);
  });

  test("are forgotten after an undo, without a restart", async () => {
    await using cluster = await startOrders(2);
    await change(cluster, "crash");
    await change(cluster, "v1");
    expect(histories(cluster)).toEqual(["v1", "v1 crash v1"]);
    expect([(await cluster.rollout()).state, await cluster.problems()]).toEqual(["applied", []]);
  });

  test("are tried again at once after a retry", async () => {
    await using cluster = await startOrders(1);
    await change(cluster, "crash");
    await cluster.set(".retry", "1");
    await cluster.clock.run(10_000);
    expect(histories(cluster)).toEqual(["v1 crash v1 crash v1"]);
  });

  test("that fail after their trial stop the turns, and the instances go back", async () => {
    await using cluster = await startOrders(4);
    const first = await beginTurn(cluster, "v2");
    await cluster.clock.run(4000);
    makeSick(cluster.wrappers, "v2");
    await cluster.clock.run(30_000);

    expect(first.modes).toEqual(["v1", "v2", "v1"]);
    expect(histories(cluster).slice(0, 2)).toEqual(["v1", "v1"]);
    expect(await cluster.passingPorts()).toHaveLength(4);
    expect((await cluster.rollout()).state).toBe("failed");
  });

  test.each([
    ["the app's death", 0, 5],
    ["the signal", 5, 0],
  ])("count as failed if a stop ends their trial, and %s comes first", async (_, dieMs, stopMs) => {
    await using cluster = await startOrders(3);
    const first = await beginTurn(cluster, "v2");
    await cluster.clock.run(1500);
    const app = first.apps.at(-1);
    cluster.clock.after(dieMs, () => app?.exit({ kind: "signal", signal: "SIGKILL" }));
    cluster.clock.after(stopMs, () => first.signal("SIGTERM"));
    await cluster.waitFor(() => !first.isRunning);
    await cluster.clock.run(2000);

    cluster.restart(first);
    await cluster.clock.run(20_000);
    expect(histories(cluster)).toEqual(["v1", "v1", "v1"]);
    expect((await cluster.rollout()).state).toBe("failed");
  });

  test("are not adopted by an instance that starts while its database is down", async () => {
    await using cluster = await startOrders(2);
    await change(cluster, "late-crash");
    await cluster.clock.run(SECOND_TRIAL_MS);
    for (const one of cluster.wrappers) one.kill();

    for (const one of cluster.wrappers) cluster.restart(one).interpret = () => "sick";
    await cluster.clock.run(10_000);
    for (const one of cluster.wrappers) one.interpret = (mode) => mode;
    await cluster.clock.run(10_000);
    expect(cluster.wrappers.map(({ servedMode }) => servedMode)).toEqual(["v1", "v1"]);
  });

  test("are rejected before any drain if a variable could load code", async () => {
    await using cluster = await startOrders(2);
    await cluster.set("node/options", "--require=evil");
    await cluster.clock.run(3000);
    expect((await cluster.rollout()).text).toMatch(/^rejected by .*NODE_OPTIONS/);
    expect(histories(cluster)).toEqual(["v1", "v1"]);
  });

  test("end the wrapper if the previous ones no longer start either", async () => {
    await using cluster = await startOrders(2);
    const first = await beginTurn(cluster, "sick");
    first.startError = "ENOENT";
    await cluster.clock.run(10_000);
    expect([first.exitCode, (await cluster.rollout()).state]).toEqual([1, "failed"]);
  });
});

describe("a rollout waits, and says why,", () => {
  test("for a wrapper that was killed in its turn", async () => {
    await using cluster = await startOrders(3);
    (await beginTurn(cluster, "v2")).kill();
    await cluster.clock.run(30_000);
    expect(await cluster.problems()).toEqual([expect.stringContaining("its trial hasn't ended")]);
    expect(histories(cluster)).toEqual(["v1", "v1", "v1 v2"]);
  });

  test("for a second healthy instance, also while the failing one is restarted", async () => {
    await using cluster = await startOrders(2);
    const [sick, healthy] = cluster.wrappers as [SimWrapper, SimWrapper];
    sick.interpret = () => "sick";
    await cluster.clock.run(5000);
    await change(cluster, "v2");
    expect(await cluster.problems()).toEqual([
      expect.stringMatching(/^blocked by orders-8001 on c1: it isn't serving/),
    ]);

    sick.signal("SIGTERM");
    await cluster.clock.run(60_000);
    expect([await cluster.instances(), healthy.modes]).toMatchObject([[{}], ["v1"]]);

    cluster.restart(sick).interpret = (mode) => mode;
    await cluster.clock.run(60_000);
    expect((await cluster.rollout()).text).toBe("applied by 2 of 2");
  });

  test.each([
    ["settings", "key:read"],
    ["nodes", "node:read"],
  ] as const)("while the token lacks the rule for %s", async (rule, permission) => {
    await using cluster = await startOrders(1);
    await cluster.revoke(rule);
    await change(cluster, "v2");
    expect(histories(cluster)).toEqual(["v1"]);
    expect(await cluster.problems()).toEqual([expect.stringContaining(permission)]);

    await cluster.revoke();
    await cluster.clock.run(15_000);
    expect([histories(cluster), await cluster.problems()]).toEqual([["v1 v2"], []]);
  });
});

test("no metadata of a peer ends an app, or gives it settings", async () => {
  await using cluster = await startOrders(2);
  const texts = ["", " ", "[".repeat(512), "x rejected", "\0 applied \0", "é".repeat(256)];
  for (const text of texts) {
    const Meta = {
      "run-trying": text,
      "run-result": text,
      "run-config": text,
      "run-version": text,
    };
    const Service = { Service: "orders", Meta };
    await cluster.request("PUT", "catalog/register", {
      Node: "liar",
      Address: "10.0.0.9",
      Service,
    });
    await cluster.set(".retry", text);
    await cluster.clock.run(3000);
  }
  expect([histories(cluster), await cluster.passingPorts()]).toEqual([
    ["v1", "v1"],
    [0, 8001, 8002],
  ]);
});
