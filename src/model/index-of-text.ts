/**
 * Searches texts in linear time. `String.indexOf` can take the product of both lengths, and clients
 * choose both texts.
 */

/** The length of the wanted text up to which the worst case of `String.indexOf` is harmless. */
const SHORT_CHARS = 16;

/**
 * Returns the same as `text.indexOf(wanted, from)`. Source: Knuth, Morris, Pratt, "Fast Pattern
 * Matching in Strings", 1977.
 */
export function indexOfText(text: string, wanted: string, from = 0): number {
  if (wanted.length <= SHORT_CHARS) return text.indexOf(wanted, from);
  if (wanted.length > text.length - from) return -1;
  const start = text.indexOf(wanted.slice(0, SHORT_CHARS), from);
  if (start === -1) return -1;
  /**
   * For each prefix of `wanted`, by its last index: the length of the longest shorter prefix that
   * it ends with.
   */
  const borders = new Int32Array(wanted.length);
  const extend = (matched: number, unit: number): number => {
    let length = matched;
    while (length > 0 && wanted.charCodeAt(length) !== unit) length = borders[length - 1] ?? 0;
    return wanted.charCodeAt(length) === unit ? length + 1 : 0;
  };
  for (let at = 1; at < wanted.length; at += 1) {
    borders[at] = extend(borders[at - 1] ?? 0, wanted.charCodeAt(at));
  }
  for (let at = start, matched = 0; at < text.length; at += 1) {
    matched = extend(matched, text.charCodeAt(at));
    if (matched === wanted.length) return at + 1 - matched;
  }
  return -1;
}
