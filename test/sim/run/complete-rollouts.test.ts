/**
 * A complete rollout is final, and the catalog reveals nothing about its values.
 *
 * @module-tag extended
 */
import { describe, expect, test } from "vitest";
import type { SimWrapper } from "../../../src/cli/run/testkit.ts";
import { exchangeBytes } from "../../../src/http/testkit.ts";
import { revisionOf, RUN_META, settingsOf } from "../../../src/status/index.ts";
import { PREFIX, startOrders, startOrdersCluster, type OrdersCluster } from "./orders-cluster.ts";
import { statusOf } from "./status-of.ts";

async function rollOut(cluster: OrdersCluster, mode: string): Promise<void> {
  await cluster.set("mode", mode);
  await cluster.clock.run(20_000);
  expect((await cluster.rollout()).state).toBe("applied");
}

async function readKeys({ request }: OrdersCluster) {
  const text = await request("GET", `kv/${PREFIX}?recurse`);
  return JSON.parse(text) as { Key: string; ModifyIndex: number }[];
}

describe("after a complete rollout", () => {
  test.each<[string, (wrapper: SimWrapper) => unknown]>([
    ["an outage of the database", (one) => (one.interpret = () => "sick")],
    ["a crash", (one) => one.apps.at(-1)?.exit({ kind: "exit", code: 3 })],
    ["an exit with 0", (one) => one.apps.at(-1)?.exit({ kind: "exit", code: 0 })],
    ["a power cut", (one) => one.kill()],
  ])("%s doesn't bring the old settings back", async (_, strike) => {
    await using cluster = await startOrders(2);
    await rollOut(cluster, "v2");
    const struck = [...cluster.wrappers];
    for (const one of struck) strike(one);
    await cluster.clock.run(40_000);

    for (const one of struck) {
      one.interpret = (mode) => mode;
      if (!one.isRunning) cluster.restart(one);
    }
    await cluster.clock.run(5000);
    expect(struck.map(({ modes }) => modes.join(" "))).toEqual(["v1 v2", "v1 v2"]);
    expect(cluster.wrappers.map(({ servedMode }) => servedMode)).toEqual(["v2", "v2"]);
  });

  test("a change that fails during an outage of the database returns to its settings", async () => {
    await using cluster = await startOrders(1);
    await rollOut(cluster, "v2");
    cluster.wrappers[0]!.interpret = () => "sick";
    await cluster.clock.run(2500);
    await cluster.set("mode", "v3");
    await cluster.clock.run(20_000);
    expect(cluster.wrappers[0]!.modes).toEqual(["v1", "v2", "v3", "v2"]);
  });

  test.each<[string, (wrapper: SimWrapper) => unknown]>([
    ["fails its check", (one) => (one.interpret = () => "sick")],
    ["crashes", (one) => one.apps.at(-1)?.exit({ kind: "exit", code: 3 })],
  ])("status names the change and its undo if the app %s", async (_, strike) => {
    await using cluster = await startOrders(1);
    await rollOut(cluster, "v2");
    const [key] = await readKeys(cluster);
    await cluster.set(".note", "later");
    expect(await statusOf(cluster)).not.toContain("rollcall undo");

    strike(cluster.wrappers[0]!);
    await cluster.clock.run(10_000);
    expect(await statusOf(cluster)).toContain(
      `changed recently, at index ${key?.ModifyIndex}. To revert: rollcall undo ${key?.ModifyIndex} `,
    );
  });

  test("status names a change that has added a key", async () => {
    await using cluster = await startOrders(1);
    await cluster.set("extra", "x");
    await cluster.clock.run(20_000);
    const [added] = await readKeys(cluster);
    cluster.wrappers[0]!.interpret = () => "sick";
    await cluster.clock.run(10_000);
    expect(await statusOf(cluster)).toContain(`rollcall undo ${added?.ModifyIndex} `);
  });

  test.each<[string, Readonly<Record<string, string>>, number]>([
    ["two writes at once", { extra: "x" }, 0],
    ["a write during its trial", { extra: "x" }, 1500],
    ["a value that failed, and its correction", { mode: "crash" }, 15_000],
  ])("status offers no single undo for a change that took %s", async (_, first, gapMs) => {
    await using cluster = await startOrders(1);
    for (const [name, value] of Object.entries(first)) await cluster.set(name, value);
    await cluster.clock.run(gapMs);
    await rollOut(cluster, "v2");

    cluster.wrappers[0]!.interpret = () => "sick";
    await cluster.clock.run(10_000);
    const status = await statusOf(cluster);
    expect(status).toContain("changed recently, possibly in several writes");
    expect(status).not.toContain("To revert");
  });

  test.each<[string, readonly string[]]>([
    ["a write", ["DELETE extra", "PUT mode"]],
    ["another deletion", ["DELETE extra", "DELETE other"]],
    ["a write of the same key", ["DELETE mode", "PUT mode"]],
    ["a write that is no setting", ["DELETE extra", "PUT .note"]],
  ])("status offers no undo if the wrapper has missed a deletion before %s", async (_, steps) => {
    await using cluster = await startOrders(1);
    for (const name of ["extra", "other", "kept"]) await cluster.set(name, "x");
    await cluster.clock.run(20_000);

    // The wrapper pauses after it has read this write, and sees both steps together.
    await cluster.set(".note", "first");
    for (const step of steps) {
      const [method = "", name = ""] = step.split(" ");
      await (method === "PUT"
        ? cluster.set(name, "v2")
        : cluster.request(method, `kv/${PREFIX}${name}`));
    }
    await cluster.clock.run(20_000);
    expect((await cluster.rollout()).state).toBe("applied");

    cluster.wrappers[0]!.interpret = () => "sick";
    await cluster.clock.run(10_000);
    const [hint] = /changed recently, [^.]*/.exec(await statusOf(cluster)) ?? [];
    expect(hint).toBe("changed recently, possibly in several writes");
  });

  test("restoring the servers from a backup stops no app", async () => {
    await using cluster = await startOrders(2);
    await rollOut(cluster, "v2");
    const { world, servers, clock, request } = cluster;
    const { SecretID } = JSON.parse(await request("GET", "acl/token/self")) as { SecretID: string };
    const exchange = (method: string, body = "") => {
      const line = `${method} /v1/snapshot?token=${SecretID}`;
      return clock.until(exchangeBytes(world.network.at("10.0.9.1"), servers[0]!.host, line, body));
    };
    expect((await exchange("PUT", (await exchange("GET")).body)).status).toBe(200);

    await clock.run(90_000);
    expect(cluster.wrappers.map(({ modes }) => modes.join(" "))).toEqual(["v1 v2", "v1 v2"]);
    expect(await cluster.passingPorts()).toEqual([8001, 8002]);
  });
});

test("an instance publishes the revision of its settings, and no hash of their values", async () => {
  await using cluster = await startOrders(1);
  for (const mode of ["v2", "crash", "v2"]) {
    await cluster.set("mode", mode);
    await cluster.clock.run(15_000);
  }
  const instances = await cluster.instances();
  const { version } = settingsOf([["mode", Buffer.from("v2")]]);
  expect(JSON.stringify(instances) + cluster.wrappers[0]!.log).not.toContain(version);
  expect(instances[0]?.Service.Meta?.[RUN_META.version]).toBe(
    revisionOf([{ prefix: PREFIX, entries: await readKeys(cluster) }]),
  );
});

test.each([
  ["runs", false],
  ["is down", true],
])(
  "a key that -env excludes causes no trial, while the instance that failed %s",
  async (_, isDown) => {
    await using cluster = await startOrdersCluster();
    const flags = [`-config=${PREFIX}`, "-env=MODE"];
    const wrappers = [1, 2, 3].map(() => cluster.start({ flags }));
    const findTrials = () => wrappers.flatMap((one) => (one.modes.includes("crash") ? one : []));
    await cluster.clock.run(5000);
    await cluster.set("mode", "crash");
    await cluster.clock.run(12_000);
    if (isDown) findTrials()[0]?.kill();

    for (let count = 0; count < 5; count += 1) {
      await cluster.set("note", String(count));
      await cluster.clock.run(8000);
    }
    expect(findTrials().map(({ modes }) => modes.join(" "))).toEqual(["v1 crash v1"]);
    expect((await cluster.rollout()).state).toBe(isDown ? "blocked" : "failed");
  },
);
