/**
 * Judges a long run from its samples.
 *
 * Collections, changes of the leader and restarts make memory rise and fall. So growth is judged by
 * means over whole rounds of restarts: the first and the last round of the last hour. Unlike a
 * median, a mean also counts growth that comes late, or in peaks.
 */
import { median, sum } from "../harness/statistics.ts";
import { NO_COUNTS, type LongRun, type ProductName, type Sample } from "./samples.ts";

/** In this time, the run kills each server once, except for the first. */
export const ROUND_MINUTES = 20;
/** The ratio to Consul must hold for the median of each period of this length. */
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
  /** The mean private memory in the first round of the last hour. */
  readonly beforeMB: number;
  /** The same in the last round. */
  readonly afterMB: number;
  /** The growth between both rounds, extended to the whole hour, as a share of `beforeMB`. */
  readonly growth: number;
  /** The private memory of Consul's agent of the same name, in the last round. */
  readonly consulMB: number;
  /** The highest ratio of the private memory to Consul's in the last hour. */
  readonly ratio: number;
}

export interface Verdict {
  readonly minutes: number;
  /**
   * Whether the run has lasted two hours of real time, with all kills and without heap snapshots,
   * and its lives have ended.
   */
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

/** Returns the figures of an agent's private memory in the `minutes` up to `endMinute`. */
function memoryIn(samples: readonly Sample[], name: string, endMinute: number, minutes: number) {
  const inPeriod = ({ minute }: Sample) => minute > endMinute - minutes && minute <= endMinute;
  return samples.filter(inPeriod).flatMap(({ agents }) => agents[name]?.privateMB ?? []);
}

function judgeAgent(run: LongRun, name: string, endMinute: number): AgentVerdict {
  const [ours, theirs] = [loadedSamplesOf(run, "rollcall"), loadedSamplesOf(run, "consul")];
  const uptimeMinutes = ours.at(-1)?.agents[name]?.uptimeMinutes ?? NaN;
  const meanAt = (samples: readonly Sample[], end: number) => {
    const figures = memoryIn(samples, name, end, ROUND_MINUTES);
    return sum(figures) / figures.length;
  };
  const medianAt = (samples: readonly Sample[], end: number) =>
    median(memoryIn(samples, name, end, WINDOW_MINUTES));
  const distanceMinutes = JUDGED_MINUTES - ROUND_MINUTES;
  const beforeMB = meanAt(ours, endMinute - distanceMinutes);
  const afterMB = meanAt(ours, endMinute);

  const windowEnds = Array.from(
    { length: JUDGED_MINUTES / WINDOW_MINUTES },
    (_, at) => endMinute - at * WINDOW_MINUTES,
  ).filter((minute, at) => at === 0 || minute >= WINDOW_MINUTES);
  const ratios = windowEnds.map((end) => medianAt(ours, end) / medianAt(theirs, end));

  return {
    name,
    uptimeMinutes,
    wasRestarted: uptimeMinutes < Math.min(endMinute, JUDGED_MINUTES),
    beforeMB,
    afterMB,
    growth: (afterMB / beforeMB - 1) * (JUDGED_MINUTES / distanceMinutes),
    consulMB: meanAt(theirs, endMinute),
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
  const hasSnapshots = (run.snapshotMinutes ?? []).length > 0;
  const hasHour = agents.length > 0 && minutes >= JUDGED_MINUTES;
  const faults = counts.lost + counts.staleReads + counts.abandoned + counts.crashes;
  const isAllVerified = !hasEnded || counts.verified === counts.acknowledged;

  return {
    minutes,
    isComplete: hasEnded && isLongEnough && !hasSnapshots && counts.kills >= REQUIRED_KILLS,
    agents,
    isCorrect: faults === 0 && counts.verified > 0 && isAllVerified,
    isFlat: hasHour && agents.every(({ growth }) => growth < GROWTH_MAX),
    isNearConsul: agents.length > 0 && agents.every(({ ratio }) => ratio <= RATIO_MAX),
  };
}
