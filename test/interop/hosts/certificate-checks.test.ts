/**
 * Compares with Consul which of the servers of tls-servers.mjs an HTTPS check accepts.
 *
 * @module-tag root-namespaces
 * @module-tag openssl
 * @module-tag nightly
 */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, test } from "vitest";
import { createDirectory, eventually, http, tagsOf } from "../harness/index.ts";
import { Host } from "./host.ts";
import { COMPARED, expectRecorded, startRecordedAgent } from "./recorded-agent.ts";

/** OpenSSL refuses these, and Go does not. docs/migrate/differences.md lists them. */
const DIFFERENCES = [
  "any extended key usage",
  "key usage dataEncipherment",
  "handshake signed with SHA-1",
];

describe.for(COMPARED)("%s", (implementation) => {
  test("accepts the recorded certificates", { tags: tagsOf(implementation) }, async (context) => {
    await using host = await Host.create("dual stack");
    const directory = createDirectory();
    const script = fileURLToPath(new URL("tls-servers.mjs", import.meta.url));
    await using servers = host.start([process.execPath, script, directory]);
    const Checks = await eventually(
      "the servers listen",
      async () => JSON.parse(servers.output) as unknown,
      Array.isArray,
    );
    await using agent = await startRecordedAgent(host, implementation, {
      flags: ["-bind=127.0.0.1"],
      wrapper: ["env", `SSL_CERT_FILE=${join(directory, "ca.pem")}`, "SSL_CERT_DIR=/none"],
    });
    const body = JSON.stringify({ Name: "tls", Checks });
    await http(agent.socket, "/v1/agent/service/register", { method: "PUT", body });
    await expectRecorded(context, implementation, ["certificates.json", "accepted"], async () => {
      const response = await http(agent.socket, "/v1/agent/checks");
      const checks = response.json() as Record<string, { Name: string; Output: string }>;
      const results = Object.values(checks).map(({ Name, Output }) => {
        const differs = implementation === "rollcall" && DIFFERENCES.includes(Name);
        // A check without output has not run yet.
        return [Name, Output === "" ? "pending" : Output.includes("200 OK") !== differs];
      });
      return Object.fromEntries(results) as unknown;
    });
  });
});
