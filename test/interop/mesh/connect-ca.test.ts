/**
 * The certificate authority of the service mesh, in a cluster in which one server may run Consul:
 * with either leader, all have the same roots, and issue certificates that OpenSSL verifies.
 * Another datacenter of either program trusts them too.
 *
 * @module-tag openssl
 * @module-tag extended
 */
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  Cluster,
  createDirectory,
  eventually,
  fetchRaftServers,
  http,
  run,
  startCluster,
  tagsOf,
  type AgentProcess,
} from "../harness/index.ts";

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
  );
  return roots as Roots;
}

/**
 * Gets the certificate of a service from an agent, and verifies it with OpenSSL against a single
 * root.
 */
async function verifyLeaf(address: string, service: string, root: string): Promise<Leaf> {
  // Consul serves its roots before a new leader can sign.
  const response = await eventually(
    `the leader of ${address} has loaded its CA`,
    () => http(address, `/v1/agent/connect/ca/leaf/${service}`),
    ({ body }) => !/CA (root|provider) is nil/.test(body),
  );
  expect(response, response.body).toMatchObject({ status: 200 });
  const leaf = response.json() as Leaf;
  const directory = createDirectory();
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

async function makeLeader(cluster: Cluster, name: string): Promise<AgentProcess> {
  const transfer = async (): Promise<AgentProcess> => {
    const leader = await cluster.waitForLeader();
    if (leader.name === name) return leader;
    const id = (await fetchRaftServers(leader)).find(({ Node }) => Node === name)?.ID;
    await leader.request(`/v1/operator/raft/transfer-leader?id=${id}`, { method: "POST" });
    return cluster.waitForLeader();
  };
  return eventually(`${name} leads`, transfer, (leader) => leader.name === name);
}

const uriOf = ({ TrustDomain }: Roots, datacenter: string, service: string): string =>
  `spiffe://${TrustDomain}/ns/default/dc/${datacenter}/svc/${service}`;

const FLAGS = ['-hcl=primary_datacenter = "dc1" connect { enabled = true }'];

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  test(
    `leaders and datacenters of Rollcall and ${implementation} use the same authority, and rotate its root`,
    { tags: tagsOf(implementation) },
    async () => {
      await using cluster = await startCluster({
        servers: [{ implementation, name: "other" }, { name: "rollcall" }, "rollcall"],
        flags: [...FLAGS, "-hcl=performance { raft_multiplier = 3 }"],
      });
      const servers = cluster.servers.map(({ address }) => address);
      const other = cluster.agent("other").address;
      await makeLeader(cluster, "rollcall");
      const created = await waitForRoots(servers);
      for (const address of servers) {
        const { ServiceURI } = await verifyLeaf(address, "web", activeRoot(created));
        expect(ServiceURI).toBe(uriOf(created, "dc1", "web"));
      }

      await makeLeader(cluster, "other");
      const secondary = { flags: FLAGS, joinWan: cluster };
      await using dc2 = new Cluster({ ...secondary, dc: "dc2", servers: [implementation] });
      await using dc3 = new Cluster({ ...secondary, dc: "dc3" });
      const all = [cluster, dc2, dc3].flatMap(({ agents }) => agents.map(({ address }) => address));
      expect(await waitForRoots(all)).toMatchObject({ ActiveRootID: created.ActiveRootID });
      for (const address of all) await verifyLeaf(address, "db", activeRoot(created));

      const leader = await makeLeader(cluster, "rollcall");
      await configure(leader.address, { Config: { PrivateKeyBits: 384 } });
      const rotated = await waitForRoots(all, created.ActiveRootID);
      expect(rotated.TrustDomain).toBe(created.TrustDomain);
      for (const address of all) {
        // A service that knows only one of the roots accepts the certificate.
        await verifyLeaf(address, "api", activeRoot(rotated));
        await verifyLeaf(address, "api", activeRoot(created));
      }

      await makeLeader(cluster, "other");
      expect(await waitForRoots(all)).toMatchObject({ ActiveRootID: rotated.ActiveRootID });
      await verifyLeaf(other, "other", activeRoot(created));

      // The operator's own key creates another root, which a change of other settings keeps.
      const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
      const PrivateKey = privateKey.export({ type: "sec1", format: "pem" });
      const Config = { PrivateKey, IntermediateCertTTL: "8760h" };
      for (const settings of [Config, { ...Config, LeafCertTTL: "48h" }]) {
        const { ModifyIndex } = (await http(other, CONFIGURATION)).json() as {
          ModifyIndex: number;
        };
        await configure(other, { Config: settings, ModifyIndex });
      }
      const ofOther = await waitForRoots(all, rotated.ActiveRootID);
      const next = await makeLeader(cluster, "rollcall");
      expect((await next.request(CONFIGURATION)).json()).toMatchObject({
        Config: { LeafCertTTL: "48h" },
      });
      for (const address of all) await verifyLeaf(address, "last", activeRoot(ofOther));
      expect(await waitForRoots(all)).toMatchObject({ ActiveRootID: ofOther.ActiveRootID });
    },
  );
}
