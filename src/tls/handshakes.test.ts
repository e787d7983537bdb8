import { expect, test } from "vitest";
import { testMemory, testMemoryWith } from "../limits/testkit.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { startHandshake, type Handshake } from "./handshakes.ts";

test("in a full pool, the client with the most handshakes loses its oldest", () => {
  const { scheduler } = simPlatform({ seed: 1 });
  const memory = testMemoryWith("requests", 2048 * 50_000);
  const aborted: string[] = [];
  const add = (host: string, count: number): readonly Handshake[] =>
    Array.from({ length: count }, (_, i) =>
      startHandshake({ scheduler, memory }, host, () => void aborted.push(`${host} ${i}`)),
    );
  const [completed] = add("one", 2);
  add("many", 1500);
  add("others", 546);
  expect(aborted).toEqual([]);
  add("new", 2);
  expect(aborted).toEqual(["many 0", "many 1"]);
  completed?.[Symbol.dispose]();
  add("new", 1);
  expect(aborted).toHaveLength(2);
});

test("handshakes share the time of the scheduler, and many of one client do not delay others", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const memory = testMemory();
  const started: string[] = [];
  const start = (name: string): Handshake => {
    const handshake = startHandshake({ scheduler, memory }, name.slice(0, -1), () => {});
    void handshake.turn().then(() => {
      started.push(name);
      scheduler.spend(6);
    });
    return handshake;
  };
  const [, , , failed] = ["many1", "many2", "many3", "many4", "many5"].map(start);
  await clock.settle();
  expect(started.splice(0)).toEqual(["many1", "many2"]);
  failed?.[Symbol.dispose]();
  start("one1");
  await clock.run(1);
  expect(started).toEqual(["many4", "one1", "many3", "many5"]);
});
