import { expect, test } from "vitest";
import { testMemory } from "../../limits/testkit.ts";
import { DAY_MS } from "../../model/index.ts";
import { decodeTable, encodeRows, encodeSummary } from "./table-text.ts";
import { UsageTable, type Row } from "./usage-table.ts";

const NOW_MS = 1_700_000_000_000;
const MIB = 1024 * 1024;

const row = (accessor: string, agent: string, subject: string, daysAgo = 0): Row => {
  return {
    accessor,
    agent,
    subject,
    lastMs: NOW_MS - daysAgo * DAY_MS,
    days: 1n,
    isDns: false,
    watchRound: 0,
  };
};
const namesOf = (table: UsageTable, accessor: string): string[] =>
  table.rowsOf(accessor).map(({ agent, subject }) => `${agent}: ${subject}`);

test("keeps one bit for each of the last 90 days, in any order of the uses", () => {
  const table = new UsageTable();
  for (const daysAgo of [3, 200, 0, 90, 89, 3]) {
    table.add(row("t", "node a", "service web", daysAgo));
  }
  expect(table.rowsOf("t")).toMatchObject([{ lastMs: NOW_MS, days: (1n << 89n) | 0b1001n }]);
});

test.each([
  ["agents", (at: number) => row("flood", `address ${at}`, "service web"), "*: service web"],
  ["subjects", (at: number) => row("flood", "node b", `key k/${at}`), "*: other key"],
])("a flood of %s merges only the rows of its own token", (_, rowAt, merged) => {
  const table = new UsageTable(20_000);
  for (const name of ["web", "db"]) table.add(row("quiet", "node a", `service ${name}`));
  for (let at = 0; at < 1000; at += 1) {
    table.add(rowAt(at));
    expect(table.sizeBytes).toBeLessThanOrEqual(20_000);
  }
  expect(namesOf(table, "quiet")).toEqual(["node a: service web", "node a: service db"]);
  expect(namesOf(table, "flood").filter((name) => name.startsWith("*"))).toEqual([merged]);
});

test("a token keeps its last use without any memory, and after 90 days", () => {
  const [full, old] = [new UsageTable(0), new UsageTable()];
  for (const table of [full, old]) table.add(row("t", "node a", "service web", 400));
  Array.from(old.expire(NOW_MS, () => false));
  for (const table of [full, old]) {
    expect(table.rowsOf("t")).toEqual([row("t", "*", "other service", 400)]);
  }
});

test("the deleted tokens that were used last keep their rows, and the others become one", () => {
  const table = new UsageTable(20_000);
  for (let at = 0; at < 10; at += 1) table.add(row(`t${at}`, "node a", "service web", at));
  Array.from(table.expire(NOW_MS, (accessor) => accessor !== "t9"));
  expect(table.accessors()).toEqual(["t0", "t1", "t2", "t9", "*"]);
  expect(namesOf(table, "*")).toEqual(["node a: service web"]);
});

test("a fleet of 2,000 agents fits the share of a server with 1 GiB", () => {
  const shareBytes = testMemory(256 * MIB).cache("usage");
  const table = new UsageTable(shareBytes);
  // Each agent has its own token, calls without a subject, and watches one popular service and
  // three others.
  for (let at = 0; at < 2000; at += 1) {
    const subjects = [
      "",
      `service popular-${at % 5}`,
      ...[0, 1, 2].map((one) => `service service-${3 * at + one}`),
    ];
    for (const subject of subjects) table.add(row(`token ${at}`, `node agent-${at}`, subject));
  }
  expect(
    table
      .accessors()
      .flatMap((accessor) => table.rowsOf(accessor))
      .filter(({ agent }) => agent !== "*"),
  ).toHaveLength(10_000);
  expect([table.sizeBytes, shareBytes].map((bytes) => (bytes / MIB).toFixed(1))).toEqual([
    "3.0",
    "10.2",
  ]);
});

test("decodes what it has encoded, and refuses a text that lacks its end", () => {
  const rows = Array.from({ length: 600 }, (_, at) => ({
    ...row("t", "node a", `key "\n${at}`),
    days: 1n << 89n,
  }));
  const lines = [
    ...encodeRows(rows),
    encodeSummary({ runs: [], floorMs: 0, runId: "r", nowMs: 1 }),
  ];
  expect([...decodeTable(lines.join("\n")).lines].flat()).toEqual(rows);
  expect(() => decodeTable(lines.slice(0, -1).join("\n"))).toThrow("incomplete");
});

test("merges only the expired rows of a token, and keeps visits apart from uses", () => {
  const table = new UsageTable();
  table.add(row("t", "node a", "service web"));
  for (const subject of ["prefix app/", "visit key k"]) table.add(row("t", "node a", subject, 92));
  Array.from(table.expire(NOW_MS, () => false));
  expect(namesOf(table, "t")).toEqual([
    "node a: service web",
    "*: other key",
    "*: visit other key",
  ]);
});

test("refuses a text with an incomplete row", () => {
  const summary = encodeSummary({ runs: [], floorMs: 0, runId: "", nowMs: 0 });
  expect(() => [...decodeTable(`[["t"]]\n${summary}`).lines]).toThrow("invalid row");
});

test("short-lived tokens have a fixed share, and do not displace a deleted token of many days", () => {
  const table = new UsageTable(1000 * MIB);
  table.add({ ...row("leaked", "node a", "service web", 5), days: 0b111n });
  for (let at = 0; at < 2000; at += 1) {
    table.add({ ...row(`job-${at}`, "node a", "service web"), lastMs: NOW_MS - at });
  }

  Array.from(table.expire(NOW_MS, () => true));
  expect(table.accessors()).toEqual(expect.arrayContaining(["leaked", "job-0", "job-300", "*"]));
  expect(table.accessors().length).toBeLessThan(400);
});

test("the rows of short-lived subjects that are gone have a fixed share", () => {
  const table = new UsageTable(1000 * MIB);
  table.add(row("t", "node a", "service exists", 5));
  table.add(row("t", "node a", "visit service exists", 5));
  table.add({ ...row("t", "node a", "service nightly", 5), days: 0b11n });
  for (let at = 0; at < 10_000; at += 1) {
    table.add({ ...row("t", "node a", `service job-${at}`), lastMs: NOW_MS - at });
  }

  const merge = (wallMs: number, index: number) =>
    Array.from(table.mergeDeletedSubjects({ wallMs, index }, (name) => name !== "service exists"));
  merge(NOW_MS, 7);
  const kept = ["service exists", "visit service exists", "service nightly", "service job-0"];
  expect(namesOf(table, "t").slice(0, 4)).toEqual(kept.map((subject) => `node a: ${subject}`));
  expect(namesOf(table, "t").at(-1)).toBe("node a: other deleted 7");
  expect(table.sizeBytes).toBeLessThan(0.51 * MIB);
  expect(table.sizeBytes).toBeGreaterThan(0.49 * MIB);

  // The merges of one day share a row, and the rows that no period includes become one.
  const merged = () => namesOf(table, "t").filter((name) => name.includes("deleted"));
  for (const [daysLater, index] of [
    [0, 8],
    [1, 9],
  ] as const) {
    table.add(row("t", "node a", `service late-${index}`, 1));
    merge(NOW_MS + daysLater * DAY_MS, index);
  }
  expect(merged()).toEqual(["node a: other deleted 7", "node a: other deleted 9"]);
  Array.from(table.expire(NOW_MS + 100 * DAY_MS, () => false));
  expect(merged()).toEqual(["*: other deleted"]);
});
