/** Small JSON files with a checksum: the field `sum` is the CRC-32C of the text without it. */
import { crc32c } from "./crc32c.ts";

export function encodeCheckedJson(value: object): Uint8Array {
  return Buffer.from(`${JSON.stringify({ ...value, sum: sumOf(value) })}\n`);
}

/**
 * Parses a JSON file, and verifies its checksum.
 *
 * @param isUnchecked accepts an object without `sum`, as Consul writes it
 * @returns undefined if there are no bytes, or they are damaged
 */
export function decodeCheckedJson(
  bytes: Uint8Array | undefined,
  isUnchecked: (value: Readonly<Record<string, unknown>>) => boolean = () => false,
): object | undefined {
  try {
    const text = Buffer.from(bytes ?? []).toString();
    const { sum, ...value } = JSON.parse(text) as Readonly<Record<string, unknown>>;
    return (sum === undefined ? isUnchecked(value) : sum === sumOf(value)) ? value : undefined;
  } catch {
    return undefined;
  }
}

function sumOf(value: object): number {
  const bytes = Buffer.from(JSON.stringify(value));
  return crc32c(bytes, 0, bytes.length);
}
