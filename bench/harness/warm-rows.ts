/**
 * The second measurement of a light load. V8 needs five to ten minutes of such a load to compile
 * its code, so the first minutes show a restart, and the later ones show a cluster in production.
 */
import type { Row } from "./workload.ts";

/** Follows the ID of a row in the ID of its second measurement. */
export const WARM_SUFFIX = "-warm";

/** Returns the rows for the second measurement of these rows. */
export const warmRowsOf = (rows: Readonly<Record<string, Row>>): Record<string, Row> =>
  Object.fromEntries(
    Object.entries(rows).map(([id, row]) => [
      id + WARM_SUFFIX,
      { ...row, title: `${row.title}, warm`, isLong: true },
    ]),
  );

/** Returns the sentence that explains these rows; "" for a run without them. */
export const describeWarmRows = (afterSeconds: number) =>
  afterSeconds > 0
    ? `The warm rows repeat the measurement after ${afterSeconds} s of load, when V8 has compiled most of Rollcall's code.`
    : "";
