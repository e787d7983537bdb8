/** All rows of the survey, in groups that each get new servers. */
import { range } from "../harness/workload-data.ts";
import { call, requestOf, type Call, type Options, type Step } from "./call.ts";
import { COMMAND_CALLS, LASTING_COMMAND_CALLS } from "./command-calls.ts";
import { DNS_CALLS } from "./dns-calls.ts";
import { HTTP_CALLS, HTTP_WRITES, LASTING_HTTP_CALLS, LIVES } from "./http-calls.ts";
import { entry, keysBelow, MANY_RULES_TOKEN, serviceOf, WRITES } from "./records.ts";

export interface SurveyRow {
  readonly id: string;
  readonly title: string;
  readonly call: Call;
}

/** Watchers and cached results outlast their clients, so they need servers of their own. */
export interface Stage {
  /** The paths of blocking queries. Each has one watcher for each service. */
  readonly watched?: readonly string[];
  /** Whether the servers lack the usual records, whose cost would hide that of the calls. */
  readonly isEmpty?: true;
  /** Steps that follow the usual records. */
  readonly setUp?: (scale: number) => readonly Step[];
  readonly rows: readonly SurveyRow[];
}

/** Returns the row of a call that was once slow. */
const known = (id: string, title: string, step: Step, options: Options = {}): SurveyRow => ({
  id: `known-${id}`,
  title,
  call: { ...call(step, options), isKnown: true },
});

function rowOf(one: Call, situation = ""): SurveyRow {
  const title = `\`${requestOf(one.step)}\`${situation}`.replace(/ #(.*)`/, "` ($1)");
  const words = title.toLowerCase().match(/[a-z0-9]+/g) ?? [];
  return { id: words.join("-"), title, call: one };
}

/** Returns a row for each call, and a second one for each call with a write. */
const rowsOf = (calls: readonly Call[]) =>
  calls.flatMap(({ write, ...repeated }) => [
    ...(write === undefined ? [] : [rowOf({ ...repeated, write }, " after a write")]),
    rowOf(repeated),
  ]);

const intentionTo = (destination: string): [Step, Step] => {
  const path = `connect/intentions/exact?source=$mark&destination=${destination}`;
  return [[`PUT ${path}`, { Action: "allow" }], `DELETE ${path}`];
};
const FOUND = { has: '"NOERROR",', write: WRITES.webCheck };

// oxfmt-ignore
const KNOWN_ROWS = [
  known("dns-unknown-tag", "DNS for a new tag that none of 1,000 instances has", "UDP A $mark.web.service.consul", { has: "NXDOMAIN" }),
  known("dns-tag", "DNS for a tag among 1,000 instances, after a write", "UDP A canary.web.service.consul", FOUND),
  known("dns-srv", "DNS SRV over UDP for 1,000 instances, after a write", "UDP SRV web.service.consul", FOUND),
  known("tokens-of-policy", "The tokens of one policy among 1,000, after a write", "GET acl/tokens?policy=$policy", { write: WRITES.token }),
  known("recurse-with-rules", "Read 10,000 keys with a token of 1,000 rules, after a write", "GET kv/apps/?recurse", { write: WRITES.key, token: MANY_RULES_TOKEN }),
  known("catalog-overview", "The catalog overview of 1,000 nodes, after a write", "GET internal/ui/catalog-overview", { write: WRITES.webCheck }),
  known("token-create", "Create a token", LIVES.token[0], { after: [LIVES.token[1]], count: 100 }),
  known("token-update", "Update a token", WRITES.token),
  known("token-delete", "Delete a token", LIVES.token[1], { before: [LIVES.token[0]], count: 100 }),
  known("metrics", "The agent's metrics as JSON", "GET agent/metrics"),
  known("metrics-prometheus", "The agent's metrics for Prometheus", "GET agent/metrics?format=prometheus"),
  known("leaf", "A new leaf certificate", "GET agent/connect/ca/leaf/$mark", { has: "BEGIN CERTIFICATE" }),
  known("kv-import", "`kv import` of 1,000 keys", "rollcall kv import @keys.json", { after: ["DELETE kv/new/?recurse"], count: 1 }),
  known("delete-tree", "Delete a tree of 10,000 keys", "DELETE kv/new/?recurse", { before: (scale) => keysBelow("new/", scale), count: 1 }),
];

const MANY_WATCHED = [
  "health/service/$service",
  "health/connect/$service",
  "catalog/node/$node",
  "kv/apps/$folder?recurse",
  "config/service-defaults/$service",
  "connect/intentions/match?by=destination&name=$service",
  "discovery-chain/$service",
  "acl/token/$token",
];

// oxfmt-ignore
export const STAGES: readonly Stage[] = [
  {
    rows: [
      ...rowsOf([...HTTP_CALLS, ...DNS_CALLS, ...HTTP_WRITES]),
      ...KNOWN_ROWS,
      ...rowsOf([...COMMAND_CALLS, ...LASTING_HTTP_CALLS, ...LASTING_COMMAND_CALLS]),
    ],
  },
  { watched: MANY_WATCHED, rows: HTTP_WRITES.map((one) => rowOf(one, " beside watchers")) },
  {
    watched: ["health/connect/$service"],
    rows: [known("connect-watchers", "Update a check beside 200 watchers of other services' sidecars", WRITES.check)],
  },
  {
    watched: ["config/service-intentions/$service"],
    rows: [known("entry-watchers", "Write `service-defaults` beside 200 watchers of other services' intentions", WRITES.defaults)],
  },
  {
    setUp: () => ["GET health/service/web?cached"],
    rows: [known("unread-cache", "Update a check after one `?cached` read of 1,000 instances", WRITES.webCheck)],
  },
  {
    isEmpty: true,
    rows: [
      known("first-intentions", "Write the first 100 intentions to one destination", intentionTo("hub")[0], { after: ["DELETE config/service-intentions/hub"], count: 100 }),
      known("first-resolvers", "Write the first 100 resolvers", LIVES.resolver[0], { after: [LIVES.resolver[1]], count: 100 }),
    ],
  },
  {
    isEmpty: true,
    setUp: (scale) => [
      entry("service-intentions", "hub", { Sources: range(90 * scale).map((i) => ({ Name: serviceOf(i), Action: "allow" })) }),
      ...range(90 * scale).map((i) => entry("service-resolver", `resolved-${i}`, { ConnectTimeout: `${1 + (i % 9)}s` })),
    ],
    rows: [
      known("many-intentions", "Write an intention to a destination that has 900", intentionTo("hub")[0], { after: [intentionTo("hub")[1]], count: 10 }),
      known("many-resolvers", "Write a resolver beside 900 others", LIVES.resolver[0], { after: [LIVES.resolver[1]], count: 100 }),
    ],
  },
];

export const ROWS = STAGES.flatMap(({ rows }) => rows);
