/**
 * A datacenter of Consul 1.16 and one of Rollcall, each as the primary one, with TLS only and ACLs
 * that deny. The secondary one has a server of each program, and a client of each that gets its
 * certificate through `auto_encrypt`.
 *
 * @module-tag consul-1_16
 */
import { generateKeyPairSync, sign, type X509Certificate } from "node:crypto";
import { connect } from "node:tls";
import { beforeAll, describe, expect, test } from "vitest";
import { Certificates, Cluster, eventually, type AgentProcess } from "../harness/index.ts";
import { MANAGEMENT, sendWithToken, waitForAcls } from "./send-with-token.ts";
import { waitForCa } from "./wait-for-ca.ts";

/**
 * Returns the JSON of a response.
 *
 * @throws {Error} unless its status is 200
 */
async function send<T>(
  agent: AgentProcess,
  request: string,
  body?: unknown,
  token = MANAGEMENT,
): Promise<T> {
  const [method = "", path = ""] = request.split(" ");
  const response = await sendWithToken(agent, `/v1/${path}`, token, { method, body });
  if (response.status !== 200) throw new Error(`${request} at ${agent.name}: ${response.body}`);
  return JSON.parse(response.body || "null") as T;
}

/**
 * Returns the certificate of a port.
 *
 * @param ca the only trusted authority
 */
const certificateOf = (
  { address: host }: AgentProcess,
  port: number,
  servername: string,
  ca: string,
): Promise<X509Certificate | undefined> =>
  new Promise((resolve, reject) => {
    const stream = connect(
      { host, port, servername, ca, ALPNProtocols: ["h2", "http/1.1"] },
      () => {
        resolve(stream.getPeerX509Certificate());
        stream.destroy();
      },
    );
    stream.on("error", reject);
  });

interface Roots {
  readonly TrustDomain: string;
  readonly Roots: readonly { readonly Active: boolean; readonly RootCert: string }[];
}
const activeRootAt = async (agent: AgentProcess): Promise<string> =>
  (await send<Roots>(agent, "GET connect/ca/roots")).Roots.find(({ Active }) => Active)?.RootCert ??
  "";

describe.each([
  ["consul-1.16", "rollcall"],
  ["rollcall", "consul-1.16"],
] as const)("%s in the primary datacenter, %s leads the other", (own, other) => {
  const certificates = new Certificates();
  let dc2: Cluster;
  let primary: AgentProcess;
  let first: AgentProcess;
  let second: AgentProcess;

  const serverFlags = (datacenter: string): string[] => [
    `-hcl=primary_datacenter = "dc1" auto_encrypt { allow_tls = true }
      performance { raft_multiplier = 5 } autopilot { server_stabilization_time = "1s" }
      tls {
        defaults { ${certificates.ca} ${certificates.files("server", datacenter)} verify_outgoing = true }
        internal_rpc { verify_incoming = true verify_server_hostname = true }
      }
      acl {
        enabled = true default_policy = "deny" enable_token_replication = true
        tokens { initial_management = "${MANAGEMENT}" agent = "${MANAGEMENT}" replication = "${MANAGEMENT}" }
      }`,
  ];
  const clientFlags = (token: string): string[] => [
    `-hcl=primary_datacenter = "dc1" auto_encrypt { tls = true } ports { https = 8501 }
      tls { defaults { ${certificates.ca} verify_outgoing = true } }
      acl { enabled = true default_policy = "deny" tokens { agent = "${token}" } }`,
  ];

  beforeAll(async () => {
    await certificates.createCa();
    for (const datacenter of ["dc1", "dc2"]) await certificates.create("server", datacenter);
    const dc1 = new Cluster({ servers: [own], serverFlags: serverFlags("dc1") });
    primary = dc1.agent("s1");
    await waitForAcls(primary);
    await send(primary, "PUT acl/policy", {
      Name: "team/kv",
      Rules: 'key_prefix "team/" { policy = "write" }',
    });
    await send(primary, "PUT acl/role", { Name: "team", Policies: [{ Name: "team/kv" }] });
    dc2 = new Cluster({
      dc: "dc2",
      servers: [other],
      serverFlags: serverFlags("dc2"),
      joinWan: dc1,
      token: MANAGEMENT,
    });
    first = dc2.agent("dc2-s1");
    await waitForCa(first);
    for (const [name, implementation] of [
      ["c1", "consul-1.16"],
      ["c2", "rollcall"],
    ] as const) {
      const NodeIdentities = [{ NodeName: name, Datacenter: "dc2" }];
      const { SecretID } = await send<{ SecretID: string }>(primary, "PUT acl/token", {
        NodeIdentities,
      });
      dc2.addClient({ name, implementation, flags: clientFlags(SecretID) });
    }
    await dc2.waitForLeader();
    second = dc2.addServer(own);
    await dc2.waitForVoters();
    await eventually(
      "the second server reaches dc1",
      () => send(second, "GET catalog/nodes?dc=dc1"),
      Boolean,
    );
    return () => Promise.all([dc1, dc2].map((cluster) => cluster[Symbol.asyncDispose]()));
  });

  /**
   * Waits until both clients have a certificate of the active root, and write to the other
   * datacenter with it.
   */
  async function expectWorkingClients(): Promise<void> {
    const root = await activeRootAt(primary);
    for (const client of dc2.clients) {
      const { name } = client;
      await eventually(
        `${name} has a certificate of the active root`,
        () => certificateOf(client, 8501, "localhost", root),
        (certificate) => certificate?.subjectAltName?.endsWith(`/dc/dc2/id/${name}`) === true,
      );
      expect(await send(client, `PUT kv/${name}?dc=dc1`, 1)).toBe(true);
    }
  }

  test("clients get certificates of the secondary datacenter's intermediate", expectWorkingClients);

  test("all servers have the same policies, roles and tokens", async () => {
    for (const path of ["acl/policies", "acl/roles", "acl/tokens"]) {
      const listAt = async (agent: AgentProcess): Promise<string> =>
        JSON.stringify(
          (await send<Record<string, unknown>[]>(agent, `GET ${path}?stale`)).map(
            ({ Name, SecretID, Hash }) => [Name, SecretID, Hash],
          ),
        );
      const expected = await listAt(primary);
      for (const server of [first, second]) {
        await eventually(
          `${path} at ${server.name} is ${expected}`,
          () => listAt(server),
          (list) => list === expected,
        );
      }
    }
  });

  test("a login at each client gives a local token with a replicated role, until the logout", async () => {
    const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const Config = { JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })] };
    await send(first, "PUT acl/auth-method", { Name: "jwt", Type: "jwt", Config });
    await send(first, "PUT acl/binding-rule", {
      AuthMethod: "jwt",
      BindType: "role",
      BindName: "team",
    });
    const signed = [
      { alg: "RS256" },
      { exp: Math.floor(Date.now() / 1000) + 600, iat: Math.floor(Date.now() / 1000) },
    ]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    const BearerToken = `${signed}.${sign("sha256", Buffer.from(signed), privateKey).toString("base64url")}`;
    for (const client of dc2.clients) {
      const { AccessorID, SecretID } = await send<{ AccessorID: string; SecretID: string }>(
        client,
        "POST acl/login",
        { AuthMethod: "jwt", BearerToken },
        "",
      );
      const write = (path: string) =>
        sendWithToken(client, `/v1/kv/${path}`, SecretID, { method: "PUT" });
      expect((await write("team/a")).status).toBe(200);
      expect((await write("other")).body).toContain(
        `token with AccessorID '${AccessorID}' lacks permission 'key:write' on "other"`,
      );
      expect((await write("team/a?dc=dc1")).body).toContain("anonymous token lacks permission");
      expect(await send(client, `GET acl/token/${AccessorID}?expanded`)).toMatchObject({
        ExpandedPolicies: [{ Name: "team/kv" }],
        ExpandedRoles: [{ Name: "team" }],
        AgentACLDefaultPolicy: "deny",
      });
      await send(client, "POST acl/logout", undefined, SecretID);
      expect(await write("team/a")).toMatchObject({
        status: 403,
        body: expect.stringContaining("ACL not found"),
      });
    }
  });

  test("Consul's servers get their certificates with the token of the servers, from either leader", async () => {
    const { TrustDomain } = await send<Roots>(primary, "GET connect/ca/roots");
    const root = await activeRootAt(primary);
    await eventually(
      "the gRPC port has a certificate of the mesh",
      () =>
        certificateOf(
          own === "consul-1.16" ? second : first,
          8503,
          `server.dc2.peering.${TrustDomain}`,
          root,
        ),
      (certificate) => certificate?.subjectAltName?.endsWith("/agent/server/dc/dc2") === true,
    );
  });

  test("a templated policy is refused, because Consul 1.16 would drop it", async () => {
    const body = { Local: true, TemplatedPolicies: [{ TemplateName: "builtin/dns" }] };
    const response = await sendWithToken(dc2.agent("c2"), "/v1/acl/token", MANAGEMENT, { body });
    expect(response).toMatchObject({
      status: 500,
      body: expect.stringMatching(/emplated policies/),
    });
  });

  test("after a rotation, the clients renew their certificates", async () => {
    const Config = { PrivateKeyBits: 384 };
    await send(primary, "PUT connect/ca/configuration", {
      Provider: "consul",
      Config,
      ForceWithoutCrossSigning: true,
    });
    await expectWorkingClients();
  });

  test("a leader of the other program keeps the intermediate, and signs for restarted clients", async () => {
    const before = await send(first, "GET connect/ca/roots");
    await send(first, "POST operator/raft/transfer-leader");
    await eventually(
      "the second server leads",
      async () => (await dc2.waitForLeader()).name,
      (name) => name === second.name,
    );
    for (const client of dc2.clients) {
      await client.kill("SIGKILL");
      client.start();
    }
    await dc2.waitForLeader();
    await expectWorkingClients();
    expect(await send(second, "GET connect/ca/roots")).toEqual(before);
  });
});
