/**
 * The certificate authority of the service mesh, in a cluster of Consul and Rollcall servers: with
 * either leader, all have the same roots, and issue certificates that OpenSSL verifies. Another
 * datacenter of either program trusts them too.
 *
 * @module-tag openssl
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
  // Consul 1.8 serves its roots before a new leader can sign.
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

/**
 * Moves the leadership to Consul or to a server of Rollcall. Consul 1.8.7 cannot transfer its
 * leadership, so it is restarted.
 */
function makeLeader(cluster: Cluster, kind: "consul" | "rollcall"): Promise<AgentProcess> {
  const consul = cluster.agent("consul");
  const isWanted = (leader: AgentProcess): boolean => (leader === consul) === (kind === "consul");
  const changeLeader = async (): Promise<AgentProcess> => {
    const leader = await cluster.waitForLeader();
    if (isWanted(leader)) return leader;
    if (leader === consul) {
      await consul.kill("SIGKILL");
      await cluster.waitForLeader();
      consul.start();
    } else {
      const id = (await fetchRaftServers(leader)).find(({ Node }) => Node === consul.name)?.ID;
      await leader.request(`/v1/operator/raft/transfer-leader?id=${id}`, { method: "PUT" });
    }
    return cluster.waitForLeader();
  };
  return eventually(`${kind} leads`, changeLeader, isWanted);
}

const uriOf = ({ TrustDomain }: Roots, datacenter: string, service: string): string =>
  `spiffe://${TrustDomain}/ns/default/dc/${datacenter}/svc/${service}`;

const FLAGS = ['-hcl=primary_datacenter = "dc1" connect { enabled = true }'];

for (const implementation of ["consul-1.8", "consul-1.16"] as const) {
  test(
    `leaders and datacenters of Rollcall and ${implementation} use the same authority, and rotate its root`,
    { tags: tagsOf(implementation) },
    async () => {
      await using cluster = await startCluster({
        servers: [{ implementation, name: "consul" }, "rollcall", "rollcall"],
        flags: [...FLAGS, "-hcl=performance { raft_multiplier = 3 }"],
      });
      const servers = cluster.servers.map(({ address }) => address);
      const consul = cluster.agent("consul").address;
      await makeLeader(cluster, "rollcall");
      const created = await waitForRoots(servers);
      for (const address of servers) {
        const { ServiceURI } = await verifyLeaf(address, "web", activeRoot(created));
        expect(ServiceURI).toBe(uriOf(created, "dc1", "web"));
      }

      await makeLeader(cluster, "consul");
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

      await makeLeader(cluster, "consul");
      expect(await waitForRoots(all)).toMatchObject({ ActiveRootID: rotated.ActiveRootID });
      await verifyLeaf(consul, "other", activeRoot(created));

      // Consul 1.8 creates another root only for another key of the operator.
      const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
      const PrivateKey = privateKey.export({ type: "sec1", format: "pem" });
      const Config = { PrivateKey, IntermediateCertTTL: "8760h" };
      for (const settings of [Config, { ...Config, LeafCertTTL: "48h" }]) {
        const { ModifyIndex } = (await http(consul, CONFIGURATION)).json() as {
          ModifyIndex: number;
        };
        await configure(consul, { Config: settings, ModifyIndex });
      }
      const ofConsul = await waitForRoots(all, rotated.ActiveRootID);
      const next = await makeLeader(cluster, "rollcall");
      expect((await next.request(CONFIGURATION)).json()).toMatchObject({
        Config: { LeafCertTTL: "48h" },
      });
      for (const address of all) await verifyLeaf(address, "last", activeRoot(ofConsul));
      expect(await waitForRoots(all)).toMatchObject({ ActiveRootID: ofConsul.ActiveRootID });
    },
  );
}
