/**
 * Measures durable entries per second of the write-ahead log, compared with plain writes of the same bytes.
 * After `npm run build`:  node bench/wal.mjs [directory]
 *
 * Entries have 256 bytes. "batch 16": one client appends 16 entries at once and waits. "64 clients": each appends one
 * entry after the other, so that they share syncs. Plain writes have no format: each batch is written and synced
 * (fdatasync), either at the end of a growing file or into preallocated zeros. All variants run in every round. A cell
 * is the median of the rounds ± half the interquartile range. A ratio above 1 means that the log is faster.
 */
import { mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { noLogger } from "../dist/platform/index.js";
import { nodePlatform } from "../dist/platform/node/index.js";
import { openWal } from "../dist/raft/wal/index.js";

const ENTRY_BYTES = 256;
const ROUNDS = 9;
const ROUND_MS = 300;
const PREALLOCATED_BYTES = 16 * 1024 * 1024;

const root = await mkdtemp(join(process.argv[2] ?? tmpdir(), "wal-bench-"));
const { disk, clock } = nodePlatform();
const wal = await openWal({ disk, clock, directory: join(root, "wal"), logger: noLogger });
const body = new Uint8Array(ENTRY_BYTES).map((_, at) => 32 + (at % 90));

const append = (count) => {
  const from = wal.lastIndex + 1;
  return wal.append(
    Array.from({ length: count }, (_, at) => ({ index: from + at, term: 1, bytes: body })),
  );
};
/** Each variant is a function that stores entries and resolves with their number. */
const appendBatch = (count) => async () => {
  await append(count);
  return count;
};
const appendConcurrently = (clients) => async () => {
  await Promise.all(Array.from({ length: clients }, () => append(1)));
  return clients;
};
const createRawWriter = async (count, preallocatedBytes) => {
  const file = await open(join(root, `raw-${count}-${preallocatedBytes}`), "w+");
  if (preallocatedBytes > 0)
    await file.write(Buffer.alloc(preallocatedBytes), 0, preallocatedBytes, 0);
  await file.datasync();
  const bytes = Buffer.alloc(count * ENTRY_BYTES, 7);
  let at = 0;
  return async () => {
    if (preallocatedBytes > 0 && at + bytes.length > preallocatedBytes) at = 0;
    await file.write(bytes, 0, bytes.length, at);
    await file.datasync();
    at += bytes.length;
    return count;
  };
};

const rows = [];
for (const count of [1, 16, 256]) {
  rows.push({
    name: `batch ${count}`,
    log: appendBatch(count),
    growing: await createRawWriter(count, 0),
    preallocated: await createRawWriter(count, PREALLOCATED_BYTES),
  });
}
for (const clients of [64, 1024]) {
  rows.push({
    name: `${clients} clients`,
    log: appendConcurrently(clients),
    growing: await createRawWriter(clients, 0),
    preallocated: await createRawWriter(clients, PREALLOCATED_BYTES),
  });
}
const KINDS = ["log", "growing", "preallocated"];

async function measureRound(store) {
  const cpu = process.cpuUsage();
  const start = performance.now();
  let entries = 0;
  while (performance.now() - start < ROUND_MS) entries += await store();
  const seconds = (performance.now() - start) / 1000;
  const { user, system } = process.cpuUsage(cpu);
  return { perSecond: entries / seconds, cpuUs: (user + system) / entries };
}

const samples = new Map(rows.map(({ name }) => [name, { log: [], growing: [], preallocated: [] }]));
for (let number = -1; number < ROUNDS; number += 1) {
  for (const row of rows) {
    for (const kind of KINDS) {
      const sample = await measureRound(row[kind]);
      if (number >= 0) samples.get(row.name)[kind].push(sample);
    }
    await wal.dropThrough(wal.lastIndex);
  }
}

const quantile = (values, q) =>
  [...values].sort((a, b) => a - b)[Math.round(q * (values.length - 1))];
const cell = (all, field, digits = 0) => {
  const values = all.map((sample) => sample[field]);
  const median = quantile(values, 0.5);
  const spread = (quantile(values, 0.75) - quantile(values, 0.25)) / 2 / median;
  const shown = median.toLocaleString("en", { maximumFractionDigits: digits });
  return `${shown} ±${Math.round(100 * spread)}%`;
};
const medianOf = (all) =>
  quantile(
    all.map(({ perSecond }) => perSecond),
    0.5,
  );
const table = rows.map(({ name }) => {
  const { log, growing, preallocated } = samples.get(name);
  return [
    name,
    cell(log, "perSecond"),
    cell(growing, "perSecond"),
    cell(preallocated, "perSecond"),
    (medianOf(log) / medianOf(growing)).toFixed(2),
    (medianOf(log) / medianOf(preallocated)).toFixed(2),
    cell(log, "cpuUs", 1),
    cell(preallocated, "cpuUs", 1),
  ];
});
table.unshift([
  "workload",
  "WAL entries/s",
  "growing file, entries/s",
  "preallocated file, entries/s",
  "WAL / growing",
  "WAL / preallocated",
  "WAL CPU µs/entry",
  "preallocated file, CPU µs/entry",
]);
const widths = table[0].map((_, column) => Math.max(...table.map((line) => line[column].length)));
const line = (cells) =>
  `| ${cells.map((text, at) => (at === 0 ? text.padEnd(widths[at]) : text.padStart(widths[at]))).join(" | ")} |`;
console.log(line(table[0]));
console.log(
  `|${widths.map((width, at) => (at === 0 ? "-".repeat(width + 2) : `${"-".repeat(width + 1)}:`)).join("|")}|`,
);
for (const cells of table.slice(1)) console.log(line(cells));

await wal[Symbol.asyncDispose]();
await rm(root, { recursive: true, force: true });
process.exit(0);
