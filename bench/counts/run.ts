/**
 * Counts the function calls, promises and allocated heap bytes of common operations, and fails if a
 * count is over 5 % above `stored.json`. It cannot see native code, or work that waits for a
 * timer. Needs Linux.
 *
 *     npm run counts                  compares with the stored table
 *     npm run counts -- --update      replaces the stored table
 *     npm run counts -- --previous    prints the table of the previous release
 */
import { Resolver } from "node:dns/promises";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { buildPreviousRelease } from "../../test/interop/cluster/previous-release.ts";
import { Probes } from "./probes.ts";
import { countsOf, findProblems, type Counts, type Table } from "./table.ts";
import { AgentPair, send } from "./agent-pair.ts";
import { median } from "../harness/statistics.ts";

const STORED = join(import.meta.dirname, "stored.json");
/**
 * More than `INTERPRETED_CALLS`, after which the agents generate the code of a codec. Otherwise
 * that work would be part of some samples, and chance would decide whether it reaches the median.
 */
const WARM_UP_COUNT = 110;
const TICKED_WARM_UP_COUNT = 4;
const SAMPLE_COUNT = 9;
/** Five seconds, in which the agents elect a leader, join, and finish their deferred work. */
const SETTLE_TICKS = 100;

/** Gets the number of the repetition. */
type Operation = (i: number) => Promise<unknown>;

function operationsOf({ server, client }: AgentPair): Record<string, Operation> {
  const resolver = new Resolver({ timeout: 30_000, tries: 1 });
  resolver.setServers([`${client.address}:8600`]);
  const api = (i: number) => ({ ID: `api-${i}`, Name: "api", Port: 80, Check: { TTL: "1h" } });

  return {
    "KV write at a server": (i) => send(server, "PUT", `/v1/kv/app/${i}`, "first"),
    "KV read at a server": (i) => send(server, "GET", `/v1/kv/app/${i}`),
    "KV write through a client": (i) => send(client, "PUT", `/v1/kv/app/${i}`, "second"),
    "KV read through a client": (i) => send(client, "GET", `/v1/kv/app/${i}`),
    "Health query": () => send(client, "GET", "/v1/health/service/web?passing"),
    "DNS lookup": () => resolver.resolve4("web.service.consul"),
    "TTL update": (i) => send(client, "PUT", `/v1/agent/check/pass/ttl-${i}`),
    "Status change": (i) => send(client, "PUT", `/v1/agent/check/fail/ttl-${i}`),
    Registration: (i) => send(client, "PUT", "/v1/agent/service/register", api(i)),
    Deregistration: (i) => send(client, "PUT", `/v1/agent/service/deregister/api-${i}`),
  };
}

/** Returns the medians, which leave out occasional work such as the growth of a map. */
async function measure(probes: Probes, operation: Operation) {
  let runCount = 0;
  const run = () => operation(runCount++);
  for (let left = WARM_UP_COUNT; left > 0; left--) {
    // Ticks are slow, so only the last repetitions have them.
    if (left <= TICKED_WARM_UP_COUNT) await probes.tick();
    await run();
  }

  const samples: Counts[] = [];
  while (samples.length < SAMPLE_COUNT) {
    await probes.tick();
    samples.push(await probes.count(run));
  }
  return countsOf((of) => median(samples.map((sample) => sample[of])));
}

async function measureAll(checkout: string) {
  // The work on paths depends on their length, so this ignores TMPDIR.
  await using pair = new AgentPair("/dev/shm");
  const probes = new Probes(pair);
  try {
    await probes.start(checkout);
    await probes.tick(SETTLE_TICKS);
    await pair.prepare(WARM_UP_COUNT + SAMPLE_COUNT);
    await probes.tick(SETTLE_TICKS);

    const overhead = await measure(probes, async () => {});
    const table: Table = {};
    for (const [name, operation] of Object.entries(operationsOf(pair))) {
      const counts = await measure(probes, operation);
      table[name] = countsOf((of) => counts[of] - overhead[of]);
    }
    return table;
  } catch (error) {
    for (const agent of pair.agents) if (agent.wasStarted) console.error(agent.program.endOfLog());
    throw error;
  }
}

const { update, previous } = parseArgs({
  options: { update: { type: "boolean" }, previous: { type: "boolean" } },
}).values;
if (process.platform !== "linux") {
  console.log("Skipped the counts of operations, which need Linux.");
  process.exit(0);
}

const table = await measureAll(
  previous ? join(await buildPreviousRelease(), "../..") : join(import.meta.dirname, "../.."),
);
console.table(table);

if (update) writeFileSync(STORED, `${JSON.stringify(table, undefined, 2)}\n`);
const problems = previous ? [] : findProblems(table, JSON.parse(readFileSync(STORED, "utf8")));
if (problems.length > 0) {
  console.error(problems.join("\n"));
  console.error(
    "If this is intended, run `npm run counts -- --update`, and say why in the commit.",
  );
  process.exitCode = 1;
}
