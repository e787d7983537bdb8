/**
 * The files of `rollcall secure init` start a cluster with a Consul server and Rollcall agents, in which all connections are
 * encrypted. Rollcall's commands manage it over HTTPS.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Client, NoAnswerError } from "@rollcall/client";
import { DisposableScope } from "../../src/platform/index.ts";
import { eventually, Program, ROLLCALL, run, type CommandResult } from "../harness/testkit.ts";

const SERVERS = ["127.0.77.1", "127.0.77.2", "127.0.77.3"] as const;
const CLIENT = "127.0.77.4";
const root = mkdtempSync(join(tmpdir(), "rollcall-secure-"));
const output = join(root, "secure");
const scope = new DisposableScope();

/** Runs a command with the settings for operators. */
const operate = (...argv: readonly string[]): Promise<CommandResult> =>
  run(["sh", "-c", '. "$0"/operator/environment.sh && exec "$@"', output, ...argv]);

function startAgent(program: string, directory: string, address: string): void {
  const path = join(output, directory);
  // The file is made for one agent on each machine.
  const config = readFileSync(join(path, "agent.hcl"), "utf8")
    .replaceAll("/etc/rollcall.d", path)
    .replaceAll("/var/lib/rollcall", join(root, `data-${directory}`));
  writeFileSync(join(path, "agent.hcl"), config);
  const flags = [`-bind=${address}`, `-client=${address}`];
  scope.use(new Program([program, "agent", `-config-dir=${path}`, `-node=${directory}`, ...flags]));
}

beforeAll(async () => {
  const written = await run([ROLLCALL, "secure", "init", `-output=${output}`, ...SERVERS]);
  expect(written).toMatchObject({ code: 0, stderr: "" });
  for (const [at, address] of SERVERS.entries())
    startAgent(at === 0 ? "consul" : ROLLCALL, `server-${at + 1}`, address);
});
afterAll(async () => {
  await scope[Symbol.asyncDispose]();
  rmSync(root, { recursive: true });
});

test("only the owner can read the files, and they are never replaced", async () => {
  const files = readdirSync(output, { recursive: true }).map((name) => join(output, String(name)));
  const modes = files.filter((file) => statSync(file).isFile()).map((file) => statSync(file).mode);
  expect(modes.length).toBeGreaterThan(20);
  expect(new Set(modes.map((mode) => mode & 0o777))).toEqual(new Set([0o600]));
  expect(await run([ROLLCALL, "secure", "init", `-output=${output}`, "10.0.0.1"])).toMatchObject({
    code: 1,
    stderr: `The directory ${output} is not empty. Nothing was written.\n`,
  });
});

test("the servers elect a leader, and the tokens let all agents register themselves", async () => {
  await eventually(
    "a leader",
    () => operate(ROLLCALL, "operator", "raft", "list-peers"),
    ({ stdout }) => /leader/.test(stdout) && stdout.match(/ true /g)?.length === 3,
  );
  // Servers refuse changes of ACLs for some seconds after their first election.
  await eventually(
    "the ACL system is ready",
    () => operate(ROLLCALL, "acl", "policy", "list"),
    ({ code }) => code === 0,
  );
  const script = 'PATH="$1:$PATH" sh "$0"/operator/create-tokens.sh';
  const created = await operate("sh", "-c", script, output, dirname(ROLLCALL));
  expect(created).toMatchObject({ code: 0, stderr: "" });
  startAgent(ROLLCALL, "client", CLIENT);
  const address = `-http-addr=http://${CLIENT}:8500`;
  // Reads with the token for requests without one.
  await eventually(
    "the client's own registration in the catalog",
    () => run([ROLLCALL, "catalog", "nodes", "-detailed", address]),
    ({ stdout }) => new RegExp(`^client .*lan=${CLIENT}`, "m").test(stdout),
    // Consul repeats a failed registration after up to 30 s.
    45_000,
  );
  expect(await run([ROLLCALL, "kv", "put", address, "a", "b"])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("Permission denied") as string,
  });
});

const files = ["ca-file=ca", "client-cert=certificate", "client-key=key"].map((file) =>
  file.replace(/^(.*)=(.*)$/, `-$1=${output}/operator/$2.pem`),
);
const address = `https://${SERVERS[0]}:8501`;
test.each<[string, readonly string[], number, RegExp]>([
  ["with a certificate", files, 0, /^dc1\n$/],
  ["with the name of the server", [...files, "-tls-server-name=server.dc1.consul"], 0, /^dc1\n$/],
  [
    "with another name",
    [...files, "-tls-server-name=server.dc2.consul"],
    1,
    /x509: certificate is valid for server\.dc1\.consul, localhost, not server\.dc2\.consul/,
  ],
  [
    "without the authority",
    files.slice(1),
    1,
    /x509: certificate signed by unknown authority\. Set -ca-file/,
  ],
  [
    "without a certificate",
    files.slice(0, 1),
    1,
    /Get "https:.*": remote error: tls: [a-z ]+\. .*-client-cert and -client-key\n$/,
  ],
  ["without the key", files.slice(0, 2), 1, /both client cert and client key must be provided/],
])("a command connects over HTTPS %s", async (_, flags, code, text) => {
  const result = await run([ROLLCALL, "catalog", "datacenters", `-http-addr=${address}`, ...flags]);
  expect(result.stdout + result.stderr).toMatch(text);
  expect(result.code).toBe(code);
});

test("the typed client connects over HTTPS, with options or with the variables of the environment", async () => {
  const read = (name: string): string => readFileSync(`${output}/operator/${name}.pem`, "utf8");
  const [ca, cert, key] = [read("ca"), read("certificate"), read("key")];
  const environment = readFileSync(`${output}/operator/environment.sh`, "utf8");
  const token = /CONSUL_HTTP_TOKEN='(.*)'/.exec(environment)?.[1] ?? "";
  const client = new Client({ address, tls: { ca, cert, key }, token });
  await client.kv.put("color", "blue");
  expect((await client.kv.get("color"))?.text()).toBe("blue");
  expect(await client.kv.get("missing")).toBeUndefined();
  const stranger = new Client({ address, tls: { cert, key }, attempts: 1 });
  await expect(stranger.kv.get("color")).rejects.toThrow(NoAnswerError);
  const anonymous = new Client({ address, tls: { ca }, attempts: 1 });
  await expect(anonymous.kv.get("color")).rejects.toThrow("set tls.cert and tls.key");

  const program = `import { Client } from "@rollcall/client";
    console.log((await new Client().kv.get("color")).text());`;
  const result = await operate(process.execPath, "--input-type=module", "-e", program);
  expect(result).toMatchObject({ code: 0, stdout: "blue\n", stderr: "" });
});

test("connect envoy finds the gRPC port of a server, and prints no private key", async () => {
  const agent = `-http-addr=https://${SERVERS[1]}:8501`;
  const file = join(root, "api.hcl");
  writeFileSync(file, 'service { name = "api", port = 9000, connect { sidecar_service {} } }');
  expect(await operate(ROLLCALL, "services", "register", agent, file)).toMatchObject({ code: 0 });
  const printed = await operate(
    ROLLCALL,
    "connect",
    "envoy",
    agent,
    "-sidecar-for=api",
    "-bootstrap",
  );
  expect(printed).toMatchObject({ code: 0, stderr: "" });
  expect(printed.stdout).toMatch(/"port_value": 8503.*BEGIN CERTIFICATE/s);
  expect(printed.stdout).not.toContain("PRIVATE KEY");
});
