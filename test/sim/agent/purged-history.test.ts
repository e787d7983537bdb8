/**
 * After a purge, neither a file of the history nor a response of any server has an earlier value.
 */
import { expect, test } from "vitest";
import {
  startWorld,
  type SimWorld,
  type SimAgent,
} from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const HCL = `performance { raft_multiplier = 1 } disable_coordinates = true
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }`;
/**
 * In a key, a config entry, an intention, the output of a check, and the description of an author.
 */
const PLACES = ["key", "entry", "intention", "output", "author"];

async function send(at: SimAgent, request: string, body?: unknown, token = ROOT): Promise<string> {
  const response = await at.call(request.replace(" ", " /v1/"), JSON.stringify(body), token);
  expect(response.status, `${request}: ${response.body}`).toBe(200);
  return response.body;
}

/** Writes a secret to each place, and replaces it. */
async function leak(at: SimAgent, secret: string): Promise<void> {
  const token = { Description: `${secret}-author`, Policies: [{ Name: "global-management" }] };
  const { SecretID } = JSON.parse(await send(at, "PUT acl/token", token)) as { SecretID: string };
  for (const [text, Status] of [
    ["first", "passing"],
    [secret, "critical"],
    ["last", "passing"],
  ]) {
    const put = (path: string, body: unknown) => send(at, `PUT ${path}`, body, SecretID);
    await put("kv/password", `${text}-key`);
    await put("config", { Kind: "service-defaults", Name: "web", Meta: { a: `${text}-entry` } });
    await put("connect/intentions/exact?source=a&destination=b", {
      Action: "deny",
      Description: `${text}-intention`,
    });
    await put("catalog/register", {
      Node: "db",
      Address: "10.9.0.1",
      Check: { Name: "c", Status, Output: `${text}-output` },
    });
  }
}

/**
 * Returns the places of a secret that the files of a server have, and those that its responses
 * have.
 */
async function find(at: SimAgent, secret: string) {
  const { disk } = at.platform;
  let [files, responses] = ["", ""];
  for (const { name } of (await disk.list("/data/history")) ?? []) {
    files += new TextDecoder().decode(await disk.read(`/data/history/${name}`));
  }
  for (const path of ["history?values&limit=1000&stale", "kv/password?versions&stale"]) {
    responses += (await send(at, `GET ${path}`)).replaceAll(
      /"Value":"(.*?)"/g,
      (_, value: string) => atob(value),
    );
  }
  return [files, responses].map((text) =>
    PLACES.filter((place) => text.includes(`${secret}-${place}`)),
  );
}

async function expectPurged({ agents }: SimWorld, when: string): Promise<void> {
  for (const agent of agents) {
    for (const secret of ["written", "queued"]) {
      expect(await find(agent, secret), `${secret} at ${agent.name} ${when}`).toEqual([[], []]);
    }
  }
}

test(
  "no server has a value after a purge, a replay of its log, or a restart",
  { tags: "ci" },
  async () => {
    await using cluster = await startWorld("s1 s2 s3", { hcl: HCL });
    const { clock, network } = cluster;
    const leader = await cluster.leader();
    const [follower = leader, cut = leader] = cluster.servers.filter((one) => one !== leader);
    await clock.run(5000);
    await leak(follower, "written");
    await clock.run(2000);
    for (const agent of cluster.servers) {
      expect(await find(agent, "written")).toEqual([PLACES, PLACES]);
    }

    // One server misses the writes and the first purge. The second purge reaches it before the
    // writes may have.
    const partition = network.links.partition([cut.host], [leader.host, follower.host]);
    await leak(leader, "queued");
    expect(JSON.parse(await send(follower, "DELETE history"))).toEqual({
      Purged: [leader.name, follower.name].toSorted(),
      Missing: [cut.name],
    });
    for (const agent of [leader, follower]) expect(await find(agent, "queued")).toEqual([[], []]);
    partition[Symbol.dispose]();
    expect(JSON.parse(await send(leader, "DELETE history"))).toMatchObject({ Missing: [] });
    await clock.run(15_000);
    await expectPurged(cluster, "after the purge");

    for (const agent of [leader, follower, cut]) await cluster.restart(agent);
    await cluster.leader();
    await clock.run(15_000);
    await expectPurged(cluster, "after a restart");
    await leak(await cluster.leader(), "later");
    await clock.run(2000);
    for (const agent of cluster.servers) {
      expect(await find(agent, "later")).toEqual([PLACES, PLACES]);
    }
    await expectPurged(cluster, "after further writes");
  },
);
