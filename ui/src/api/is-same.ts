/** Whether two values have the same content, at any depth. */
export function isSame(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  const [left, right] = [entriesOf(a), entriesOf(b)];
  return (
    left.size === right.size &&
    [...left].every(([key, value]) => right.has(key) && isSame(value, right.get(key)))
  );
}

const entriesOf = (value: object): ReadonlyMap<unknown, unknown> =>
  new Map(value instanceof Map || value instanceof Set ? value.entries() : Object.entries(value));
