/**
 * `migrate check` against a real Consul that has only HTTPS and denies by default, with the least
 * token of the guide.
 *
 * @module-tag consul-1_16
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import type { Report } from "../../../src/cli/migrate/report.ts";
import {
  Certificates,
  Cluster,
  eventually,
  ROLLCALL,
  run,
  type AgentProcess,
} from "../harness/index.ts";

const ROOT = "5f2c6f1e-8a63-4b0e-9d57-0c1a2b3c4d5e";
const RULES = ['acl = "write"', 'operator = "read"', 'node_prefix "" { policy = "read" }'];

test("names an intention in another case, and a server with a small quota", async () => {
  using certificates = new Certificates();
  await certificates.createCa();
  await certificates.create("server");
  await using cluster = new Cluster({
    servers: ["consul-1.16"],
    flags: [
      `-hcl=${certificates.ca} ${certificates.files("server")} verify_incoming = true verify_outgoing = true`,
      `-hcl=acl { enabled = true default_policy = "deny" tokens { master = "${ROOT}" agent = "${ROOT}" } }`,
      "-hcl=ports { http = -1 https = 8501 } connect { enabled = true }",
    ],
  });
  const rollcall = (token: string, command: string, ...args: readonly string[]) =>
    run([
      ROLLCALL,
      ...command.split(" "),
      `-http-addr=https://${cluster.agent("s1").address}:8501`,
      `-ca-file=${certificates.path("consul-agent-ca.pem")}`,
      `-client-cert=${certificates.path("dc1-server-consul-0.pem")}`,
      `-client-key=${certificates.path("dc1-server-consul-0-key.pem")}`,
      "-tls-server-name=localhost",
      `-token=${token}`,
      ...args,
    ]);
  const asRoot = (command: string, ...args: readonly string[]) =>
    eventually(
      command,
      () => rollcall(ROOT, command, ...args),
      ({ code }) => code === 0,
    );
  await asRoot("acl policy create", "-name=check", `-rules=${RULES.join("\n")}`);
  const created = await asRoot("acl token create", "-policy-name=check", "-format=json");
  const { SecretID: token } = JSON.parse(created.stdout) as { SecretID: string };
  await asRoot("intention create", "-allow", "Web", "vault");
  expect((await rollcall(ROOT, "intention check", "web", "vault")).stdout).toBe("Denied\n");
  await asRoot("kv put", "large", "x".repeat(120_000));

  const anonymous = await rollcall("", "migrate check");
  expect([anonymous.code, anonymous.stderr]).toEqual([1, expect.stringContaining(RULES[0] ?? "")]);

  const waitForLog = (agent: AgentProcess, text: string) =>
    eventually(text, async () => agent.output.includes(text), Boolean);
  const small = cluster.addServer({
    flags: ["-hcl=limits { storage_max_bytes = 100000 }"],
  });
  await waitForLog(small, "The storage is nearly full");
  // Consul gives a vote to a later server with enough memory, and none to the small one.
  cluster.addServer({});
  await waitForLog(cluster.agent("s1"), "Promoting server");

  const findings = async (): Promise<string> => {
    // Consul takes no snapshot between a change of its servers and the next write.
    await asRoot("kv put", "written");
    const { stdout, stderr } = await rollcall(token, "migrate check", "-format=json");
    if (stdout === "") return stderr;
    const { Findings, Servers } = JSON.parse(stdout) as Report;
    const blockers = Findings.filter(({ Severity }) => Severity === "blocker");
    return [
      ...Servers.map(({ Role }) => Role),
      ...blockers.flatMap(({ Subjects }) => Subjects),
    ].join("; ");
  };
  const expected =
    /^leader; nonvoter; follower; web => vault \(intention for Web\); s2: \S+ of 0.1 MB$/;
  await eventually("both blockers", findings, (found) => expected.test(found));
});
