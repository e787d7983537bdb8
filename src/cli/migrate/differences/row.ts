/** The rows of the table of differences. A row without a detector or a reason does not compile. */
import type { Find } from "../facts.ts";

/** The text of the finding, which says what to do, and the function that names its subjects. */
export type Detector = readonly [text: string, find: Find];

export interface Detectors {
  /**
   * Names what Consul denies and Rollcall allows. That blocks the move, unless `-accept` has the
   * row.
   */
  readonly allows?: Detector;
  /** The user must change something. */
  readonly blocker?: Detector;
  /** The detector for a condition that ends by itself when the servers are ready. */
  readonly wait?: Detector;
  /** The detector for a difference that does not prevent the move. */
  readonly difference?: Detector;
}

type OneOrMore<T> = { [K in keyof T]-?: T & Required<Pick<T, K>> }[keyof T];

export type Detection =
  | OneOrMore<Detectors>
  /** The ID of another row, whose detector names the same records. */
  | { readonly detectedBy: string }
  /** The reason why the check cannot name records. */
  | { readonly noDetector: string };

/**
 * One known difference between Consul and Rollcall. The texts are Markdown. `consul`, `rollcall`
 * and `reason` are whole sentences, without the final period.
 */
export type Difference = Detection &
  Readonly<Record<"subject" | "consul" | "rollcall" | "reason", string>>;

/** Rows by their ID, which is that of their findings. */
export type Rows<Row = Difference> = Readonly<Record<string, Row>>;

export const BY_REQUESTS = "It depends on the requests your apps send";
export const BY_LATER_WRITES = "It only affects writes after the migration";
export const BY_OUTAGES = "It appears only during an outage";
export const BY_LOAD = "It depends on the load";
export const EVERYWHERE = "It applies to every cluster";
