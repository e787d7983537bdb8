/**
 * The process of one workload, which run.mjs starts. It appends each sample to `samplesFile` at
 * once, so that a crash loses none.
 */
import { appendFileSync } from "node:fs";
import { WORKLOADS } from "../workloads/index.mjs";
import { stopAll } from "./processes.mjs";

const { name, samplesFile, ...task } = JSON.parse(process.argv[2]);
const round = (_, value) => (typeof value === "number" ? Number(value.toPrecision(5)) : value);

function save(sample) {
  const line = `${JSON.stringify(sample, round)}\n`;
  appendFileSync(samplesFile, line);
  process.stderr.write(line);
}

const fail = (row, product, { message }) => save({ row, product, error: message });

function record(row, product, value, details = {}) {
  if (Number.isFinite(value) && value > 0) save({ row, product, value, ...details });
  else fail(row, product, new Error(`measured ${value}`));
}

const inOrder = (round, list) => (round % 2 === 1 ? list : list.toReversed());

try {
  const workload = WORKLOADS.find((one) => one.name === name);
  await workload.run({ ...task, inOrder, record, fail });
} catch (error) {
  process.stderr.write(`${error.stack}\n`);
  save({ error: error.message });
}
await stopAll();
process.exit();
