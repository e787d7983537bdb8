import { expect, test } from "vitest";
import { ServerReport, zeroValue } from "../../model/index.ts";
import type { Facts } from "./read-facts.ts";
import { topicsOf } from "./topics.ts";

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
  reports: fact({ Servers: [{ ...zeroValue(ServerReport), Name: "s1", ...fields }] }),
});
const expiry = (Kind: "agent" | "mesh-signing", days: number) =>
  report({ Expiries: [{ Kind, Subject: "", SecondsLeft: days * 86_400 }] });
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

test.for<[topic: string, expected: string, facts: Partial<Facts>]>([
  ["Certificates", "ok", expiry("agent", 14)],
  ["Certificates", "warning The certificate of s1 expires in 13 days", expiry("agent", 13.9)],
  ["Certificates", "critical The certificate of s1 expires in 1 day", expiry("agent", 1)],
  ["Certificates", "critical The certificate of s1 has expired", expiry("agent", -1)],
  ["Certificates", "ok", expiry("mesh-signing", 4)],
  [
    "Certificates",
    "unknown s1 gave no report: it runs Consul",
    report({ Error: "it runs Consul" }),
  ],
  [
    "Disks",
    "unknown s1 cannot measure the free space in /d",
    report({ DataDir: "/d", DiskFreeBytes: -1 }),
  ],
  [
    "Disks",
    "critical s1 has 700 MB free in /d, and should have 3 GB",
    report({ DataDir: "/d", DiskFreeBytes: 7e8, StateSizeBytes: 1e9 }),
  ],
  ["Services", "ok", service({ Maintenance: 1, Passing: 1 })],
  [
    "Services",
    "warning shop: all instances are in maintenance mode, so clients get none",
    service({ Maintenance: 2 }),
  ],
  ["Quota", "ok", quota(79)],
  ["Quota", "warning The servers refuse new keys from 90% on", quota(80)],
  ["Quota", "critical The servers refuse new keys", quota(90)],
  ["Backups", "warning /b has no recent backup", backup({})],
  ["Backups", "warning disk full", backup({ LastError: "disk full" })],
  ["Backups", "warning The leader makes no scheduled backups", backup({ Location: "" })],
  ["Backups", "ok", { ...backup({ Location: "" }), ...report({ DataDir: DEMO_DIRECTORY }) }],
  ["Backups", "warning disk full", { ...backup({ LastError: "disk full" }), ...report({}) }],
  ...[{ Error: "it runs Consul" }, { DataDir: "/srv/rollcall-demo-shop/server-1" }].map(
    (fields): [string, string, Partial<Facts>] => [
      "Backups",
      "warning The leader makes no scheduled backups",
      { ...backup({ Location: "" }), ...report(fields) },
    ],
  ),
  ["Disks", "ok", report({ DataDir: DEMO_DIRECTORY, DiskFreeBytes: 5e8 })],
  [
    "Disks",
    `critical s1 has 10 MB free in ${DEMO_DIRECTORY}, and should have 100 MB`,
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
])("%s: %s", ([name, expected, facts]) => {
  const topic = topicsOf({ ...NO_FACTS, ...facts }).find(({ Name }) => Name === name);
  expect([topic?.Status, ...(topic?.Problems ?? []).map(({ Text }) => Text)].join(" ")).toBe(
    expected,
  );
});
