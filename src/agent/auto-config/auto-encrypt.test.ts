// Client agents with `auto_encrypt`, and a server that signs their requests.
import { expect, test } from "vitest";
import { readCertificateRequest } from "../../mesh/csr/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { pem } from "../../tls/testkit.ts";
import { loadConfig } from "../../config/index.ts";
import { writeFile } from "../testkit.ts";
import { createAgentRequest, warnOfInvalidNames } from "./certificate-request.ts";
import { simWorld, type SimWorld, type SimAgent } from "../simulation/world.testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "./index.ts";
import "../../server/ca/index.ts";

const SERVER = "10.0.0.1";
const CLIENT = "10.0.0.2";

const SERVER_HCL = `ca_file = "/tls/ca.pem" cert_file = "/tls/server.pem" key_file = "/tls/server.key"
  verify_incoming = true verify_outgoing = true auto_encrypt { allow_tls = true } bootstrap = true`;
const CLIENT_SPEC = { host: CLIENT, isServer: false, peers: [SERVER] };

async function startAgent(agent: SimAgent): Promise<SimAgent> {
  for (const file of ["ca.pem", "server.pem", "server.key"]) {
    await writeFile(agent.platform, `/tls/${file}`, pem(file));
  }
  return agent.startOrThrow();
}

const startServer = (world: SimWorld) => startAgent(world.add("n1", { hcl: SERVER_HCL }));

test("auto_encrypt.tls: the agent opens no port until a server with auto_encrypt.allow_tls has signed its certificate", async () => {
  await using world = simWorld(1);
  const { clock, network } = world;
  // The certificates in testdata/ are not valid before.
  clock.jumpWall(400 * 86_400_000);
  const starting = startAgent(
    world.add("n2", { ...CLIENT_SPEC, hcl: "auto_encrypt { tls = true }" }),
  );
  const { signal } = new AbortController();
  await clock.run(20_000);
  for (const port of [8500, 8600, 8301]) {
    const connecting = network.connect({ host: CLIENT, port }, { signal });
    await expect(clock.until(connecting)).rejects.toThrow("connection refused");
  }
  await clock.until(startServer(world), 60_000);
  const client = await clock.until(starting, 120_000);
  await clock.run(10_000);
  const { body } = await client.call("GET /v1/catalog/nodes");
  expect(body).toContain('"Node":"n2"');
  const log = client.lines.join("\n");
  expect(log).toContain("auto_config: automatically upgraded to TLS");
  expect(log).not.toContain("-----BEGIN");
});

const PERSIST = 'cache { persist = "1h" }';

test.each([
  ["starts with a valid certificate", PERSIST, "", 0, true],
  ["starts with an expired certificate", PERSIST, "", 96, true],
  ["starts without cache.persist", "", "", 96, true],
  ["waits with a certificate for other names", PERSIST, 'dns_san = ["new.example"]', 0, false],
])("while no server responds, an agent %s", async (_, cache, more, hours, isStarted) => {
  await using world = simWorld(1);
  const { clock } = world;
  clock.jumpWall(400 * 86_400_000);
  const hcl = (names: string) => `${cache} auto_encrypt { tls = true ${names} }`;
  const server = await clock.until(startServer(world), 60_000);
  const first = world.add("n2", { ...CLIENT_SPEC, hcl: hcl("") });
  await clock.until(startAgent(first), 120_000);
  for (const agent of [first, server]) await clock.until(agent.stop());
  clock.jumpWall(hours * 3_600_000);
  const client = world.add("n2", { ...CLIENT_SPEC, hcl: hcl(more), platform: first.platform });
  void client.start();
  await clock.run(5000);
  expect([client.isUp, client.exitMessage]).toEqual([isStarted, undefined]);

  await clock.until(server.startOrThrow());
  await clock.run(60_000);
  expect((await client.call("GET /v1/catalog/nodes")).body).toContain('"Node":"n2"');
});

test("auto_encrypt.dns_san and auto_encrypt.ip_san: names in the certificate request", async () => {
  const hcl = 'auto_encrypt { tls = true dns_san = ["web1.example"] ip_san = ["10.0.0.7", "zz"] }';
  const argv = ["-data-dir=/d", "-bind=10.0.0.2", "-node=Web_1", `-hcl=${hcl}`];
  const { config } = await loadConfig({ platform: simPlatform({ seed: 1 }), argv });
  const {
    publicKey: _,
    pem: _pem,
    ...names
  } = readCertificateRequest(createAgentRequest(config).request);
  expect(names).toEqual({
    commonName: "",
    uris: ["spiffe://unknown/agent/client/dc/dc1/id/Web_1"],
    dnsNames: ["localhost", "web1.example"],
    ipAddresses: ["127.0.0.1", "::1", "10.0.0.7"],
  });
  const warnings: string[] = [];
  warnOfInvalidNames(config, { ...noLogger, warn: (text) => void warnings.push(text) });
  expect(warnings).toEqual(['Cannot parse ip "zz" from AutoEncrypt.IPSAN']);
});
