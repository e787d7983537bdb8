import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { relay } from "./relay.ts";
import { TrafficTable } from "./traffic.ts";

const RECORD = Buffer.alloc(16_384);

/** @param isReading whether the service accepts what the relay writes */
async function setUp({ isReading }: { readonly isReading: boolean }) {
  const { clock } = simPlatform({ seed: "relay" });
  /** The number of bytes in each write to the service. */
  const writes: number[] = [];
  let accept = (): void => {};
  const client = new Duplex({ read: () => {}, write: (_bytes, _encoding, done) => done() });
  const service = new Duplex({
    read: () => {},
    writev: (chunks, done) => {
      writes.push(chunks.reduce((sum, { chunk }) => sum + (chunk as Buffer).length, 0));
      if (isReading) done();
      else accept = done;
    },
  });
  const relayed = relay(client, service, new TrafficTable().of(""), clock);
  await clock.run(1);
  return { clock, client, writes, relayed, accept: () => accept() };
}

test("writes a short message at once, and full records together", async () => {
  const { clock, client, writes } = await setUp({ isReading: true });
  client.push(Buffer.alloc(10));
  expect(writes).toEqual([10]);
  for (const bytes of [RECORD, RECORD, Buffer.alloc(5)]) client.push(bytes);
  await clock.run(1);
  expect(writes).toEqual([10, 2 * RECORD.length + 5]);
});

test("stops reading while the target does not read, and resumes afterward", async () => {
  const { clock, client, writes, accept } = await setUp({ isReading: false });
  for (let i = 0; i < 20; i += 1) client.push(RECORD);
  await clock.run(1);
  expect([writes, client.isPaused()]).toEqual([[16 * RECORD.length], true]);
  accept();
  await clock.run(1);
  expect(writes).toEqual([16 * RECORD.length, 4 * RECORD.length]);
});

test("writes what it has received before the source failed", async () => {
  const { client, writes, relayed } = await setUp({ isReading: true });
  client.push(RECORD);
  client.destroy(new Error("connection reset"));
  await relayed;
  expect(writes).toEqual([RECORD.length]);
});
