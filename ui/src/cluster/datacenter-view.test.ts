import type { DatacenterMap } from "@rollcall/client";
import { expect, test } from "vitest";
import type { DatacenterFacts, Fact, Facts } from "../../../src/status/index.ts";
import { datacentersTitle, datacenterViewOf, type DatacenterSources } from "./datacenter-view.ts";

const fact = <T>(value: unknown): Fact<T> => ({ value: value as T, isPartial: false });
const DENIED = { error: "The token cannot see this", httpStatus: 403 };
const LEADER = fact<string>("10.0.0.2:8300");

const LINK: DatacenterFacts = {
  name: "dc2",
  leader: LEADER,
  acls: fact({ Enabled: false }),
  replications: fact([]),
};

const server = (Name: string, more = {}) => ({
  Name,
  Address: "",
  SerfStatus: "alive",
  Healthy: true,
  ...more,
});
const report = (Name: string, DiskFreeBytes: number) => ({
  Name,
  Error: "",
  DataDir: "/data",
  DiskFreeBytes,
  StateSizeBytes: 0,
});

const FACTS = {
  remoteDatacenter: "dc2",
  nowWallMs: 0,
  leader: LEADER,
  members: { error: "Only an agent in dc2 can report this" },
  reports: fact({ Servers: [report("a", 9e9), report("b", 9e9)] }),
  catalog: fact({
    Services: [{ Name: "web", Passing: 1 }],
    Nodes: [{ Node: "b", Address: "10.0.0.2", Status: "passing" }],
  }),
  health: fact({ FailureTolerance: 1, Servers: [server("a"), server("b", { Leader: true })] }),
  backup: fact({ Location: "s3://backups", Healthy: true, Newest: "1", Age: "1s", LastError: "" }),
  storage: fact({ SizeBytes: 1, QuotaBytes: 100 }),
  peerings: fact([]),
  datacenters: fact([]),
} as Facts;

/** Returns the coordinates of servers that lie on one line, at these distances from its origin. */
const located = (Datacenter: string, distancesMs: Record<string, number>): DatacenterMap => ({
  Datacenter,
  AreaID: "wan",
  Coordinates: Object.entries(distancesMs).map(([Node, ms]) => ({
    Node,
    Segment: "",
    Coord: { Vec: [ms / 1000], Error: 0, Height: 0, Adjustment: 0 },
  })),
});
const coordinates = [located("dc1", { s: 10 }), located("dc2", { c: 900, a: 40, b: 50 })];

const viewOf = (changes: Partial<DatacenterSources> = {}) =>
  datacenterViewOf({
    name: "dc2",
    own: "dc1",
    link: LINK,
    facts: FACTS,
    formerServers: [],
    coordinates,
    ...changes,
  });

test("shows a healthy datacenter with its leader, and the median round trip", () => {
  expect(viewOf()).toMatchObject({
    state: "available",
    hasAllServers: true,
    level: "ok",
    roundTripMs: expect.closeTo(40),
    servers: [
      { name: "a", isLeader: false, level: "ok" },
      { name: "b", isLeader: true, level: "ok" },
    ],
    leaderAddress: "",
    services: "The only service is healthy",
  });
});

test("has no round trip to servers that have measured nothing, or to the own datacenter", () => {
  const unmeasured = [located("dc1", { s: 10 }), located("dc2", { a: 0 })];
  expect(viewOf({ coordinates: unmeasured }).roundTripMs).toBeUndefined();
  expect(viewOf({ own: "dc2" }).roundTripMs).toBeUndefined();
});

test("marks the server whose disk is full, also while another topic is unknown", () => {
  const reports = fact<never>({ Servers: [report("a", 8e7), report("b", 9e8)] });
  expect(viewOf({ facts: { ...FACTS, reports, backup: DENIED } })).toMatchObject({
    level: "critical",
    servers: [{ level: "critical" }, { level: "warning" }],
    unknownTopics: ["backups"],
  });
});

test("shows none of the former facts of a datacenter that has become unreachable", () => {
  expect(
    viewOf({ link: { ...LINK, leader: { error: "No path" } }, formerServers: ["a", "d"] }),
  ).toMatchObject({
    hasAllServers: false,
    state: "unreachable",
    level: "critical",
    roundTripMs: undefined,
    servers: ["a", "b", "c", "d"].map((name) => ({ name, isLeader: false, level: "unknown" })),
    services: "",
    problems: [{ Text: "dc2 is unreachable: No path" }],
  });
});

test("names a missing leader once, before and after the other facts have arrived", () => {
  const link = { ...LINK, leader: fact<string>("") };
  const facts = {
    ...FACTS,
    leader: link.leader,
    health: { error: "Without a leader, the current state is unknown" },
  };
  expect(viewOf({ link }).problems).toMatchObject([{ Text: "dc2 has no leader" }]);
  expect(viewOf({ link, facts }).problems).toMatchObject([{ Text: "Writes are failing" }]);
});

test("calls nothing healthy that the token may not see, and still finds the leader", () => {
  const facts = { ...FACTS, health: DENIED, reports: DENIED };
  const view = viewOf({ facts });
  expect(view).toMatchObject({ level: "unknown", leaderAddress: "" });
  expect(view.servers[1]).toEqual({ name: "b", isLeader: true, level: "unknown" });

  const catalog = { value: { Services: [], Nodes: [], FailingChecks: [] }, isPartial: true };
  expect(viewOf({ facts: { ...facts, catalog } })).toMatchObject({
    leaderAddress: "10.0.0.2:8300",
    services: "",
  });
});

test("names the replicated data, and a replication that fails", () => {
  const copy = (Type: string, From: string, LastError = "") => ({
    Type,
    From,
    LastError,
    Prefix: "",
    Index: 1,
    Lag: "0s",
  });
  const link: DatacenterFacts = {
    ...LINK,
    acls: fact({ Enabled: true, SourceDatacenter: "dc1", LastError: "2027-01-01T00:00:00Z" }),
    replications: fact([
      copy("config entries", "dc1"),
      copy("intentions", "dc1", "Connect must be enabled"),
      copy("keys", "dc3"),
      copy("keys", "dc3"),
    ]),
  };
  expect(viewOf({ link })).toMatchObject({
    level: "critical",
    replication: "ACLs and config entries from dc1; keys from dc3",
    problems: [{ Text: expect.stringContaining("dc2 cannot replicate ACLs from dc1") }],
  });
});

const VIEWS = {
  ok: viewOf(),
  hidden: viewOf({ facts: { ...FACTS, backup: DENIED } }),
  pending: viewOf({ link: undefined, facts: undefined }),
  full: viewOf({ facts: { ...FACTS, storage: fact({ SizeBytes: 85, QuotaBytes: 100 }) } }),
  leaderless: viewOf({ link: { ...LINK, leader: fact("") } }),
  dead: viewOf({ link: { ...LINK, leader: { error: "No path" } } }),
};

test.each([
  [["ok"], "The only datacenter is healthy"],
  [["ok", "hidden"], "All 2 datacenters are reachable"],
  [["ok", "pending"], "Datacenters"],
  [["full", "pending"], "dc2 needs attention"],
  [["full", "leaderless"], "dc2 has no leader"],
  [["dead", "ok"], "dc2 is unreachable"],
  [["dead", "leaderless", "ok"], "2 of 3 datacenters are unavailable"],
] as const)("the heading for %s is: %s", (names, title) => {
  expect(datacentersTitle(names.map((name) => VIEWS[name]))).toBe(title);
});
