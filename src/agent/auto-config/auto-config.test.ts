/**
 * Client agents with `auto_config`, and a server that authorizes them, in virtual time.
 *
 * @module-tag ci
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { DAMAGE_KINDS, type SimPlatform } from "../../platform/sim/index.ts";
import { pemOf, signJwt } from "../../server/login/testkit.ts";
import { pem } from "../../tls/testkit.ts";
import { readText, writeFile } from "../testkit.ts";
import { simWorld, type SimWorld, type SimAgent } from "../simulation/world.testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "./index.ts";
import "../../server/ca/index.ts";
import "../../server/login/index.ts";

const SERVER = "10.0.0.1";
const CLIENT = "10.0.0.2";
const MANAGEMENT = "11111111-2222-4333-8444-555555555555";
const FILE = "/data/auto-config.json";
const JWT_LIFE_MS = 1_000_000_000;
const LEAF_LIFE_MS = 72 * 3_600_000;

let world: SimWorld;
let machines: Readonly<Record<"server" | "client", SimPlatform>>;
beforeEach(async () => {
  world = simWorld(1, { token: MANAGEMENT });
  // The certificates in testdata/ are not valid before.
  world.clock.jumpWall(400 * 86_400_000);
  machines = { server: world.machine(SERVER, "n1"), client: world.machine(CLIENT, "n2") };
  for (const platform of Object.values(machines)) {
    for (const file of ["ca.pem", "server.pem", "server.key"]) {
      await writeFile(platform, `/tls/${file}`, pem(file));
    }
  }
  const iat = Math.floor(world.clock.wallMs() / 1000);
  const claims = { node: "n2", iat, exp: iat + JWT_LIFE_MS / 1000 };
  await writeFile(machines.client, "/jwt", `${signJwt(claims)}\n`);
});
afterEach(() => world[Symbol.asyncDispose]());

async function startServer(): Promise<SimAgent> {
  const hcl = `
    ca_file = "/tls/ca.pem" cert_file = "/tls/server.pem" key_file = "/tls/server.key"
    verify_incoming = true verify_outgoing = true encrypt = "${Buffer.alloc(16, 1).toString("base64")}"
    acl { enabled = true default_policy = "deny" tokens { master = "${MANAGEMENT}" agent = "${MANAGEMENT}" } }
    auto_config { authorization { enabled = true static {
      jwt_validation_pub_keys = [${JSON.stringify(pemOf("rsa"))}]
      claim_mappings { node = "node" }
      claim_assertions = ["value.node == \\"$\{node}\\""]
    } } }`;
  const spec = { hcl, host: SERVER, platform: machines.server, flags: ["-bootstrap"] };
  return world.clock.until(world.add("n1", spec).startOrThrow(), 60_000);
}

function startClient(): Promise<SimAgent> {
  const hcl = `ca_file = "/tls/ca.pem" verify_outgoing = true
    auto_config { enabled = true intro_token_file = "/jwt" server_addresses = ["${SERVER}"] }`;
  const spec = { hcl, host: CLIENT, platform: machines.client, isServer: false };
  return world.add("n2", spec).startOrThrow();
}

const stop = (agent: SimAgent): Promise<void> => world.clock.until(agent.stop());

/**
 * Waits until the servers have registered the client, which needs its token and its certificate.
 */
async function expectRegistered(server: SimAgent): Promise<void> {
  await world.clock.run(40_000);
  const { body } = await server.call("GET /v1/catalog/node/n2");
  expect(body).toContain(`"Address":"${CLIENT}"`);
}

const storedCertificate = async (): Promise<string> =>
  (JSON.parse(await readText(machines.client, FILE)) as { Certificate: { CertPEM: string } })
    .Certificate.CertPEM;

test("waits for a server, joins with the received settings, and starts again while no server responds", async () => {
  const starting = startClient();
  await world.clock.run(20_000);
  const server = await startServer();
  const client = await world.clock.until(starting, 120_000);
  await expectRegistered(server);
  expect(client.agent.isGossipEncrypted).toBe(true);
  expect(client.agent.config.acl).toMatchObject({ enabled: true, defaultPolicy: "deny" });
  const secret = client.agent.config.tokens.agent;
  expect(secret).toMatch(/^[\da-f-]{36}$/);
  expect(client.lines.join("\n")).not.toMatch(new RegExp(`BEGIN|eyJ|${secret}`));
  await stop(client);
  await stop(server);

  const restarted = await world.clock.until(startClient());
  expect(restarted.agent.config.tokens.agent).toBe(secret);
  await expectRegistered(await startServer());
});

test("renews its certificate with its token, also after it and the JWT have expired", async () => {
  const server = await startServer();
  const client = await world.clock.until(startClient(), 60_000);
  await expectRegistered(server);
  const { agent } = client.agent.config.tokens;
  const first = await storedCertificate();
  const body = '{"Provider":"consul","Config":{"PrivateKeyType":"ec","PrivateKeyBits":384}}';
  await server.json("PUT /v1/connect/ca/configuration", body);
  await world.clock.run(40_000);
  const second = await storedCertificate();
  expect(second).not.toBe(first);
  expect(client.lines.join("\n")).toContain("TLS certificate renewed");
  await stop(client);

  world.clock.jumpWall(JWT_LIFE_MS + LEAF_LIFE_MS);
  const restarted = await world.clock.until(startClient());
  await expectRegistered(server);
  expect(await storedCertificate()).not.toBe(second);
  expect(restarted.agent.config.tokens.agent).toBe(agent);
  expect((await restarted.call("GET /v1/catalog/nodes")).status).toBe(200);
});

test.each([
  ["stays out after its JWT has expired", JWT_LIFE_MS + LEAF_LIFE_MS, 500],
  ["joins again with a valid JWT", LEAF_LIFE_MS, 200],
])("with an expired certificate and a deleted token, %s", async (_, pauseMs, status) => {
  const server = await startServer();
  const client = await world.clock.until(startClient(), 60_000);
  const secret = client.agent.config.tokens.agent;
  await stop(client);
  const token = await server.json<{ AccessorID: string }>("GET /v1/acl/token/self", "", secret);
  await server.json(`DELETE /v1/acl/token/${token.AccessorID}`);

  world.clock.jumpWall(pauseMs);
  const restarted = await world.clock.until(startClient());
  await world.clock.run(40_000);
  expect((await restarted.call("GET /v1/catalog/nodes")).status).toBe(status);
});

test("the server issues no certificate for a token that auto_config has not created", async () => {
  const server = await startServer();
  const body = '{"Local":true,"NodeIdentities":[{"NodeName":"n2","Datacenter":"dc1"}]}';
  const { SecretID } = await server.json<{ SecretID: string }>("PUT /v1/acl/token", body);
  const hcl = `auto_encrypt { tls = true } acl { tokens { agent = "${SecretID}" } }`;
  const spec = { hcl, host: CLIENT, platform: machines.client, isServer: false, peers: [SERVER] };
  const client = world.add("n2", spec);
  void client.start();
  await world.clock.run(5000);
  expect(client.isUp).toBe(false);
  expect(client.lines.join("\n")).toContain("AutoEncrypt.AllowTLS must be enabled");
});

test("requests its configuration again if the stored one is that of another node", async () => {
  await startServer();
  const client = await world.clock.until(startClient(), 60_000);
  await stop(client);
  const stored = (await readText(machines.client, FILE)).trimEnd();
  await writeFile(machines.client, FILE, stored.replace('"NodeName": "n2"', '"NodeName": "n3"'));
  const restarted = await world.clock.until(startClient(), 60_000);
  expect(restarted.lines.join("\n")).toContain("it belongs to another node");
  expect(await readText(machines.client, FILE)).toContain('"NodeName": "n2"');
});

test("requests its configuration again after each kind of damage to the stored one", async () => {
  await startServer();
  await stop(await world.clock.until(startClient(), 60_000));
  for (const kind of DAMAGE_KINDS) {
    const offset = (await readText(machines.client, FILE)).search(/(?<="Agent": "[a-f]*)\d/);
    machines.client.disk.damage(FILE, { kind, offset, bit: 0, sizeBytes: 512 });
    const client = await world.clock.until(startClient(), 60_000);
    await stop(client);
    expect(client.lines.join("\n"), kind).not.toContain("read persisted configuration");
    expect(await storedCertificate()).toContain("BEGIN CERTIFICATE");
  }
});

test("does not trust a stored authority that is no longer in its ca_file", async () => {
  await startServer();
  await stop(await world.clock.until(startClient(), 60_000));
  await writeFile(machines.client, "/tls/ca.pem", pem("other-ca.pem"));

  const client = await world.clock.until(startClient());
  await world.clock.run(40_000);
  expect(client.lines.join("\n")).toContain("certificate signed by unknown authority");
});

test("renews its certificate while its disk hangs", async () => {
  const server = await startServer();
  const client = await world.clock.until(startClient(), 60_000);
  await expectRegistered(server);
  using _hang = machines.client.disk.hang();
  const body = '{"Provider":"consul","Config":{"PrivateKeyType":"ec","PrivateKeyBits":384}}';
  await server.json("PUT /v1/connect/ca/configuration", body);
  await world.clock.run(60_000);
  expect(client.lines.join("\n")).toContain("TLS certificate renewed");
});
