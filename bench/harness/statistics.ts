/** Returns the smallest value that is at least as large as `percent` percent of the values. */
export function percentile(values: readonly number[], percent: number) {
  const sorted = Float64Array.from(values).sort();
  return sorted[Math.max(0, Math.ceil((percent / 100) * sorted.length) - 1)] ?? NaN;
}

export function median(values: readonly number[]) {
  const sorted = Float64Array.from(values).sort();
  return ((sorted[(sorted.length - 1) >> 1] ?? NaN) + (sorted[sorted.length >> 1] ?? NaN)) / 2;
}

export const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);

/** Returns the position of the median; of the lower one, if two values are in the middle. */
export const indexOfMedian = (values: readonly number[]) => values.indexOf(percentile(values, 50));
