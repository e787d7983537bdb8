/**
 * Makes Node's HTTP client accept the response headers that Go's client accepts.
 *
 * Node rejects a whole response for one invalid header. A health check needs only a few headers, so
 * only these reach Node's parser, in valid form. The body is not changed. Each connection carries
 * one request, so a response cannot be confused with the next one.
 */
import { Duplex } from "node:stream";

/**
 * The size up to which the headers of a response are repaired. Longer headers reach Node's parser
 * unchanged.
 */
const REPAIRED_MAX_BYTES = 16 * 1024;

/**
 * Headers that Node's client or the caller uses. Watches and notifications use those of Consul;
 * the last one contains tokens of OpenStack.
 */
const USED_HEADERS = new Set([
  "connection",
  "content-encoding",
  "content-length",
  "etag",
  "location",
  "transfer-encoding",
  "upgrade",
  "x-consul-contenthash",
  "x-consul-index",
  "x-consul-results-filtered-by-acls",
  "x-subject-token",
]);
const PROTOCOL = "HTTP/";
const HEAD_END = /\r?\n\r?\n/;
/** Matches the status line of an informational response, after which another head follows. */
const INFORMATIONAL = /^\S+ 1(?!01)\d\d/;

/**
 * The largest number of informational responses, as in Go. A server could otherwise send them
 * without end.
 */
const INFORMATIONAL_MAX = 5;

/**
 * Returns a stream that reads from `stream` with repaired headers, and writes to it. Destroying it
 * destroys `stream`.
 */
export function repairResponse(stream: Duplex): Duplex {
  /** The incomplete head; undefined when the body has started. */
  let head: string | undefined = "";
  let informationalCount = 0;

  function repair(chunk: Buffer): Buffer {
    if (head === undefined) return chunk;
    head += chunk.toString("latin1");
    let repaired = "";
    for (let end = HEAD_END.exec(head); end !== null; end = HEAD_END.exec(head)) {
      if (!head.startsWith(PROTOCOL) || end.index > REPAIRED_MAX_BYTES) break;
      const current = head.slice(0, end.index);
      repaired += repairHead(current);
      head = head.slice(end.index + end[0].length);
      if (!INFORMATIONAL.test(current)) return Buffer.from(repaired + takeHead(), "latin1");
      informationalCount += 1;
    }
    const isHead = head.startsWith(PROTOCOL.slice(0, head.length));
    if (!isHead || head.length > REPAIRED_MAX_BYTES) repaired += takeHead();
    return Buffer.from(repaired, "latin1");
  }

  function takeHead(): string {
    const rest = head ?? "";
    head = undefined;
    return rest;
  }

  const repaired = new Duplex({
    read: () => void stream.resume(),
    write: (chunk: Buffer, _encoding, done) => void stream.write(chunk, done),
    // Sends headers and body in one packet.
    writev: (parts, done) =>
      void stream.write(Buffer.concat(parts.map(({ chunk }) => chunk as Buffer)), done),
    final: (done) => void stream.end(done),
    destroy: (error, done) => {
      stream.destroy();
      done(error);
    },
  });
  stream.on("data", (chunk: Buffer) => {
    const bytes = repair(chunk);
    if (informationalCount > INFORMATIONAL_MAX) {
      repaired.destroy(new Error("net/http: too many 1xx informational responses"));
    } else if (bytes.length > 0 && !repaired.push(bytes)) stream.pause();
  });
  stream.on("end", () => {
    repaired.push(Buffer.from(takeHead(), "latin1"));
    repaired.push(null);
  });
  stream.on("error", (error) => repaired.destroy(error));
  stream.on("close", () => {
    if (!stream.readableEnded) repaired.destroy();
  });
  return repaired;
}

/**
 * Rewrites the head of a response so that Node's strict parser accepts it.
 *
 * @param head the status line and headers, without the empty line
 */
function repairHead(head: string): string {
  const [statusLine = "", ...lines] = head.replace(/\r?\n[ \t]+/g, " ").split(/\r?\n/);
  const headers = lines.map((line) => {
    const [, name, value = ""] = /^([^:]*):(.*)$/s.exec(line) ?? [];
    return { line, name: name?.trim().toLowerCase(), value: value.trim() };
  });
  const hasEncoding = headers.some(({ name }) => name === "transfer-encoding");
  // A set, because equal `Content-Length` headers are valid.
  const used = new Set<string>();
  for (const { line, name, value } of headers) {
    // Node's parser rejects a line without a colon, as Go's does.
    if (name === undefined) used.add(line);
    else if (name === "content-length" && hasEncoding) continue;
    else if (USED_HEADERS.has(name)) used.add(`${name}: ${value}`);
  }
  return [statusLine, ...used, "", ""].join("\r\n");
}
