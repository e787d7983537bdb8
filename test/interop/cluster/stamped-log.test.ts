/**
 * A cluster moves to Rollcall by a join, and goes back. The other program gets a log with a stamp
 * after each type of command, first from before its join and then live, and replays it after a
 * crash. These are the versions that open the gate `stamps`.
 *
 * @module-tag ci
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Command, HistoryPage, Verification } from "../../../src/model/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { toWalEntry } from "../../../src/raft/core/entry.ts";
import { openRaftStorage } from "../../../src/server/consensus/raft-storage.ts";
import {
  ChunkCollector,
  COMMANDS,
  decodeCommand,
  decodeStamped,
  encodeStamped,
  isChunk,
  systemMetadataCommand,
} from "../../../src/server/state/index.ts";
import { AUTH_METHOD, BINDING_RULE } from "../consul-1.16/api-comparison/records.ts";
import { readLog } from "../consul-1.16/move-recording.ts";
import { send, TOKEN } from "../consul-1.16/move-workload.ts";
import {
  Cluster,
  eventually,
  ROLLCALL,
  type AgentOptions,
  type AgentProcess,
} from "../harness/index.ts";
import { writeEverything } from "../harness/write-everything.ts";
import { buildPreviousRelease } from "./previous-release.ts";
import { RECORD_SETTINGS } from "./every-record.ts";
import { deleteSecrets, expectNoSecrets } from "./history-after-move.ts";
import { expectLeafOf, readRoot, readWhenAvailable } from "./release-records.ts";
import { STABLE_FLAGS, waitUntilHealthy } from "./stable-cluster.ts";

const SETTINGS = `-hcl=${RECORD_SETTINGS}
  acl { enabled = true default_policy = "deny" tokens { master = "${TOKEN}" default = "${TOKEN}" } }`;

const recorded = (name: string): Command =>
  decodeCommand(
    readFileSync(
      new URL(`../../../src/server/state/testdata/fsm/log-${name}.bin`, import.meta.url),
    ),
  ) as Command;
/** No request causes these, or only once in the life of a cluster. */
const RARE = ["05-Tombstone-reap", "11-ACLBootstrap", "30-FederationState-upsert"].map(recorded);

/**
 * Rollcall proposes no `ACL`. `ExpireKeys` needs servers that all run Rollcall; the others have a
 * protobuf body.
 */
const TYPES = Object.entries(COMMANDS).filter(
  ([type, { codec }]) => !codec.isProtobuf && type !== "ACL" && type !== "ExpireKeys",
);

/** Adds commands to the log of a server that is stopped. It commits them after its start. */
async function append({ dataDirectory }: AgentProcess, commands: readonly Command[]) {
  await using wal = (await openRaftStorage(nodePlatform(), noLogger, dataDirectory)).wal;
  const stamp = { wallMs: Date.now(), accessorId: TOKEN, source: "2001:db8::1" };
  for (const command of commands) {
    const { encoded: data } = encodeStamped(command, stamp);
    const position = { index: wal.lastIndex + 1, term: wal.hardState.term };
    await wal.append([toWalEntry({ ...position, type: "command", data })]);
  }
}

async function writeEachType(address: string, Name: string): Promise<void> {
  await writeEverything({ address, round: Name }, "withoutMesh");
  await writeEverything({ address, round: Name }, "mesh");
  await expectLeafOf(await readRoot(address), address, Name);
  const vips = { Service: `mesh-${Name}`, ManualVIPs: ["10.0.0.1"] };
  await send(address, "PUT", "/v1/internal/service-virtual-ip", vips);
  const created: string[] = [];
  for (const [kind, body, field] of [
    ["policy", { Name }, "ID"],
    ["role", { Name }, "ID"],
    ["token", {}, "AccessorID"],
    ["auth-method", { ...AUTH_METHOD, Name }, "Name"],
    ["binding-rule", { ...BINDING_RULE, AuthMethod: Name }, "ID"],
  ] as const) {
    const record = await send<Record<string, string>>(address, "PUT", `/v1/acl/${kind}`, body);
    created.unshift(`/v1/acl/${kind}/${record[field]}`);
  }
  for (const path of created) await send(address, "DELETE", path);
}

/**
 * Returns the types that have a stamp in the log of a stopped server, and "chunks" if a command in
 * chunks has one.
 */
async function readStampedTypes({ dataDirectory }: AgentProcess): Promise<ReadonlySet<string>> {
  const [types, chunks] = [new Set<string>(), new ChunkCollector()];
  for (const { type, term, data, extensions } of await readLog(dataDirectory)) {
    const whole = isChunk(extensions) ? chunks.add({ term, data, extensions }) : data;
    const decoded = type === "command" && whole ? decodeStamped(whole) : undefined;
    if (decoded?.stamp) types.add(isChunk(extensions) ? "chunks" : decoded.command.type);
  }
  return types;
}

async function expectEqualStates({ address }: AgentProcess): Promise<void> {
  const { Servers } = await eventually(
    "a comparison of both servers",
    () => send<Verification>(address, "PUT", "/v1/operator/verify"),
    ({ Servers: found }) => found?.filter(({ Error }) => Error === "").length === 2,
  );
  expect(Servers, JSON.stringify(Servers)).toMatchObject([
    { Status: "equal" },
    { Status: "equal" },
  ]);
}

/**
 * Waits until the history of a name is on disk. That takes a second, and a new server that is
 * killed before its first file starts its history again.
 */
async function waitForHistoryFile({ dataDirectory }: AgentProcess, name: string): Promise<void> {
  const folder = join(dataDirectory, "history");
  await eventually(
    `a file of the history has ${name}`,
    async () => readdirSync(folder).some((file) => readFileSync(join(folder, file)).includes(name)),
    Boolean,
  );
}

async function moveAndGoBack(other: AgentOptions): Promise<void> {
  const flags = [...STABLE_FLAGS, SETTINGS];
  await using cluster = new Cluster({ servers: [other], flags, token: TOKEN });
  const first = cluster.agent("s1");
  await readWhenAvailable(first.address, "/v1/acl/token/self");
  await deleteSecrets(first);
  const rollcall = cluster.addServer("rollcall");
  const { address } = rollcall;
  await waitUntilHealthy(cluster);
  // The connection can close before the response.
  await first.request("/v1/agent/leave", { method: "PUT" }).catch(() => {});
  await eventually("the first server exits", async () => !first.isRunning, Boolean);
  await cluster.waitForVoters();
  await expectNoSecrets(rollcall);

  await writeEachType(address, "before");
  await rollcall.kill("SIGKILL");
  await append(rollcall, [...RARE, systemMetadataCommand("test", "stamped")]);
  rollcall.start();
  await expectNoSecrets(rollcall);

  const returned = cluster.addServer(other);
  expect(await waitUntilHealthy(cluster)).toBe(rollcall);
  await writeEachType(address, "after");
  const page = await send<HistoryPage>(address, "GET", "/v1/history?prefix=every/after/&limit=1");
  expect(page.Changes, "the gate is open").toMatchObject([
    { Author: { AccessorID: expect.any(String) } },
  ]);
  await expect
    .poll(async () => (await returned.request("/v1/coordinate/nodes?stale")).body)
    .toContain("outside-after");

  // Before the comparison, which makes Consul take a snapshot.
  await Promise.all([rollcall.kill("SIGKILL"), returned.kill("SIGKILL")]);
  expect(await readStampedTypes(rollcall)).toEqual(
    new Set([...TYPES.map(([type]) => type), "chunks"]),
  );
  for (const server of [rollcall, returned]) server.start();
  await waitUntilHealthy(cluster);
  await expectEqualStates(rollcall);
  if (other.command !== undefined) return;

  // Consul has stored the stamps, and the import reads them.
  await send(address, "PUT", "/v1/kv/after-snapshot");
  await expect
    .poll(() => returned.request("/v1/kv/after-snapshot?stale"))
    .toMatchObject({ status: 200 });
  await returned.kill("SIGKILL");
  returned.start({ implementation: "rollcall" });
  await waitUntilHealthy(cluster);
  await expectEqualStates(rollcall);
}

test("Consul 1.16.4 applies stamped commands", { tags: ["consul-1_16"] }, () =>
  moveAndGoBack({ implementation: "consul-1.16" }),
);

test(
  "the previous release and this one record the same author of a change",
  { tags: ["previous-release", "nightly"] },
  async () => {
    const command = [await buildPreviousRelease()];
    const flags = [...STABLE_FLAGS, SETTINGS];
    await using cluster = new Cluster("s1", { flags, token: TOKEN });
    const leader = cluster.agent("s1");
    await readWhenAvailable(leader.address, "/v1/acl/token/self");
    const previous = cluster.addServer({ command });
    expect(await waitUntilHealthy(cluster)).toBe(leader);
    await send(previous.address, "PUT", "/v1/agent/service/register", { Name: "web" });
    const expectAuthor = async (server: AgentProcess): Promise<void> => {
      const { Changes } = await eventually(
        "the registration is in the history",
        () =>
          send<HistoryPage>(server.address, "GET", "/v1/history?kind=service&service=web&stale"),
        (page) => page.Changes?.length === 1,
      );
      const Author = { AccessorID: expect.stringContaining("-") as unknown };
      expect(Changes).toMatchObject([{ Time: expect.stringMatching(/^2/), Author }]);
    };
    await expectAuthor(leader);
    await expectAuthor(previous);
    await expectEqualStates(leader);

    // Each version reads the log and the history that the other one has written.
    await Promise.all([leader, previous].map((server) => waitForHistoryFile(server, "web")));
    await Promise.all([leader.kill("SIGKILL"), previous.kill("SIGKILL")]);
    leader.start({ command });
    previous.start({ command: [ROLLCALL] });
    await waitUntilHealthy(cluster);
    await expectAuthor(leader);
    await expectAuthor(previous);
    await expectEqualStates(previous);
  },
);
