import type { ServerReport } from "@rollcall/client";
import { expect, test } from "vitest";
import type { Facts } from "./facts.ts";
import { judgeCluster } from "./topics.ts";

const DEMO_DIRECTORY = "/tmp/rollcall-demo-0123456789ab/server-1";
const UNREAD = { error: "not read" };
const NO_FACTS: Facts = {
  leader: UNREAD,
  members: UNREAD,
  reports: UNREAD,
  catalog: UNREAD,
  health: UNREAD,
  backup: UNREAD,
  storage: UNREAD,
  peerings: UNREAD,
  datacenters: UNREAD,
  remoteDatacenter: undefined,
  nowWallMs: 0,
};

const fact = (value: unknown) => ({ value: value as never, isPartial: false });
const report = (fields: Partial<ServerReport>) => ({
  reports: fact({
    Servers: [{ Name: "s1", Error: "", DataDir: "", StateSizeBytes: 0, ...fields }],
  }),
});
const expiry = (Kind: "agent" | "mesh-signing", days: number, lifetimeDays = 0) =>
  report({
    Expiries: [
      { Kind, Subject: "", SecondsLeft: days * 86_400, LifetimeSeconds: lifetimeDays * 86_400 },
    ],
  });
const member = (Status: number, Tags: object) => ({
  members: fact([{ Name: "a", Addr: "10.0.0.9", Status, Tags }]),
});
const quota = (SizeBytes: number) => ({ storage: fact({ SizeBytes, QuotaBytes: 100 }) });
const service = (counts: object) => ({
  leader: fact("10.0.0.1:8300"),
  catalog: fact({ Services: [{ Name: "shop", ...counts }] }),
});
const backup = (fields: object) => ({
  backup: fact({
    Location: "/b",
    Healthy: false,
    Newest: "x",
    Age: "3h0m0s",
    LastError: "",
    ...fields,
  }),
});
const besideCrashed = (DataDir: string) => ({
  ...backup({ Location: "" }),
  reports: fact({
    Servers: [
      { Name: "s1", Error: "", DataDir },
      { Name: "s2", Error: "no response", DataDir: "" },
    ],
  }),
});

const Receivers = [{ Name: "ops", Host: "", Error: "", FailureCount: 0 }];
const NO_SENDER =
  "warning No server appears to be sending notifications, so failures may go unreported";

test.for<[topic: string, expected: string, facts: Partial<Facts>]>([
  ["Certificates", "ok", expiry("agent", 14)],
  ["Certificates", "warning The certificate for s1 expires in 13 days", expiry("agent", 13.9)],
  ["Certificates", "critical The certificate for s1 expires in 1 day", expiry("agent", 1)],
  ["Certificates", "critical The certificate for s1 has expired", expiry("agent", -1)],
  ["Certificates", "ok", expiry("agent", 90, 3650)],
  ["Certificates", "warning The certificate for s1 expires in 89 days", expiry("agent", 89, 3650)],
  ["Certificates", "warning The certificate for s1 expires in 89 days", expiry("agent", 89, 365)],
  // A program that issues certificates for 90 days usually renews them 30 days ahead.
  ["Certificates", "ok", expiry("agent", 29, 90)],
  ["Certificates", "ok", expiry("mesh-signing", 4)],
  [
    "Certificates",
    "unknown s1 did not report: it runs Consul",
    report({ Error: "it runs Consul" }),
  ],
  [
    "Disks",
    "unknown s1 cannot measure the free space in /d",
    report({ DataDir: "/d", DiskFreeBytes: -1 }),
  ],
  [
    "Disks",
    "critical s1 has 700 MB free in /d but should have 3 GB",
    report({ DataDir: "/d", DiskFreeBytes: 7e8, StateSizeBytes: 1e9 }),
  ],
  ["Services", "ok", service({ Maintenance: 1, Passing: 1 })],
  [
    "Services",
    "warning shop: all instances are in maintenance mode, so lookups return nothing",
    service({ Maintenance: 2 }),
  ],
  ["Quota", "ok", quota(79)],
  ["Quota", "warning The servers start rejecting new keys at 90%", quota(80)],
  ["Quota", "critical The servers are rejecting new keys", quota(90)],
  ["Backups", "warning /b has no recent backup", backup({})],
  [
    "Backups",
    "warning /b has no backup of the restored data",
    backup({ Index: 5, RestoredIndex: 6 }),
  ],
  ["Backups", "warning disk full", backup({ LastError: "disk full" })],
  ["Backups", "warning No backups are scheduled on the leader", backup({ Location: "" })],
  ["Backups", "ok", { ...backup({ Location: "" }), ...report({ DataDir: DEMO_DIRECTORY }) }],
  [
    "Backups",
    "unknown The agent or the servers run Rollcall 3.0, which does not report where the copies are",
    { ...backup({ Healthy: true }), ...report({}) },
  ],
  ["Backups", "ok", besideCrashed(DEMO_DIRECTORY)],
  ["Backups", "warning No backups are scheduled on the leader", besideCrashed("")],
  ["Backups", "warning disk full", { ...backup({ LastError: "disk full" }), ...report({}) }],
  ...[{ Error: "it runs Consul" }, { DataDir: "/srv/rollcall-demo-shop/server-1" }].map(
    (fields): [string, string, Partial<Facts>] => [
      "Backups",
      "warning No backups are scheduled on the leader",
      { ...backup({ Location: "" }), ...report(fields) },
    ],
  ),
  ["Disks", "ok", report({ DataDir: DEMO_DIRECTORY, DiskFreeBytes: 5e8 })],
  [
    "Disks",
    `critical s1 has 10 MB free in ${DEMO_DIRECTORY} but should have 100 MB`,
    report({ DataDir: DEMO_DIRECTORY, DiskFreeBytes: 1e7 }),
  ],
  [
    "Members",
    "warning a: clock is about 1h ahead of the other servers",
    member(1, { clock: "+1h" }),
  ],
  [
    "Members",
    "warning a: cannot update the catalog: a token is denied",
    member(1, { sync_error: "token-denied" }),
  ],
  ["Members", "warning a (10.0.0.9) is unreachable", member(4, { sync_error: "no-server" })],
  ["Members", "ok", member(3, {})],
  ["Notifications", "ok", report({ Receivers, IsSender: true })],
  ["Notifications", "ok", report({ Receivers, IsNotifierStarting: true })],
  ["Notifications", NO_SENDER, report({ Receivers })],
  [
    "Notifications",
    NO_SENDER,
    { ...report({ Name: "a", Error: "EOF" }), ...member(4, { ft_nt: "1" }) },
  ],
  [
    "Notifications",
    "warning s1 cannot see the cluster, so it cannot take over: ACL not found",
    {
      reports: fact({
        Servers: [
          { Name: "s1", Receivers, BlindReason: "ACL not found" },
          { Name: "s2", Receivers, IsSender: true },
        ],
      }),
    },
  ],
])("%s: %s", ([name, expected, facts]) => {
  const topic = judgeCluster({ ...NO_FACTS, ...facts }).topics.find(({ Name }) => Name === name);
  expect([topic?.Status, ...(topic?.Problems ?? []).map(({ Text }) => Text)].join(" ")).toBe(
    expected,
  );
});

const judge = (facts: Partial<Facts>, expected = {}) =>
  judgeCluster({ ...NO_FACTS, members: fact([]), ...facts }, { expect: expected });

test.for<[counts: object, least: object, expected: string]>([
  [{ Passing: 2 }, { shop: 2 }, ""],
  [{ Passing: 1 }, { shop: 2 }, "services/shop critical shop: 1 of 1 healthy, 2 expected"],
  [{ Passing: 1, Critical: 1 }, { shop: 1 }, "services/shop warning shop: 1 of 2 healthy"],
  [
    { Passing: 1, Critical: 1 },
    { shop: 2 },
    "services/shop critical shop: 1 of 2 healthy, 2 expected",
  ],
  [
    { Passing: 1, Maintenance: 1 },
    { shop: 2 },
    "services/shop critical shop: 1 of 2 healthy, 2 expected. 1 in maintenance mode",
  ],
  [
    { Passing: 1 },
    { cart: 1 },
    "services/cart critical cart: no instances are registered, 1 expected",
  ],
])("judges the instances %o with the expectation %o", ([counts, least, expected]) => {
  const problems = judge(service(counts), least).topics.find(
    ({ Name }) => Name === "Services",
  )?.Problems;
  expect(problems?.map(({ ID, Status, Text }) => `${ID} ${Status} ${Text}`).join()).toBe(expected);
});

test("a problem of a service also has a text without the output of its check", () => {
  const check = { Node: "a", CheckID: "c", Name: "ready", Status: "critical", Output: "secret" };
  const FailingChecks = [{ ...check, ServiceName: "shop", ServiceID: "shop" }];
  const catalog = fact({ Services: [{ Name: "shop", Critical: 2 }], FailingChecks });
  expect(judge({ ...service({}), catalog }).outcomeOf("services/shop")).toMatchObject({
    problem: {
      Service: "shop",
      Text: "shop: 0 of 2 healthy. ready: secret",
      TextWithoutOutput: "shop: 0 of 2 healthy. Check: ready",
    },
  });
});

const server = (Status: number) => member(Status, { role: "consul", dc: "dc1" });

test.for([
  ["Servers", [{ Name: "a", Address: "10.0.0.9:8300", SerfStatus: "failed" }], "servers/a"],
  ["Members", [], "members/a"],
] as const)("Members warns of a failed server, which only %s lists", ([, Servers, id]) => {
  const { topics } = judge({ ...server(4), health: fact({ Servers, FailureTolerance: 1 }) });
  expect(topics.find(({ Name }) => Name === "Members")?.Status).toBe("warning");
  const ids = topics.flatMap(({ Problems }) => Problems.map(({ ID }) => ID));
  expect(ids.filter((one) => one.endsWith("/a"))).toEqual([id]);
});

const senders = (...all: Partial<ServerReport>[]) => ({
  reports: fact({
    Servers: all.map((own, at) => ({
      Name: `s${at + 1}`,
      Error: "",
      Receivers,
      IsSender: true,
      ...own,
    })),
  }),
});

test.for<[id: string, expected: string, facts: Partial<Facts>]>([
  ["services/shop", "open", service({ Critical: 1 })],
  ["services/shop", "resolved shop: 2 of 2 healthy", service({ Passing: 2 })],
  ["services/cart", "gone cart: no instances are registered", service({ Passing: 2 })],
  ["services/shop", "unknown", { ...service({ Passing: 2 }), leader: fact("") }],
  ["services/shop", "unknown", {}],
  ["services:no-leader", "resolved ", service({ Critical: 1 })],
  ["backups:failed", "resolved ", backup({ Location: "" })],
  ["notifications:blind", "open", senders({ BlindReason: "x" })],
  ["notifications:blind", "resolved ", senders({ BlindReason: "x" }, {})],
  ["notifications:standby/s1", "resolved s1 can see the cluster", senders({})],
  ["notifications:standby/s2", "gone s2 is not reporting", senders({})],
  ["notifications:standby/s2", "unknown", senders({ BlindReason: "x" })],
  ["notifications/ops", "resolved ops is accepting messages", senders({})],
  ["notifications/team", "gone team is no longer a receiver", senders({})],
  [
    "notifications:no-sender",
    "open",
    { ...report({ Name: "a", Error: "EOF" }), ...member(1, { ft_nt: "1" }) },
  ],
  ["members/a", "resolved a is alive", member(1, {})],
  ["members/a", "gone a has left the cluster", member(3, {})],
  ["members:clocks/a", "unknown", member(4, {})],
  ["disks/a", "unknown", { ...report({}), ...server(4) }],
  ["disks/a", "gone a is no longer a server", report({})],
  ["disks/s1", "resolved Disks: The servers keep their data in memory", report({})],
  ["certificates:agent/a", "gone a is no longer a server", report({})],
  [
    "certificates:agent-ca/a",
    "resolved Certificates: The servers do not use certificates",
    report({}),
  ],
  ["peers/west", "unknown", {}],
  ["peers/west", "gone west is no longer listed", { peerings: fact([]) }],
  [
    "replication:acls/dc2",
    "unknown",
    { datacenters: fact([{ name: "dc2", leader: UNREAD, acls: UNREAD, replications: UNREAD }]) },
  ],
])("the outcome of %s is: %s", ([id, expected, facts]) => {
  const outcome = judge(facts).outcomeOf(id);
  expect("text" in outcome ? `${outcome.kind} ${outcome.text}` : outcome.kind).toBe(expected);
});

test("a stopped sidecar of a service in maintenance mode is not critical", () => {
  const proxy = { Name: "shop-proxy", ProxyFor: ["shop"], Critical: 1 };
  const catalog = fact({ Services: [{ Name: "shop", Maintenance: 1 }, proxy] });
  expect(judge({ ...service({}), catalog }).outcomeOf("services/shop")).toMatchObject({
    problem: { Status: "warning" },
  });
});

test("tokens that were replicated at the same index are all named, the worst first", () => {
  const token = (AccessorID: string, days: number, lifetimeDays: number) => ({
    CreateIndex: 7,
    AccessorID,
    Description: "",
    SecondsLeft: days * 86_400,
    LifetimeSeconds: lifetimeDays * 86_400,
  });
  const ExpiringTokens = [token("a", 0.1, 2), token("b", 0.5, 365), token("c", 9, 365)];
  const Servers = ["s1", "s2"].map((Name) => ({ Name, Error: "", DataDir: "", ExpiringTokens }));
  const topic = judge({ reports: fact({ Servers }) }).topics.find(({ Name }) => Name === "Tokens");
  expect(topic?.Problems.map(({ Status, Text }) => `${Status} ${Text}`)).toEqual([
    "critical Token b expires in 12 hours. Token a expires in 2 hours. Token c expires in 9 days",
  ]);
});

test("warns of a certificate whose lifetime the agent doesn't report", () => {
  const old = { Kind: "agent", Subject: "", SecondsLeft: 10 * 86_400 };
  const facts = report({ Expiries: [old as never] });
  const topic = judge(facts).topics.find(({ Name }) => Name === "Certificates");
  expect(topic?.Status).toBe("warning");
});
