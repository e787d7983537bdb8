/** A correction of Node's HTTP/1 parsers, which its servers and clients share. */

/**
 * Frees each parser with its connection. A parser keeps copies of up to 64 earlier header names and values, and Node would pass them on
 * to another connection. `setMaxIdleHTTPParsers` does not accept 0.
 */
export function disableParserPool(): void {
  // oxlint-disable-next-line no-restricted-globals -- the module has no types, and other runtimes may not have it
  const common: { parsers?: { max: number } } = process.getBuiltinModule("_http_common") ?? {};
  if (common.parsers !== undefined) common.parsers.max = 0;
}
