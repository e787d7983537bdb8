/**
 * The approximate memory of large replies. Each reply that was decoded from another server is a copy. A server's own results contain
 * joins, and records that the state may have replaced since. So code that keeps replies must limit their total size.
 */
import { memoryUpTo } from "../limits/index.ts";
import { oncePer } from "../model/index.ts";
import type { MsgpackReader } from "../msgpack/index.ts";
import { SMALL_REPLY_BYTES, type ResultMemory } from "./memory-limits.ts";

/** The memory of a decoded element and of a decoded map, in addition to their bytes in the message. */
const ELEMENT_BYTES = 32;
const MAP_BYTES = 200;

const sizes = new WeakMap<object, number>();

/** Returns the result of `read`, and records its size if it is large. */
export function readWithSize<T>(from: MsgpackReader, read: (from: MsgpackReader) => T): T {
  const { elementsLeft } = from;
  const reply = read(from);
  const elementBytes = (elementsLeft - from.elementsLeft) * ELEMENT_BYTES;
  const sizeBytes = from.offset + elementBytes + from.mapCount * MAP_BYTES;
  if (sizeBytes > SMALL_REPLY_BYTES && reply instanceof Object) sizes.set(reply, sizeBytes);
  return reply;
}

/** Returns the size in bytes; 0 for a reply that is small, or that was not decoded. */
export const decodedSizeOf = (reply: unknown): number => sizes.get(reply as object) ?? 0;

/** Limits the time for measuring a result. */
const MEASURED_MAX_BYTES = 128 * 1024 * 1024;
const measure = oncePer((result: object): ResultMemory => ({
  sizeBytes: memoryUpTo(result, MEASURED_MAX_BYTES),
}));

/** Returns the same object for all replies with the same cached result; undefined for a small reply. */
export function resultMemoryOf(reply: unknown): ResultMemory | undefined {
  const sizeBytes = decodedSizeOf(reply);
  if (sizeBytes > 0) return { sizeBytes };
  const result = (reply as { readonly value?: unknown } | null | undefined)?.value ?? reply;
  if (typeof result !== "object" || result === null) return undefined;
  const memory = measure(result);
  return memory.sizeBytes > SMALL_REPLY_BYTES ? memory : undefined;
}
