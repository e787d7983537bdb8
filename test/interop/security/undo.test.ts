/**
 * A team deletes 5,000 keys and an intention through a client agent, in a cluster with only HTTPS
 * and with ACLs that deny. After a Raft snapshot and a restart of all servers, the history names
 * the author, and the team reverts both.
 *
 * @module-tag linux
 * @module-tag extended
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Client } from "@rollcall/client";
import { describe, expect, test } from "vitest";
import {
  Cluster,
  createDirectory,
  eventually,
  PROGRAMS,
  ROLLCALL,
  run,
  startCluster,
  tagsOf,
  type CommandResult,
} from "../harness/index.ts";

const MANAGEMENT = "00000000-0000-4000-8000-000000000001";
const TEAM = "00000000-0000-4000-8000-000000000002";
const READER = "00000000-0000-4000-8000-000000000003";
const KEYS = Array.from({ length: 5000 }, (_, at) => `shop/${10_000 + at}`);
const FLAGS = 2n ** 64n - 1n;
const ACL = `acl { enabled = true default_policy = "deny" tokens { master = "${MANAGEMENT}" agent = "${MANAGEMENT}" } }`;

async function startTlsCluster(directory: string) {
  for (const line of ["ca create", "cert create -server"]) {
    await run(["env", `--chdir=${directory}`, ROLLCALL, "tls", ...line.split(" ")]);
  }
  const [ca = "", cert = "", key = ""] = [
    "consul-agent-ca",
    "dc1-server-consul-0",
    "dc1-server-consul-0-key",
  ].map((name) => join(directory, `${name}.pem`));
  const settings = `${ACL} ports { http = -1 https = 8501 }
    ca_file = "${ca}" cert_file = "${cert}" key_file = "${key}"
    verify_incoming = true verify_outgoing = true verify_server_hostname = true`;
  const cluster = new Cluster("s1 s2 s3 c1", {
    flags: [`-hcl=${settings}`],
    // A busy machine must not cause an election.
    serverFlags: [
      '-hcl=raft_snapshot_threshold = 1 raft_snapshot_interval = "1s" performance { raft_multiplier = 5 }',
    ],
  });
  const address = `https://${cluster.agent("c1").address}:8501`;
  const read = (path: string): string => readFileSync(path, "utf8");
  const tls = { ca: read(ca), cert: read(cert), key: read(key), serverName: "localhost" };
  const env = [
    `CONSUL_HTTP_ADDR=${address}`,
    `CONSUL_CACERT=${ca}`,
    `CONSUL_CLIENT_CERT=${cert}`,
    `CONSUL_CLIENT_KEY=${key}`,
    "CONSUL_TLS_SERVER_NAME=localhost",
  ];
  return {
    cluster,
    connect: (token: string) => new Client({ address, tls, token }),
    command: (token: string, line: string, stdin = ""): Promise<CommandResult> =>
      run(["env", ...env, `CONSUL_HTTP_TOKEN=${token}`, ROLLCALL, ...line.split(" ")], stdin),
  };
}

describe("rollcall", () => {
  let archive = "";

  async function deleteAndRevert(): Promise<void> {
    const directory = createDirectory();
    const { cluster, connect, command } = await startTlsCluster(directory);
    await using _cluster = cluster;
    const [admin, team] = [connect(MANAGEMENT), connect(TEAM)];
    await eventually("the client agent is registered", () => admin.catalog.node("c1"), Boolean);
    for (const [SecretID, Name, policy] of [
      [TEAM, "shop-team", "write"],
      [READER, "reader", "read"],
    ] as const) {
      const Rules = `key_prefix "shop/" { policy = "${policy}" } service "db" { policy = "read" intentions = "${policy}" }`;
      await admin.call("PUT /v1/acl/policy", { body: { Name, Rules } });
      await admin.call("PUT /v1/acl/token", {
        body: { SecretID, Description: Name, Policies: [{ Name }] },
      });
    }
    for (let at = 0; at < KEYS.length; at += 64) {
      await team.txn(
        KEYS.slice(at, at + 64).map((Key) => ({
          KV: { Verb: "set", Key, Value: Key, Flags: FLAGS },
        })),
      );
    }
    for (const line of [
      "intention create -allow web db",
      "intention delete web db",
      "kv delete -recurse shop/",
    ]) {
      expect(await command(TEAM, line)).toMatchObject({ code: 0 });
    }
    const [keys, intention] =
      (await admin.history.list({ kind: "key,intention", limit: 2 })).Changes ?? [];
    for (const { name, dataDirectory } of cluster.servers) {
      await eventually(
        `${name} has a Raft snapshot after the deletions`,
        async () => readdirSync(join(dataDirectory, "raft/snapshots")),
        (names) =>
          names.some(
            (one) => Number(/^\d+-(\d+)-\d+$/.exec(one)?.[1]) >= (keys?.Index ?? Infinity),
          ),
      );
    }
    await Promise.all(cluster.servers.map((server) => server.kill("SIGTERM")));
    for (const server of cluster.servers) server.start();
    await eventually(
      "a leader responds",
      () => team.kv.keys("shop/", { consistency: "consistent" }),
      Boolean,
    );

    const rows = (author: string): RegExp =>
      new RegExp(
        `^${keys?.Index} +20\\S+ +key +deleted +shop/1\\* \\(5000 keys\\) +${author} +recursive\n` +
          `${intention?.Index} +20\\S+ +intention +\\w+ +db +${author} +web: allow[^]*^History from s\\d`,
        "m",
      );
    const listing = "history -kind=key,intention -limit=2";
    expect((await command(MANAGEMENT, listing)).stdout).toMatch(rows("shop-team from c1"));
    expect((await command(TEAM, listing)).stdout).toMatch(rows("-"));
    for (const [token, line, reason] of [
      [READER, `undo -yes ${keys?.Index}`, "needs permission to write it"],
      [READER, `undo -yes ${intention?.Index}`, "the previous value of intention db"],
      [READER, `kv restore ${KEYS[0]}`, "key:write"],
      ["", `undo -yes ${keys?.Index}`, "no change that the token can read"],
      [TEAM, "history purge", "acl:write"],
    ] as const) {
      const { code, stdout, stderr } = await command(token, line);
      expect([code, stdout, stderr]).toEqual([1, "", expect.stringContaining(reason)]);
    }

    const reverted = await command(TEAM, `undo ${keys?.Index}`, "yes\n");
    expect([reverted.stderr, reverted.code]).toEqual(["", 0]);
    expect(reverted.stdout.slice(-500)).toMatch(/not atomic[^]*Reverted 5000 changes/);
    const { code, stderr } = await command(TEAM, `undo -yes ${intention?.Index}`);
    expect([code, stderr]).toEqual([0, ""]);
    await expectRecords(team);
    archive = join(directory, "after.snap");
    expect(await command(MANAGEMENT, `snapshot save ${archive}`)).toMatchObject({ code: 0 });
  }

  test("a team reverts its deletions after a restart of all servers", async () => {
    await deleteAndRevert();
  });

  test("consul-1.16 restores the snapshot", { tags: tagsOf("consul-1.16") }, async () => {
    // A filter can have skipped the first test.
    if (archive === "") await deleteAndRevert();
    await using cluster = await startCluster({ servers: ["consul-1.16"], flags: [`-hcl=${ACL}`] });
    const address = `${cluster.agent("s1").address}:8500`;
    const client = new Client({ address, token: MANAGEMENT });
    await eventually("the token is known", () => client.call("GET /v1/acl/tokens", {}), Boolean);
    const flags = [`-http-addr=${address}`, `-token=${MANAGEMENT}`];
    expect(
      await run([PROGRAMS["consul-1.16"], "snapshot", "restore", ...flags, archive]),
    ).toMatchObject({
      code: 0,
    });
    await expectRecords(new Client({ address, token: TEAM }));
  });
});

async function expectRecords(client: Client): Promise<void> {
  const entries = await client.kv.list("shop/");
  expect(entries.map((entry) => `${entry.Key} ${entry.text()} ${entry.exactFlags}`)).toEqual(
    KEYS.map((key) => `${key} ${key} ${FLAGS}`),
  );
  expect(await client.intention.list()).toMatchObject([
    { SourceName: "web", DestinationName: "db", Action: "allow" },
  ]);
}
