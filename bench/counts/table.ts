/** The table of each operation's work, and its comparison with the stored one. */
const MEASURES = ["calls", "promises", "bytes"] as const;
const RISE_MAX_PERCENT = 5;

type Measure = (typeof MEASURES)[number];
export type Counts = Readonly<Record<Measure, number>>;
/** The counts by the name of the operation. */
export type Table = Record<string, Counts>;

export function countsOf(count: (measure: Measure) => number): Counts {
  return { calls: count("calls"), promises: count("promises"), bytes: count("bytes") };
}

/** Returns one sentence for each count that is too high, or that cannot be compared. */
export function findProblems(measured: Table, stored: Table): string[] {
  return Object.keys({ ...stored, ...measured }).flatMap((name) => {
    const [now, before] = [measured[name], stored[name]];
    if (now === undefined || before === undefined) return `${name}: only one table has this row.`;
    if (!(now.calls > 0 && now.bytes > 0)) return `${name}: the probe has counted nothing.`;

    return MEASURES.filter((of) => now[of] * 100 > before[of] * (100 + RISE_MAX_PERCENT)).map(
      (of) => `${name}: ${now[of]} ${of}, over ${RISE_MAX_PERCENT} % more than ${before[of]}.`,
    );
  });
}
