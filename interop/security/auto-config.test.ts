/**
 * Client agents that get their configuration from the servers (`auto_config`): each program is the client, the server that it
 * asks, and the leader to which that server forwards the request.
 */
import { generateKeyPairSync, sign } from "node:crypto";
import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Certificates } from "../harness/certificates.ts";
import { CONSUL_VERSIONS } from "../harness/consul-versions.ts";
import { ServerFleet, type Implementation, type ServerSpec } from "../harness/server-fleet.ts";
import { eventually, http } from "../harness/testkit.ts";

const MANAGEMENT = { headers: { "X-Consul-Token": "11111111-2222-4333-8444-555555555555" } };
const GOSSIP_KEY = Buffer.alloc(32, 7).toString("base64");
/** By the program of the leader. The other server runs the other program. */
const CLUSTERS = {
  consul: { leader: "127.0.42.1", follower: "127.0.42.2" },
  rollcall: { leader: "127.0.42.3", follower: "127.0.42.4" },
} as const;
/** By the program of the leader, then that of the client. */
const CLIENTS = {
  "consul consul": "127.0.42.5",
  "consul rollcall": "127.0.42.6",
  "rollcall consul": "127.0.42.7",
  "rollcall rollcall": "127.0.42.8",
} as const;
type Pair = keyof typeof CLIENTS;

const issuer = generateKeyPairSync("ec", { namedCurve: "P-256" });
const publicKey = issuer.publicKey.export({ type: "spki", format: "pem" }).toString();

function introToken(node: string): string {
  const encode = (value: unknown): string =>
    Buffer.from(JSON.stringify(value)).toString("base64url");
  const iat = Math.floor(Date.now() / 1000);
  const claims = { iss: "interop", aud: "consul", iat, exp: iat + 600, node };
  const signed = `${encode({ alg: "ES256", typ: "JWT" })}.${encode(claims)}`;
  const key = { key: issuer.privateKey, dsaEncoding: "ieee-p1363" } as const;
  return `${signed}.${sign("sha256", Buffer.from(signed), key).toString("base64url")}`;
}

const programsOf = (pair: Pair) => pair.split(" ") as [Implementation, Implementation];
const nodeOf = (pair: Pair): string => pair.replace(" ", "-");

describe.each(CONSUL_VERSIONS)("with Consul $version", ({ programs }) => {
  const certificates = new Certificates();
  const fleet = new ServerFleet([]);
  afterAll(async () => {
    await fleet[Symbol.asyncDispose]();
    certificates[Symbol.dispose]();
  });

  const specOf = (pair: Pair, kind = programsOf(pair)[1]) => ({
    name: nodeOf(pair),
    address: CLIENTS[pair],
    implementation: programs[kind],
  });

  function startClient(spec: ServerSpec, pair: Pair, token: string): void {
    const hcl = `${certificates.ca} verify_outgoing = true ports { https = 8501 }
    auto_config {
      enabled = true
      intro_token = "${token}"
      server_addresses = ["${CLUSTERS[programsOf(pair)[0]].follower}"]
      ip_sans = ["${CLIENTS[pair]}"]
    }`;
    fleet.startClient(spec, [`-hcl=${hcl}`]);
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
      tokens { master = "${MANAGEMENT.headers["X-Consul-Token"]}" agent = "${MANAGEMENT.headers["X-Consul-Token"]}" }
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
    for (const implementation of ["consul", "rollcall"] as const) {
      const { leader, follower } = CLUSTERS[implementation];
      const other = implementation === "consul" ? "rollcall" : "consul";
      const flags = [`-hcl=${hcl}`];
      fleet.start(
        { name: `l-${implementation}`, address: leader, implementation: programs[implementation] },
        [...flags, "-bootstrap"],
      );
      fleet.start({ name: `f-${other}`, address: follower, implementation: programs[other] }, [
        ...flags,
        `-retry-join=${leader}`,
      ]);
    }
    for (const pair of Object.keys(CLIENTS) as Pair[]) {
      startClient(specOf(pair), pair, introToken(nodeOf(pair)));
    }
  }, 60_000);

  /** Waits until the client accepts tokens: its own calls then have a certificate that the servers accept. */
  async function describeClient(pair: Pair): Promise<object> {
    const { body } = await eventually(
      `${pair} accepts a token`,
      () => http(CLIENTS[pair], "/v1/agent/self", MANAGEMENT),
      ({ status }) => status === 200,
      60_000,
    );
    return JSON.parse(body) as object;
  }

  test.each(Object.keys(CLIENTS) as Pair[])(
    "%s: the leader of the first program configures a client of the second",
    { timeout: 90_000 },
    async (pair) => {
      const { leader } = CLUSTERS[programsOf(pair)[0]];
      await eventually(
        `${pair} is registered`,
        () => http(leader, `/v1/catalog/node/${nodeOf(pair)}`, MANAGEMENT),
        ({ body }) => body.includes(CLIENTS[pair]),
        60_000,
      );
      const described = await describeClient(pair);
      expect(described).toMatchObject({
        DebugConfig: { ACLsEnabled: true },
        Stats: { serf_lan: { encrypted: "true" } },
      });
      // The versions have these fields at different places.
      expect(JSON.stringify(described)).toContain('"ACLDefaultPolicy":"deny"');
      expect(JSON.stringify(described)).toContain('"VerifyServerHostname":true');
    },
  );

  test.each([
    ["consul", "rollcall"],
    ["rollcall", "consul"],
  ] as const)(
    "the configuration that %s has stored is valid for %s, without a valid JWT",
    { timeout: 90_000 },
    async (before, after) => {
      const pair: Pair = `rollcall ${before}`;
      const [from, to] = [specOf(pair, before), specOf(pair, after)];
      await fleet.kill(nodeOf(pair), "SIGTERM");
      const fileOf = (spec: ServerSpec): string =>
        join(fleet.dataDirectory(spec), "auto-config.json");
      mkdirSync(fleet.dataDirectory(to), { recursive: true });
      copyFileSync(fileOf(from), fileOf(to));
      startClient(to, pair, "none");
      expect(await describeClient(pair)).toMatchObject({ DebugConfig: { ACLsEnabled: true } });
    },
  );

  test("both programs refuse the token of another node with the same text", async () => {
    const refusal = "Permission denied: Failed JWT claim assertion";
    const address = "127.0.42.9";
    for (const { leader } of Object.values(CLUSTERS)) {
      const hcl = `${certificates.ca} verify_outgoing = true auto_config {
      enabled = true intro_token = "${introToken("web")}" server_addresses = ["${leader}"]
    }`;
      const spec = { name: "other", address, implementation: programs.rollcall };
      const program = fleet.startClient(spec, [`-hcl=${hcl}`]);
      await eventually(
        "the refusal",
        async () => program.output,
        (log) => log.includes(refusal),
      );
      await fleet.kill("other", "SIGKILL");
    }
  });
});
