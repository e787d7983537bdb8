/**
 * A datacenter of Consul 1.16 and one of Rollcall, each as the primary one, with TLS only and ACLs that deny. The secondary one has a
 * server of each program, and a client of each that gets its certificate through `auto_encrypt`.
 */
import { generateKeyPairSync, sign, type X509Certificate } from "node:crypto";
import { connect } from "node:tls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Certificates } from "../harness/certificates.ts";
import { CONSUL_1_16 } from "../harness/consul-1.16.ts";
import { ServerFleet, waitForLeader } from "../harness/server-fleet.ts";
import { eventually, http } from "../harness/testkit.ts";

const MANAGEMENT = "11111111-2222-4333-8444-555555555555";
const [PRIMARY, FIRST, SECOND] = ["127.0.149.1", "127.0.149.2", "127.0.149.3"];
const CLIENTS = [
  { name: "c1", address: "127.0.149.4", implementation: "consul-1.16" },
  { name: "c2", address: "127.0.149.5", implementation: "rollcall-1.16" },
] as const;
const WAIT_MS = 90_000;

/** Repeats a request until it succeeds, and returns its JSON. */
async function send<T>(
  address: string,
  request: string,
  body?: unknown,
  token = MANAGEMENT,
): Promise<T> {
  const [method = "", path = ""] = request.split(" ");
  const headers = token === "" ? {} : { "X-Consul-Token": token };
  const options = { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) };
  const response = await eventually(
    `${request} at ${address}`,
    () => http(address, `/v1/${path}`, options),
    ({ status }) => status === 200,
    WAIT_MS,
  );
  return JSON.parse(response.body || "null") as T;
}

/** Returns the certificate of a port. @param ca the only trusted authority */
const certificateOf = (
  host: string,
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
const activeRootAt = async (address: string): Promise<string> =>
  (await send<Roots>(address, "GET connect/ca/roots")).Roots.find(({ Active }) => Active)
    ?.RootCert ?? "";

describe.skipIf(CONSUL_1_16 === undefined).each([
  ["consul-1.16", "rollcall-1.16"],
  ["rollcall-1.16", "consul-1.16"],
] as const)(
  "%s in the primary datacenter, %s leads the other",
  { timeout: 3 * WAIT_MS },
  (own, other) => {
    const fleet = new ServerFleet([]);
    const certificates = new Certificates();
    afterAll(async () => {
      await fleet[Symbol.asyncDispose]();
      certificates[Symbol.dispose]();
    });

    const startServer = (
      address: string,
      implementation: typeof own,
      datacenter: string,
      flags: readonly string[],
    ) =>
      fleet.start({ name: `s${address.at(-1)}`, address, implementation }, [
        `-datacenter=${datacenter}`,
        `-hcl=primary_datacenter = "dc1" auto_encrypt { allow_tls = true }
      tls {
        defaults { ${certificates.ca} ${certificates.files("server", datacenter)} verify_outgoing = true }
        internal_rpc { verify_incoming = true verify_server_hostname = true }
      }
      acl {
        enabled = true default_policy = "deny" enable_token_replication = true
        tokens { initial_management = "${MANAGEMENT}" agent = "${MANAGEMENT}" replication = "${MANAGEMENT}" }
      }`,
        ...flags,
      ]);
    const JOIN_WAN = ["-retry-interval-wan=1s", `-retry-join-wan=${PRIMARY}`];
    const agentTokens = new Map<string, string>();
    const startClient = (spec: (typeof CLIENTS)[number]) =>
      fleet.startClient(spec, [
        "-datacenter=dc2",
        `-retry-join=${FIRST}`,
        `-hcl=primary_datacenter = "dc1" auto_encrypt { tls = true } ports { https = 8501 }
      tls { defaults { ${certificates.ca} verify_outgoing = true } }
      acl { enabled = true default_policy = "deny" tokens { agent = "${agentTokens.get(spec.name)}" } }`,
      ]);

    beforeAll(async () => {
      await certificates.createCa();
      for (const datacenter of ["dc1", "dc2"]) await certificates.create("server", datacenter);
      startServer(PRIMARY, own, "dc1", ["-bootstrap"]);
      await send(PRIMARY, "PUT acl/policy", {
        Name: "team/kv",
        Rules: 'key_prefix "team/" { policy = "write" }',
      });
      await send(PRIMARY, "PUT acl/role", { Name: "team", Policies: [{ Name: "team/kv" }] });
      startServer(FIRST, other, "dc2", ["-bootstrap", ...JOIN_WAN]);
      for (const spec of CLIENTS) {
        const NodeIdentities = [{ NodeName: spec.name, Datacenter: "dc2" }];
        const { SecretID } = await send<{ SecretID: string }>(PRIMARY, "PUT acl/token", {
          NodeIdentities,
        });
        agentTokens.set(spec.name, SecretID);
        startClient(spec);
      }
      await waitForLeader([FIRST, ...CLIENTS.map(({ address }) => address)], WAIT_MS);
      startServer(SECOND, own, "dc2", [`-retry-join=${FIRST}`, ...JOIN_WAN]);
    }, 3 * WAIT_MS);

    /** Waits until both clients have a certificate of the active root, and write to the other datacenter with it. */
    async function expectWorkingClients(): Promise<void> {
      const root = await activeRootAt(PRIMARY);
      for (const { name, address } of CLIENTS) {
        await eventually(
          `${name} has a certificate of the active root`,
          () => certificateOf(address, 8501, "localhost", root),
          (certificate) => certificate?.subjectAltName?.endsWith(`/dc/dc2/id/${name}`) === true,
          WAIT_MS,
        );
        expect(await send(address, `PUT kv/${name}?dc=dc1`, 1)).toBe(true);
      }
    }

    test(
      "clients get certificates of the secondary datacenter's intermediate",
      expectWorkingClients,
    );

    test("all servers have the same policies, roles and tokens", async () => {
      for (const path of ["acl/policies", "acl/roles", "acl/tokens"]) {
        const listAt = async (address: string): Promise<string> =>
          JSON.stringify(
            (await send<Record<string, unknown>[]>(address, `GET ${path}?stale`)).map(
              ({ Name, SecretID, Hash }) => [Name, SecretID, Hash],
            ),
          );
        const expected = await listAt(PRIMARY);
        for (const address of [FIRST, SECOND]) {
          await eventually(
            `${path} at ${address} is ${expected}`,
            () => listAt(address),
            (list) => list === expected,
            WAIT_MS,
          );
        }
      }
    });

    test("a login at each client gives a local token with a replicated role, until the logout", async () => {
      const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
      const Config = { JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })] };
      await send(FIRST, "PUT acl/auth-method", { Name: "jwt", Type: "jwt", Config });
      await send(FIRST, "PUT acl/binding-rule", {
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
      for (const { address } of CLIENTS) {
        const { AccessorID, SecretID } = await send<{ AccessorID: string; SecretID: string }>(
          address,
          "POST acl/login",
          { AuthMethod: "jwt", BearerToken },
          "",
        );
        const write = (path: string) =>
          http(address, `/v1/kv/${path}`, {
            method: "PUT",
            headers: { "X-Consul-Token": SecretID },
          });
        expect((await write("team/a")).status).toBe(200);
        expect((await write("other")).body).toContain(
          `token with AccessorID '${AccessorID}' lacks permission 'key:write' on "other"`,
        );
        expect((await write("team/a?dc=dc1")).body).toContain("anonymous token lacks permission");
        expect(await send(address, `GET acl/token/${AccessorID}?expanded`)).toMatchObject({
          ExpandedPolicies: [{ Name: "team/kv" }],
          ExpandedRoles: [{ Name: "team" }],
          AgentACLDefaultPolicy: "deny",
        });
        await send(address, "POST acl/logout", undefined, SecretID);
        expect(await write("team/a")).toMatchObject({
          status: 403,
          body: expect.stringContaining("ACL not found"),
        });
      }
    });

    test("Consul's servers get their certificates with the token of the servers, from either leader", async () => {
      const { TrustDomain } = await send<Roots>(PRIMARY, "GET connect/ca/roots");
      const root = await activeRootAt(PRIMARY);
      await eventually(
        "the gRPC port has a certificate of the mesh",
        () =>
          certificateOf(
            own === "consul-1.16" ? SECOND : FIRST,
            8503,
            `server.dc2.peering.${TrustDomain}`,
            root,
          ),
        (certificate) => certificate?.subjectAltName?.endsWith("/agent/server/dc/dc2") === true,
        WAIT_MS,
      );
    });

    test("a templated policy is refused, because Consul 1.16 would drop it", async () => {
      const body = JSON.stringify({
        Local: true,
        TemplatedPolicies: [{ TemplateName: "builtin/dns" }],
      });
      const response = await http(CLIENTS[1].address, "/v1/acl/token", {
        method: "PUT",
        body,
        headers: { "X-Consul-Token": MANAGEMENT },
      });
      expect(response).toMatchObject({
        status: 500,
        body: expect.stringMatching(/emplated policies/),
      });
    });

    test("after a rotation, the clients renew their certificates", async () => {
      const Config = { PrivateKeyBits: 384 };
      await send(PRIMARY, "PUT connect/ca/configuration", {
        Provider: "consul",
        Config,
        ForceWithoutCrossSigning: true,
      });
      await expectWorkingClients();
    });

    test("a leader of the other program keeps the intermediate, and signs for restarted clients", async () => {
      const before = await send(FIRST, "GET connect/ca/roots");
      await eventually(
        "the second server leads",
        async () => {
          await http(FIRST, "/v1/operator/raft/transfer-leader", {
            method: "POST",
            headers: { "X-Consul-Token": MANAGEMENT },
          });
          return waitForLeader([FIRST, SECOND]);
        },
        (leader) => leader === SECOND,
        WAIT_MS,
      );
      for (const spec of CLIENTS) {
        await fleet.kill(spec.name, "SIGKILL");
        startClient(spec);
      }
      await expectWorkingClients();
      expect(await send(SECOND, "GET connect/ca/roots")).toEqual(before);
    });
  },
);
