import { describe, expect, test } from "vitest";
import {
  entrySizeBytes,
  fromWalEntry,
  isMoreUpToDate,
  latestOf,
  toWalEntry,
  type Entry,
} from "./entry.ts";

const BARRIER: Entry = { index: 7, term: 2, type: "barrier", data: Uint8Array.of(8, 9) };

test.each([
  { index: 9, term: 1, isLater: false },
  { index: 4, term: 2, isLater: false },
  { index: 5, term: 2, isLater: false },
  { index: 6, term: 2, isLater: true },
  { index: 4, term: 3, isLater: true },
])("$index@$term is more up to date than 5@2: $isLater", ({ isLater, ...position }) => {
  const own = { index: 5, term: 2 };
  expect(isMoreUpToDate(position, own)).toBe(isLater);
  expect(latestOf(own, position)).toBe(isLater ? position : own);
});

test("the size of an entry counts its data, its extensions and an overhead", () => {
  expect(entrySizeBytes(BARRIER)).toBe(50);
  expect(entrySizeBytes({ ...BARRIER, extensions: Uint8Array.of(1, 2, 3) })).toBe(53);
});

describe("in the write-ahead log", () => {
  test.each<[what: string, entry: Entry, bytes: number[]]>([
    ["without extensions", BARRIER, [4, 8, 9]],
    ["with extensions", { ...BARRIER, extensions: Uint8Array.of(5) }, [0x84, 0, 0, 0, 1, 5, 8, 9]],
    [
      "with empty parts",
      { ...BARRIER, data: Uint8Array.of(), extensions: Uint8Array.of() },
      [0x84, 0, 0, 0, 0],
    ],
  ])("an entry %s has a fixed format", (_, entry, bytes) => {
    expect([...toWalEntry(entry).bytes]).toEqual(bytes);
    expect(fromWalEntry({ index: 7, term: 2, bytes: Uint8Array.from(bytes) })).toEqual(entry);
  });

  test.each([
    ["no bytes", []],
    ["an unknown type", [6]],
    ["an incomplete length", [0x80, 0, 0, 0]],
    ["incomplete extensions", [0x80, 0, 0, 0, 2, 5]],
  ])("an entry with %s is unreadable", (_, bytes) => {
    const read = () => fromWalEntry({ index: 7, term: 2, bytes: Uint8Array.from(bytes) });
    expect(read).toThrow("entry 7 of the log has an unknown format");
  });
});
