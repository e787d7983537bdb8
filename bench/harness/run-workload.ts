/**
 * The process of one workload, which run.ts starts. It appends each sample to `samplesFile` at
 * once, so that a crash loses none.
 */
import { appendFileSync } from "node:fs";
import { required } from "../../scripts/required.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { messageOf } from "./message-of.ts";
import { stopAll } from "./processes.ts";
import type { SavedSample } from "./results.ts";
import type { Context, ProductName, Task } from "./workload.ts";

/** The argument of this process. */
interface Argument extends Task {
  readonly name: string;
  readonly samplesFile: string;
}

const { name, samplesFile, ...task }: Argument = JSON.parse(required(process.argv[2], "the task"));
const workload = required(
  WORKLOADS.find((one) => one.name === name),
  `the workload ${name}`,
);
const shorten = (_: string, value: unknown) =>
  typeof value === "number" ? Number(value.toPrecision(5)) : value;

const measuresAny: Context["measuresAny"] = (rows, round = 1) =>
  rows.some(
    (row) => task.rowIds?.includes(row) !== false && (round === 1 || !workload.rows[row]?.isLong),
  );

function save(sample: SavedSample) {
  if (sample.row !== undefined && !measuresAny([sample.row])) return;
  const line = `${JSON.stringify(sample, shorten)}\n`;
  appendFileSync(samplesFile, line);
  process.stderr.write(line);
}

const fail: Context["fail"] = (row, product, error) =>
  save({ row, product, error: messageOf(error) });

function record(row: string, product: ProductName, value: number, details = {}) {
  if (Number.isFinite(value) && value > 0) save({ row, product, value, ...details });
  else fail(row, product, new Error(`measured ${value}`));
}

const inOrder: Context["inOrder"] = (round, list) => (round % 2 === 1 ? list : list.toReversed());

try {
  await workload.run({ ...task, inOrder, measuresAny, record, fail });
} catch (error) {
  console.error(error);
  save({ error: messageOf(error) });
}
await stopAll();
process.exit();
