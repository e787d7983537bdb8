/**
 * Access control in a cluster of three servers, one of which may run Consul: with either program as
 * the leader, tokens that any server creates work on all, and an anonymous request gets the same
 * response from all. A snapshot of that cluster keeps its tokens in a new one.
 *
 * @module-tag extended
 */
import { beforeAll, describe, expect, test } from "vitest";
import {
  eventually,
  fetchRaftServers,
  startCluster,
  tagsOf,
  type AgentProcess,
  type Cluster,
  type Implementation,
} from "../harness/index.ts";
import { MANAGEMENT, sendWithToken as send, waitForAcls } from "./send-with-token.ts";

const ACL = `-hcl=acl { enabled = true default_policy = "deny" tokens { master = "${MANAGEMENT}" agent = "${MANAGEMENT}" } }`;

/**
 * Paths of every kind of response to a request without permission: refused, filtered, or open to
 * all.
 */
const PATHS = [
  "/v1/kv/a",
  "/v1/kv/?recurse",
  "/v1/kv/?keys",
  "/v1/catalog/nodes",
  "/v1/catalog/services",
  "/v1/catalog/service/consul",
  "/v1/health/state/any",
  "/v1/health/service/consul",
  "/v1/session/list",
  "/v1/query",
  "/v1/coordinate/nodes",
  "/v1/acl/tokens",
  "/v1/acl/token/self",
  "/v1/operator/raft/configuration",
  "/v1/operator/autopilot/configuration",
  "/v1/snapshot",
  "/v1/event/list",
  "/v1/agent/members",
  "/v1/agent/self",
] as const;

const saveSnapshot = (host: AgentProcess, token: string): Promise<Response> =>
  fetch(`http://${host.address}:8500/v1/snapshot`, { headers: { "X-Consul-Token": token } });

const restoreSnapshot = (
  host: AgentProcess,
  token: string,
  body: ArrayBuffer,
): Promise<Response> => {
  const headers = { "X-Consul-Token": token };
  return fetch(`http://${host.address}:8500/v1/snapshot`, { method: "PUT", headers, body });
};

/** Responses to requests without a token, with the default consistency and as stale reads. */
async function anonymousResponses(host: AgentProcess): Promise<Readonly<Record<string, string>>> {
  const responses: Record<string, string> = {};
  for (const path of PATHS) {
    for (const suffix of ["", path.includes("?") ? "&stale" : "?stale"]) {
      const { status, body } = await send(host, path + suffix, "");
      // Rollcall also names the missing permission.
      const reason = /Permission denied|ACL not found/.exec(body)?.[0];
      responses[path + suffix] = `${status} ${reason ?? body.trim()}`;
    }
  }
  return responses;
}

interface CreatedToken {
  readonly AccessorID: string;
  readonly SecretID: string;
}

async function createToken(host: AgentProcess, name: string): Promise<CreatedToken> {
  const Policy = { Name: name, Rules: `key_prefix "${name}/" { policy = "write" }` };
  const created = await send(host, "/v1/acl/policy", MANAGEMENT, { method: "PUT", body: Policy });
  expect(created, created.body).toMatchObject({ status: 200 });
  const body = { Policies: [{ Name: name }] };
  const token = await send(host, "/v1/acl/token", MANAGEMENT, { method: "PUT", body });
  expect(token, token.body).toMatchObject({ status: 200 });
  return token.json() as CreatedToken;
}

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  describe(
    `one server of ${implementation} and two of rollcall, with default deny`,
    { tags: tagsOf(implementation) },
    () => defineTests(implementation),
  );
}

function defineTests(implementation: Implementation): void {
  let cluster: Cluster;
  let first: AgentProcess;

  beforeAll(async () => {
    cluster = await startCluster({
      servers: [implementation, "rollcall", "rollcall"],
      // The leader stays on a busy machine.
      flags: [ACL, "-hcl=performance { raft_multiplier = 5 }"],
      token: MANAGEMENT,
    });
    first = cluster.agent("s1");
    return () => cluster[Symbol.asyncDispose]();
  });

  async function makeLeader(wanted: AgentProcess): Promise<void> {
    const leader = await cluster.waitForLeader();
    await waitForAcls(...cluster.servers);
    if (leader === wanted) return;
    const id = (await fetchRaftServers(leader)).find(({ Node }) => Node === wanted.name)?.ID;
    const path = `/v1/operator/raft/transfer-leader?id=${id}`;
    // Each of these reads causes a heartbeat, which must not end the campaign of the next leader.
    const transferred = new AbortController();
    const read = () => leader.request("/v1/kv/a?consistent");
    const reading = (async () => {
      while (!transferred.signal.aborted) await read();
    })();
    await read();
    const response = await leader
      .request(path, { method: "POST" })
      .finally(() => transferred.abort());
    await reading;
    expect(response).toMatchObject({ status: 200 });
    await eventually(
      `${wanted.name} leads`,
      async () => (await cluster.waitForLeader()).name,
      (name) => name === wanted.name,
    );
    await waitForAcls(...cluster.servers);
  }

  describe.each(implementation === "rollcall" ? ["s1"] : ["s1", "s2"])(
    "while %s leads",
    (leaderName) => {
      beforeAll(() => makeLeader(cluster.agent(leaderName)));

      test("tokens of every server work on all until they are deleted", async () => {
        for (const creator of cluster.servers) {
          const name = `${leaderName}-${creator.name}`;
          const { AccessorID, SecretID } = await createToken(creator, name);
          const statusesOf = (path: string, write?: { readonly method: string }) =>
            Promise.all(
              cluster.servers.map(async (host) => (await send(host, path, SecretID, write)).status),
            );
          expect(await statusesOf(`/v1/kv/${name}/a`, { method: "PUT" })).toEqual([200, 200, 200]);
          expect(await statusesOf("/v1/kv/other", { method: "PUT" })).toEqual([403, 403, 403]);
          await eventually(
            "stale reads know the token",
            () => statusesOf(`/v1/kv/${name}/a?stale`),
            (statuses) => statuses.every((status) => status === 200),
          );
          const path = `/v1/acl/token/${AccessorID}`;
          expect((await send(creator, path, MANAGEMENT, { method: "DELETE" })).status).toBe(200);
          expect(await statusesOf(`/v1/kv/${name}/a`)).toEqual([403, 403, 403]);
          await eventually(
            "stale reads know of the deletion",
            () => statusesOf(`/v1/kv/${name}/a?stale`),
            (statuses) => statuses.every((status) => status === 403),
          );
        }
        const [expected, ...others] = await Promise.all(cluster.servers.map(anonymousResponses));
        for (const responses of others) expect(responses).toEqual(expected);
      });

      test("followers save and restore snapshots with a management token only", async () => {
        const leader = await cluster.waitForLeader();
        const name = `${leaderName}-snapshots`;
        const { SecretID } = await createToken(leader, name);
        const path = `/v1/kv/${name}/a`;
        const write = (body: string) => send(leader, path, SecretID, { method: "PUT", body });
        const read = async () => (await send(leader, `${path}?raw`, SecretID)).body;
        for (const follower of cluster.servers.filter((server) => server !== leader)) {
          await write("saved");
          expect((await saveSnapshot(follower, SecretID)).status).toBe(403);
          const saved = await saveSnapshot(follower, MANAGEMENT);
          expect(saved.status).toBe(200);
          const archive = await saved.arrayBuffer();
          await write("later");
          expect((await restoreSnapshot(follower, SecretID, archive)).status).toBe(403);
          // Consul resets a connection with an unread archive, which can truncate its refusal.
          for (let left = follower.implementation === "rollcall" ? 50 : 0; left > 0; left -= 1) {
            const refusal = await restoreSnapshot(follower, SecretID, new ArrayBuffer(100_000));
            expect(refusal.status, await refusal.text()).toBe(403);
          }
          expect(await read()).toBe('"later"');
          expect((await restoreSnapshot(follower, MANAGEMENT, archive)).status).toBe(200);
          expect(await read()).toBe('"saved"');
        }
      });
    },
  );

  test("a snapshot that s1 saved keeps its tokens in a new cluster", async () => {
    const { AccessorID, SecretID } = await createToken(first, "kept");
    await send(first, "/v1/kv/kept/a", SecretID, { method: "PUT", body: 1 });
    await using newCluster = await startCluster({
      servers: [{ name: "restored" }],
      flags: [ACL],
    });
    const restored = newCluster.agent("restored");
    await waitForAcls(restored);
    const saved = await saveSnapshot(first, MANAGEMENT);
    expect(saved.status).toBe(200);
    const archive = await saved.arrayBuffer();
    const response = await restoreSnapshot(restored, MANAGEMENT, archive);
    expect([response.status, await response.text()]).toEqual([200, ""]);
    expect((await send(restored, "/v1/kv/kept/a?raw", SecretID)).body).toBe("1");
    expect((await send(restored, "/v1/kv/other", SecretID)).status).toBe(403);
    const read = async (host: AgentProcess): Promise<unknown> =>
      (await send(host, `/v1/acl/token/${AccessorID}`, MANAGEMENT)).json();
    expect(await read(restored)).toEqual(await read(first));
    const [expected, found] = await Promise.all([first, restored].map(anonymousResponses));
    expect(found).toEqual(expected);
  });
}
