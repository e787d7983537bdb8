/**
 * Which of its settings make an agent's certificate matter, and what the agent logs about it.
 *
 * @module-tag ci
 */
import { appendFileSync, copyFileSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { findCertificateFaults } from "../../../../src/agent/index.ts";
import { loadConfig } from "../../../../src/config/index.ts";
import { lineLogger } from "../../../../src/platform/index.ts";
import { nodePlatform } from "../../../../src/platform/node/index.ts";
import { startAgentWithFlags } from "../../harness/embedded-agent.ts";
import { http, nextAddress } from "../../harness/index.ts";
import { rollcall } from "./runners.ts";
import { writeConfig, writeFiles } from "./try-roles.ts";

const platform = nodePlatform();
const MUTUAL = "verify_incoming = true verify_outgoing = true";
const HTTPS = "ports { https = 8501 }";

test.for([
  ["OpenSSL: nsCertType server", HTTPS, []],
  ["OpenSSL: nsCertType server", "server = true verify_outgoing = true", []],
  ["OpenSSL: nsCertType server", `${MUTUAL} auto_encrypt { tls = true }`, []],
  ["OpenSSL: nsCertType server", "verify_outgoing = true", ["error"]],
  ["OpenSSL: nsCertType client", `${MUTUAL} ${HTTPS}`, ["error"]],
  ["OpenSSL: nsCertType client", `${HTTPS} ca_file = ""`, ["error"]],
  ["OpenSSL: nsCertType client", "ports { grpc_tls = 8503 }", ["error"]],
  ["Vault: only for servers", "verify_outgoing = true", ["warning"]],
  ["Vault: only for servers", `${MUTUAL} server = true bootstrap_expect = 1`, ["warning"]],
  ["Vault: with an intermediate", `${HTTPS} ca_file = ""`, []],
  ["OpenSSL: only a common name", `${MUTUAL} server = true`, []],
  ["Go: ordinary", `${HTTPS} key_file = "/"`, ["error"]],
] as const)("%s with %s has the faults %j", async ([kind, settings, expected]) => {
  const { ca, cert, key } = writeFiles(kind);
  const files = `ca_file = "${ca}" cert_file = "${cert}" key_file = "${key}"`;
  const argv = ["-data-dir=/none", "-bind=127.0.0.1", `-hcl=${files}`, `-hcl=${settings}`];
  const { config } = await loadConfig({ platform, argv });

  const faults = await findCertificateFaults(platform, config);
  expect(faults.map(({ mayBeHarmless }) => (mayBeHarmless ? "warning" : "error"))).toEqual(
    expected,
  );
});

test("a chain that OpenSSL cannot load is an error, even if no peer verifies it", async () => {
  const files = writeFiles("Vault: only for servers");
  const weakCa = readFileSync(writeFiles("OpenSSL: CA with RSA 1024").ca, "utf8");
  appendFileSync(files.cert, `\n${weakCa}`);
  const argv = [
    `-config-file=${writeConfig("client", files)}`,
    "-hcl=tls { defaults { verify_incoming = false } }",
  ];
  const { config } = await loadConfig({ platform, argv });

  expect(await findCertificateFaults(platform, config)).toEqual([
    { text: expect.stringContaining("1024-bit RSA key"), mayBeHarmless: false },
  ]);
});

test("validate reports a refused certificate without failing a start script", async () => {
  const config = writeConfig("client", writeFiles("OpenSSL: nsCertType server"));
  const { stdout } = await rollcall.runCommand(["validate", config]);
  expect(stdout).toBe("Configuration is valid, but TLS connections may fail.\n");

  const { code, stderr } = await rollcall.runCommand(["validate", "-quiet", config]);
  expect([code, stderr]).toEqual([0, expect.stringContaining("nsCertType")]);
});

test("an agent logs the file and the cause at its start and after a reload", async () => {
  const files = writeFiles("OpenSSL: nsCertType server");
  let log = "";
  const write = (line: string): void => void (log += line);
  const logger = lineLogger({ clock: platform.clock, level: "error", json: false, write });
  const address = nextAddress();
  const config = writeConfig("client", files);
  const argv = [`-bind=${address}`, `-client=${address}`, `-config-file=${config}`];
  const start = `[ERROR] agent.tls: ${files.cert} fails as a TLS client certificate: it has`;

  await using _agent = await startAgentWithFlags(argv, { logger });
  expect(log).toContain(`${start} an nsCertType`);

  copyFileSync(writeFiles("OpenSSL: keyUsage without signatures").cert, files.cert);
  await http(address, "/v1/agent/reload", { method: "PUT" });
  expect(log).toContain(`${start} a keyUsage`);
});
