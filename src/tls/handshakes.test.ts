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
  const handshakes = ["a1", "b1", "a2", "b2", "a3", "b3", "a4"].map(start);
  await clock.settle();
  expect(started.splice(0)).toEqual(["a1", "a2"]);
  handshakes.at(-1)?.[Symbol.dispose]();
  start("c1");
  await clock.run(1);
  expect(started).toHaveLength(6);
  expect(started.indexOf("c1")).toBeLessThan(started.indexOf("a3"));
});
