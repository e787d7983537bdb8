/**
 * A client agent with `cache.persist`, ACLs and `auto_encrypt` starts after all servers and the
 * agent itself were killed.
 *
 * @module-tag extended
 */
import { existsSync, readFileSync, statSync } from "node:fs";
import { expect, test } from "vitest";
import { Certificates, eventually, startCluster, tagsOf } from "../harness/index.ts";
import { waitForCa } from "../security/wait-for-ca.ts";
import { dig } from "./dig.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const READER = "22222222-2222-4222-8222-222222222222";
const HEALTH = "/v1/health/service/db?cached";
const acl = (tokens: string): string =>
  `acl { enabled = true, default_policy = "deny", tokens { ${tokens} } }`;

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  const tags = ["dig", ...tagsOf(implementation)];
  test(
    `answers DNS after a restart without its server of ${implementation}`,
    { tags },
    async () => {
      const certificates = new Certificates();
      await certificates.createCa();
      await certificates.create("server");
      await using cluster = await startCluster({
        servers: [implementation],
        token: ROOT,
        flags: [`-hcl=${certificates.ca} verify_outgoing = true verify_server_hostname = true`],
        serverFlags: [
          `-hcl=${certificates.files("server")} verify_incoming = true auto_encrypt { allow_tls = true }
          connect { enabled = true } ${acl(`master = "${ROOT}"`)}`,
        ],
        clientFlags: [
          `-hcl=auto_encrypt { tls = true } cache { persist = "24h" } dns_config { use_cache = true }
          ${acl(`agent = "${ROOT}", default = "${READER}"`)}`,
        ],
      });
      const server = cluster.agent("s1");
      await waitForCa(server);
      const Rules = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
      for (const [path, body] of [
        ["acl/policy", { Name: "read", Rules }],
        ["acl/token", { SecretID: READER, Policies: [{ Name: "read" }] }],
        ["catalog/register", { Node: "x", Address: "10.9.0.1", Service: { Service: "db" } }],
      ] as const) {
        const put = () =>
          server.request(`/v1/${path}`, { method: "PUT", body: JSON.stringify(body) });
        await eventually(`${path} is accepted`, put, ({ status }) => status === 200);
      }
      const client = cluster.addClient();
      await cluster.waitForLeader();
      expect(await dig(client, "db.service.consul")).toBe("10.9.0.1");
      const files = ["agent-cache", "auto-encrypt"].map(
        (name) => `${client.dataDirectory}/${name}.json`,
      );
      await eventually("the files are saved", async () => files.every(existsSync), Boolean);

      await Promise.all(cluster.agents.map((agent) => agent.kill("SIGKILL")));
      client.start();
      await eventually(
        "the agent runs",
        async () => client.output.includes("agent running"),
        Boolean,
      );
      expect(await dig(client, "db.service.consul")).toBe("10.9.0.1");
      const read = (token: string) =>
        client.request(HEALTH, { headers: { "X-Consul-Token": token } });
      expect((await read(ROOT)).status).toBe(500);
      for (const file of files) {
        expect(statSync(file).mode & 0o777).toBe(0o600);
        expect(readFileSync(file, "utf8")).not.toMatch(new RegExp(`${ROOT}|${READER}`));
      }

      server.start();
      await eventually(
        "the stored certificate is accepted",
        () => read(ROOT),
        ({ status }) => status === 200,
      );
    },
  );
}
