/**
 * The steps, the output and the errors of `migrate check`. differences/table.test.ts has its
 * findings.
 *
 * @module-tag ci
 */
import { buffer } from "node:stream/consumers";
import { describe, expect, test } from "vitest";
import { writeArchive } from "../../server/snapshot/index.ts";
import { runScripted, type ScriptedResult } from "../testkit.ts";
import {
  check,
  config,
  entry,
  meta,
  ok,
  read,
  record,
  recorded,
  reportOf,
  ROLLCALL,
  SNAPSHOT,
  snapshotWith,
  summaryOf,
  type Row,
} from "./testkit.ts";

test("prints the steps for a cluster that can move, and sends only reads", async () => {
  const { exitCode, stdout, requests } = await check({});
  expect(stdout).toMatchInlineSnapshot(`
    "Datacenter dc1: 0 of 3 servers and 0 of 1 clients run Rollcall.
      s1  Consul 1.16.4  leader    healthy
      s2  Consul 1.16.4  follower  healthy
      s3  Consul 1.16.4  follower  healthy

    Good to know:
      * Autopilot keeps a failed voter until it has a replacement. To shrink the
        cluster, use "leave" or "force-leave". To match Consul, set MinQuorum to 1.
        [dead-voters]
          MinQuorum = 0

    Steps:
      1. Check the configuration of each kind of agent:
         "rollcall migrate check /etc/consul.d".
      2. Save a backup: "consul snapshot save before.snap".
      3. Replace s2, then s3, then s1: stop Consul with SIGTERM, then start
         "rollcall agent" with the same arguments and data directory. It imports the
         data. Rerun this check before each server.
      4. Replace the clients: stop Consul with SIGKILL so that it doesn't leave the
         cluster, then immediately start "rollcall agent" with the same arguments.

    Not checked:
      * Agent configuration. Pass the files for each kind of agent.
      * Server memory. The storage quota must exceed 1 MB. Run the check on the
        smallest server, with its configuration.
      * Differences that depend on clients, load or outages. See
        docs/migrate/differences.md.

    Nothing blocks the migration. The next server is s2.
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
    /3 of 3 servers and 1 of 1 clients.*The migration is complete\.\n$/s,
  );
});

test("moves a single server in place", async () => {
  const { Ready, Steps } = await reportOf({
    left: ["s2", "s3"],
    tags: { s1: { expect: undefined, bootstrap: "1" } },
  });
  expect([Ready, Steps.join()]).toEqual([
    true,
    expect.stringContaining("Requests fail until it has started"),
  ]);
});

test("tells the way forward from an older Consul", async () => {
  const { Ready, Findings } = await reportOf({ tags: { "*": { build: "1.8.7:" } } });
  const blockers = Findings.filter(({ Severity }) => Severity === "blocker");
  expect([Ready, ...blockers.map(({ Text }) => Text)]).toEqual([
    false,
    expect.stringMatching(/Upgrade them to Consul 1\.16 first.*migrate to Rollcall 3\.0\.0/),
  ]);
});

test("accepts added access only for the named finding", async () => {
  const intentions = { Kind: "service-intentions", Name: "vault" };
  const snapshot = await snapshotWith(
    entry({ ...intentions, Sources: [{ Name: "Web", Action: "allow" }] }),
  );
  const reports = [
    await reportOf({ snapshot, args: ["-accept=wildcards"] }),
    await reportOf({ snapshot, args: ["-accept=intention-case"] }),
  ];
  expect(reports.flatMap(summaryOf)).toEqual([
    "blocker intention-case: web => vault (intention for Web)",
    "difference intention-case: web => vault (intention for Web)",
  ]);
  expect(await check({ args: ["-accept=enterprise"] })).toMatchObject({
    exitCode: 1,
    stderr: "-accept only applies to findings about additional access: enterprise\n",
  });
});

test("says which sources it has not read", async () => {
  const tags = { "*": { build: "2.1.0:" } };
  const sources = async (changes: Parameters<typeof reportOf>[0]) =>
    (await reportOf(changes)).Unchecked.map(({ Text }) => /^[^.,]*/.exec(Text)?.[0]);
  expect(await sources({})).toEqual(["Agent configuration", "Server memory"]);
  expect(await sources(config(""))).toEqual(["Server memory"]);
  const server = config("server = true");
  expect(await sources({ ...server, tags })).toEqual([]);
  // The answers of Rollcall, and of an earlier version of Consul.
  for (const gates of [ok([]), { status: 404, body: "" }]) {
    expect(await sources({ ...server, tags, gates })).toEqual(["Feature gates"]);
  }
  const files = { ...server.files, "a.snap": SNAPSHOT.toString("latin1") };
  expect(await sources({ files, args: ["-snapshot=a.snap", "/etc/a.hcl"] })).toEqual([
    "The running cluster",
  ]);
});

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
    expect(stdout).toMatch(/^The snapshot contains 97 records\.\n\nSteps:/);
  });

  test("with a peering and an API gateway is not blocked", async () => {
    const { stdout } = await run(read("../../server/state/testdata/consul-1.16/peering.snap"));
    expect(stdout).toMatch(
      /^The snapshot contains 193 records\.\n\nGood to know:.* service-defaults billing \(EnvoyExtensions\).*\[peer-intentions\].*Nothing blocks the migration/s,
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
    ["1.8.7", /Blocks the migration:[^]*\[old-servers\]/],
    ["1.22.0", /Only Consul 1.16 has been tested/],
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
    results.map(({ exitCode, stderr }) => [exitCode, /token needs (.*) to /.exec(stderr)?.[1]]),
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

test("lists the certificates as not checked if a cluster has TLS and no files are given", async () => {
  const { stdout } = await check({ tags: { s1: { use_tls: "1" } } });
  expect(stdout).toMatch(/Not checked:.*TLS certificates/s);
});
