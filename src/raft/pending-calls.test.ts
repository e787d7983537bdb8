import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { RaftError } from "./api.ts";
import type { Input, Proposal } from "./core/effects.ts";
import { CallBatch, PendingCalls } from "./pending-calls.ts";

const MIB = 1024 * 1024;

test("settles each call once, and rejects all others after a stop", async () => {
  const calls = new PendingCalls<string>(({ index }, { resolve }) => resolve(`result ${index}`));
  const ids: number[] = [];
  const begin = (id: number): void => void ids.push(id);
  const [read, write, open] = [
    calls.start(begin),
    calls.startUntilApplied(begin),
    calls.start(begin),
  ];
  const [readId = 0, writeId = 0] = ids;
  calls.take(readId)?.done?.(7);
  calls.take(writeId)?.accepted?.({ index: 8, term: 1 });
  expect([await read, await write]).toEqual([7, "result 8"]);
  expect([calls.take(readId), calls.size]).toEqual([undefined, 1]);
  calls.stop(new RaftError("stopped"));
  for (const call of [open, calls.start(begin)]) {
    await expect(call).rejects.toMatchObject({ reason: "stopped" });
  }
  expect([ids.length, calls.size]).toEqual([3, 0]);
});

function emptyBatch() {
  const { clock } = simPlatform({ seed: 1 });
  const steps: Input[] = [];
  return { clock, steps, batch: new CallBatch(clock, (input) => steps.push(input)) };
}

test("passes the calls of one iteration of the event loop to the core together", async () => {
  const { clock, steps, batch } = emptyBatch();
  const proposals = [{ call: 1 }, { call: 2 }] as Proposal[];
  batch.read("round", 3);
  for (const proposal of proposals) batch.propose(proposal);
  batch.read("round", 4);
  await clock.run(1);
  batch.read("round", 5);
  await clock.run(1);
  batch.read("round", 6);
  batch[Symbol.dispose]();
  await clock.run(1);
  expect(steps).toEqual([
    { kind: "propose", proposals },
    { kind: "read", calls: [3, 4], safety: "round" },
    { kind: "read", calls: [5], safety: "round" },
  ]);
});

test("a batch has at most 16 MiB, unless its first command is larger", async () => {
  const { clock, batch } = emptyBatch();
  const reserve = (...sizes: number[]): boolean[] => sizes.map((bytes) => batch.reserve(bytes));
  expect(reserve(15 * MIB, MIB, 1)).toEqual([true, true, false]);
  batch.read("round", 1);
  await clock.run(1);
  expect(reserve(20 * MIB, 0, 1)).toEqual([true, true, false]);
});

test("a batch accepts no command after one that it has refused", () => {
  const { batch } = emptyBatch();
  expect([15 * MIB, MIB + 1, 1].map((bytes) => batch.reserve(bytes))).toEqual([true, false, false]);
});
