import { expect, test } from "vitest";
import { createAuthorizer, parsePolicy } from "../../acl/index.ts";
import { DAY_MS } from "../../model/index.ts";
import type { Clock } from "../../platform/index.ts";
import { useOfToken } from "../../top/index.ts";
import type { TokenResolver } from "../access/index.ts";
import { kvs } from "../endpoints/testkit.ts";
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
