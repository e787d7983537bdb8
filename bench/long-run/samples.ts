/** The file in which a long run saves what it measures: one line of JSON for each sample. */

export const SAMPLES_FILE = "samples.jsonl";
export type ProductName = "rollcall" | "consul";

/** The first line of the file. */
export interface Header {
  readonly plannedMinutes: number;
  /** How many times faster than real time the minutes pass. Only 1 gives a verdict. */
  readonly speed: number;
  /** The minutes of the heap snapshots. Only a run without any gives a verdict. */
  readonly snapshotMinutes?: readonly number[];
  readonly cores: number;
  /** The first line that each program prints for `version`. */
  readonly versions: Partial<Record<ProductName, string>>;
}

/** What has happened since the start of the run. */
export const NO_COUNTS = {
  /** Services that were created and deleted again, with all their records. */
  lives: 0,
  /** Writes and deletions to which an agent answered with success. */
  acknowledged: 0,
  /** Acknowledged writes that a later read has confirmed. */
  verified: 0,
  /** Acknowledged writes that reads contradicted until the time limit. */
  lost: 0,
  /** Verified writes that a consistent read contradicted at first. */
  staleReads: 0,
  /** Lives in which a request failed until the time limit, or that could not start. */
  abandoned: 0,
  /** Requests that failed or timed out. Those that write or verify are repeated. */
  failedRequests: 0,
  kills: 0,
  handOvers: 0,
  /** Agents that ended although the run had not killed them. */
  crashes: 0,
};
export type Counts = typeof NO_COUNTS;

/** Sizes are in millions of bytes. A figure is missing if the agent did not answer in time. */
export interface AgentSample {
  readonly uptimeMinutes: number;
  readonly privateMB: number;
  /** The heap in use, including garbage. */
  readonly heapMB?: number | undefined;
  readonly openFiles: number;
  readonly diskMB: number;
}

export interface Sample {
  readonly product: ProductName;
  readonly minute: number;
  /** True for the sample after the last life has ended. */
  readonly isFinal?: boolean;
  /** The load average of the machine. */
  readonly load: number;
  /** The number of Raft terms that have begun since the start of the run. */
  readonly terms?: number | undefined;
  /** The time until a key's write was acknowledged, for the writes since the previous sample. */
  readonly medianDelayMs?: number | undefined;
  readonly maxDelayMs?: number | undefined;
  readonly counts: Counts;
  /** By the name of the agent. An agent that is not running is missing. */
  readonly agents: Readonly<Record<string, AgentSample>>;
}

export interface LongRun extends Header {
  readonly samples: readonly Sample[];
}

/** Parses the text of the file. Ignores a last line that was cut off. */
export function parseLongRun(text: string): LongRun {
  const [first = "", ...lines] = text.split("\n").slice(0, -1);
  const header: Header = JSON.parse(first);
  return { ...header, samples: lines.map((line): Sample => JSON.parse(line)) };
}
