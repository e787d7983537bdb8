/** Reads or discards the bodies of the requests that Node's HTTP servers parse, within their limits. */
import type { Readable } from "node:stream";
import { RollcallError } from "../../errors/index.ts";
import { interceptPush } from "../../platform/index.ts";
import type { BodyBudget, BufferedBody } from "./body-budget.ts";
import type { BodyLimit } from "./exchange.ts";

/**
 * Chunks of an unfinished body may be small, but not many of them: each costs time and memory. HTTP clients send chunks of
 * kilobytes.
 */
const SMALL_CHUNKS_MAX = 4096;
const SMALL_CHUNK_BYTES = 64;
const CHUNKS_TEXT = "Request body in too many small chunks.";
const BUDGET_TEXT = "Too many large request bodies at the same time. Retry later.";

/** Stays on the request. A closure would keep the body in memory. */
const ignore = (): void => {};

interface ReadOptions {
  /** The Content-Length header; 0 without one. */
  readonly declaredBytes: number;
  readonly limit: BodyLimit;
  readonly budget: BodyBudget;
  /** Called when the body leaves the budget, because it is complete. */
  readonly onComplete: (sizeBytes: number) => void;
}

/** @throws {RollcallError} `request/too-large`, at once if the client declared the length; `request/aborted` */
export function readBody(
  request: Readable,
  { declaredBytes, limit, budget, onComplete }: ReadOptions,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const tooLarge = (): void => reject(limit.tooLarge());
    if (declaredBytes > limit.maxBytes) {
      tooLarge();
      return;
    }
    const chunks: Buffer[] = [];
    const body: BufferedBody = {
      sizeBytes: 0,
      reject: () => settle(() => reject(new RollcallError("request/too-large", BUDGET_TEXT))),
    };
    const settle = (end: () => void): void => {
      budget.remove(body);
      request.off("data", onData);
      request.off("end", onEnd);
      request.off("close", onClose);
      end();
      chunks.length = 0;
    };
    let smallCount = 0;
    const onData = (chunk: Buffer): void => {
      if (body.sizeBytes + chunk.length > limit.maxBytes) {
        settle(tooLarge);
        return;
      }
      if (chunk.length < SMALL_CHUNK_BYTES) smallCount += 1;
      if (smallCount > SMALL_CHUNKS_MAX) {
        settle(() => reject(new RollcallError("request/aborted", CHUNKS_TEXT)));
        return;
      }
      chunks.push(chunk);
      budget.add(body, chunk.length);
    };
    const complete = (): void => {
      onComplete(body.sizeBytes);
      resolve(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks));
    };
    const onEnd = (): void => {
      request.off("close", onClose);
      budget.whenUsable(() => settle(complete));
    };
    const onClose = (): void => settle(() => reject(new RollcallError("request/aborted")));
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
 * Maximum number of bytes read of a rejected body. Some clients read the response only after they have sent the body.
 */
const DRAIN_MAX_BYTES = 64 * 1024 * 1024;

/** Discards the rest of a body. Calls `done` at its end, after `DRAIN_MAX_BYTES`, or when the connection closes. */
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

/** Frees the unread part of a body when its request closes. A handler can keep the request much longer. */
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
