/** The format of bench/results.json. */
import type { ProductName, Settings } from "./workload.ts";

/** The result of one round, for one row and one product. It has either `value` or `error`. */
export interface Sample {
  readonly value?: number;
  readonly error?: string;
  /** The figures of a whole phase, in the workloads "fleet" and "small". */
  readonly figures?: Partial<ServerFigures> & { readonly elections?: number };
  /** Each measured time, in a row with a `pooledPercentile`. */
  readonly latenciesMs?: readonly number[];
  /** Further figures of the workload, such as `cpuUs` and `p99Ms`. */
  readonly [detail: string]: unknown;
}

/** A line of the file in which a workload saves its samples. Without a row, the workload failed. */
export interface SavedSample extends Sample {
  readonly row?: string;
  readonly product?: ProductName;
}

/** The use of resources by each server, the leader first. */
export interface ServerFigures {
  /** The CPU time, in percent of a core. */
  readonly cpu: readonly number[];
  /** The resident memory at the end of the phase. */
  readonly memoryMB: readonly number[];
}

/** The samples of one row: a list for each product, in the order of the rounds. */
export type RowSamples = { readonly unit: string } & { [Name in ProductName]?: Sample[] };

/** The time, the programs and the machine of one call of the benchmark. */
export interface Run {
  readonly startedAt: string;
  readonly commit: string;
  /** The version of each product, by its name. */
  readonly versions: Readonly<Record<string, string>>;
  readonly machine: Readonly<{ cpu: string; cores: number; memoryGB: number; linux: string }>;
}

/** The results of one workload. */
export interface Entry {
  readonly run: Run;
  readonly rounds: number;
  readonly fullRounds?: number;
  readonly settings: Settings | undefined;
  /** The selected rows, if not all were measured. */
  readonly rowIds?: readonly string[] | undefined;
  readonly seconds: number;
  /** The mean number of cores that other programs or virtual machines used meanwhile. */
  readonly otherCores: number;
  /** The reason why the workload ended early. */
  error: string | undefined;
  /** The samples, by the ID of their row. */
  readonly rows: Record<string, RowSamples>;
}

/** The results of each workload, by its name. */
export type Results = Record<string, Entry>;

/** Returns the name and the samples of each product in a row. */
export function samplesOf(row: RowSamples | undefined): [string, Sample[]][] {
  return Object.entries(row ?? {}).flatMap(([name, value]) =>
    typeof value === "string" ? [] : [[name, value]],
  );
}

/** Returns a numeric field of each sample that has it. */
export const figuresOf = (samples: readonly Sample[] | undefined, field: string): number[] =>
  (samples ?? []).map((sample) => sample[field]).filter((figure) => typeof figure === "number");
