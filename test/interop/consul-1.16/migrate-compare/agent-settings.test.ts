/**
 * `migrate compare` against agents with unusual settings.
 *
 * @module-tag extended
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  AgentProcess,
  Certificates,
  eventually,
  ROLLCALL,
  run,
  tagsOf,
} from "../../harness/index.ts";
import { startDatacenter } from "./datacenter.ts";

const WITH_CONSUL = { tags: tagsOf("consul-1.16") };

test("compares an agent that accepts only mTLS", WITH_CONSUL, async () => {
  using certificates = new Certificates();
  await certificates.createCa();
  await certificates.create("server");
  const config = join(certificates.directory, "consul.hcl");
  writeFileSync(
    config,
    `server = true
    bootstrap = true
    disable_update_check = true
    ports { http = -1 https = 8501 }
    auto_encrypt { allow_tls = true }
    tls {
      defaults { ${certificates.ca} ${certificates.files("server")} verify_incoming = true verify_outgoing = true }
    }`,
  );
  await using agent = new AgentProcess("server", {
    implementation: "consul-1.16",
    flags: [`-config-file=${config}`],
  });
  const flags = [
    `-http-addr=https://${agent.address}:8501`,
    "-tls-server-name=localhost",
    `-ca-file=${certificates.path("consul-agent-ca.pem")}`,
  ];
  const identity = [
    `-client-cert=${certificates.path("dc1-server-consul-0.pem")}`,
    `-client-key=${certificates.path("dc1-server-consul-0-key.pem")}`,
  ];
  await eventually(
    "the agent's first sync",
    async () => agent.output,
    (log) => log.includes("Synced node info"),
  );

  const compare = (...more: readonly string[]) =>
    run([ROLLCALL, "migrate", "compare", ...flags, ...more, config]);
  const accepted = await compare(...identity);
  const refused = await compare();

  expect(accepted.code, accepted.stdout + accepted.stderr).toBe(0);
  expect(accepted.stdout).toMatch(/\d\d {2}equal/);
  expect([refused.code, refused.stdout]).toEqual([1, ""]);
});

test("fails if the agent blocks most endpoints, although the copy does too", async () => {
  const blocked = ["catalog", "health", "coordinate", "session", "query", "acl/roles"].map(
    (name) => `/v1/${name}`,
  );
  const config = `http_config { block_endpoints = ${JSON.stringify(blocked)} }`;
  await using dc = await startDatacenter({ flags: [`-hcl=${config}`] });

  const { code, stdout, stderr } = await dc.compare(dc.saveFile("blocked.hcl", config));

  expect(code).toBe(1);
  expect(stderr).toContain("Too little was compared");
  expect(stdout).toContain("GET /v1/catalog/nodes, where Consul returned status 403");
});
