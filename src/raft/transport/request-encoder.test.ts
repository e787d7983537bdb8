import { expect, test } from "vitest";
import type { Entry } from "../core/entry.ts";
import type { AppendEntriesRequest } from "../core/messages.ts";
import { RequestEncoder } from "./request-encoder.ts";

const SELF = { id: "a", address: "127.0.0.1:8300" };
const ENTRY: Entry = { index: 5, term: 2, type: "command", data: Uint8Array.of(1) };
const APPEND: AppendEntriesRequest = {
  kind: "appendEntries",
  term: 2,
  leader: "a",
  previousIndex: 4,
  previousTerm: 2,
  entries: [ENTRY],
  commitIndex: 3,
};

test("encodes the same request once for all followers", () => {
  const encoder = new RequestEncoder(SELF);
  expect(encoder.encode(APPEND)).toBe(encoder.encode({ ...APPEND, entries: [ENTRY] }));
});

test.each<Partial<AppendEntriesRequest>>([
  { term: 3 },
  { previousIndex: 3 },
  { previousTerm: 1 },
  { commitIndex: 4 },
  { entries: [ENTRY, { ...ENTRY, index: 6 }] },
  { entries: [{ ...ENTRY, data: Uint8Array.of(2) }] },
])("encodes a request again after the change %j", (change) => {
  const encoder = new RequestEncoder(SELF);
  encoder.encode(APPEND);
  const changed = { ...APPEND, ...change };
  expect(encoder.encode(changed)).toEqual(new RequestEncoder(SELF).encode(changed));
});
