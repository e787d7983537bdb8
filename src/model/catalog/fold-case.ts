/**
 * The form in which the catalog compares names of nodes, services and prepared queries, tags, and
 * IDs of services and checks.
 */
import { cacheRecentTexts } from "../repeated-inputs.ts";

const SHORT_NAME_CHARS = 128;
const BEYOND_LATIN1 = /[\u0100-\uffff]/;

/**
 * Returns a name in lower case. As in Go, a final Σ is not special: otherwise, the result for a
 * prefix would not be a prefix of that for the name.
 */
export const foldCase = (name: string): string =>
  name.length > SHORT_NAME_CHARS ? foldLongName(name) : foldName(name);

const foldName = (name: string): string =>
  BEYOND_LATIN1.test(name) ? foldByTable(name) : name.toLowerCase();
const foldLongName = cacheRecentTexts(foldName);

/**
 * The one or two UTF-16 units of each code point in lower case, after its first use. The first unit
 * is in the low bits.
 */
let table: Int32Array | undefined;
const CODE_POINTS = 0x11_0000;

/**
 * Folds each code point by itself. `toLowerCase` takes up to 70 ns for one beyond Latin-1, and a
 * request can fold millions.
 */
function foldByTable(name: string): string {
  const known = (table ??= new Int32Array(CODE_POINTS));
  const bytes = Buffer.allocUnsafe(4 * name.length);
  let end = 0;
  for (let at = 0; at < name.length; at += 1) {
    const point = name.codePointAt(at) ?? 0;
    if (point > 0xffff) at += 1;
    let units = point === 0 ? 0 : (known[point] ||= lowerUnitsOf(point));
    do {
      bytes[end++] = units;
      bytes[end++] = units >> 8;
      units >>>= 16;
    } while (units !== 0);
  }
  return bytes.toString("utf16le", 0, end);
}

function lowerUnitsOf(point: number): number {
  const lower = String.fromCodePoint(point).toLowerCase();
  return lower.charCodeAt(0) | (lower.length > 1 ? lower.charCodeAt(1) << 16 : 0);
}
