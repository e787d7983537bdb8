import { expect, test } from "vitest";
import { decodeTable, encodeRows, encodeSummary } from "./table-text.ts";

/** A stored table with a listing, an expired token and all fields of a run. Never change it. */
const GOLDEN = [
  '[["a","node n1","listing n1",1700000000000,"1",false,0]]',
  '{"format":1,"runs":[{"id":"r","serverId":"s","name":"s1","startMs":1,"seenMs":3,"state":"saved","hasListings":true,"isFirst":true,"leftMs":3,"joinedMs":2}],"floorMs":0,"runId":"r","nowMs":3,"expired":[{"AccessorID":"a","Description":"app","CreateIndex":7,"expirationMs":2,"lifetimeMs":1,"hash":"aA==","refusedMs":0}]}',
].join("\n");

test("reads a stored table without losing a field", () => {
  const { summary, lines } = decodeTable(GOLDEN);
  expect([...encodeRows([...lines].flat()), encodeSummary(summary)].join("\n")).toBe(GOLDEN);
  expect(() => decodeTable(GOLDEN.replace('"refusedMs":0', '"refusedMs":""'))).toThrow("format");
});
