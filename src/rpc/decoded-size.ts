/**
 * The approximate memory of large replies that were decoded from another server. The results of a server's own queries only refer to its
 * state, but each decoded reply is a copy. So code that keeps replies must limit their total size.
 */
import type { MsgpackReader } from "../msgpack/index.ts";
import { SMALL_REPLY_BYTES } from "./memory-limits.ts";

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

/** Returns `holder`, which keeps `reply` in memory and now has its size. */
export function withDecodedSizeOf<T>(reply: unknown, holder: T): T {
  const sizeBytes = decodedSizeOf(reply);
  if (sizeBytes > 0 && holder instanceof Object) sizes.set(holder, sizeBytes);
  return holder;
}
