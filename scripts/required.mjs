/** Assertions for values that a script relies on, but whose types allow them to be missing. */

/**
 * Returns the value.
 *
 * @template T
 * @param {T | null | undefined} value
 * @param {string} description names the value in the error, such as "the leader"
 * @returns {T}
 * @throws if the value is missing
 */
export function required(value, description) {
  if (value === undefined || value === null) throw new Error(`${description} is missing`);
  return value;
}

/**
 * Returns a copy of the list, with a type that has a first element.
 *
 * @template T
 * @param {readonly T[]} list
 * @returns {[T, ...T[]]}
 * @throws if the list is empty
 */
export const nonEmpty = (list) => [required(list[0], "the first element"), ...list.slice(1)];
