/** For tests: bytes as a stream of slices, and back. */

/** Yields views of `bytes`. The last one may be shorter. */
export async function* inSlices(
  bytes: Uint8Array,
  sliceBytes: number,
): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < bytes.length; at += sliceBytes) yield bytes.subarray(at, at + sliceBytes);
}

/** Reads a stream to its end. */
export async function concat(slices: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const slice of slices) parts.push(slice);
  return Buffer.concat(parts);
}
