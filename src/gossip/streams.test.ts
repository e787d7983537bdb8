import { expect, test } from "vitest";
import { noLogger, noMeter } from "../platform/index.ts";
import { simPlatform, SimScheduler } from "../platform/sim/index.ts";
import { Streams, type StreamResponse } from "./streams.ts";
import { NEVER } from "./testkit.ts";
import { encodeStreamMessage, wrapStream } from "./wire/index.ts";

const ADDRESS = { host: "127.0.0.1", port: 8301 };

/** Returns a compressed push/pull whose nodes are empty maps. */
function emptyNodes(count: number): Uint8Array {
  const header = Buffer.from([6, 0x81, 0xa5, ...Buffer.from("Nodes"), 0xce, 0, 0, 0, 0]);
  header.writeUInt32BE(count, header.length - 4);
  return wrapStream(Buffer.concat([header, Buffer.alloc(count, 0x80)]), { compress: true });
}

function* repeat(count: number, step: () => void): Generator<void, void> {
  for (let i = 0; i < count; i += 1) yield step();
}

async function streamsUnderTest(
  onMessage: (scheduler: SimScheduler) => StreamResponse | undefined,
) {
  const { clock, network, random } = simPlatform({ seed: 1 });
  const scheduler = new SimScheduler(clock, random, 0.001);
  const streams = new Streams({
    clock,
    scheduler,
    wrapPolicy: { forIncoming: () => ({ keys: [], verifyIncoming: false }) },
    timeoutMs: 10_000,
    logger: noLogger,
    meter: noMeter,
    onMessage: () => onMessage(scheduler),
  } as never);
  await network.listen(ADDRESS, (stream, from) => void streams.accept(stream, from));
  const sendAll = async (count: number, bytes: Uint8Array): Promise<void> => {
    const connecting = Array.from({ length: count }, () =>
      network.connect(ADDRESS, { signal: NEVER }),
    );
    for (const stream of await clock.until(Promise.all(connecting))) stream.write(bytes);
  };
  return { clock, sendAll };
}

test("expensive messages of many streams are handled in different iterations of the event loop", async () => {
  let count = 0;
  const { clock, sendAll } = await streamsUnderTest((scheduler) => {
    const step = (): void => {
      count += 1;
      scheduler.spend(100);
    };
    step();
    return { afterReply: repeat(2, step) };
  });
  await sendAll(20, encodeStreamMessage({ kind: "user", body: Uint8Array.of(1) }));
  await clock.run(2950);
  expect(count).toBe(30);
  await clock.run(3000);
  expect(count).toBe(60);
});

test("small messages share a limit for their decoded size, until they are merged", async () => {
  const merging = new Set<object>();
  const { clock, sendAll } = await streamsUnderTest((scheduler) => {
    const step = (): void => {
      merging.add(step);
      scheduler.spend(100);
    };
    return { afterReply: repeat(1000, step) };
  });
  const bytes = emptyNodes(50_000);
  expect(bytes.length).toBeLessThan(1000);
  await sendAll(6, bytes);
  await clock.run(2000);
  merging.clear();
  await clock.run(2000);
  expect(merging.size).toBe(2);
});
