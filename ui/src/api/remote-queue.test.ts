import { expect, test } from "vitest";
import { RemoteQueue } from "./remote-queue.ts";

/** Requests are named after their datacenter and a number: `b2` is the second one to `b`. */
function queueUnderTest() {
  const queue = new RemoteQueue();
  const running = new Map<string, (result: Promise<string | undefined>) => void>();
  const settle = async (): Promise<string[]> => {
    for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
    return [...running.keys()];
  };
  const add = (names: string, isUrgent = false): Promise<string[]> => {
    for (const name of names.split(" ")) {
      const send = () => new Promise<string | undefined>((end) => running.set(name, end));
      queue.run({ datacenter: name.charAt(0), isUrgent, send }).catch(() => {});
    }
    return settle();
  };
  const end = (name: string, how: "responds" | "times out" | "fails" = "responds") => {
    const result = how === "responds" ? name : undefined;
    running.get(name)?.(how === "fails" ? Promise.reject(new Error(how)) : Promise.resolve(result));
    running.delete(name);
    return settle();
  };
  return { add, end };
}

test("runs three requests, and one for each datacenter", async () => {
  const { add, end } = queueUnderTest();
  expect(await add("a1 a2 b1 c1 d1")).toEqual(["a1", "b1", "c1"]);
  expect(await end("b1")).toEqual(["a1", "c1", "d1"]);
  expect(await end("a1", "fails")).toEqual(["c1", "d1", "a2"]);
});

test("starts urgent requests first", async () => {
  const { add, end } = queueUnderTest();
  await add("a1 b1 c1 d1");
  await add("e1", true);
  expect(await end("a1")).toEqual(["b1", "c1", "e1"]);
});

test("gives all silent datacenters one connection, until they respond again", async () => {
  const { add, end } = queueUnderTest();
  await add("a1 b1 c1");
  for (const name of ["a1", "b1", "c1"]) await end(name, "times out");
  expect(await add("a2 b2 c2 d1 e1 a3")).toEqual(["a2", "d1", "e1"]);
  expect(await end("d1")).toEqual(["a2", "e1"]);
  expect(await end("a2")).toEqual(["e1", "b2", "a3"]);
});
