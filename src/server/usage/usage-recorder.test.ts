import { expect, test } from "vitest";
import { createAuthorizer, parsePolicy } from "../../acl/index.ts";
import { DAY_MS, ZERO_QUERY, type PreparedQuery } from "../../model/index.ts";
import type { Clock } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { PoolMember } from "../../rpc/index.ts";
import { useOfToken, type UsingCall } from "../../rpc/top/index.ts";
import type { TokenResolver } from "../access/index.ts";
import { callerWith } from "../access/testkit.ts";
import { kvs, register } from "../endpoints/testkit.ts";
import { Store } from "../state/index.ts";
import { UsageRecorder } from "./usage-recorder.ts";
import { RESOLUTION_MS, UsageTable } from "./usage-table.ts";

const MIDNIGHT_MS = 20_000 * DAY_MS;

/**
 * Returns a store with one key, and a function that reads that key at a time of the day and returns
 * the last use of its row.
 */
function setUp() {
  const [store, table] = [new Store(), new UsageTable()];
  store.apply(1, kvs("set", "app/config/port"));
  let [nowMs, rules] = [0, ""];
  const peek: TokenResolver["peek"] = () => ({
    accessor: "t",
    authorizer: createAuthorizer([{ id: "p", name: "p", rules: parsePolicy(rules) }], "deny"),
  });
  const recorder = new UsageRecorder({
    clock: { wallMs: () => nowMs } as Clock,
    tokens: { hasTokens: true, peek } as TokenResolver,
    store,
    table,
    datacenter: "dc1",
    nodeName: "s1",
  });
  const readAt = (atMs: number, policy = "read"): number => {
    [nowMs, rules] = [MIDNIGHT_MS + atMs, `key_prefix "app/" { policy = "${policy}" }`];
    recorder.end({ ...useOfToken("secret"), subjects: ["key app/config/"] });
    return Number(table.find("t", "", "key app/config/")?.lastMs) - MIDNIGHT_MS;
  };
  return { store, readAt };
}

test("updates a row once a minute, while the token may read its subject", () => {
  const { readAt } = setUp();
  expect(readAt(0)).toBe(0);
  expect(readAt(RESOLUTION_MS - 1)).toBe(0);
  expect(readAt(RESOLUTION_MS)).toBe(RESOLUTION_MS);
  expect(readAt(2 * RESOLUTION_MS, "deny")).toBe(RESOLUTION_MS);
});

test("checks that the subject of a row exists only at its first use of a day", () => {
  const { store, readAt } = setUp();
  readAt(0);
  store.apply(2, kvs("delete", "app/config/port"));
  expect(readAt(DAY_MS - 1)).toBe(DAY_MS - 1);
  expect(readAt(DAY_MS)).toBe(DAY_MS - 1);
});

/**
 * Returns a recorder whose store has the service `web`, the key `port` and the prepared query
 * `near`. The secret of a token is its permissions, and so is its accessor.
 */
function startRecorder(query: Partial<PreparedQuery> = {}, hasTokens = true) {
  const { clock } = simPlatform({ seed: 1 });
  const [store, table] = [new Store(), new UsageTable()];
  const Query = { ...ZERO_QUERY, ID: QUERY_ID, Name: "near", Service: WEB_SERVICE, ...query };
  store.apply(1, register("n1", { service: { Service: "web" } }));
  store.apply(2, kvs("set", "port"));
  store.apply(3, { type: "PreparedQuery", body: { Datacenter: "", Op: "create", Query } });
  const peek: TokenResolver["peek"] = (secret) =>
    secret === "unknown" ? undefined : { ...callerWith(secret), accessor: secret };
  const tokens = { hasTokens, peek } as TokenResolver;
  const recorder = new UsageRecorder({
    clock,
    tokens,
    store,
    table,
    datacenter: "dc1",
    nodeName: "s1",
  });
  const rows = () => table.accessors().flatMap((accessor) => table.rowsOf(accessor));
  return { clock, recorder, rows };
}

const QUERY_ID = "aaaaaaaa-0000-4000-8000-000000000001";
const WEB_SERVICE = { ...ZERO_QUERY.Service, Service: "web" };
const WEB = "service:web:read";

test.each<[title: string, token: string, call: Partial<UsingCall>, subjects: string[]]>([
  ["a service", WEB, { subjects: ["service web"] }, ["service web"]],
  ["a visit", WEB, { subjects: ["service web"], isVisit: true }, ["visit service web"]],
  ["a hidden service", "", { subjects: ["service web"] }, [""]],
  ["a key", "key:port:read", { subjects: ["key port"] }, ["key port"]],
  ["a hidden key", WEB, { subjects: ["key port"] }, [""]],
  ["another datacenter", WEB, { subjects: ["service web"], datacenter: "dc2" }, [""]],
  ["a prepared query", WEB, { subjects: ["query near"] }, ["service web", "query near"]],
  ["an unknown prepared query", WEB, { subjects: ["query far"] }, [""]],
  ["an unknown token", "unknown", { subjects: ["service web"] }, []],
])("records the subjects of repeated calls with %s", (_, token, call, subjects) => {
  const { clock, recorder, rows } = startRecorder();
  recorder.end({ ...useOfToken(token), ...call });
  clock.advance(RESOLUTION_MS);
  recorder.end({ ...useOfToken(token), ...call });
  expect(rows()).toMatchObject(subjects.map((subject) => ({ subject, lastMs: clock.wallMs() })));
});

test.each<[title: string, query: Partial<PreparedQuery>, rows: string[]]>([
  ["its own token", { Token: WEB }, [`${WEB} `, "acl:read service web", "acl:read query near"]],
  ["a deleted token", { Token: "unknown" }, ["acl:read query near"]],
  ["no name", { Name: "" }, ["acl:read "]],
])("records a prepared query with %s", (_, query, expected) => {
  const { recorder, rows } = startRecorder(query);
  recorder.end({ ...useOfToken("acl:read"), subjects: [`query ${QUERY_ID}`] });
  expect(rows().map(({ accessor, subject }) => `${accessor} ${subject}`)).toEqual(expected);
});

test("a server without tokens records the subjects of all callers together", () => {
  const { recorder, rows } = startRecorder({}, false);
  for (const subject of ["service web", "service db"]) {
    recorder.end({ ...useOfToken("any"), subjects: [subject] });
  }
  expect(rows()).toMatchObject([{ accessor: "*", subject: "service web" }]);
});

test("names the node of a call only if it is the only live member at its address", () => {
  const { recorder, rows } = startRecorder();
  const changes = [
    ["a", "alive"],
    ["b", "alive"],
    ["a", "failed"],
    ["b", "left"],
  ] as const;
  for (const [at, [name, status]] of changes.entries()) {
    recorder.memberChanged({ name, status, address: "10.0.0.1" } as PoolMember);
    recorder.end({ ...useOfToken(`key:${at}:read`), source: "10.0.0.1" });
  }
  expect(rows().map(({ agent }) => agent)).toEqual([
    "node a",
    "address 10.0.0.1",
    "node b",
    "address 10.0.0.1",
  ]);
});

test("a call counts as watching in each round until it ends", () => {
  const { recorder, rows } = startRecorder();
  const call = { ...useOfToken(WEB), subjects: ["service web"], isWaiting: true };
  const isWatching = (): boolean => {
    Array.from(recorder.recordWaiting());
    return rows()[0]?.watchRound === recorder.round;
  };
  recorder.start(call);
  expect(isWatching()).toBe(true);
  recorder.end(call);
  expect(isWatching()).toBe(false);
});
