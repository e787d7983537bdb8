import { expect, test } from "vitest";
import type { Command } from "../../model/index.ts";
import { kvs } from "../endpoints/testkit.ts";
import { decodeCommand, encodeCommand } from "./log-command.ts";
import { decodeSnapshot } from "./snapshot/snapshot-decode.ts";
import { encodeSnapshot } from "./snapshot/snapshot-encode.ts";
import { Store } from "./store.ts";
import { VALUE_CHUNK_BYTES, ValueArena } from "./value-arena.ts";

const KEYS = Array.from({ length: 256 }, (_, i) => `key-${i}`);
const valueOf = (byte: number): Uint8Array => new Uint8Array(1024).fill(byte);
const set = (key: string, byte: number): Command => kvs("set", key, { Value: valueOf(byte) });

/** Returns a store with all keys. The commands of `between` follow each key. */
function storeWithKeys(between: readonly Command[] = []): Store {
  const store = new Store();
  for (const command of KEYS.flatMap((key, i) => [set(key, i), ...between])) {
    store.apply(store.lastIndex + 1, command);
  }
  return store;
}

const valuesOf = (store: Store) => KEYS.map((key) => store.view().key(key)?.Value);
const buffersOf = (store: Store) => [...new Set(valuesOf(store).map((value) => value?.buffer))];

test("stores the values of new keys in few ArrayBuffers", { tags: "ci" }, () => {
  const store = storeWithKeys();
  expect(valuesOf(store)).toEqual(KEYS.map((_, i) => valueOf(i)));
  expect(buffersOf(store)).toHaveLength(4);
});

test.each([1, 1000, 100_000])("a value of %i bytes does not refer to its log entry", (length) => {
  const store = new Store();
  // Creates the key, and overwrites it.
  for (const index of [1, 2]) {
    const encoded = encodeCommand(kvs("set", "key", { Value: new Uint8Array(length).fill(index) }));
    store.apply(index, decodeCommand(encoded) as Command);
    encoded.fill(0);
    expect(store.view().key("key")?.Value?.at(-1)).toBe(index);
  }
});

test("stores the values of a snapshot in few ArrayBuffers", async () => {
  const store = storeWithKeys();
  const content = { tables: store.snapshot(), lastIndex: store.lastIndex, chunks: new Map() };
  store.restore(await decodeSnapshot(encodeSnapshot(content)));
  expect(buffersOf(store)).toHaveLength(4);
});

test.each([
  ["overwritten", [set("other", 1), set("other", 2)]],
  ["created and deleted", [set("other", 1), kvs("delete", "other")]],
])("a key that is %s again and again does not multiply the memory of others", (_, commands) => {
  const store = storeWithKeys(Array.from({ length: 8 }, () => commands).flat());
  const sizeBytes = buffersOf(store).reduce((sum, buffer) => sum + (buffer?.byteLength ?? 0), 0);
  expect(sizeBytes).toBeLessThan(2 * KEYS.length * 1024);
});

test.each([
  [4096, true],
  [4097, false],
])("a new value of %i bytes is stored in a large chunk: %s", (length, isShared) => {
  const copy = new ValueArena().copy(new Uint8Array(length), 1);
  expect(copy?.buffer.byteLength).toBe(isShared ? VALUE_CHUNK_BYTES : length);
});
