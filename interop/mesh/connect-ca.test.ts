/**
 * The certificate authority of the service mesh, in a cluster of Consul and Rollcall servers: whoever leads, all have the same
 * roots, and issue certificates that OpenSSL verifies. Another datacenter of either program trusts them too.
 */
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { CONSUL_VERSIONS } from "../harness/consul-versions.ts";
import {
  fetchRaftServers,
  ServerFleet,
  waitForLeader,
  type Implementation,
} from "../harness/server-fleet.ts";
import { eventually, http, run } from "../harness/testkit.ts";

const CONSUL = "127.0.41.1";
const SERVERS = [CONSUL, "127.0.41.2", "127.0.41.3"];
const SECONDARIES = { consul: "127.0.41.4", rollcall: "127.0.41.5" } as const;

interface Root {
  readonly ID: string;
  readonly Active: boolean;
  readonly RootCert: string;
}
interface Roots {
  readonly ActiveRootID: string;
  readonly TrustDomain: string;
  readonly Roots: readonly Root[];
}
interface Leaf {
  readonly CertPEM: string;
  readonly ServiceURI: string;
}

const directory = mkdtempSync(join(tmpdir(), "rollcall-ca-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const nameOf = (address: string): string => `s${address.slice(-1)}`;

const fetchRoots = async (address: string): Promise<Roots> => {
  const { status, body } = await http(address, "/v1/connect/ca/roots");
  return status === 200
    ? (JSON.parse(body) as Roots)
    : { ActiveRootID: "", TrustDomain: "", Roots: [] };
};
const activeRoot = ({ ActiveRootID, Roots }: Roots): string =>
  Roots.find(({ ID }) => ID === ActiveRootID)?.RootCert ?? "";

async function waitForRoots(addresses: readonly string[], other = ""): Promise<Roots> {
  const [roots] = await eventually(
    "all servers have the same active root",
    () => Promise.all(addresses.map(fetchRoots)),
    (all) =>
      all.every(
        ({ ActiveRootID }) => ActiveRootID !== "" && ActiveRootID === all[0]?.ActiveRootID,
      ) && all[0]?.ActiveRootID !== other,
    30_000,
  );
  return roots as Roots;
}

/** Gets the certificate of a service from an agent, and verifies it with OpenSSL against a single root. */
async function verifyLeaf(address: string, service: string, root: string): Promise<Leaf> {
  // Consul 1.8 serves its roots before a new leader can sign.
  const response = await eventually(
    `the leader of ${address} has loaded its CA`,
    () => http(address, `/v1/agent/connect/ca/leaf/${service}`),
    ({ body }) => !/CA (root|provider) is nil/.test(body),
  );
  expect(response, response.body).toMatchObject({ status: 200 });
  const leaf = response.json() as Leaf;
  const [rootFile, chainFile] = ["root.pem", "chain.pem"].map((name) => join(directory, name));
  writeFileSync(rootFile ?? "", root);
  writeFileSync(chainFile ?? "", leaf.CertPEM);
  const verified = await run([
    "openssl",
    "verify",
    // The intermediates that Consul 1.16 issues have no subject.
    ...(new X509Certificate(leaf.CertPEM).issuer ? ["-x509_strict"] : []),
    "-purpose",
    "sslserver",
    `-CAfile=${rootFile}`,
    `-untrusted=${chainFile}`,
    chainFile ?? "",
  ]);
  expect(verified.stdout + verified.stderr, `${service} from ${address}`).toContain(": OK");
  const names = await run([
    "openssl",
    "x509",
    "-in",
    chainFile ?? "",
    "-noout",
    "-ext",
    "subjectAltName",
  ]);
  expect(names.stdout).toContain(`URI:${leaf.ServiceURI}`);
  return leaf;
}

const CONFIGURATION = "/v1/connect/ca/configuration";

async function configure(address: string, fields: object): Promise<void> {
  const body = JSON.stringify({ Provider: "consul", ...fields });
  const response = await http(address, CONFIGURATION, { method: "PUT", body });
  expect(response, response.body).toMatchObject({ status: 200 });
}

describe.each(CONSUL_VERSIONS)("with Consul $version", ({ programs }) => {
  const fleet = new ServerFleet(["-hcl=connect { enabled = true }"]);
  afterAll(() => fleet[Symbol.asyncDispose]());

  const startServer = (address: string): void => {
    const implementation = programs[address === CONSUL ? "consul" : "rollcall"];
    fleet.start({ name: nameOf(address), address, implementation }, [
      "-bootstrap-expect=3",
      ...SERVERS.map((other) => `-retry-join=${other}`),
    ]);
  };

  /** Consul 1.8.7 cannot transfer its leadership, so it is restarted. */
  async function makeLeader(kind: Implementation): Promise<string> {
    const leader = await waitForLeader(SERVERS);
    if ((leader === CONSUL) === (kind === "consul")) return leader;
    if (leader === CONSUL) {
      await fleet.kill(nameOf(CONSUL), "SIGKILL");
      await waitForLeader(SERVERS.filter((address) => address !== CONSUL));
      startServer(CONSUL);
    } else {
      const id = (await fetchRaftServers(leader)).find(({ Address }) =>
        Address.startsWith(CONSUL),
      )?.ID;
      await http(leader, `/v1/operator/raft/transfer-leader?id=${id}`, { method: "PUT" });
    }
    return makeLeader(kind);
  }

  beforeAll(async () => {
    for (const address of SERVERS) startServer(address);
    await waitForLeader(SERVERS);
  }, 60_000);

  /** Starts a datacenter of a single server, whose services trust those of the first datacenter. */
  function startSecondary(kind: Implementation): void {
    const address = SECONDARIES[kind];
    fleet.start({ name: nameOf(address), address, implementation: programs[kind] }, [
      `-datacenter=${kind}`,
      "-bootstrap-expect=1",
      '-hcl=primary_datacenter = "dc1"',
      "-retry-interval-wan=1s",
      ...SERVERS.map((other) => `-retry-join-wan=${other}`),
    ]);
  }

  const uriOf = ({ TrustDomain }: Roots, datacenter: string, service: string): string =>
    `spiffe://${TrustDomain}/ns/default/dc/${datacenter}/svc/${service}`;

  test("leaders and datacenters of both programs use the same authority, and rotate its root", async () => {
    await makeLeader("rollcall");
    const created = await waitForRoots(SERVERS);
    for (const address of SERVERS) {
      const { ServiceURI } = await verifyLeaf(address, "web", activeRoot(created));
      expect(ServiceURI).toBe(uriOf(created, "dc1", "web"));
    }

    await makeLeader("consul");
    const secondaries = Object.values(SECONDARIES);
    for (const kind of ["consul", "rollcall"] as const) startSecondary(kind);
    const all = [...SERVERS, ...secondaries];
    expect(await waitForRoots(all)).toMatchObject({ ActiveRootID: created.ActiveRootID });
    for (const address of all) await verifyLeaf(address, "db", activeRoot(created));

    const leader = await makeLeader("rollcall");
    await configure(leader, { Config: { PrivateKeyBits: 384 } });
    const rotated = await waitForRoots(all, created.ActiveRootID);
    expect(rotated.TrustDomain).toBe(created.TrustDomain);
    for (const address of all) {
      // A service that knows only one of the roots accepts the certificate.
      await verifyLeaf(address, "api", activeRoot(rotated));
      await verifyLeaf(address, "api", activeRoot(created));
    }

    await makeLeader("consul");
    expect(await waitForRoots(all)).toMatchObject({ ActiveRootID: rotated.ActiveRootID });
    await verifyLeaf(CONSUL, "other", activeRoot(created));

    // Consul 1.8 creates another root only for another key of the operator.
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const PrivateKey = privateKey.export({ type: "sec1", format: "pem" });
    const Config = { PrivateKey, IntermediateCertTTL: "8760h" };
    for (const settings of [Config, { ...Config, LeafCertTTL: "48h" }]) {
      const { ModifyIndex } = (await http(CONSUL, CONFIGURATION)).json() as { ModifyIndex: number };
      await configure(CONSUL, { Config: settings, ModifyIndex });
    }
    const ofConsul = await waitForRoots(all, rotated.ActiveRootID);
    const next = await makeLeader("rollcall");
    expect((await http(next, CONFIGURATION)).json()).toMatchObject({
      Config: { LeafCertTTL: "48h" },
    });
    for (const address of all) await verifyLeaf(address, "last", activeRoot(ofConsul));
    expect(await waitForRoots(all)).toMatchObject({ ActiveRootID: ofConsul.ActiveRootID });
  }, 180_000);
});
