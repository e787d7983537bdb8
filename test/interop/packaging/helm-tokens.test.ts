/**
 * Runs single rounds of the script of the chart's Deployment `NAME-tokens` against a server.
 *
 * @module-tag helm
 * @module-tag curl
 * @module-tag jq
 * @module-tag nightly
 */
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import {
  AgentProcess,
  createDirectory,
  eventually,
  ROLLCALL,
  run,
  type CommandResult,
} from "../harness/index.ts";

const CHART = fileURLToPath(new URL("../../../packaging/helm", import.meta.url));
const MANAGEMENT_TOKEN = randomUUID();
const DNS_TOKEN = randomUUID();

interface Deployment {
  readonly spec: { template: { spec: { containers: [{ args: string[] }] } } };
}

let directory: string;
beforeAll(async () => {
  directory = createDirectory();
  const tls = `"$0" tls ca create && "$0" tls cert create -server && cp consul-agent-ca.pem ca.crt`;
  await run(["env", `--chdir=${directory}`, "sh", "-c", tls, ROLLCALL]);
  const parts = ['{"alg":"RS256"}', '{"sub":"reviewer"}', "signature"];
  const reviewerToken = parts.map((part) => Buffer.from(part).toString("base64url")).join(".");
  writeFileSync(join(directory, "token"), reviewerToken);
});

async function startServer(acl: string): Promise<AgentProcess> {
  const name = join(directory, "dc1-server-consul-0");
  const tls = `tls { https { cert_file = "${name}.pem" key_file = "${name}-key.pem" } }`;
  const flags = ["-bootstrap", `-hcl=ports { https = 8501 } ${tls} acl { ${acl} }`];
  const server = new AgentProcess("server", { flags, token: MANAGEMENT_TOKEN });
  await eventually(
    "the server accepts writes",
    () => server.request("/v1/kv/started", { method: "PUT" }),
    ({ status }) => status === 200,
  );
  return server;
}

async function runRound(
  server: AgentProcess,
  values: string,
  { dnsToken = DNS_TOKEN, overrides = "" } = {},
): Promise<CommandResult> {
  const flags = ["--kube-version=1.30.0", "--show-only=templates/tokens.yaml", `--set=${values}`];
  const { stdout } = await run(["helm", "template", "r", CHART, ...flags]);
  const script = (parse(stdout) as Deployment).spec.template.spec.containers[0].args.at(-1) ?? "";
  const functions = script
    .slice(0, script.indexOf("while :; do"))
    .replaceAll("/consul/reviewer", directory);
  return run([
    "env",
    `CONSUL_HTTP_ADDR=https://${server.address}:8501`,
    `CONSUL_CACERT=${directory}/ca.crt`,
    "CONSUL_TLS_SERVER_NAME=server.dc1.consul",
    `CONSUL_HTTP_TOKEN=${MANAGEMENT_TOKEN}`,
    `MANAGEMENT_TOKEN=${MANAGEMENT_TOKEN}`,
    `DNS_TOKEN=${dnsToken}`,
    "sh",
    "-ec",
    `rollcall() { "$0" "$@"; }\n${functions}\n${overrides}\nset_up`,
    ROLLCALL,
  ]);
}

test("gives DNS no rules of a restored policy `dns`, and changes nothing in the next round", async () => {
  await using server = await startServer(
    `enabled = true default_policy = "deny" tokens { initial_management = "${MANAGEMENT_TOKEN}" }`,
  );
  const body = JSON.stringify({ Name: "dns", Rules: 'key_prefix "" { policy = "read" }' });
  await server.request("/v1/acl/policy", { method: "PUT", body });
  const values = "servers.replicas=1,clients.enabled=true,clients.dataHostPath=none";
  expect(await runRound(server, values)).toMatchObject({ code: 0, stderr: "" });

  const headers = { "X-Consul-Token": DNS_TOKEN };
  expect((await server.request("/v1/kv/started", { headers })).status).toBe(403);
  expect((await server.request("/v1/catalog/nodes", { headers })).json()).toHaveLength(1);
  // Each write of the script prints a line.
  expect(await runRound(server, values)).toEqual({ code: 0, stdout: "", stderr: "" });
});

test("a deleted token returns only with a new secret, or if an operator asks for it", async () => {
  await using server = await startServer(
    `enabled = true default_policy = "deny" tokens { initial_management = "${MANAGEMENT_TOKEN}" }`,
  );
  const listAccessors = async (): Promise<string[]> =>
    ((await server.request("/v1/acl/tokens")).json() as Record<string, string>[])
      .filter(({ Description }) => Description === "dns" || Description === "Agent r-server-0")
      .map(({ AccessorID = "" }) => AccessorID);
  const values = "servers.replicas=1";
  await runRound(server, values);
  for (const id of await listAccessors()) {
    await server.request(`/v1/acl/token/${id}`, { method: "DELETE" });
  }

  const { code, stderr } = await runRound(server, values);
  expect(await listAccessors()).toEqual([]);
  const [, policy] = [...stderr.matchAll(/helm-chart-created-\w+/g)].flat();
  expect([code, policy]).toEqual([1, expect.any(String)]);

  const { ID } = (await server.request(`/v1/acl/policy/name/${policy}`)).json() as { ID: string };
  await server.request(`/v1/acl/policy/${ID}`, { method: "DELETE" });
  const dnsToken = randomUUID();
  expect(await runRound(server, values, { dnsToken })).toMatchObject({ code: 0, stderr: "" });
  expect(await listAccessors()).toHaveLength(2);
});

test("a restore in the middle of a round does not make a token count as deleted", async () => {
  await using server = await startServer(
    `enabled = true default_policy = "deny" tokens { initial_management = "${MANAGEMENT_TOKEN}" }`,
  );
  // Each token exists until the script first asks for its policy, as if a restore came just then.
  const overrides = `has_token() { [ "$mark" != "$seen" ] && seen=$mark; }`;
  const values = "servers.replicas=1";
  await runRound(server, values, { overrides });
  expect(await runRound(server, values)).toMatchObject({ code: 0, stderr: "" });
});

test("stores only the number of servers if ACLs are disabled", async () => {
  await using server = await startServer("enabled = false");
  const values = "servers.replicas=1,servers.config.acl.enabled=false";
  expect(await runRound(server, values)).toMatchObject({ code: 0, stderr: "" });
  const autopilot = await server.request("/v1/operator/autopilot/configuration");
  expect(autopilot.json()).toMatchObject({ MinQuorum: 1 });
});
