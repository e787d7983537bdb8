/**
 * Client agents without certificate files (`auto_encrypt`): servers of both programs issue
 * certificates to client agents of both, and accept no other connections.
 *
 * @module-tag extended
 */
import { connect } from "node:tls";
import { beforeAll, expect, test } from "vitest";
import { Certificates, Cluster, eventually, http, nextAddress, tagsOf } from "../harness/index.ts";
import { waitForCa } from "./wait-for-ca.ts";

const certificates = new Certificates();

beforeAll(async () => {
  await certificates.createCa();
  await certificates.create("server");
});

for (const [ofServer, ofClient] of [
  ["rollcall", "rollcall"],
  ["rollcall", "consul-1.16"],
  ["consul-1.16", "rollcall"],
] as const) {
  test(
    `a server of ${ofServer} issues the certificate of a client of ${ofClient}`,
    { tags: tagsOf(ofServer, ofClient) },
    async () => {
      const [server, address] = [nextAddress(), nextAddress()];
      await using cluster = new Cluster({
        servers: [],
        peers: () => [server],
        serverFlags: [
          `-hcl=verify_incoming = true verify_outgoing = true verify_server_hostname = true
          ${certificates.ca} ${certificates.files("server")} auto_encrypt { allow_tls = true }`,
        ],
        clientFlags: [
          `-hcl=${certificates.ca} auto_encrypt { tls = true ip_san = ["${address}"] } ports { https = 8501 }`,
        ],
      });
      const startClient = () => cluster.addClient({ implementation: ofClient, address });
      // A client of Rollcall starts first, so that it has to wait for its certificate.
      const early = ofClient === "rollcall" ? startClient() : undefined;
      await waitForCa(cluster.addServer({ implementation: ofServer, address: server }, 1));
      const client = early ?? startClient();

      await eventually("the client knows the leader", () => client.fetchLeader(), Boolean);
      expect((await client.request("/v1/kv/a", { method: "PUT", body: "a" })).body).toBe("true");
      expect((await http(server, "/v1/kv/a?raw")).body).toBe("a");
      const roots = (await http(server, "/v1/connect/ca/roots?pem=true")).body;
      expect(await namesOfHttps(address, roots)).toContain("/agent/client/dc/dc1/id/c1");
    },
  );
}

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
