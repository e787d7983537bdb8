/**
 * Reads or discards the bodies of the requests that Node's HTTP servers parse, within their limits.
 */
import type { Readable } from "node:stream";
import { RollcallError } from "../../errors/index.ts";
import { interceptPush } from "../../platform/index.ts";
import type { Connections } from "./connections.ts";
import type { BodyLimit } from "./exchange.ts";

/**
 * Chunks of an unfinished body may be small, but not many of them: each costs time and memory. HTTP
 * clients send chunks of kilobytes.
 */
const SMALL_CHUNKS_MAX = 4096;
const SMALL_CHUNK_BYTES = 64;
const CHUNKS_TEXT = "Request body in too many small chunks.";

/**
 * The listener that ignores the errors of a request. It stays on the request, so it must not be a
 * closure, which would keep the body in memory.
 */
const ignore = (): void => {};

interface ReadOptions {
  /** The Content-Length header; 0 without one. */
  readonly declaredBytes: number;
  readonly limit: BodyLimit;
  readonly connections: Pick<Connections, "memory" | "scheduler">;
  /** The IP address of the sender. */
  readonly client: string;
}

/**
 * Reads the whole body of a request. A memory account covers it until it is complete, and the
 * caller must count it from then on.
 *
 * @throws {RollcallError} `request/too-large`, at once if the client declared the length;
 *   `request/overloaded`; `request/aborted`
 */
export function readBody(
  request: Readable,
  { declaredBytes, limit, connections: { memory, scheduler }, client }: ReadOptions,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const tooLarge = (): void => reject(limit.tooLarge());
    if (declaredBytes > limit.maxBytes) {
      tooLarge();
      return;
    }

    const chunks: Buffer[] = [];
    const refuse = (error: Error): void => settle(() => reject(error));
    const account = memory.open("requests", client, refuse);
    const settle = (end: () => void): void => {
      account[Symbol.dispose]();
      request.off("data", onData);
      request.off("end", onEnd);
      request.off("close", onClose);
      end();
      chunks.length = 0;
    };

    let smallCount = 0;
    const onData = (chunk: Buffer): void => {
      if (account.sizeBytes + chunk.length > limit.maxBytes) {
        settle(tooLarge);
        return;
      }
      if (chunk.length < SMALL_CHUNK_BYTES) smallCount += 1;
      if (smallCount > SMALL_CHUNKS_MAX) {
        refuse(new RollcallError("request/aborted", CHUNKS_TEXT));
        return;
      }
      if (account.grow(chunk.length)) chunks.push(chunk);
      else refuse(account.exceeded());
    };

    const complete = (): void => {
      resolve(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks));
    };
    const onEnd = (): void => {
      request.off("close", onClose);
      // Many bodies can be complete together, so the scheduler spreads their handlers.
      if (scheduler.mayStart("normal")) settle(complete);
      else scheduler.add({ kind: "bodies", client, run: () => settle(complete) });
    };
    const onClose = (): void => refuse(new RollcallError("request/aborted"));

    if (request.readableEnded) {
      resolve(new Uint8Array());
      return;
    }
    if (request.destroyed) {
      onClose();
      return;
    }
    request.on("data", onData);
    request.on("end", onEnd);
    request.on("close", onClose);
    // "close" reports a broken connection; without a listener its error would be thrown.
    request.on("error", ignore);
  });
}

/**
 * Maximum number of bytes read of a rejected body. Some clients read the response only after they
 * have sent the body.
 */
const DRAIN_MAX_BYTES = 64 * 1024 * 1024;

/**
 * Discards the rest of a body. Calls `done` at its end, after `DRAIN_MAX_BYTES`, or when the
 * connection closes.
 */
export function drainBody(request: Readable, done: () => void): void {
  let sizeBytes = 0;
  const settle = (): void => {
    request.off("data", onData);
    request.off("end", settle);
    request.off("close", settle);
    done();
  };
  const onData = (chunk: Buffer): void => {
    sizeBytes += chunk.length;
    if (sizeBytes > DRAIN_MAX_BYTES) settle();
  };
  if (request.readableEnded || request.destroyed) {
    done();
    return;
  }
  request.on("data", onData);
  request.on("end", settle);
  request.on("close", settle);
}

/** The memory of a chunk besides its content. */
export const CHUNK_BYTES = 256;

/**
 * Frees the unread part of a body when its request closes. A handler can keep the request much
 * longer.
 */
export function dropBodyAtClose(request: Readable): void {
  request.once("close", () => {
    while (request.read() !== null);
  });
}

/**
 * Reports the memory of the chunks that wait for a handler, which may never read them.
 *
 * @param count gets a negative number of bytes if the handler has read earlier chunks
 */
export function countUnreadBody(request: Readable, count: (moreBytes: number) => void): void {
  let countedBytes = 0;
  interceptPush(request, (chunk, push) => {
    if (chunk === null) return push(null);
    const previousBytes = countedBytes;
    if (request.readableLength === 0) countedBytes = 0;
    // A chunk keeps all frames in memory that were received with it.
    const canPush = push(
      2 * chunk.length < chunk.buffer.byteLength ? new Uint8Array(chunk) : chunk,
    );
    if (request.readableLength > 0) countedBytes += 2 * chunk.length + CHUNK_BYTES;
    count(countedBytes - previousBytes);
    return canPush;
  });
  dropBodyAtClose(request);
}
