/**
 * Access control in three datacenters: all of Rollcall, a primary one of Consul with secondary ones
 * of Rollcall, and the reverse. One secondary replicates tokens, the other asks the primary.
 *
 * @module-tag extended
 */
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test } from "vitest";
import {
  Cluster,
  eventually,
  PROGRAMS,
  run,
  tagsOf,
  type HttpResponse,
  type Implementation,
} from "../harness/index.ts";
import { MANAGEMENT, sendWithToken, type SendOptions } from "./send-with-token.ts";

const TOKEN_TTL_MS = 1000;

type Datacenter = "dc1" | "replicating" | "asking";
type Send = (
  path: string,
  options?: SendOptions & { readonly token?: string },
) => Promise<HttpResponse>;

const ROWS: readonly (readonly [primary: Implementation, secondary: Implementation])[] = [
  ["rollcall", "rollcall"],
  ["consul-1.16", "rollcall"],
  ["rollcall", "consul-1.16"],
];

for (const [primary, secondary] of ROWS) {
  describe(
    `${primary} in the primary datacenter, ${secondary} in the others`,
    { tags: tagsOf(primary, secondary) },
    () => defineTests(primary, secondary),
  );
}

function defineTests(primary: Implementation, secondary: Implementation): void {
  let clusters: Readonly<Record<Datacenter, Cluster>>;
  const serverOf = (datacenter: Datacenter) => clusters[datacenter].agent("server");
  const sender =
    (datacenter: Datacenter): Send =>
    (path, { token = MANAGEMENT, ...options } = {}) =>
      sendWithToken(serverOf(datacenter), path, token, options);
  const [dc1, replicating, asking] = [sender("dc1"), sender("replicating"), sender("asking")];

  beforeAll(async () => {
    const start = (datacenter: Datacenter, acl: string, joinWan?: Cluster): Cluster =>
      new Cluster({
        dc: datacenter,
        servers: [{ name: "server", implementation: joinWan ? secondary : primary }],
        flags: [
          '-hcl=primary_datacenter = "dc1"',
          `-hcl=acl { enabled = true default_policy = "deny" token_ttl = "${TOKEN_TTL_MS}ms" ${acl} }`,
        ],
        ...(joinWan && { joinWan }),
      });
    const first = start("dc1", `tokens { master = "${MANAGEMENT}" }`);
    const tokens = `tokens { replication = "${MANAGEMENT}" }`;
    clusters = {
      dc1: first,
      replicating: start("replicating", `enable_token_replication = true ${tokens}`, first),
      asking: start("asking", tokens, first),
    };
    for (const send of [dc1, replicating, asking]) {
      await eventually(
        "the datacenter has the policies and accepts the management token",
        async () => [await send("/v1/acl/policies"), await send("/v1/kv/a?keys")] as const,
        ([policies, keys]) => policies.body.includes("global-management") && keys.status === 404,
      );
    }
    return () =>
      Promise.all(Object.values(clusters).map((cluster) => cluster[Symbol.asyncDispose]()));
  });

  /** Creates a token with a new policy, which all datacenters have. */
  const createToken = async (
    send: Send,
    name: string,
    extra: object = {},
    Rules = 'key_prefix "" { policy = "write" }',
  ) => {
    expect(await send("/v1/acl/policy", { body: { Name: name, Rules } })).toMatchObject({
      status: 200,
    });
    for (const other of [replicating, asking]) {
      await eventually(
        `the policy ${name} is replicated`,
        () => other("/v1/acl/policies"),
        ({ body }) => body.includes(`"${name}"`),
      );
    }
    const created = await send("/v1/acl/token", { body: { Policies: [{ Name: name }], ...extra } });
    expect(created).toMatchObject({ status: 200 });
    return created.json() as { readonly AccessorID: string; readonly SecretID: string };
  };
  const write = async (send: Send, token: string, path = "/v1/kv/a"): Promise<number> =>
    (await send(path, { method: "PUT", token, body: 1 })).status;

  test("a token of the primary datacenter works in the others until it is deleted", async () => {
    const { AccessorID, SecretID } = await createToken(dc1, "from-primary");
    for (const send of [replicating, asking]) {
      await eventually(
        "the token works",
        () => write(send, SecretID),
        (status) => status === 200,
      );
    }
    await dc1(`/v1/acl/token/${AccessorID}`, { method: "DELETE" });
    for (const send of [replicating, asking]) {
      await eventually(
        "the token is refused",
        () => write(send, SecretID),
        (status) => status === 403,
      );
    }
  });

  test("policies and tokens that are written in a secondary datacenter belong to all", async () => {
    for (const [i, send] of [replicating, asking].entries()) {
      const { AccessorID, SecretID } = await createToken(send, `from-secondary-${i}`);
      expect(await write(dc1, SecretID)).toBe(200);
      expect((await dc1(`/v1/acl/token/${AccessorID}`)).status).toBe(200);
      await eventually(
        "the token can be read there",
        () => send(`/v1/acl/token/${AccessorID}`),
        ({ status }) => status === 200,
      );
      await send(`/v1/acl/token/${AccessorID}`, { method: "DELETE" });
      expect(await write(dc1, SecretID)).toBe(403);
    }
  });

  test("a local token works only in its datacenter", async () => {
    const { SecretID } = await createToken(replicating, "local", { Local: true });
    expect(await write(replicating, SecretID)).toBe(200);
    expect(await write(dc1, SecretID)).toBe(403);
    const forwarded = { method: "PUT", token: SecretID, body: 1 };
    // Forwarded without the token, thus refused as anonymous and not as unknown.
    expect((await replicating("/v1/kv/a?dc=dc1", forwarded)).body).toContain("Permission denied");
    const Policy = { Name: "refused", Rules: "" };
    const refused = await replicating("/v1/acl/policy", { ...forwarded, body: Policy });
    expect([refused.status, refused.body]).toEqual([
      403,
      expect.stringContaining("Permission denied"),
    ]);
    const body = { Local: true };
    const disabled = await asking("/v1/acl/token", { method: "PUT", body });
    expect([disabled.status, disabled.body]).toEqual([
      500,
      expect.stringContaining("Local tokens are disabled"),
    ]);
    const ofPrimary = await createToken(dc1, "local-of-primary", { Local: true });
    expect(await write(replicating, ofPrimary.SecretID)).toBe(403);
    expect(await write(asking, ofPrimary.SecretID)).toBe(403);
  });

  test("an event for another datacenter needs permission there", async () => {
    const local = { Local: true };
    const withoutPermission = await createToken(replicating, "no-events", local);
    const rules = 'event "deploy" { policy = "write" }';
    const deployer = await createToken(replicating, "deployer", local, rules);
    const fire = async (event: string, token: string): Promise<number> =>
      (await dc1(`/v1/event/fire/${event}`, { method: "PUT", token })).status;
    expect(await fire("deploy?dc=replicating", withoutPermission.SecretID)).toBe(403);
    expect(await fire("other?dc=replicating", deployer.SecretID)).toBe(403);
    // The primary datacenter does not know the token. Consul returns 500 for events with such a
    // token.
    expect(await fire("deploy", deployer.SecretID)).toBe(primary.startsWith("consul") ? 500 : 403);
    expect(await fire("deploy?dc=replicating", deployer.SecretID)).toBe(200);
    const events = await eventually(
      "the event is listed",
      () => replicating("/v1/event/list"),
      ({ body }) => body.includes("deploy"),
    );
    expect(events.json()).toMatchObject([{ Name: "deploy" }]);
  });

  test("rollcall status sees the other datacenters and their replication", async () => {
    const address = `-http-addr=${serverOf("dc1").address}:8500`;
    const status = (...flags: string[]) =>
      run([PROGRAMS.rollcall, "status", address, `-token=${MANAGEMENT}`, ...flags]);
    const { stdout } = await eventually(
      "the ACLs of both datacenters count as copied",
      () => status(),
      (result) => /^Replication/m.test(result.stdout) && !result.stdout.includes("ACLs from"),
    );
    expect(stdout).toContain("Datacenters   ok        3 of 3 available\n");
    // Consul reports only the replication of ACLs, and its agents pass on no other report.
    expect(stdout).toMatch(
      primary === secondary
        ? /^Replication {3}ok {8}(?!Only)/m
        : "Replication   ok        Only ACLs are checked in asking, replicating\n",
    );
    expect(stdout).not.toContain("Peers");
    const remote = await status("-datacenter=asking");
    expect(remote.stdout).toMatch(
      new RegExp(`^server +${serverOf("asking").address} +leader`, "m"),
    );
  });

  test("/v1/acl/replication reports what is replicated", async () => {
    for (const [send, ReplicationType] of [
      [replicating, "tokens"],
      [asking, "policies"],
    ] as const) {
      const status = (await send("/v1/acl/replication")).json();
      expect(status).toMatchObject({
        Enabled: true,
        Running: true,
        SourceDatacenter: "dc1",
        ReplicationType,
        ReplicatedIndex: expect.any(Number),
      });
    }
    expect((await dc1("/v1/acl/replication")).json()).toMatchObject({ Enabled: false });
  });

  test("without the primary datacenter, no unknown token is accepted", async () => {
    const { SecretID } = await createToken(dc1, "outage");
    for (const send of [replicating, asking]) {
      await eventually(
        "the token works",
        () => write(send, SecretID),
        (status) => status === 200,
      );
    }
    await serverOf("dc1").kill("SIGKILL");
    const madeUp = "99999999-2222-4333-8444-555555555555";
    for (const send of [replicating, asking]) expect(await write(send, madeUp)).toBe(403);
    // The last requests come after the cached token has expired.
    for (let waitedMs = 0; waitedMs < 2 * TOKEN_TTL_MS; waitedMs += TOKEN_TTL_MS / 4) {
      await sleep(TOKEN_TTL_MS / 4);
      for (const send of [replicating, asking]) expect(await write(send, SecretID)).toBe(200);
    }
  });
}
