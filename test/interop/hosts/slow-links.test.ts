/**
 * The slow links of the harness, on which the workload "wan" of the benchmark relies. A busy
 * machine only lengthens the times, so the test has only lower bounds for them.
 *
 * @module-tag root-namespaces
 * @module-tag tun
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { eventually, Program, run } from "../harness/index.ts";
import { Machines } from "../harness/machines.ts";
import { SlowLinks } from "../harness/slow-links.ts";

const SIZE_BYTES = 100_000;
const SERVER = `net.createServer((socket) => socket.end(Buffer.alloc(${SIZE_BYTES})))
  .listen(7000, () => console.log("listening"))`;
/** Prints the bytes that it has received, and the ms that it has needed. */
const CLIENT = `const startedAt = performance.now();
  const socket = net.connect(7000, process.argv[1]).resume();
  socket.setTimeout(Number(process.argv[2]), () => socket.destroy());
  socket.on("close", () => console.log(socket.bytesRead, performance.now() - startedAt))`;

test("delays, counts and cuts only the packets between sites", async () => {
  await using machines = await Machines.create(["server", "near", "far"]);
  const conditions = { delayMs: 100, bytesPerS: 100_000, lossRatio: 0.01 };
  await using links = await SlowLinks.create(machines, [["server", "near"], ["far"]], conditions);
  const nodeAt = (name: string) => [...machines.commandPrefix(name), process.execPath, "-e"];
  await using server = new Program([...nodeAt("server"), SERVER]);
  await eventually("the server", async () => server.output.includes("listening"), Boolean);
  const download = async (name: string, silenceMs = 60_000) => {
    const args = [CLIENT, machines.address("server"), `${silenceMs}`];
    const [bytes, ms] = (await run([...nodeAt(name), ...args])).stdout.split(" ").map(Number);
    return { bytes, ms };
  };

  {
    using _cut = links.cut();
    expect(await download("near")).toMatchObject({ bytes: SIZE_BYTES });
    expect(links.sentBytes.all).toBe(0);
    expect(await download("far", 1000)).toMatchObject({ bytes: 0 });
  }

  const { bytes, ms } = await download("far");
  expect(bytes).toBe(SIZE_BYTES);
  // The handshake and the first byte need two round trips, and all bytes need a second.
  expect(ms).toBeGreaterThan(1400);
  expect(links.sentBytes.tcp).toBeGreaterThan(SIZE_BYTES);
});
