/** The content of reports. hidden-usage.test.ts tests what they hide. */
import { expect, test } from "vitest";
import { createAuthorizer } from "../../acl/index.ts";
import {
  AclRole,
  DAY_MS,
  ZERO_POLICY,
  ZERO_TOKEN,
  zeroValue,
  type AclToken,
  type Command,
  type UsageReport,
  type UsageRequest,
} from "../../model/index.ts";
import { callerWith } from "../access/testkit.ts";
import { kvs, registration, session } from "../endpoints/testkit.ts";
import { aclCommand, configEntryCommand, Store } from "../state/index.ts";
import { buildReport, concerns } from "./build-report.ts";
import type { Run } from "./server-runs.ts";
import { MANY, UsageTable, type Row } from "./usage-table.ts";

/** 2023-11-14 22:13 UTC */
const NOW_MS = 1_700_000_000_000;
const idOf = (digit: number): string => `aaaaaaaa-0000-4000-8000-00000000000${digit}`;
const [TOKEN, POLICY, ROLE, SESSION, UNKNOWN] = [idOf(1), idOf(2), idOf(3), idOf(4), idOf(5)];

const setToken = (fields: Partial<AclToken> = {}): Command =>
  aclCommand.setToken({
    ...ZERO_TOKEN,
    AccessorID: TOKEN,
    SecretID: "secret",
    Description: "deploys",
    Policies: [{ ID: POLICY, Name: "p" }],
    ...fields,
  });
const register = (service: object): Command => ({
  type: "Register",
  body: registration("n1", { service }),
});
const exportService = (Name: string): Command =>
  configEntryCommand("upsert", {
    Kind: "exported-services",
    Name: "default",
    Meta: null,
    Hash: 0n,
    CreateIndex: 0,
    ModifyIndex: 0,
    Services: [{ Name, Namespace: "", Consumers: null }],
  });

const STATE = [
  register({ ID: "web", Service: "web" }),
  kvs("set", "app/config/port"),
  aclCommand.setPolicy({ ...ZERO_POLICY, ID: POLICY, Name: "p" }),
  setToken(),
];
const lock = (key: string) => [
  session("create", { ID: SESSION, Node: "n1" }),
  kvs("lock", key, { Session: SESSION }),
];

type Sources = Parameters<typeof buildReport>[1];
interface Cluster extends Partial<Sources> {
  /** Applied after `STATE`. */
  readonly commands?: readonly Command[];
  /** By default, a row is a call of `TOKEN` from `n1` at `NOW_MS`. */
  readonly rows?: readonly Partial<Row>[];
  /** Those of the caller. Default: ACLs are disabled. */
  readonly permissions?: string;
}

/** Returns the report on the last day. */
function reportOn(
  Question: UsageRequest["Question"],
  Name: string,
  cluster: Cluster = {},
): UsageReport {
  const { commands = [], rows = [], permissions, ...sources } = cluster;
  const store = new Store();
  for (const command of [...STATE, ...commands]) {
    expect(store.apply(store.lastIndex + 1, command).kind).not.toBe("refused");
  }

  const query = { Datacenter: "", Question, Name, Kinds: null, PeriodMs: DAY_MS };
  const table = new UsageTable();
  for (const fields of rows) {
    const use = { lastMs: NOW_MS, days: 1n, isDns: false, watchRound: 0 };
    const row = { accessor: TOKEN, agent: "node n1", subject: "", ...use, ...fields };
    if (concerns(query, row)) table.add(row);
  }

  const defaults: Sources = {
    table,
    view: () => store.view(),
    servers: [{ name: "s1", problem: "" }],
    gaps: [],
    recordedSinceMs: 0,
    listingsSinceMs: 0,
    nowMs: NOW_MS,
    hasOtherDatacenters: false,
    requiresKeyList: false,
    authorizerOf: () => undefined,
  };
  const authorizer = permissions === undefined ? undefined : callerWith(permissions).authorizer;
  const steps = buildReport(query, { ...defaults, ...sources }, authorizer);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

const mayWrite = (permission: string): Cluster => ({
  authorizerOf: () => callerWith(permission).authorizer,
});
const FEDERATED = { hasOtherDatacenters: true };

test.each<[question: UsageRequest["Question"], name: string, verdict: string, cluster: Cluster]>([
  ["service", "web", "unknown: Listings and local lookups were not", { listingsSinceMs: NOW_MS }],
  [
    "service",
    "web",
    "unknown: A caller on n1 .* all services",
    { rows: [{ subject: "other listing" }] },
  ],
  ["service", "web", "unknown: .* agent of Consul", { rows: [{ subject: "listing n1" }] }],
  ["service", "web", "unused", { rows: [{ subject: "other key" }] }],
  ["service", "WEB", "used", { rows: [{ subject: "service web" }] }],
  ["service", "db", "unknown: It does not exist", {}],
  ["service", "web", "unknown: A server has merged rows", { rows: [{ subject: "other service" }] }],
  // The service has the index 1, and the key 2. A younger one may have existed before.
  ["service", "web", "unknown: It was created", { rows: [{ subject: "other deleted 0" }] }],
  ["service", "web", "unknown: It was created", { rows: [{ subject: "other deleted" }] }],
  ["service", "web", "unused", { rows: [{ subject: "other deleted 1" }] }],
  ["service", "web", "unused", { rows: [{ subject: "other deleted 0", lastMs: 0 }] }],
  ["key", "app/config/port", "unknown: It was created", { rows: [{ subject: "other deleted 1" }] }],
  ["key", "app/config/port", "unused", { rows: [{ subject: "other deleted 2" }] }],
  ["service", "web", "unknown: The exported-services entry", { commands: [exportService("*")] }],
  ["service", "web", "unknown: The exported-services entry", { commands: [exportService("Web")] }],
  ["service", "web", "unused", { commands: [exportService("db")] }],
  ["key", "app/config/port", "used", { rows: [{ subject: "prefix app/" }] }],
  ["key", "app/config/port", "unused", { rows: [{ subject: "prefix web/" }] }],
  [
    "key",
    "app/config/port",
    "unknown: A server has merged rows",
    { rows: [{ subject: "other key" }] },
  ],
  ["key", "app/config/port", "unknown: A session holds", { commands: lock("app/config/leader") }],
  ["token", TOKEN, "used", { rows: [{ subject: "other key" }] }],
  ["token", UNKNOWN, "unknown: It does not exist", {}],
  ["token", TOKEN, "unknown: Other datacenters", FEDERATED],
  [
    "token",
    TOKEN,
    "unused",
    { ...FEDERATED, commands: [aclCommand.deleteTokens(TOKEN), setToken({ Local: true })] },
  ],
  ["token", TOKEN, "unknown: A token has write access", mayWrite("node:n1:write")],
  ["token", TOKEN, "unused", mayWrite("service:db:write")],
  [
    "token",
    TOKEN,
    "unknown: A token has write access",
    { ...mayWrite("service:zoo:write"), commands: [register({ ID: "z", Service: "Zoo" })] },
  ],
  [
    "token",
    TOKEN,
    "unknown: A token has write access",
    { ...mayWrite("service:db:write"), permissions: "acl:read" },
  ],
  ["policy", POLICY, "used", { rows: [{ subject: "other key" }] }],
  ["policy", POLICY, "unused", {}],
  ["policy", UNKNOWN, "unknown: It does not exist", {}],
  ["policy", POLICY, "unknown: A token was used", { rows: [{ accessor: UNKNOWN }] }],
  ["policy", POLICY, "unknown: A token has write access", mayWrite("service:web:write")],
  ["policy", POLICY, "unknown: Tokens in other datacenters", FEDERATED],
])("the verdict on the %s %s is %s (case %#)", (question, name, verdict, cluster) => {
  const verdicts = reportOn(question, name, cluster).Verdicts ?? [];
  expect(verdicts.map(({ Verdict, Reason }) => `${Verdict}: ${Reason}`).join()).toMatch(
    new RegExp(`^${verdict}`),
  );
});

test("a list counts the read of a prefix for its keys, and notes a locked key", () => {
  const { Verdicts } = reportOn("list", "", {
    rows: [{ subject: "prefix app/" }],
    commands: lock("leader"),
  });
  expect(Verdicts?.map(({ Kind, Name, Verdict }) => `${Kind} ${Name} ${Verdict}`)).toEqual([
    `token ${TOKEN} used`,
    "service web unused",
    "key app/config/ used",
    "key leader unknown",
  ]);
});

test("names each gap of the period, the latest one first", () => {
  const gap = (name: string, state: Run["state"], endMs: number) => ({
    id: name,
    serverId: name,
    name,
    state,
    startMs: 0,
    seenMs: 0,
    endMs,
  });
  const { Gaps } = reportOn("graph", "", {
    servers: [{ name: "s1", problem: "is not responding" }],
    gaps: [
      gap("s2", "open", NOW_MS - 3_600_000),
      gap("s3", "silent", Infinity),
      gap("s4", "open", 0),
    ],
    recordedSinceMs: NOW_MS - 7_200_000,
    listingsSinceMs: 0,
    rows: [{ subject: "other service" }],
  });
  expect(Gaps).toEqual([
    "Server s1 is not responding.",
    "Server s3 has recorded nothing up to 2023-11-14 22:13 UTC.",
    "Server s2 has lost records up to 2023-11-14 21:13 UTC.",
    "Records only go back to 2023-11-14 20:13 UTC.",
    "A server has merged rows to save memory, so edges may be missing.",
  ]);
});

test.each<[row: Partial<Row>, use: object]>([
  [
    { subject: "service web", isDns: true },
    { Kind: "service", Name: "web", Via: "DNS", TokenDescription: "deploys" },
  ],
  [{ subject: "visit prefix app/" }, { Kind: "key", Name: "app/", IsPrefix: true, Via: "API" }],
  [
    { subject: "other query", agent: MANY },
    { Kind: "query", Name: "(others)", Node: "(many)" },
  ],
  [
    { accessor: UNKNOWN, agent: "" },
    { Node: "(unknown)", TokenDescription: "(deleted)" },
  ],
  [{ accessor: MANY }, { AccessorID: "(many)", TokenDescription: "" }],
])("shows the row %j as %j", (row, use) => {
  expect(reportOn("token", row.accessor ?? TOKEN, { rows: [row] }).Uses).toMatchObject([use]);
});

test.each([
  [60_000, ["n1"]],
  [60_001, ["(unknown)", "n1"]],
])("a forwarded call %i ms after the call of an agent gives the nodes %j", (laterMs, nodes) => {
  const rows = [{ agent: "" }, { lastMs: NOW_MS - laterMs }];
  expect(reportOn("token", TOKEN, { rows }).Uses?.map(({ Node }) => Node)).toEqual(nodes);
});

test("an edge starts at the service of the token's role, or else at the only one of the node", () => {
  const ServiceIdentities = [{ ServiceName: "api", Datacenters: null }];
  const commands = [
    aclCommand.setRole({ ...zeroValue(AclRole), ID: ROLE, Name: "r", ServiceIdentities }),
    setToken({ Roles: [{ ID: ROLE, Name: "r" }] }),
  ];
  const rows = [{ subject: "service db" }, { subject: "service db", accessor: "" }];
  expect(reportOn("graph", "", { commands, rows }).Edges).toMatchObject([
    { FromKind: "service", From: "api", To: "db" },
    { FromKind: "service", From: "web", To: "db" },
  ]);
});

test.each<[writable: string[], row: Partial<Row>, from: string]>([
  [["shop", "shop-sidecar-proxy"], {}, "service shop"],
  [["shop", "web"], {}, "service web"],
  [["shop", "jobs"], {}, "node n1"],
  [[], {}, "node n1"],
  [["shop"], { isDns: true }, "node n1"],
])("a token that may register %j makes the edge of %j start at %s", (writable, row, from) => {
  const authorizer = createAuthorizer(
    writable.map((name) => ({
      id: name,
      name,
      rules: { rules: [{ resource: "service", match: "exact", name, level: "write" }] },
    })),
    "deny",
  );
  const { Edges } = reportOn("graph", "", {
    commands: [
      register({ ID: "cache", Service: "cache" }),
      setToken({ Description: "Service bank, from rollcall secure add-service" }),
    ],
    rows: [{ subject: "service db", ...row }],
    authorizerOf: () => authorizer,
  });
  expect(Edges?.map(({ FromKind, From }) => `${FromKind} ${From}`)).toEqual([from]);
});

test("lists tokens of the same command by their accessors, and not by their secrets", () => {
  const tokens = [
    { ...ZERO_TOKEN, AccessorID: idOf(7), SecretID: "a" },
    { ...ZERO_TOKEN, AccessorID: idOf(6), SecretID: "b" },
  ];
  const { Verdicts } = reportOn("list", "", { commands: [aclCommand.replicateTokens(tokens)] });
  expect(Verdicts?.slice(0, 3).map(({ Name }) => Name)).toEqual([TOKEN, idOf(6), idOf(7)]);
});
