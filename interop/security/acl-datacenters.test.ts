/**
 * Access control in two datacenters: a primary one of Consul with secondary ones of Rollcall, and the reverse. One secondary
 * replicates tokens, the other asks the primary.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { CONSUL_VERSIONS } from "../harness/consul-versions.ts";
import { ServerFleet, waitForLeader, type ServerSpec } from "../harness/server-fleet.ts";
import { eventually, http, type HttpResponse } from "../harness/testkit.ts";

const MANAGEMENT = "11111111-2222-4333-8444-555555555555";
const TOKEN_TTL_MS = 3000;

type Send = (path: string, options?: SendOptions) => Promise<HttpResponse>;
interface SendOptions {
  readonly method?: string;
  readonly token?: string;
  readonly body?: unknown;
}
const sender =
  (address: string): Send =>
  (path, { method = "GET", token = MANAGEMENT, body } = {}) =>
    http(address, path, {
      method,
      headers: token === "" ? {} : { "X-Consul-Token": token },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });

describe.each([
  ...CONSUL_VERSIONS.flatMap(({ programs: { consul, rollcall } }) => [
    { primary: consul, secondary: rollcall, network: 71 },
    { primary: rollcall, secondary: consul, network: 72 },
  ]),
  // Open gates do not exclude datacenters of Consul 1.8.
  { primary: "rollcall-1.16", secondary: "consul", network: 72 },
] as const)("$primary in the primary datacenter, $secondary in the others", (row) => {
  const { primary, secondary, network } = row;
  const addresses = {
    dc1: `127.0.${network}.1`,
    replicating: `127.0.${network}.2`,
    asking: `127.0.${network}.3`,
  };
  const [dc1, replicating, asking] = [
    sender(addresses.dc1),
    sender(addresses.replicating),
    sender(addresses.asking),
  ];
  const fleet = new ServerFleet(["-bootstrap-expect=1", '-hcl=primary_datacenter = "dc1"']);
  afterAll(() => fleet[Symbol.asyncDispose]());

  beforeAll(async () => {
    const start = (
      name: keyof typeof addresses,
      implementation: ServerSpec["implementation"],
      acl: string,
    ) =>
      fleet.start({ name: `s-${name}`, address: addresses[name], implementation }, [
        `-datacenter=${name}`,
        `-hcl=acl { enabled = true default_policy = "deny" token_ttl = "${TOKEN_TTL_MS}ms" ${acl} }`,
        "-retry-interval-wan=1s",
        ...(name === "dc1" ? [] : [`-retry-join-wan=${addresses.dc1}`]),
      ]);
    start("dc1", primary, `tokens { master = "${MANAGEMENT}" }`);
    const tokens = `tokens { replication = "${MANAGEMENT}" }`;
    start("replicating", secondary, `enable_token_replication = true ${tokens}`);
    start("asking", secondary, tokens);
    await waitForLeader([addresses.dc1]);
    await waitForLeader([addresses.replicating]);
    await waitForLeader([addresses.asking]);
    for (const send of [replicating, asking]) {
      await eventually(
        "the secondary datacenter has the policies and accepts the management token",
        async () => [await send("/v1/acl/policies"), await send("/v1/kv/a?keys")] as const,
        ([policies, keys]) => policies.body.includes("global-management") && keys.status === 404,
        60_000,
      );
    }
  }, 120_000);

  const createToken = async (
    send: Send,
    name: string,
    extra: object = {},
    Rules = 'key_prefix "" { policy = "write" }',
  ) => {
    const Policy = { Name: name, Rules };
    expect(await send("/v1/acl/policy", { method: "PUT", body: Policy })).toMatchObject({
      status: 200,
    });
    const body = { Policies: [{ Name: name }], ...extra };
    const created = await eventually(
      "the token can be created",
      () => send("/v1/acl/token", { method: "PUT", body }),
      ({ status }) => status === 200,
    );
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
    const deletedAt = performance.now();
    for (const send of [replicating, asking]) {
      await eventually(
        "the token is refused",
        () => write(send, SecretID),
        (status) => status === 403,
      );
    }
    expect(performance.now() - deletedAt).toBeLessThan(TOKEN_TTL_MS + 2000);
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
    // Consul 1.8.7 accepts the primary's local tokens if it has to ask for them.
    const expected = secondary === "consul" ? 200 : 403;
    expect(await write(asking, ofPrimary.SecretID)).toBe(expected);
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
    // The primary datacenter does not know the token. Consul returns 500 for events with such a token.
    expect(await fire("deploy", deployer.SecretID)).toBe(primary.startsWith("consul") ? 500 : 403);
    expect(await fire("deploy?dc=replicating", deployer.SecretID)).toBe(200);
    const events = await eventually(
      "the event is listed",
      () => replicating("/v1/event/list"),
      ({ body }) => body.includes("deploy"),
    );
    expect(events.json()).toMatchObject([{ Name: "deploy" }]);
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
    await fleet.kill("s-dc1", "SIGKILL");
    if (secondary !== "consul") {
      const madeUp = "99999999-2222-4333-8444-555555555555";
      for (const send of [replicating, asking]) expect(await write(send, madeUp)).toBe(403);
    }
    const cacheEnd = performance.now() + TOKEN_TTL_MS + 1000;
    while (performance.now() < cacheEnd) {
      for (const send of [replicating, asking]) expect(await write(send, SecretID)).toBe(200);
    }
  });
});
