import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { YAMUX_HEADER_BYTES, YAMUX_TYPE } from "../wire/index.ts";
import { YamuxOutput } from "./yamux-output.ts";

function createOutput(peer: "reads" | "does not read") {
  const { clock } = simPlatform({ seed: 1 });
  const frameCounts: number[] = [];
  const errors: string[] = [];
  const connection = new Duplex({
    highWaterMark: peer === "reads" ? 65_536 : 1,
    write: (chunk: Buffer, _, done) => {
      frameCounts.push(chunk.length / YAMUX_HEADER_BYTES);
      if (peer === "reads") done();
    },
  });
  const output = new YamuxOutput(connection, {
    clock,
    preface: undefined,
    idle: () => {},
    failed: ({ message }) => errors.push(message),
  });
  const send = (count: number): void => {
    for (let length = 0; length < count; length++) {
      output.send({ type: YAMUX_TYPE.ping, flags: 0, streamId: 0, length });
    }
  };
  return { clock, frameCounts, errors, send };
}

test("writes the first frames of each iteration immediately, and all others together", async () => {
  const { clock, frameCounts, send } = createOutput("reads");
  send(100);
  expect(frameCounts).toEqual([6]);
  await clock.run(1);
  send(7);
  expect(frameCounts).toEqual([6, 94, 6]);
});

test.each([6, 7, 100])("fails if the peer does not read %i frames", async (count) => {
  const { clock, errors, send } = createOutput("does not read");
  send(count);
  await clock.run(11_000);
  expect(errors).toEqual(["connection write timeout"]);
});
