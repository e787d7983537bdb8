/** `migrate check` with the responses of a cluster of Consul 1.16.4 that has ACLs, three servers and a client, and with its snapshots. */
import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { describe, expect, test } from "vitest";
import { CONFIG_ENTRY_REQUEST, type OpaqueRecord } from "../../model/index.ts";
import { any, codecOf, type AnyValue } from "../../msgpack/index.ts";
import { readArchive, writeArchive } from "../../server/snapshot/index.ts";
import { runScripted, type ScriptedResult } from "../testkit.ts";
import type { Report } from "./report.ts";

type Row = Readonly<Record<string, unknown>>;
interface Member {
  readonly Name: string;
  readonly Tags: Row;
}
const read = (path: string): Buffer => readFileSync(new URL(path, import.meta.url));
const recorded = JSON.parse(read("testdata/consul-1.16.json").toString()) as Record<
  "snapshot" | "snapshotDenied" | "operatorDenied",
  string
> &
  Record<"health" | "healthWithFailedServer" | "peers", { readonly Servers: readonly Row[] }> & {
    readonly members: readonly Member[];
  };
const SNAPSHOT = Buffer.from(recorded.snapshot, "base64");
const meta = await readArchive([SNAPSHOT], { write: async () => {} });
const parts: Uint8Array[] = [];
await readArchive([SNAPSHOT], { write: async (part) => void parts.push(Uint8Array.from(part)) });

/** Returns the recorded snapshot with further records. */
function snapshotWith(...records: readonly Uint8Array[]): Promise<Buffer> {
  const state = Buffer.concat([...parts, ...records]);
  return buffer(writeArchive({ meta: { ...meta, Size: state.length }, state: [state], nowMs: 0 }));
}
const record = (type: number, value: AnyValue): Uint8Array =>
  Buffer.concat([Uint8Array.of(type), codecOf(any).encode(value)]);
const entry = (Entry: OpaqueRecord): Uint8Array =>
  Buffer.concat([Uint8Array.of(22), CONFIG_ENTRY_REQUEST.encode({ Entry })]);
const proxyOnClient = (Service: OpaqueRecord): Uint8Array =>
  record(0, { Node: "c1", Service: { ID: "p", Service: "p", Kind: "connect-proxy", ...Service } });

interface Changes {
  readonly args?: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
  readonly snapshot?: Buffer;
  /** Further tags, by name of member. */
  readonly tags?: Readonly<Record<string, Row>>;
  /** Further fields of the peers. */
  readonly peers?: Readonly<Record<string, Row>>;
  /** Servers that have left. */
  readonly left?: readonly string[];
  readonly health?: { readonly status: number; readonly body: string };
  readonly members?: readonly Member[];
  readonly datacenters?: readonly string[];
}
const ok = (json: unknown) => ({ status: 200, body: JSON.stringify(json) });

function check({
  args = [],
  files = {},
  snapshot = SNAPSHOT,
  left = [],
  ...changes
}: Changes): Promise<ScriptedResult> {
  const Servers = recorded.peers.Servers.filter(({ Node }) => !left.includes(Node as string)).map(
    (peer) => ({ ...peer, ...changes.peers?.[peer["Node"] as string] }),
  );
  const members = (changes.members ?? recorded.members).map((member) => ({
    ...member,
    ...(left.includes(member.Name) && { Status: 3 }),
    Tags: { ...member.Tags, ...changes.tags?.["*"], ...changes.tags?.[member.Name] },
  }));
  const responses = [
    { status: 200, body: snapshot.toString("latin1") },
    changes.health ?? ok(recorded.health),
    ok({ Servers }),
    ok(members),
    ok(changes.datacenters ?? ["dc1"]),
  ];
  return runScripted({ args: ["migrate", "check", ...args], files, responses });
}

async function reportOf(changes: Changes): Promise<Report> {
  const { stdout, stderr, exitCode } = await check({
    ...changes,
    args: ["-format=json", ...(changes.args ?? [])],
  });
  expect(stderr).toBe("");
  const report = JSON.parse(stdout) as Report;
  expect(exitCode).toBe(report.Ready ? 0 : 2);
  return report;
}
const summaryOf = ({ Findings }: Report): string[] =>
  Findings.map(({ Severity, ID, Subjects }) => `${Severity} ${ID}: ${Subjects.join("; ")}`);

const ROLLCALL = { rollcall: "1.0.0" };

test("prints the steps for a cluster that can move, and sends only reads", async () => {
  const { exitCode, stdout, requests } = await check({});
  expect(stdout).toMatchInlineSnapshot(`
    "Datacenter dc1: 0 of 3 servers and 0 of 1 clients run Rollcall.
      s1  Consul 1.16.4  leader    healthy
      s2  Consul 1.16.4  follower  healthy
      s3  Consul 1.16.4  follower  healthy

    Steps:
      1. Check the configuration of each kind of agent:
         "rollcall migrate check /etc/consul.d".
      2. Save a backup: "consul snapshot save before.snap".
      3. Replace s2, then s3, then s1: run "consul leave" there, move the folder
         "raft" out of its data directory, and start "rollcall agent" with the same
         arguments. Repeat this check before each server.
      4. Replace the clients: stop Consul with SIGKILL, so that it does not leave,
         and start "rollcall agent" at once with the same arguments.

    Nothing blocks the move. The next server is s2.
    "
  `);
  expect(exitCode).toBe(0);
  expect(requests.filter(({ request }) => !request.startsWith("GET "))).toEqual([]);
});

test("names the next server, the leader last, until the move is complete", async () => {
  const next: string[] = [];
  const tags: Record<string, Row> = {};
  for (let step = 0; step < 4; step += 1) {
    const { NextServer } = await reportOf({ tags });
    next.push(NextServer);
    tags[NextServer] = ROLLCALL;
  }
  expect(next).toEqual(["s2", "s3", "s1", ""]);
  expect((await reportOf({ tags })).Steps).toEqual([expect.stringMatching(/^Replace the clients/)]);
  expect((await check({ tags: { "*": ROLLCALL } })).stdout).toMatch(
    /3 of 3 servers and 1 of 1 clients.*The move is complete\.\n$/s,
  );
});

test("moves a single server with a snapshot", async () => {
  const { Ready, Steps } = await reportOf({
    left: ["s2", "s3"],
    tags: { s1: { expect: undefined, bootstrap: "1" } },
  });
  expect([Ready, Steps.join()]).toEqual([
    true,
    expect.stringContaining("rollcall snapshot restore"),
  ]);
});

test("explains the way back to Consul 1.8", async () => {
  const { Steps } = await reportOf({ tags: { "*": { build: "1.8.7:" } } });
  expect(Steps.join()).toContain('api_compatibility = "1.8"');
});

const unhealthy = { status: 429, body: JSON.stringify(recorded.healthWithFailedServer) };
const config = (hcl: string): Changes => ({ args: ["/etc/a.hcl"], files: { "/etc/a.hcl": hcl } });

const CASES: readonly (readonly [Changes | Uint8Array, ...findings: string[]])[] = [
  [{ health: unhealthy }, "wait servers-not-ready: s3"],
  [{ peers: { s2: { Voter: false } } }, "wait servers-not-ready: s2"],
  [{ peers: { s2: { ID: "old" } } }, "wait servers-not-ready: 127.0.0.12:8300; s2"],
  [{ left: ["s2"] }, "wait servers-missing: 2 of 3 servers"],
  [{ left: ["s2", "s3"] }, "wait servers-missing: 1 of 3 servers"],
  [{ tags: { s1: { expect: "5" } } }, "wait servers-missing: 3 of 5 servers"],
  [{ tags: { c1: { build: "1.7.4:" } } }, "blocker version: Consul 1.7.4"],
  [{ tags: { c1: { build: "2.0.0:" } } }, "blocker version: Consul 2.0.0"],
  [{ tags: { s1: { build: "1.16.4+ent:" }, s2: { ft_ns: "1" } } }, "blocker enterprise: s1; s2"],
  [{ tags: { s1: { bootstrap: "1" } } }, "blocker bootstrap: s1"],
  [{ tags: { "*": { build: "1.22.1:" } } }, "difference untested-version: Consul 1.22.1"],
  [
    { tags: { "*": { build: "1.15.2:" } } },
    "difference untested-version: Consul 1.15.2",
    "difference no-way-back: Consul 1.15.2",
  ],
  [{ tags: { s1: { build: "1.8.7:" }, s2: ROLLCALL } }, "difference way-back-to-1.8: s2"],
  [{ datacenters: ["dc1", "dc2"] }, "difference datacenters: dc2"],
  [config("server = true bootstrap_expect = 3")],
  [config("server = true read_replica = true")],
  [{ tags: { s2: { nonvoter: "1" } } }, "blocker read-replicas: s2"],
  [
    { tags: { s2: { ...ROLLCALL, read_replica: "1" } }, peers: { s2: { Voter: false } } },
    "wait servers-missing: 2 of 3 servers",
  ],
  [
    config('log_level = "loud"'),
    expect.stringMatching(/^blocker config-errors: Invalid log level/) as string,
  ],
  [
    config('experiments = ["v2"]'),
    expect.stringMatching(/^difference config-warnings: config key "experiments"/) as string,
  ],
  [Buffer.concat([record(44, {}), record(64, {})]), "blocker unknown-records: Census; Unknown(64)"],
  [record(2, { Key: true }), expect.stringMatching(/^blocker snapshot: /) as string],
  [record(42, Uint8Array.of(0x1a, 0)), "blocker resources: 1 resource"],
  [entry({ Kind: "inference-gateway", Name: "a" }), "blocker unknown-entries: inference-gateway a"],
  [
    entry({ Kind: "service-defaults", Name: "a", Later: 1n }),
    "blocker mesh-settings: service-defaults a Later (a field of a later version of Consul)",
  ],
  [
    entry({ Kind: "service-defaults", Name: "a", EnvoyExtensions: [{ Name: "builtin/lua" }] }),
    "blocker mesh-settings: service-defaults a missing Script value",
    "difference mesh-write: service-defaults a (EnvoyExtensions)",
  ],
  [
    proxyOnClient({ Proxy: { Config: { envoy_local_cluster_json: "{}" } } }),
    "difference envoy: 1 proxy",
    "difference mesh-write: p on c1 (envoy_*_json)",
  ],
  [
    Buffer.concat([
      entry({ Kind: "proxy-defaults", Name: "global", Config: { envoy_tracing_json: "{}" } }),
      entry({ Kind: "mesh", Name: "mesh", Peering: { PeerThroughMeshGateways: true } }),
      proxyOnClient({ Kind: "mesh-gateway", Proxy: { Config: { envoy_tracing_json: "{}" } } }),
    ]),
    "difference envoy: 1 proxy",
    "difference mesh-write: p on c1 (mesh-gateway)",
  ],
  [
    entry({
      Kind: "service-router",
      Name: "a",
      Routes: [{ Match: { HTTP: { PathRegex: "(" } } }],
    }),
    expect.stringMatching(/^blocker regular-expressions: service-router a: .*PathRegex/) as string,
    "difference mesh-traffic: service-router a (paths)",
  ],
  [
    entry({ Kind: "service-intentions", Name: "a", JWT: { Providers: [{ Name: "idp" }] } }),
    "difference jwt: a",
    "difference mesh-traffic: service-intentions a (JWT)",
  ],
  [
    entry({
      Kind: "service-intentions",
      Name: "db",
      Sources: [{ Name: "web", Permissions: [{ HTTP: { Header: [{ Contains: "ops" }] } }] }],
    }),
    "difference later-records: service-intentions db (Contains)",
    "difference mesh-traffic: service-intentions db (paths)",
  ],
  [
    record(23, { ID: "a", Name: "r", TemplatedPolicies: [{ TemplateName: "builtin/dns" }] }),
    "difference later-records: role r (TemplatedPolicies)",
  ],
  [
    entry({ Kind: "proxy-defaults", Name: "global", Mode: "transparent" }),
    "difference mesh-traffic: proxy-defaults global (transparent proxies)",
  ],
  [
    record(17, { SecretID: "s", Bound: "x", Empty: "" }),
    "blocker unknown-restrictions: ACLToken: Bound",
  ],
  [
    record(0, { Node: "n", Service: { ID: "a", Service: "a", Later: true } }),
    "difference unknown-fields: Register: Later",
  ],
  [record(15, { Provider: "aws-pca" }), "blocker ca-provider: provider aws-pca"],
  [
    record(15, { Provider: "vault", Config: { auth_method: { type: "alicloud" } } }),
    "blocker vault-login: alicloud",
  ],
  [
    record(15, { Provider: "vault", Config: { AuthMethod: { Type: "jwt" } } }),
    "difference vault-credentials: jwt",
  ],
  [record(27, { Name: "m", Type: "aws-iam" }), "blocker auth-methods: m (aws-iam)"],
  [
    record(19, { ID: "a", Name: "p", Rules: 'key "a" { policy = "all" }' }),
    expect.stringMatching(/^blocker policies: p: /) as string,
  ],
  [record(3, { ID: "a", Node: "s2" }), "difference sessions: s2"],
  [proxyOnClient({}), "difference envoy: 1 proxy"],
  [proxyOnClient({ Kind: "api-gateway" }), "difference envoy: 1 proxy"],
  [
    proxyOnClient({ Proxy: { Upstreams: [{ DestinationPort: "x" }] } }),
    "blocker mesh-settings: p on c1 (DestinationPort)",
    "difference envoy: 1 proxy",
  ],
];

test.each(CASES.map(([given, ...findings]) => ({ given, findings })))(
  "reports $findings",
  async ({ given, findings }) => {
    const report = await reportOf(
      given instanceof Uint8Array ? { snapshot: await snapshotWith(given) } : given,
    );
    expect(summaryOf(report)).toEqual(findings);
    const isReady = !summaryOf(report).some((line) => /^(?:blocker|wait)/.test(line));
    expect([report.Ready, report.NextServer !== ""]).toEqual([isReady, isReady]);
  },
);

describe("a snapshot file", () => {
  const run = (bytes: Buffer): Promise<ScriptedResult> =>
    runScripted({
      args: ["migrate", "check", "-snapshot=a.snap"],
      files: { "a.snap": bytes.toString("latin1") },
    });

  test("with the default settings has no findings, and needs no agent", async () => {
    const { exitCode, stdout, requests } = await run(
      read("../../server/state/testdata/consul-1.16/default.snap"),
    );
    expect([exitCode, requests]).toEqual([0, []]);
    expect(stdout).toMatch(/^The snapshot has 97 records\.\n\nSteps:/);
  });

  test("with a peering and an API gateway is not blocked", async () => {
    const { stdout } = await run(read("../../server/state/testdata/consul-1.16/peering.snap"));
    expect(stdout).toMatch(
      /^The snapshot has 193 records\.\n\nGood to know:\n[^*]*\*[^*]* service-defaults billing \(EnvoyExtensions\)\n[^*]*\*[^*]*\(peers\)[^*]*\n\nSteps:.*Nothing blocks the move/s,
    );
  });

  test("of Consul 1.8 with records of every type has no unknown field", async () => {
    const state = read("../../server/state/testdata/snapshot/state.bin");
    const { stdout } = await run(
      await buffer(
        writeArchive({ meta: { ...meta, Size: state.length }, state: [state], nowMs: 0 }),
      ),
    );
    expect(stdout).not.toMatch(/field|cannot load/);
  });

  test.each([
    ["1.8.7", /api_compatibility/],
    ["1.22.0", /Only Consul 1.8 and 1.16 were tested/],
  ])("tells that a server runs Consul %s", async (version, advice) => {
    const server = record(0, {
      Node: "s4",
      Service: { ID: "consul", Service: "consul", Meta: { version } },
    });
    expect((await run(SNAPSHOT)).stdout).not.toMatch(advice);
    expect((await run(await snapshotWith(server))).stdout).toMatch(advice);
  });

  test("that is damaged is an error", async () => {
    const { exitCode, stderr } = await run(SNAPSHOT.subarray(0, -20));
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/^Error reading the snapshot: /)]);
  });
});

test("names the permission that the token lacks", async () => {
  const results = [
    await runScripted({
      args: ["migrate", "check"],
      responses: [{ status: 403, body: recorded.snapshotDenied }],
    }),
    await check({ health: { status: 403, body: recorded.operatorDenied } }),
    await check({ members: recorded.members.filter(({ Name }) => Name !== "c1") }),
  ];
  expect(
    results.map(({ exitCode, stderr }) => [exitCode, /needs the rule (.*) to /.exec(stderr)?.[1]]),
  ).toEqual([
    [1, 'acl = "write"'],
    [1, 'operator = "read"'],
    [1, 'node_prefix "" { policy = "read" }'],
  ]);
});

test("asks to wait while Consul takes no snapshot after a change of the servers", async () => {
  const body =
    "Raft error when taking snapshot: cannot take snapshot now, wait until the configuration entry at 47 has been applied (have applied 46)";
  const result = await runScripted({
    args: ["migrate", "check"],
    responses: [{ status: 500, body }],
  });
  expect(result.exitCode).toBe(2);
  expect(result.stderr).toContain("Do not stop a server now");
});
