/** Converts the output of checks to text of limited size. Invalid UTF-8 becomes U+FFFD. */
const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

export function textOf(bytes: Uint8Array): string {
  return utf8.decode(bytes);
}

/** Returns a command's output, with a note if only its end was captured. */
export function capturedTail(tail: Uint8Array, totalBytes: number): string {
  const text = textOf(tail);
  if (totalBytes <= tail.length) return text;
  return `Captured ${tail.length} of ${totalBytes} bytes\n...\n${text}`;
}

/** Truncates the output of a check to `maxBytes`, and adds a note if it did. */
export function capturedHead(output: string, maxBytes: number): string {
  const bytes = Buffer.from(output);
  if (bytes.length <= maxBytes) return output;
  const head = textOf(bytes.subarray(0, maxBytes));
  return `${head} ... (captured ${maxBytes} of ${bytes.length} bytes)`;
}
