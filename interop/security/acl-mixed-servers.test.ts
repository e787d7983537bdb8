/**
 * Access control in one cluster of Consul and Rollcall servers: whoever leads, tokens that any server creates work on all,
 * and an anonymous request gets the same response from all. A snapshot of that cluster keeps its tokens in a new one.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ServerFleet, waitForLeader, type Implementation } from "../harness/server-fleet.ts";
import { eventually, http, type HttpResponse } from "../harness/testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const SERVERS: readonly (readonly [address: string, implementation: Implementation])[] = [
  ["127.0.38.1", "consul"],
  ["127.0.38.2", "rollcall"],
  ["127.0.38.3", "rollcall"],
];
const ADDRESSES = SERVERS.map(([address]) => address);
const CONSUL = "127.0.38.1";
const RESTORED = "127.0.38.4";
const ACL = `-hcl=acl { enabled = true default_policy = "deny" tokens { master = "${ROOT}" agent = "${ROOT}" } }`;

/** Paths of every kind of response to a request without permission: refused, filtered, or open to all. */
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

const send = (
  host: string,
  path: string,
  token: string,
  { method = "GET", body }: { readonly method?: string; readonly body?: unknown } = {},
): Promise<HttpResponse> =>
  http(host, path, {
    method,
    headers: token === "" ? {} : { "X-Consul-Token": token },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });

const saveSnapshot = (host: string, token: string): Promise<Response> =>
  fetch(`http://${host}:8500/v1/snapshot`, { headers: { "X-Consul-Token": token } });

const restoreSnapshot = (host: string, token: string, body: ArrayBuffer): Promise<Response> => {
  const headers = { "X-Consul-Token": token };
  return fetch(`http://${host}:8500/v1/snapshot`, { method: "PUT", headers, body });
};

/** Responses to requests without a token, with the default consistency and as stale reads. */
async function anonymousResponses(host: string): Promise<Readonly<Record<string, string>>> {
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

async function createToken(host: string, name: string): Promise<CreatedToken> {
  const Policy = { Name: name, Rules: `key_prefix "${name}/" { policy = "write" }` };
  const created = await send(host, "/v1/acl/policy", ROOT, { method: "PUT", body: Policy });
  expect(created, created.body).toMatchObject({ status: 200 });
  const body = { Policies: [{ Name: name }] };
  const token = await send(host, "/v1/acl/token", ROOT, { method: "PUT", body });
  expect(token, token.body).toMatchObject({ status: 200 });
  return token.json() as CreatedToken;
}

describe("one Consul and two Rollcall servers with default deny", () => {
  const fleet = new ServerFleet([ACL]);
  afterAll(() => fleet[Symbol.asyncDispose]());
  const nameOf = (address: string): string => `s${address.slice(-1)}`;
  const start = (address: string): void => {
    const implementation = SERVERS.find(([own]) => own === address)?.[1] ?? "rollcall";
    fleet.start({ name: nameOf(address), address, implementation }, [
      "-bootstrap-expect=3",
      ...ADDRESSES.map((other) => `-retry-join=${other}`),
    ]);
  };

  beforeAll(async () => {
    for (const address of ADDRESSES) start(address);
    await waitForLeader(ADDRESSES);
    await waitForTokens();
  }, 60_000);

  /** A server of Consul starts in the mode for servers before version 1.4. */
  async function waitForTokens(): Promise<void> {
    await eventually(
      "the management token works on every server",
      () => Promise.all(ADDRESSES.map((host) => send(host, "/v1/acl/tokens", ROOT))),
      (responses) => responses.every(({ status }) => status === 200),
    );
  }

  /** Consul 1.8.7 cannot transfer its leadership, so it is restarted. */
  async function makeLeader(implementation: Implementation): Promise<void> {
    const leader = await waitForLeader(ADDRESSES);
    if ((leader === CONSUL) === (implementation === "consul")) return;
    if (leader === CONSUL) {
      await fleet.kill(nameOf(CONSUL), "SIGKILL");
      await waitForLeader(ADDRESSES.filter((address) => address !== CONSUL));
      start(CONSUL);
    } else {
      const path = "/v1/operator/raft/configuration";
      const { Servers } = (await send(leader, path, ROOT)).json() as {
        readonly Servers: readonly { readonly ID: string; readonly Address: string }[];
      };
      const id = Servers.find(({ Address }) => Address.startsWith(`${CONSUL}:`))?.ID;
      await send(leader, `/v1/operator/raft/transfer-leader?id=${id}`, ROOT, { method: "PUT" });
    }
    await waitForLeader(ADDRESSES);
    await waitForTokens();
    await makeLeader(implementation);
  }

  describe.each<Implementation>(["consul", "rollcall"])("while %s leads", (implementation) => {
    beforeAll(() => makeLeader(implementation), 60_000);

    test("tokens of every server work on all until they are deleted", async () => {
      for (const creator of ADDRESSES) {
        const name = `${implementation}-${nameOf(creator)}`;
        const { AccessorID, SecretID } = await createToken(creator, name);
        const statusesOf = (path: string, write?: { readonly method: string }) =>
          Promise.all(
            ADDRESSES.map(async (host) => (await send(host, path, SecretID, write)).status),
          );
        expect(await statusesOf(`/v1/kv/${name}/a`, { method: "PUT" })).toEqual([200, 200, 200]);
        expect(await statusesOf("/v1/kv/other", { method: "PUT" })).toEqual([403, 403, 403]);
        await eventually(
          "stale reads know the token",
          () => statusesOf(`/v1/kv/${name}/a?stale`),
          (statuses) => statuses.every((status) => status === 200),
        );
        const path = `/v1/acl/token/${AccessorID}`;
        expect((await send(creator, path, ROOT, { method: "DELETE" })).status).toBe(200);
        expect(await statusesOf(`/v1/kv/${name}/a`)).toEqual([403, 403, 403]);
        await eventually(
          "stale reads know of the deletion",
          () => statusesOf(`/v1/kv/${name}/a?stale`),
          (statuses) => statuses.every((status) => status === 403),
        );
      }
      const [expected, ...others] = await Promise.all(ADDRESSES.map(anonymousResponses));
      for (const responses of others) expect(responses).toEqual(expected);
    }, 60_000);

    test("followers save and restore snapshots with a management token only", async () => {
      const leader = await waitForLeader(ADDRESSES);
      const name = `${implementation}-snapshots`;
      const { SecretID } = await createToken(leader, name);
      const path = `/v1/kv/${name}/a`;
      const write = (body: string) => send(leader, path, SecretID, { method: "PUT", body });
      const read = async () => (await send(leader, `${path}?raw`, SecretID)).body;
      for (const follower of ADDRESSES.filter((address) => address !== leader)) {
        await write("saved");
        expect((await saveSnapshot(follower, SecretID)).status).toBe(403);
        const saved = await saveSnapshot(follower, ROOT);
        expect(saved.status).toBe(200);
        const archive = await saved.arrayBuffer();
        await write("later");
        expect((await restoreSnapshot(follower, SecretID, archive)).status).toBe(403);
        // Consul resets a connection with an unread archive, which can truncate its refusal.
        for (let left = follower === CONSUL ? 0 : 50; left > 0; left -= 1) {
          const refusal = await restoreSnapshot(follower, SecretID, new ArrayBuffer(100_000));
          expect(refusal.status, await refusal.text()).toBe(403);
        }
        expect(await read()).toBe('"later"');
        expect((await restoreSnapshot(follower, ROOT, archive)).status).toBe(200);
        expect(await read()).toBe('"saved"');
      }
    }, 60_000);
  });

  test("a snapshot that Consul saved keeps its tokens in a new cluster", async () => {
    const { AccessorID, SecretID } = await createToken(CONSUL, "kept");
    await send(CONSUL, "/v1/kv/kept/a", SecretID, { method: "PUT", body: 1 });
    fleet.start({ name: "restored", address: RESTORED, implementation: "rollcall" }, [
      "-bootstrap-expect=1",
      "-datacenter=dc1",
    ]);
    await waitForLeader([RESTORED]);
    const saved = await saveSnapshot(CONSUL, ROOT);
    expect(saved.status).toBe(200);
    const archive = await saved.arrayBuffer();
    const restored = await eventually(
      "the management token works",
      () => restoreSnapshot(RESTORED, ROOT, archive),
      ({ status }) => status === 200,
    );
    expect(await restored.text()).toBe("");
    expect((await send(RESTORED, "/v1/kv/kept/a?raw", SecretID)).body).toBe("1");
    expect((await send(RESTORED, "/v1/kv/other", SecretID)).status).toBe(403);
    const read = async (host: string): Promise<unknown> =>
      (await send(host, `/v1/acl/token/${AccessorID}`, ROOT)).json();
    expect(await read(RESTORED)).toEqual(await read(CONSUL));
    const [expected, found] = await Promise.all([CONSUL, RESTORED].map(anonymousResponses));
    expect(found).toEqual(expected);
  }, 60_000);
});
