/** Replays changes of config entries that Consul accepted and refused. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { ConfigEntryKind } from "../../model/index.ts";
import { EntryList } from "./testkit.ts";

interface Case {
  readonly title: string;
  readonly existing: readonly object[];
  readonly put?: object;
  readonly delete?: string;
  readonly status: number;
  readonly body: string;
}

const cases = JSON.parse(
  readFileSync(new URL("../testdata/config-errors.json", import.meta.url), "utf8"),
) as readonly Case[];

test.each(cases)("$title", (recorded) => {
  const entries = new EntryList();
  for (const entry of recorded.existing) {
    expect(entries.put(entry)).toEqual({ status: 200, body: "true" });
  }
  const [, , , kind = "", name = ""] = recorded.delete?.split("/") ?? [];
  const response =
    recorded.put === undefined
      ? entries.delete(kind as ConfigEntryKind, name)
      : entries.put(recorded.put);
  expect(response).toEqual({ status: recorded.status, body: recorded.body });
});

test("the text of an error is short, whatever the entry contains", () => {
  const long = "x".repeat(50_000);
  const Subsets = {
    [long]: Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`a${i}`, i])),
  };
  const entries = new EntryList();
  expect(entries.put({ Kind: "service-resolver", Name: "web", Subsets }).body.length).toBeLessThan(
    4000,
  );
  expect(entries.put({ Kind: long }).body.length).toBeLessThan(4000);
});

const names = (count: number, prefix: string): readonly string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const HTTP = { Kind: "proxy-defaults", Config: { protocol: "http" } };
const routesTo = (Destination: object) => ({ Match: null, Destination });
const hashOf = (headers: readonly string[]) => ({
  Policy: "maglev",
  HashPolicies: headers.map((FieldValue) => ({ Field: "header", FieldValue })),
});

const TOO_LARGE = "limit: discovery_chain_size";

// Each takes minutes or gigabytes without a limit.
test.each<[name: string, entries: readonly object[]]>([
  [
    "thousands of failover targets for each subset",
    [
      {
        Kind: "service-resolver",
        Name: "db",
        Subsets: Object.fromEntries(names(500, "s").map((name) => [name, {}])),
        Failover: { "*": { Datacenters: names(50_000, "dc") } },
      },
      {
        Kind: "service-router",
        Name: "web",
        Routes: names(500, "s").map((ServiceSubset) => routesTo({ Service: "db", ServiceSubset })),
      },
    ],
  ],
  [
    "thousands of routes to a service with a long name",
    [
      {
        Kind: "service-router",
        Name: "x".repeat(10_000),
        Routes: names(10_000, "r").map(() => routesTo({ PrefixRewrite: "" })),
      },
    ],
  ],
  [
    "thousands of routes that repeat thousands of hash policies",
    [
      { Kind: "service-resolver", Name: "web", LoadBalancer: hashOf(names(5000, "h")) },
      { Kind: "service-router", Name: "web", Routes: names(1000, "r").map(() => routesTo({})) },
    ],
  ],
  [
    "hundreds of subsets that repeat a long hash policy",
    [
      {
        Kind: "service-resolver",
        Name: "web",
        Subsets: Object.fromEntries(names(900, "s").map((name) => [name, {}])),
        LoadBalancer: hashOf(["x".repeat(400_000)]),
      },
      {
        Kind: "service-router",
        Name: "web",
        Routes: names(900, "s").map((ServiceSubset) => routesTo({ ServiceSubset })),
      },
    ],
  ],
  [
    "routes to many splitters with hundreds of splits",
    [
      ...names(20, "s").map((Name) => ({
        Kind: "service-splitter",
        Name,
        Splits: names(900, "t").map((Service, i) => ({ Weight: i === 0 ? 10.1 : 0.1, Service })),
      })),
      {
        Kind: "service-router",
        Name: "web",
        Routes: names(1000, "").map((_, at) => routesTo({ Service: `s${at % 20}` })),
      },
    ],
  ],
])("refuses %s", { tags: "extended" }, (_name, written) => {
  const entries = new EntryList();
  entries.put(HTTP);
  expect(written.map((entry) => entries.put(entry).body).join("\n")).toContain(TOO_LARGE);
});

test.each([
  ["the own datacenter", { Datacenters: names(1000, "").map(() => "dc1") }],
  ["one subset", { Targets: names(1000, "").map(() => ({ ServiceSubset: "s0" })) }],
  [
    "a chain of redirects",
    { Targets: names(2000, "dc").map((Datacenter) => ({ Service: "r99", Datacenter })) },
  ],
])("refuses a chain whose failover targets repeat %s", { tags: "extended" }, (_, failover) => {
  const entries = new EntryList();
  entries.put(HTTP);
  for (const [i, Name] of names(100, "r").entries()) {
    const Redirect = { Service: `r${i - 1}`, Datacenter: "dc1" };
    if (i > 0) entries.put({ Kind: "service-resolver", Name, Redirect });
  }
  const Subsets = Object.fromEntries(names(900, "s").map((name) => [name, {}]));
  const Routes = names(900, "s").map((ServiceSubset) => routesTo({ ServiceSubset }));
  const responses = [
    entries.put({ Kind: "service-resolver", Name: "web", Subsets, Failover: { "*": failover } }),
    entries.put({ Kind: "service-router", Name: "web", Routes }),
  ];
  expect(responses.map(({ body }) => body).join()).toContain(TOO_LARGE);
});

test("follows the redirects behind thousands of routes once", () => {
  const entries = new EntryList();
  entries.put(HTTP);
  for (const [i, Name] of names(100, "s").entries()) {
    if (i > 0) entries.put({ Kind: "service-resolver", Name, Redirect: { Service: `s${i - 1}` } });
  }
  const Routes = names(2000, "r").map(() => routesTo({ Service: "s99" }));
  // Each redirect that the compiler follows counts toward the size of the chain.
  expect(entries.put({ Kind: "service-router", Name: "web", Routes }).status).toBe(200);
});

test("refuses an entry that is nested more deeply than log entries can be", () => {
  const deep = (depth: number) => {
    let value: object = {};
    for (let i = 0; i < depth; i++) value = { a: value };
    return { Kind: "proxy-defaults", Config: value };
  };
  const entries = new EntryList();
  expect(entries.put(deep(190)).status).toBe(200);
  expect(entries.put(deep(3000)).body).toContain("exceeded max depth");
});
