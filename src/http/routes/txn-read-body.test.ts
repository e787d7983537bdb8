import { expect, test } from "vitest";
import { struct, zeroValue, type DirEntry } from "../../model/index.ts";
import { META_FIELDS } from "../read.ts";
import { txnReadBody } from "./txn-read-body.ts";

const NO_META = zeroValue(struct("Meta", META_FIELDS));

const newEntries = (valueBytes = 1): DirEntry[] =>
  Array.from({ length: 10 }, (_, i) => ({
    Key: `key-${i}`,
    Value: new Uint8Array(valueBytes),
    Flags: 0n,
    Session: "",
    LockIndex: 0,
    CreateIndex: 1,
    ModifyIndex: 1,
  }));

function bodyOf(entries: ReadonlyArray<DirEntry | null>, hasLeader = true) {
  const Results = entries.map((KV) => ({ KV, Node: null, Service: null, Check: null }));
  return txnReadBody({ Results, Errors: null }, { ...NO_META, KnownLeader: hasLeader });
}

test("reuses the bytes for the same entries", () => {
  const entries = newEntries();
  expect(bodyOf(entries).encode(0)).toBe(bodyOf(entries).encode(0));
});

test.each<[string, (entries: DirEntry[]) => unknown]>([
  [
    "an entry was replaced",
    (entries) => bodyOf([...entries.slice(0, 9), ...newEntries().slice(9)]),
  ],
  ["the token may not read an entry", (entries) => bodyOf(entries.slice(0, 9))],
  ["there are more entries", (entries) => bodyOf([...entries, ...newEntries()])],
  ["the leader is unknown", (entries) => bodyOf(entries, false)],
])("returns another body if %s", (_, other) => {
  const entries = newEntries();
  expect(bodyOf(entries)).not.toBe(other(entries));
});

test.each([
  ["a result that is not a key", [...newEntries(), null]],
  ["large values", newEntries(20_000)],
])("does not keep a body with %s", (_, entries) => {
  expect(bodyOf(entries)).not.toBe(bodyOf(entries));
});

test("removes a body after 2 MiB of other entries", () => {
  const entries = newEntries();
  const body = bodyOf(entries);
  for (let i = 0; i < 21; i++) bodyOf(newEntries(10_000));
  expect(bodyOf(entries)).not.toBe(body);
});
