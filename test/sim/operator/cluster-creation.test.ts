/** @module-tag extended */
import { expect, test } from "vitest";
import { startWorld } from "../../../src/agent/simulation/world.testkit.ts";
import { testSeeds } from "../harness/seed-tests.ts";
import { simulateCreation } from "./cluster-creation.ts";

testSeeds("a cluster is created once", { fixed: 6, further: 40, random: 5 }, async (seeds) => {
  for (let seed = seeds.from; seed < seeds.from + seeds.count; seed += 1) {
    await simulateCreation(seed).catch((error: unknown) => {
      throw new Error(`seed ${seed}`, { cause: error });
    });
  }
});

test("a cluster is created once: seed 14, which boots a disk that is to be set aside", () =>
  simulateCreation(14));

test("a server that sets its data aside behind a cut waits for its cluster", async () => {
  await using world = await startWorld("s1 s2 s3");
  const [lost, second, third] = [world.agent("s1"), world.agent("s2"), world.agent("s3")];
  const { host, peers } = lost;
  const cutOff = () => world.links.partition([host], [second.host, third.host]);
  const readVoters = async () => {
    const { Servers } = await second.json<{ Servers: { ID: string; Voter: boolean }[] }>(
      "GET /v1/operator/raft/configuration",
    );
    return Servers.filter(({ Voter }) => Voter).map(({ ID }) => ID);
  };
  await (await world.leader()).json("PUT /v1/kv/key", "1");
  lost.crash();

  const firstCut = cutOff();
  const spec = { host, peers, seed: "wiped", hcl: "bootstrap_expect = 1" };
  const wiped = await world.startAlone("s1", spec);
  await world.clock.run(20_000);
  firstCut[Symbol.dispose]();
  await world.clock.run(20_000);
  expect(wiped.exitMessage).toContain("sets its data aside");

  const secondCut = cutOff();
  await world.clock.until(wiped.startOrThrow());
  await world.clock.run(20_000);
  expect((await wiped.call("GET /v1/kv/key")).body).toContain("No cluster leader");
  // It has kept its node ID, which is safe because this cluster has never counted that ID.
  expect(await readVoters()).not.toContain(wiped.nodeId);

  secondCut[Symbol.dispose]();
  await world.clock.run(60_000);
  expect(await wiped.json("GET /v1/kv/key?raw&stale")).toBe(1);
  expect(await readVoters()).toContain(wiped.nodeId);
});
