/** Times one call on a server of each product. */
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../harness/message-of.ts";
import { median, sum } from "../harness/statistics.ts";
import { range } from "../harness/workload-data.ts";
import type { ProductName } from "../harness/workload.ts";
import { splitStep, type Call } from "./call.ts";
import { PICKED_COUNT } from "./records.ts";
import { fill, valuesIn, type Answer, type Server, type Values } from "./server.ts";

const SAMPLE_COUNT = 3;
/** The number of samples that are discarded. Each command is a new process, so it needs none. */
const WARM_UP_COUNT = 2;
/** The time in which a server finishes the work that follows its last response. */
const SETTLE_MS = 4;
/** Roughly the CPU time of this process for one request. */
const CLIENT_MS = 0.2;
/** More new records at once would change the size of the data. */
const NEW_RECORDS_MAX = 25;

/** The CPU time of one operation. */
export interface Cost {
  readonly product: ProductName;
  /** The time of the server and, for a command, of its own process. */
  readonly ms: number;
  readonly commandMs: number;
}

let operationCount = 0;

function checkAnswer({ has }: Call, { body }: Answer, values: Values) {
  const isMissing =
    has === undefined
      ? /^(null|\[\])\s*$/.test(body.slice(0, 8).toString())
      : !body.includes(fill(has, values));
  if (isMissing) throw new Error(`unexpected answer: ${body.slice(0, 200).toString()}`);
}

/**
 * Returns what an answer must have in common with that of the other product: the code of a DNS
 * response, the length of a list, and whether it shows the write before it.
 */
function shapeOf({ step, mayDiffer }: Call, { body }: Answer, values: Values) {
  const { verb } = splitStep(step);
  if (mayDiffer || verb === "rollcall") return "";
  const text = body.toString();
  if (verb === "UDP" || verb === "TCP") {
    const [code, ...answers]: string[] = JSON.parse(text);
    return `${code}, ${answers.length} records`;
  }
  const records = text.startsWith("[") ? `${JSON.parse(text).length} records` : "no list";
  return `${records}, ${text.includes(fill("$mark", values)) ? "with" : "without"} the last write`;
}

async function takeSample(server: Server, call: Call, scale: number, numbers: readonly number[]) {
  const { step, write, before = [], after = [] } = call;
  const operations = numbers.map((i) => server.valuesOf(i));
  for (const values of operations) {
    for (const one of typeof before === "function" ? before(scale) : before) {
      Object.assign(values, valuesIn(await server.run(one, values)));
    }
  }
  if (before.length > 0) await sleep(SETTLE_MS);

  const answers: [Answer, Values][] = [];
  const startMs = server.cpuMs();
  for (const values of operations) {
    if (write !== undefined) await server.run(write, values);
    answers.push([await server.run(step, values, call), values]);
  }
  await sleep(SETTLE_MS);
  const serverMs = (server.cpuMs() - startMs) / numbers.length;

  for (const [answer, values] of after.length > 0 ? answers : []) {
    for (const one of after) await server.run(one, { ...valuesIn(answer), ...values });
  }
  if (after.length > 0) await sleep(SETTLE_MS);

  for (const [answer, values] of answers) checkAnswer(call, answer, values);
  const commandMs = sum(answers.map(([answer]) => answer.commandMs ?? 0)) / numbers.length;
  const shapes = answers.slice(-3).map(([answer, values]) => shapeOf(call, answer, values));
  return {
    product: server.product.name,
    ms: serverMs + commandMs,
    commandMs,
    shape: shapes.join("; "),
  };
}

/**
 * Returns the median cost on each server. All servers get the same operations, in turns.
 *
 * @param sampleMs the CPU time that a sample should take
 * @throws if an answer is wrong, or if the servers' answers differ
 */
export async function measure(
  servers: readonly Server[],
  call: Call,
  scale: number,
  sampleMs: number,
): Promise<Cost[]> {
  let turn = 0;
  const takeTurns = async (count: number) => {
    const numbers = range(count).map(() => ++operationCount);
    const samples = new Map<Server, Cost & { shape: string }>();
    for (const server of turn++ % 2 === 0 ? servers : servers.toReversed()) {
      const sample = await takeSample(server, call, scale, numbers).catch((error: unknown) => {
        throw new Error(`${server.product.name}: ${messageOf(error)}`);
      });
      samples.set(server, sample);
    }
    if (new Set([...samples.values()].map(({ shape }) => shape)).size > 1) {
      const shapes = [...samples].map(([{ product }, { shape }]) => `${product.name}: ${shape}`);
      throw new Error(`the answers differ. ${shapes.join(". ")}`);
    }
    return servers.flatMap((server) => samples.get(server) ?? []);
  };
  const countFor = (costs: readonly Cost[]) => {
    const geometricMean = Math.exp(sum(costs.map(({ ms }) => Math.log(ms))) / costs.length);
    const countMax = (call.before ?? call.after) ? NEW_RECORDS_MAX : Infinity;
    return call.count ?? Math.min(countMax, Math.ceil(sampleMs / (geometricMean + CLIENT_MS)));
  };

  // The warm-up also finds the number of operations that fill a sample.
  const isCommand = splitStep(call.step).verb === "rollcall";
  let count = countFor(await takeTurns(isCommand ? 1 : (call.count ?? PICKED_COUNT)));
  for (const _ of range(isCommand ? 0 : WARM_UP_COUNT)) count = countFor(await takeTurns(count));

  const turns: Cost[][] = [];
  for (const _ of range(SAMPLE_COUNT)) turns.push(await takeTurns(count));
  return servers.map(({ product }, i) => {
    const medianOf = (field: "ms" | "commandMs") =>
      median(turns.map((costs) => costs[i]?.[field] ?? NaN));
    return { product: product.name, ms: medianOf("ms"), commandMs: medianOf("commandMs") };
  });
}
