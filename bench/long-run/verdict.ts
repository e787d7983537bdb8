/**
 * Judges a long run from its samples. Garbage makes memory rise and fall, so each figure is the
 * median of ten minutes.
 */
import { median } from "../harness/statistics.ts";
import { NO_COUNTS, type LongRun, type ProductName, type Sample } from "./samples.ts";

const WINDOW_MINUTES = 10;
/** The first hour is for warming up, and the last one is judged. */
const JUDGED_MINUTES = 60;
const REQUIRED_MINUTES = 120;
/** One in ten minutes. A run goes on if it fails to kill a leader, but then proves less. */
const REQUIRED_KILLS = 12;
export const GROWTH_MAX = 0.05;
export const RATIO_MAX = 2;

/** A figure is NaN if the run has no samples for it. */
export interface AgentVerdict {
  readonly name: string;
  /** The age of the agent's process at the end. */
  readonly uptimeMinutes: number;
  /**
   * Whether the process is younger than the hour that is judged. Its memory then shows no leak, but
   * only whether a process of that age grows with the age of the cluster.
   */
  readonly wasRestarted: boolean;
  /** The private memory an hour before the end. */
  readonly beforeMB: number;
  readonly afterMB: number;
  readonly growth: number;
  /** The private memory of Consul's agent of the same name, at the end. */
  readonly consulMB: number;
  /** The highest ratio of the private memory to Consul's in the last hour. */
  readonly ratio: number;
}

export interface Verdict {
  readonly minutes: number;
  /** Whether the run has lasted two hours of real time with all kills, and its lives have ended. */
  readonly isComplete: boolean;
  readonly agents: readonly AgentVerdict[];
  /** Whether every acknowledged write was verified, and no agent has crashed. */
  readonly isCorrect: boolean;
  readonly isFlat: boolean;
  readonly isNearConsul: boolean;
}

export const samplesOf = ({ samples }: LongRun, product: ProductName) =>
  samples.filter((sample) => sample.product === product);

/** Returns the samples that were taken under load. */
export const loadedSamplesOf = (run: LongRun, product: ProductName) =>
  samplesOf(run, product).filter(({ isFinal }) => isFinal !== true);

/** Returns the median of an agent's private memory in the ten minutes up to `endMinute`. */
function memoryAt(samples: readonly Sample[], name: string, endMinute: number) {
  const inWindow = ({ minute }: Sample) =>
    minute > endMinute - WINDOW_MINUTES && minute <= endMinute;
  return median(samples.filter(inWindow).flatMap(({ agents }) => agents[name]?.privateMB ?? []));
}

function judgeAgent(run: LongRun, name: string, endMinute: number): AgentVerdict {
  const [ours, theirs] = [loadedSamplesOf(run, "rollcall"), loadedSamplesOf(run, "consul")];
  const uptimeMinutes = ours.at(-1)?.agents[name]?.uptimeMinutes ?? NaN;
  const beforeMB = memoryAt(ours, name, endMinute - JUDGED_MINUTES);
  const afterMB = memoryAt(ours, name, endMinute);

  const windowEnds = Array.from(
    { length: JUDGED_MINUTES / WINDOW_MINUTES },
    (_, at) => endMinute - at * WINDOW_MINUTES,
  ).filter((minute, at) => at === 0 || minute >= WINDOW_MINUTES);
  const ratios = windowEnds.map((end) => memoryAt(ours, name, end) / memoryAt(theirs, name, end));

  return {
    name,
    uptimeMinutes,
    wasRestarted: uptimeMinutes < Math.min(endMinute, JUDGED_MINUTES + WINDOW_MINUTES),
    beforeMB,
    afterMB,
    growth: afterMB / beforeMB - 1,
    consulMB: memoryAt(theirs, name, endMinute),
    ratio: Math.max(...ratios),
  };
}

export function judge(run: LongRun): Verdict {
  const samples = loadedSamplesOf(run, "rollcall");
  const minutes = samples.at(-1)?.minute ?? 0;
  const names = new Set(samples.flatMap(({ agents }) => Object.keys(agents)));
  const agents = [...names].map((name) => judgeAgent(run, name, minutes));

  const last = samplesOf(run, "rollcall").at(-1);
  const counts = last?.counts ?? NO_COUNTS;
  const hasEnded = last?.isFinal === true;
  const isLongEnough = run.speed === 1 && Math.round(minutes) >= REQUIRED_MINUTES;
  const faults = counts.lost + counts.staleReads + counts.abandoned + counts.crashes;
  const isAllVerified = !hasEnded || counts.verified === counts.acknowledged;

  return {
    minutes,
    isComplete: hasEnded && isLongEnough && counts.kills >= REQUIRED_KILLS,
    agents,
    isCorrect: faults === 0 && counts.verified > 0 && isAllVerified,
    isFlat: agents.length > 0 && agents.every(({ growth }) => growth < GROWTH_MAX),
    isNearConsul: agents.length > 0 && agents.every(({ ratio }) => ratio <= RATIO_MAX),
  };
}
