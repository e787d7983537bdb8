/**
 * Requests whose lines end in a bare newline instead of CRLF. Go's server accepts them (RFC 9112 §2.2), but Node's parser
 * does not. Simple clients and shell scripts send them.
 *
 * A head that mixes both line ends is left to Node's parser, which rejects it. Proxies end lines in CRLF, so the bare
 * newline could be part of a header value there, and hide a second request (request smuggling).
 */
import { HEAD_MAX_BYTES } from "./plain-request.ts";

const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const REQUEST_LINE = /^[A-Z]+ [!-~\x80-\xff]+ HTTP\/1\.[01]$/;

/**
 * Ends the lines of the first head in `bytes` in CRLF. The bytes after the head stay as they are.
 * @returns undefined if the head does not end all lines in a bare newline
 */
export function replaceBareNewlines(bytes: Buffer): Buffer | "partial head" | undefined {
  const lineEnd = bytes.indexOf(NEWLINE);
  if (lineEnd === -1 || lineEnd > HEAD_MAX_BYTES) return undefined;
  if (!REQUEST_LINE.test(bytes.toString("latin1", 0, lineEnd))) return undefined;
  const end = bytes.indexOf("\n\n", lineEnd, "latin1");
  const head = end === -1 ? bytes : bytes.subarray(0, end);
  if (head.length > HEAD_MAX_BYTES || head.includes(CARRIAGE_RETURN)) return undefined;
  if (end === -1) return "partial head";
  const lines = `${head.toString("latin1")}\n\n`.replaceAll("\n", "\r\n");
  return Buffer.concat([Buffer.from(lines, "latin1"), bytes.subarray(end + 2)]);
}

/** Adds `Connection: close` to the first head in `bytes`, so that Node's parser reads no request after it. */
export function addConnectionClose(bytes: Buffer): Buffer {
  const headersStart = bytes.indexOf("\r\n", 0, "latin1") + 2;
  return Buffer.concat([
    bytes.subarray(0, headersStart),
    Buffer.from("Connection: close\r\n"),
    bytes.subarray(headersStart),
  ]);
}
