/**
 * Reads the golden files that the product can do without. It treats one that it doesn't understand
 * as missing, so a replay would pass, although a later recovery needs the file.
 *
 * @module-tag ci
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { readClusterFile } from "../../../src/agent/pools/cluster-file.ts";
import { recordReplacedSecrets } from "../../../src/cli/secure/management-token.ts";
import { readRaftNodeId } from "../../../src/config/raft-node-id.ts";
import { replaySnapshot } from "../../../src/gossip/serf/snapshot.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { readKnownVoters } from "../../../src/raft/repair/known-voters.ts";
import { openVotingPartner } from "../../../src/raft/repair/voting-partner.ts";
import { readGoldenFile, type Step } from "./golden-file.ts";
import { Replay, writeFiles } from "./replay.ts";

const FOLLOWER = readGoldenFile("3.0.0/follower");
const SECURE = readGoldenFile("3.0.0/secure-directory");

test("a server knows its ID, its cluster and its voters without its log", async () => {
  const [s1, s2] = ["6bfb82e2-285a-4fdd-b52b-3db6ce11869d", "1428751c-9d51-4f9b-b611-943341d3deef"];
  const platform = simPlatform({ seed: 1 });
  await writeFiles(platform, FOLLOWER);
  const dataDir = join(FOLLOWER.root, "s2");
  const location = { disk: platform.disk, directory: join(dataDir, "raft") };

  expect(await readRaftNodeId(platform.disk, dataDir)).toBe(s2);
  expect(await readKnownVoters(location)).toEqual([s1, s2]);
  const { partner } = await openVotingPartner({ ...location, id: s2, logger: noLogger });
  expect(partner).toEqual({ id: s1, has: { index: 13, term: 2 } });
  expect(await readClusterFile(platform, dataDir)).toMatchObject({
    id: "c1e265a9e6e8",
    peers: [s1, s2],
    members: [{ name: "s1", addr: [127, 0, 65, 11], port: 8301, tags: { id: s1 } }],
  });
});

test.each([
  ["local", { s1: "127.0.65.11:8301", s2: "127.0.65.12:8301" }],
  ["remote", { "s1.dc1": "127.0.65.11:8302", "s2.dc1": "127.0.65.12:8302" }],
])("serf/%s.snapshot has the members to rejoin", (pool, members) => {
  const bytes = Buffer.from(FOLLOWER.files[`s2/serf/${pool}.snapshot`] ?? "", "base64");
  const { state } = replaySnapshot(bytes, "clear", (error) => expect.unreachable(String(error)));
  expect(Object.fromEntries(state.alive)).toEqual(members);
});

test("a secure directory still knows its former management token", async () => {
  const platform = simPlatform({ seed: 1 });
  await writeFiles(platform, SECURE);
  const root = join(SECURE.root, "secure");

  await recordReplacedSecrets(platform.disk, root, []);
  const rewritten = await platform.disk.read(join(root, "operator/replaced-tokens"));
  expect(Buffer.from(rewritten ?? []).toString()).toContain("e10438ea-0ed9-42e2-9929-3050c05ab360");
});

// The transcript deletes the token of a client, which stays deleted even without the record.
test("secure create-tokens doesn't bring back the deleted token of a server", async () => {
  const start = SECURE.steps.findIndex(({ kind }) => kind === "agent");
  const [agent, listing] = SECURE.steps.slice(start) as [Step, Step];
  const request = "DELETE /v1/acl/token/cde38838-d6ab-40a5-8da3-2a95baa26ef8";
  const args = ["secure", "create-tokens", `-directory=${SECURE.root}/secure`];
  const steps = [
    agent,
    listing,
    { ...listing, request, body: true },
    { kind: "command", args, code: 1 },
  ] as const;

  await using replay = new Replay({ ...SECURE, steps });
  await replay.run();
});
