/**
 * Client agents with `auto_config`, and a server that authorizes them, in virtual time.
 *
 * @module-tag ci
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { DAMAGE_KINDS, simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { pemOf, signJwt } from "../../server/login/testkit.ts";
import { pem } from "../../tls/testkit.ts";
import { readText, startTestAgent, writeFile, type TestAgent } from "../testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "./index.ts";
import "../../server/ca/index.ts";
import "../../server/login/index.ts";

const SERVER = "10.0.0.1";
const CLIENT = "10.0.0.2";
const MANAGEMENT = "11111111-2222-4333-8444-555555555555";
const AS_MANAGER = { headers: { "X-Consul-Token": MANAGEMENT } };
const FILE = "/data/auto-config.json";
const LEAF_LIFE_MS = 72 * 3_600_000;

let world: SimPlatform;
let machines: Readonly<Record<string, SimPlatform>>;
let running: TestAgent[];
beforeEach(async () => {
  world = simPlatform({ seed: 1 });
  // The certificates in testdata/ are not valid before.
  world.clock.jumpWall(400 * 86_400_000);
  running = [];
  const machine = (host: string): SimPlatform => {
    const own = simPlatform({ seed: host, hostname: `n${host.at(-1)}`, beside: world });
    return { ...own, network: world.network.at(host) };
  };
  machines = { [SERVER]: machine(SERVER), [CLIENT]: machine(CLIENT) };
  for (const platform of Object.values(machines)) {
    for (const file of ["ca.pem", "server.pem", "server.key"]) {
      await writeFile(platform, `/tls/${file}`, pem(file));
    }
  }
  const iat = Math.floor(world.clock.wallMs() / 1000);
  const claims = { node: "n2", iat, exp: iat + 1_000_000 };
  await writeFile(clientMachine(), "/jwt", `${signJwt(claims)}\n`);
});
afterEach(async () => {
  for (const agent of running) await stop(agent);
});

const clientMachine = (): SimPlatform => machines[CLIENT] as SimPlatform;

function start(host: string, hcl: string, ...flags: readonly string[]): Promise<TestAgent> {
  const argv = ["-data-dir=/data", `-bind=${host}`, `-client=${host}`, ...flags];
  return startTestAgent(hcl, { platform: machines[host] as SimPlatform, argv });
}

async function startServer(): Promise<TestAgent> {
  const hcl = `
    ca_file = "/tls/ca.pem" cert_file = "/tls/server.pem" key_file = "/tls/server.key"
    verify_incoming = true verify_outgoing = true encrypt = "${Buffer.alloc(16, 1).toString("base64")}"
    acl { enabled = true default_policy = "deny" tokens { master = "${MANAGEMENT}" agent = "${MANAGEMENT}" } }
    auto_config { authorization { enabled = true static {
      jwt_validation_pub_keys = [${JSON.stringify(pemOf("rsa"))}]
      claim_mappings { node = "node" }
      claim_assertions = ["value.node == \\"$\{node}\\""]
    } } }`;
  const server = await world.clock.until(start(SERVER, hcl, "-server", "-bootstrap"), 60_000);
  running.push(server);
  return server;
}

const startClient = (): Promise<TestAgent> =>
  start(
    CLIENT,
    `ca_file = "/tls/ca.pem" verify_outgoing = true
     auto_config { enabled = true intro_token_file = "/jwt" server_addresses = ["${SERVER}"] }`,
  );

async function stop(agent: TestAgent): Promise<void> {
  running = running.filter((one) => one !== agent);
  await world.clock.until(agent[Symbol.asyncDispose]() as Promise<void>);
}

/**
 * Waits until the servers have registered the client, which needs its token and its certificate.
 */
async function expectRegistered(server: TestAgent): Promise<void> {
  await world.clock.run(40_000);
  const request = { path: "/v1/catalog/node/n2", ...AS_MANAGER };
  const { body } = await world.clock.until(server.send(request, SERVER));
  expect(body).toContain(`"Address":"${CLIENT}"`);
}

const storedCertificate = async (): Promise<string> =>
  (JSON.parse(await readText(clientMachine(), FILE)) as { Certificate: { CertPEM: string } })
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
  running.push(restarted);
  expect(restarted.agent.config.tokens.agent).toBe(secret);
  await expectRegistered(await startServer());
});

test("renews its certificate with its token, and after it has expired with the JWT", async () => {
  const server = await startServer();
  const client = await world.clock.until(startClient(), 60_000);
  await expectRegistered(server);
  const { agent } = client.agent.config.tokens;
  const first = await storedCertificate();
  const body = '{"Provider":"consul","Config":{"PrivateKeyType":"ec","PrivateKeyBits":384}}';
  const request = { method: "PUT", path: "/v1/connect/ca/configuration", body, ...AS_MANAGER };
  expect((await world.clock.until(server.send(request, SERVER))).status).toBe(200);
  await world.clock.run(40_000);
  const second = await storedCertificate();
  expect(second).not.toBe(first);
  expect(client.lines.join("\n")).toContain("TLS certificate renewed");
  await stop(client);

  world.clock.jumpWall(LEAF_LIFE_MS);
  const restarted = await world.clock.until(startClient());
  running.push(restarted);
  await expectRegistered(server);
  expect(await storedCertificate()).not.toBe(second);
  // The servers have sent another token too.
  expect(restarted.agent.config.tokens.agent).not.toBe(agent);
});

test("requests its configuration again if the stored one is that of another node", async () => {
  await startServer();
  const client = await world.clock.until(startClient(), 60_000);
  await stop(client);
  const stored = (await readText(clientMachine(), FILE)).trimEnd();
  await writeFile(clientMachine(), FILE, stored.replace('"NodeName": "n2"', '"NodeName": "n3"'));
  const restarted = await world.clock.until(startClient(), 60_000);
  running.push(restarted);
  expect(restarted.lines.join("\n")).toContain("it belongs to another node");
  expect(await readText(clientMachine(), FILE)).toContain('"NodeName": "n2"');
});

test("requests its configuration again after each kind of damage to the stored one", async () => {
  await startServer();
  await stop(await world.clock.until(startClient(), 60_000));
  for (const kind of DAMAGE_KINDS) {
    const offset = (await readText(clientMachine(), FILE)).search(/(?<="Agent": "[a-f]*)\d/);
    clientMachine().disk.damage(FILE, { kind, offset, bit: 0, sizeBytes: 512 });
    const client = await world.clock.until(startClient(), 60_000);
    await stop(client);
    expect(client.lines.join("\n"), kind).not.toContain("read persisted configuration");
    expect(await storedCertificate()).toContain("BEGIN CERTIFICATE");
  }
});

test("does not trust a stored authority that is no longer in its ca_file", async () => {
  await startServer();
  await stop(await world.clock.until(startClient(), 60_000));
  await writeFile(clientMachine(), "/tls/ca.pem", pem("other-ca.pem"));

  const client = await world.clock.until(startClient());
  running.push(client);
  await world.clock.run(40_000);
  expect(client.lines.join("\n")).toContain("certificate signed by unknown authority");
});

test("renews its certificate while its disk hangs", async () => {
  const server = await startServer();
  const client = await world.clock.until(startClient(), 60_000);
  running.push(client);
  await expectRegistered(server);
  using _hang = clientMachine().disk.hang();
  const body = '{"Provider":"consul","Config":{"PrivateKeyType":"ec","PrivateKeyBits":384}}';
  const request = { method: "PUT", path: "/v1/connect/ca/configuration", body, ...AS_MANAGER };
  expect((await world.clock.until(server.send(request, SERVER))).status).toBe(200);
  await world.clock.run(60_000);
  expect(client.lines.join("\n")).toContain("TLS certificate renewed");
});
