/** The contract between the benchmark and a workload. */
import type { Command } from "./processes.ts";

/** "bare" is bare-agent.mjs. */
export type ProductName = "rollcall" | "consul" | "etcd" | "bare";

/** A program that the benchmark measures. */
export interface Product {
  readonly name: ProductName;
  readonly command: Command;
}

/** The sizes, rates and durations of a workload, which `--set` changes. */
export type Settings = Readonly<Record<string, string | number>>;

/** A row of the page with the results. */
export interface Row {
  readonly title: string;
  readonly unit: string;
  readonly better: "higher" | "lower";
  /** If true, the row takes so long that only the first round measures it. */
  readonly isLong?: boolean;
  /**
   * Makes the figure this percentile of the `latenciesMs` of all rounds together, instead of the
   * median of the rounds. One round has too few samples for a high percentile.
   */
  readonly pooledPercentile?: number;
}

/** The options of one run of a workload. */
export interface Task<S = Settings> {
  /** Rollcall is the first. */
  readonly products: readonly Product[];
  readonly rounds: number;
  /** An empty directory for the data and the logs of the products. */
  readonly directory: string;
  readonly settings: S;
  /** The rows that `--rows` or `--headline` has selected. */
  readonly rowIds: readonly string[] | undefined;
}

/** A task, with the functions that save its samples. */
export interface Context<S = Settings> extends Task<S> {
  /** Reverses the list in every second round, so that no product is always the first. */
  readonly inOrder: <T>(round: number, list: readonly T[]) => readonly T[];
  /** Returns whether this round measures any of the rows. Samples of others are not saved. */
  readonly measuresAny: (rows: readonly string[], round?: number) => boolean;
  /** Saves a sample. `details` are further figures for results.json. */
  readonly record: (row: string, product: ProductName, value: number, details?: object) => void;
  /** Saves an error in place of a sample. */
  readonly fail: (row: string, product: ProductName, error: unknown) => void;
}

/** A measurement that runs in its own process. */
export interface Workload<S = Settings> {
  readonly name: string;
  /** The unit of each row, by the ID of the row. */
  readonly rows: Readonly<Record<string, Pick<Row, "unit" | "isLong">>>;
  /** The products that it measures besides Rollcall and Consul. */
  readonly compares?: readonly ProductName[];
  /** The time after which it counts as failed. */
  readonly limitSeconds: number;
  /** Its number of rounds, if that is not 3. It is odd, so that one round has the median. */
  readonly fullRounds?: number;
  /** The defaults of its settings. */
  readonly settings?: S;
  /** Calls `record` or `fail` once for each row, product and round. */
  run(context: Context<S>): Promise<void>;
}

/** A workload that bench/RESULTS.md shows. */
export interface Comparison<S = Settings> extends Workload<S> {
  readonly title: string;
  readonly rows: Readonly<Record<string, Row>>;
  /** Returns its paragraph on the page. */
  describe(settings?: S): string;
}
