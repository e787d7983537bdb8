/**
 * Client agents without certificate files (`auto_encrypt`): servers of both programs issue
 * certificates to client agents of both, and accept no other connections.
 *
 * @module-tag consul-1_8
 */
import { connect } from "node:tls";
import { beforeAll, expect, test } from "vitest";
import {
  Certificates,
  Cluster,
  eventually,
  http,
  nextAddress,
  startCluster,
  type AgentProcess,
} from "../harness/index.ts";
import { waitForCa } from "./wait-for-ca.ts";

const PROGRAMS = ["consul-1.8", "rollcall"] as const;
type Product = (typeof PROGRAMS)[number];
const SERVERS = { "consul-1.8": nextAddress(), rollcall: nextAddress() };
const PAIRS = PROGRAMS.flatMap((server) => PROGRAMS.map((client) => [server, client] as const));

const certificates = new Certificates();
/** By the program of the server, then that of the client. */
const clients = new Map<string, AgentProcess>();

function startClient(server: Product, implementation: Product): void {
  const address = nextAddress();
  const hcl = `${certificates.ca} auto_encrypt { tls = true ip_san = ["${address}"] } ports { https = 8501 }`;
  const cluster = new Cluster({ servers: [], peers: () => [SERVERS[server]] });
  const client = { name: `client-${implementation.replace(".", "-")}`, implementation, address };
  clients.set(
    `${server} ${implementation}`,
    cluster.addClient({ ...client, flags: [`-hcl=${hcl}`] }),
  );
}

beforeAll(async () => {
  await certificates.createCa();
  await certificates.create("server");
  const hcl = `verify_incoming = true verify_outgoing = true verify_server_hostname = true
    ${certificates.ca} ${certificates.files("server")} auto_encrypt { allow_tls = true }`;
  const startDatacenter = async (implementation: Product): Promise<void> => {
    // First, so that it has to wait for its certificate.
    startClient(implementation, "rollcall");
    const servers = [{ implementation, address: SERVERS[implementation] }];
    await waitForCa((await startCluster({ servers, flags: [`-hcl=${hcl}`] })).agent("s1"));
    startClient(implementation, "consul-1.8");
  };
  await Promise.all(PROGRAMS.map(startDatacenter));
});

test.each(PAIRS)(
  "a server of %s issues the certificate of a client of %s",
  async (server, program) => {
    const client = clients.get(`${server} ${program}`) as AgentProcess;
    await eventually(`${client.name} knows the leader`, () => client.fetchLeader(), Boolean);
    const key = `/v1/kv/${client.name}`;
    expect((await client.request(key, { method: "PUT", body: "a" })).body).toBe("true");
    expect((await http(SERVERS[server], `${key}?raw`)).body).toBe("a");
    const roots = (await http(SERVERS[server], "/v1/connect/ca/roots?pem=true")).body;
    expect(await namesOfHttps(client.address, roots)).toContain(
      `/agent/client/dc/dc1/id/${client.name}`,
    );
  },
);

/**
 * Returns the names in the certificate of an HTTPS port.
 *
 * @param ca the only trusted authorities
 */
function namesOfHttps(host: string, ca: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const stream = connect({ host, port: 8501, ca }, () => {
      resolve(stream.getPeerX509Certificate()?.subjectAltName ?? "");
      stream.destroy();
    });
    stream.on("error", reject);
  });
}
