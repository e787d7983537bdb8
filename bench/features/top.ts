/**
 * Measures what a recording of `rollcall top` costs: the CPU time of a server for each call, with
 * and without it, in turns. Needs a build, wrk and dnsperf, and takes about 100 seconds.
 *
 *     npx node bench/features/top.ts [source|token|method|subject]
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Cluster } from "../harness/cluster.ts";
import { loadDns, loadHttp } from "../harness/load.ts";
import type { Command } from "../harness/processes.ts";
import { send, sendAll } from "../harness/requests.ts";

const ROUNDS = 12;
/** More subjects than a recording has rows: its most expensive case. */
const KEYS = Array.from({ length: 2000 }, (_, at) => `/v1/kv/app/${at}/value`);
const READS = KEYS.map((path) => ({ path }));

const directory = mkdtempSync(join(tmpdir(), "rollcall-top-"));
const command: Command = [fileURLToPath(new URL("../../bin/rollcall", import.meta.url))];
const cluster = await new Cluster({ name: "rollcall", command }, directory, "s1 c1").start();
const [server, client] = [cluster.servers[0], cluster.client()];
cluster.cpuSeconds = () => server.program.exactCpuSeconds();
await sendAll(
  server.url,
  KEYS.map((path) => ({ method: "PUT", path, body: "value" })),
);

const CASES = {
  "reads through a client agent": () => loadHttp(client, READS, 32, 1),
  "reads over HTTP": () => loadHttp(server, READS, 32, 1),
  "DNS queries": () => loadDns(server, "consul.service.consul A", 1),
};

/** Returns the microseconds of a call. With a recording, they include its start and its end. */
async function measure(load: () => Promise<{ count: number }>, by?: string) {
  const before = cluster.cpuSeconds();
  const recording =
    by === undefined
      ? undefined
      : send(server.url, { path: `/v1/operator/top?by=${by}&duration=1250ms` });
  await sleep(20);
  const { count } = await load();
  const recorded = (await recording)?.json<{ Total: { Calls: number } }>().Total.Calls ?? count;
  if (recorded < 0.8 * count) throw new Error(`recorded only ${recorded} of ${count} calls`);
  return ((cluster.cpuSeconds() - before) * 1e6) / count;
}

const by = process.argv[2] ?? "source";
const median = (values: readonly number[]) =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN;
for (const [name, load] of Object.entries(CASES)) {
  await measure(load);
  await measure(load, by);
  const pairs: { on: number; off: number }[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const pair = { on: NaN, off: NaN };
    for (const side of round % 2 ? (["on", "off"] as const) : (["off", "on"] as const)) {
      pair[side] = await measure(load, side === "on" ? by : undefined);
    }
    pairs.push(pair);
  }
  const ratios = pairs.map(({ on, off }) => on / off).sort((a, b) => a - b);
  const [off, on] = (["off", "on"] as const).map((side) =>
    median(pairs.map((pair) => pair[side])).toFixed(2),
  );
  const quartiles = [ratios[ROUNDS / 4], ratios[(3 * ROUNDS) / 4 - 1]].map((one) =>
    one?.toFixed(3),
  );
  console.log(
    `${name}, by ${by}: ${off} µs off, ${on} µs on; ratio ${median(ratios).toFixed(3)} (quartiles ${quartiles.join(" to ")})`,
  );
}
await cluster.stop();
rmSync(directory, { recursive: true });
process.exit(0);
