/** The files of Raft that only exist in a cluster of several servers, or after rare events. */
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { UsageReport } from "../../../src/model/index.ts";
import { eventually } from "../harness/index.ts";
import { HOSTS, TOKEN, type Recording } from "./recording.ts";

const [FIRST, SECOND, THIRD] = HOSTS;
const SETTINGS =
  '-hcl=performance { raft_multiplier = 2 } autopilot { server_stabilization_time = "1s" }';

/** Starts two voters, of which the first one leads, and writes some keys. */
async function startPair(recording: Recording) {
  const first = recording.startAgent("s1", FIRST, "-server", "-bootstrap", SETTINGS);
  // oxlint-disable-next-line clusters/use-the-starter -- a transcript needs the whole command line
  const second = recording.startAgent("s2", SECOND, "-server", `-retry-join=${FIRST}`, SETTINGS);
  await recording.waitFor<{ Servers: { Voter: boolean }[] }>(
    FIRST,
    "GET operator/raft/configuration",
    ({ Servers }) => Servers.filter(({ Voter }) => Voter).length === 2,
  );
  for (const key of ["a", "b", "c"]) {
    await recording.send(FIRST, `PUT kv/${key}`, `value of ${key}`);
  }
  await recording.waitFor(SECOND, "GET kv/c?stale");
  return { first, second };
}

/** A follower starts while its leader is down, and finds it again without `retry_join`. */
export async function recordFollower(recording: Recording): Promise<void> {
  const { first, second } = await startPair(recording);
  // An election is a kind of change in the history.
  for (const [from, to] of [
    [FIRST, SECOND],
    [SECOND, FIRST],
  ] as const) {
    await recording.waitFor(from, "POST operator/raft/transfer-leader");
    await recording.waitFor(to, "GET status/leader", (leader) => leader === `${to}:8300`);
    await recording.waitFor(to, "PUT kv/elected");
    await sleep(2000);
  }
  await first.kill("SIGKILL");
  await second.kill("SIGTERM");

  await recording.freeze();
  const until = new Date().toISOString();
  await recording.command(["recover", recording.path("s2")]);
  recording.startAgent("s2", SECOND, "-server", SETTINGS);
  // Only `last-contact.json` tells that the keys are committed.
  await recording.request(SECOND, "GET kv/?recurse&stale");
  await recording.request(SECOND, `GET history?stale&until=${until}`);
  recording.startAgent("s1", FIRST, "-server", SETTINGS);
  await recording.request(SECOND, "GET kv/?recurse&consistent");
  await recording.request<unknown[]>(SECOND, "GET catalog/nodes", {
    omit: ["ModifyIndex", "Meta", "TaggedAddresses"],
  });
}

/**
 * A follower has lost the end of its log, and was killed before its repair. It must remember that,
 * and may vote only because it knows that there were two voters.
 */
export async function recordDamagedServer(recording: Recording): Promise<void> {
  const { first, second } = await startPair(recording);
  await sleep(2000);
  await Promise.all([first.kill("SIGKILL"), second.kill("SIGKILL")]);
  const directory = recording.path("s2", "raft", "wal");
  for (const name of readdirSync(directory).filter((one) => one.endsWith(".wal"))) {
    const content = readFileSync(join(directory, name), "latin1");
    writeFileSync(join(directory, name), content.replace("value of a", "value of A"), "latin1");
  }
  recording.startAgent("s2", SECOND, "-server", SETTINGS);
  const read = async () => readdirSync(recording.path("s2", "raft"));
  await eventually("the damage mark", read, (names) => names.includes("damage.json"));
  await recording.waitFor(SECOND, "GET agent/self");
  await sleep(2000);

  await recording.freeze();
  await recording.command(["recover", recording.path("s1"), recording.path("s2")], {
    keep: /up to \d+ \(term \d+\)/,
  });
  recording.startAgent("s2", SECOND, "-server", SETTINGS);
  await recording.request(SECOND, "GET kv/a?stale", { status: 500 });
  recording.startAgent("s1", FIRST, "-server", SETTINGS);
  await recording.request(FIRST, "GET kv/?recurse&consistent");
  await recording.request(SECOND, "GET kv/?recurse&stale");
}

/**
 * A log with rare commands: the bootstrap of the ACLs, the reaping of tombstones, and the expiry of
 * many keys at once. A server whose storage is nearly full reaps tombstones without waiting for the
 * usual 15 minutes.
 */
export async function recordRareCommands(recording: Recording): Promise<void> {
  const flags = [
    "-server",
    "-bootstrap",
    SETTINGS,
    "-hcl=acl { enabled = true } raft_snapshot_threshold = 10000",
  ];
  const start = (...more: readonly string[]) =>
    recording.startAgent("s1", FIRST, ...flags, ...more);
  const nearlyFull = start("-hcl=limits { storage_max_bytes = 100000 }");
  const bootstrap = await recording.waitFor<{ SecretID: string }>(FIRST, "PUT acl/bootstrap");
  recording.token = bootstrap.SecretID;
  await recording.send(FIRST, "PUT kv/kept");
  for (let batch = 0; batch < 40; batch += 1) {
    const keys = Array.from({ length: 60 }, (_, at) => `${batch}/${at}`);
    const operations = keys.flatMap((Key) =>
      ["set", "delete"].map((Verb) => ({ KV: { Verb, Key } })),
    );
    await sleep(100);
    await recording.send(FIRST, "PUT txn", operations);
  }
  await nearlyFull.kill("SIGTERM");

  // These keys expire while the server is down.
  const server = start();
  await recording.waitFor(FIRST, "GET kv/kept?consistent");
  for (let at = 0; at < 520; at += 1) await recording.send(FIRST, `PUT kv/ttl/${at}?ttl=15s`);
  await server.kill("SIGTERM");
  await sleep(15_000);
  start();
  await recording.waitFor<string[]>(FIRST, "GET kv/?keys", ({ length }) => length === 1);
  await sleep(1000);

  await recording.freeze();
  start();
  await recording.request(FIRST, "GET kv/?recurse&consistent");
  await recording.request(FIRST, "PUT acl/bootstrap", { status: 403 });
  await recording.state(FIRST, ({ Type }) => Type !== "Tombstone" && Type !== "KVS");
}

/**
 * A server has crashed before it wrote its latest history. It takes the times and authors of those
 * changes from the stamps in its log.
 */
export async function recordStamps(recording: Recording): Promise<void> {
  const acl = `-hcl=acl { enabled = true tokens { initial_management = "${TOKEN}" } }`;
  const start = () => recording.startAgent("s1", FIRST, "-server", "-bootstrap", SETTINGS, acl);
  const [history, aside] = [recording.path("s1", "history"), recording.path("aside")];
  const first = start();
  await recording.waitFor(FIRST, "PUT kv/in-history");
  await first.kill("SIGTERM");
  cpSync(history, aside, { recursive: true });

  const second = start();
  await recording.waitFor(FIRST, "PUT kv/only-in-log");
  await second.kill("SIGKILL");
  rmSync(history, { recursive: true });
  renameSync(aside, history);

  await recording.freeze();
  start();
  await recording.request<{ Changes: { Author?: object }[] }>(FIRST, "GET history?kind=key", {
    until: ({ Changes }) => Changes.filter(({ Author }) => Author !== undefined).length === 2,
  });
}

/**
 * A server has completed one purge, and was killed before it had noted a second one as complete.
 * Its log starts after both.
 */
export async function recordPurged(recording: Recording): Promise<void> {
  const start = () => recording.startAgent("s1", FIRST, "-server", "-bootstrap", SETTINGS);
  const [completed, aside] = [recording.path("s1", "purges.json"), recording.path("aside")];
  const server = start();
  await recording.waitFor(FIRST, "PUT kv/ready");
  for (const value of ["first", "second"]) {
    for (const key of ["secret", "secrets/a", "kept"]) {
      await recording.send(FIRST, `PUT kv/${key}`, value);
    }
  }
  await recording.send(FIRST, "PUT history/purge?key=secret");
  cpSync(completed, aside);
  await recording.send(FIRST, "PUT history/purge?key=secrets/&recurse");
  await recording.send(FIRST, "PUT kv/secret", "third");
  await sleep(1500);
  await server.kill("SIGKILL");
  renameSync(aside, completed);

  await recording.freeze();
  start();
  await recording.request(FIRST, "GET kv/?recurse&consistent");
  await recording.request(FIRST, "GET history/purge?key=secret");
  await recording.request(FIRST, "GET history/purge?key=secrets/&recurse");
  await recording.request(FIRST, "GET history?kind=key&values");
}

/** A history with a prepared query, an expiry time, and a count of excluded keys. */
export async function recordWholeRecords(recording: Recording): Promise<void> {
  const start = () => recording.startAgent("s1", FIRST, "-server", "-bootstrap", SETTINGS);
  const server = start();
  await recording.waitFor(FIRST, "PUT kv/grant?ttl=48h");
  await recording.send(FIRST, "PUT kv/vault/core", "sealed");
  await recording.send(FIRST, "DELETE kv/?recurse");
  const query = { Name: "pay", Token: TOKEN, Service: { Service: "pay" } };
  const { ID } = await recording.send<{ ID: string }>(FIRST, "POST query", query);
  await recording.send(FIRST, `DELETE query/${ID}`);
  await server.kill("SIGTERM");

  await recording.freeze();
  start();
  await recording.request(FIRST, "GET history?kind=key,query&values");
}

/** A client agent that was killed before it had reported a lookup. */
export async function recordLookups(recording: Recording): Promise<void> {
  const start = () => {
    recording.startAgent("s1", FIRST, "-server", "-bootstrap");
    // oxlint-disable-next-line clusters/use-the-starter -- a transcript needs the whole command line
    recording.startAgent("c1", SECOND, `-retry-join=${FIRST}`);
  };
  start();
  await recording.waitFor(SECOND, "GET catalog/node/c1", (node) => node !== null);
  await recording.send(SECOND, "PUT agent/service/register", { Name: "web" });
  await recording.send(SECOND, "GET agent/health/service/name/web");
  await eventually(
    "the lookup is saved",
    async () => readFileSync(recording.path("c1/lookups.json"), "utf8"),
    (saved) => saved.includes("web"),
  );

  await recording.freeze();
  start();
  await recording.request<UsageReport>(FIRST, "GET usage/service/web", {
    until: ({ Verdicts }) => Verdicts?.[0]?.Verdict === "used",
    omit: ["LastUse", "LastNode", "Now", "RecordedSince", "Gaps", "Uses"],
  });
}

/** A restored cluster has an epoch, which its client agent and a copy of its keys remember. */
export async function recordRestored(recording: Recording): Promise<void> {
  const startServer = (name: string, host: string, ...flags: string[]) =>
    recording.startAgent(name, host, "-server", "-bootstrap", SETTINGS, ...flags);
  // oxlint-disable-next-line clusters/use-the-starter -- a transcript needs the whole command line
  const startClient = () => recording.startAgent("c1", THIRD, `-retry-join=${FIRST}`);
  const replicate = '-hcl=replicate { prefix = "config/" from = "dc1" }';
  const startCopy = () =>
    // oxlint-disable-next-line clusters/use-the-starter -- a transcript needs the whole command line
    startServer("s2", SECOND, "-datacenter=dc2", `-retry-join-wan=${FIRST}`, replicate);
  const write = async (value: string): Promise<void> => {
    await recording.waitFor(FIRST, "PUT kv/ready");
    await recording.send(FIRST, "PUT kv/config/a", value);
    const isCopied = ([key]: { Value: string }[]) => atob(key?.Value ?? "") === `"${value}"`;
    await recording.waitFor(SECOND, "GET kv/config/a", isCopied);
  };
  startServer("s1", FIRST);
  startCopy();
  startClient();
  await write("before");
  // Epochs count seconds.
  await sleep(1000);
  for (const verb of ["save", "restore"]) {
    await recording.command(["snapshot", verb, `-http-addr=${FIRST}:8500`, "backup"]);
  }
  rmSync(recording.path("backup"));
  await write("after");
  await sleep(2000);

  await recording.freeze();
  startServer("s1", FIRST);
  startClient();
  await recording.request(FIRST, "GET agent/members", {
    until: (members: unknown[]) => members.length === 2,
    omit: ["build", "rollcall", "quota"],
  });
  await recording.request(THIRD, "GET kv/config/a");
  startCopy();
  await recording.request(FIRST, "DELETE kv/config/a");
  await recording.request(FIRST, "PUT kv/config/b");
  await recording.request(SECOND, "GET kv/config/?keys", {
    until: (keys) => String(keys) === "config/b",
  });
}
