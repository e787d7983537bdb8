/**
 * Client agents that get their configuration from the servers (`auto_config`): each program is the
 * client, the server that it asks, and the leader to which that server forwards the request.
 *
 * @module-tag extended
 */
import { generateKeyPairSync, sign } from "node:crypto";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import {
  AgentProcess,
  Certificates,
  Cluster,
  createDirectory,
  eventually,
  nextAddress,
  tagsOf,
  type Implementation,
} from "../harness/index.ts";
import { MANAGEMENT, sendWithToken, waitForAcls } from "./send-with-token.ts";

const GOSSIP_KEY = Buffer.alloc(32, 7).toString("base64");

/** The program of the leader, then that of the client. */
type Pair = `${Implementation} ${Implementation}`;

const issuer = generateKeyPairSync("ec", { namedCurve: "P-256" });
const publicKey = issuer.publicKey.export({ type: "spki", format: "pem" }).toString();

function introToken(node: string): string {
  const encode = (value: unknown): string =>
    Buffer.from(JSON.stringify(value)).toString("base64url");
  const iat = Math.floor(Date.now() / 1000);
  const claims = { iss: "interop", aud: "consul", iat, exp: iat + 3600, node };
  const signed = `${encode({ alg: "ES256", typ: "JWT" })}.${encode(claims)}`;
  const key = { key: issuer.privateKey, dsaEncoding: "ieee-p1363" } as const;
  return `${signed}.${sign("sha256", Buffer.from(signed), key).toString("base64url")}`;
}

const programsOf = (pair: Pair) => pair.split(" ") as [Implementation, Implementation];
const nodeOf = (pair: Pair): string => pair.replaceAll(/[ .]/g, "-");

for (const other of ["rollcall", "consul-1.16"] as const) {
  describe(`rollcall with ${other}`, { tags: tagsOf(other) }, () => defineTests(other));
}

function defineTests(other: Implementation): void {
  const programs = [...new Set([other, "rollcall"] as const)];
  const pairs = programs.flatMap((leader) => programs.map((one): Pair => `${leader} ${one}`));
  const otherOf = (program: Implementation) => (program === other ? "rollcall" : other);
  const certificates = new Certificates();
  /** By the program of the leader, s1. The other server runs the other program. */
  let clusters: Readonly<Record<Implementation, Cluster>>;
  let clients: Readonly<Record<Pair, AgentProcess>>;

  const clientFlags = (server: AgentProcess, address: string, token: string): string[] => [
    `-hcl=${certificates.ca} verify_outgoing = true ports { https = 8501 }
    auto_config {
      enabled = true
      intro_token = "${token}"
      server_addresses = ["${server.address}"]
      ip_sans = ["${address}"]
    }`,
  ];

  function startClient(pair: Pair): AgentProcess {
    const [leader, client] = programsOf(pair);
    const [name, address] = [nodeOf(pair), nextAddress()];
    const flags = clientFlags(clusters[leader].agent("s2"), address, introToken(name));
    return new AgentProcess("client", { name, address, implementation: client, flags });
  }

  beforeAll(async () => {
    await certificates.createCa();
    await certificates.create("server");
    const hcl = `${certificates.ca} ${certificates.files("server")}
    verify_incoming = true verify_outgoing = true verify_server_hostname = true
    encrypt = "${GOSSIP_KEY}" connect { enabled = true }
    acl {
      enabled = true
      default_policy = "deny"
      tokens { master = "${MANAGEMENT}" agent = "${MANAGEMENT}" }
    }
    auto_config { authorization { enabled = true static {
      jwt_validation_pub_keys = [<<PEM
${publicKey}PEM
      ]
      bound_issuer = "interop"
      bound_audiences = ["consul"]
      claim_mappings { node = "node_name" }
      claim_assertions = ["value.node_name == \\"$\{node}\\""]
    } } }`;
    // The first server stays the leader on a busy machine.
    const flags = [`-hcl=${hcl}`, "-hcl=performance { raft_multiplier = 5 }"];
    const start = (leader: Implementation) =>
      new Cluster({ servers: [leader, otherOf(leader)], flags, bootstrap: "first" });
    clusters = Object.fromEntries(programs.map((one) => [one, start(one)])) as typeof clusters;
    // Clients wait longer after each failed attempt.
    const servers = Object.values(clusters).flatMap(({ agents }) => agents);
    await waitForAcls(...servers);
    clients = Object.fromEntries(pairs.map((pair) => [pair, startClient(pair)])) as typeof clients;
    return () =>
      Promise.all([...servers, ...Object.values(clients)].map((agent) => agent.kill("SIGKILL")));
  });

  /**
   * Waits until the client accepts tokens: its own calls then have a certificate that the servers
   * accept.
   */
  async function describeClient(pair: Pair): Promise<object> {
    const { body } = await eventually(
      `${pair} accepts a token`,
      () => sendWithToken(clients[pair], "/v1/agent/self", MANAGEMENT),
      ({ status }) => status === 200,
    );
    return JSON.parse(body) as object;
  }

  test.each(pairs)(
    "%s: the leader of the first program configures a client of the second",
    async (pair) => {
      const leader = clusters[programsOf(pair)[0]].agent("s1");
      await eventually(
        `${pair} is registered`,
        () => sendWithToken(leader, `/v1/catalog/node/${nodeOf(pair)}`, MANAGEMENT),
        ({ body }) => body.includes(clients[pair].address),
      );
      const described = await describeClient(pair);
      expect(described).toMatchObject({
        DebugConfig: { ACLsEnabled: true },
        Stats: { serf_lan: { encrypted: "true" } },
      });
      // The programs have these fields at different places.
      expect(JSON.stringify(described)).toContain('"ACLDefaultPolicy":"deny"');
      expect(JSON.stringify(described)).toContain('"VerifyServerHostname":true');
    },
  );

  test.each(programs.map((one) => [one, otherOf(one)] as const))(
    "the configuration that %s has stored is valid for %s, without a valid JWT",
    async (before, after) => {
      const pair: Pair = `rollcall ${before}`;
      const client = clients[pair];
      await client.kill("SIGTERM");
      const dataDirectory = createDirectory();
      const file = "auto-config.json";
      copyFileSync(join(client.dataDirectory, file), join(dataDirectory, file));
      const flags = clientFlags(clusters.rollcall.agent("s2"), client.address, "none");
      client.start({ implementation: after, dataDirectory, flags });
      expect(await describeClient(pair)).toMatchObject({ DebugConfig: { ACLsEnabled: true } });
    },
  );

  test("all leaders refuse the token of another node with the same text", async () => {
    const refusal = "Permission denied: Failed JWT claim assertion";
    for (const cluster of Object.values(clusters)) {
      const address = nextAddress();
      const flags = clientFlags(cluster.agent("s1"), address, introToken("web"));
      await using client = new AgentProcess("client", { name: "other", address, flags });
      await eventually(
        "the refusal",
        async () => client.output,
        (log) => log.includes(refusal),
      );
    }
  });
}
