/**
 * `rollcall secure enable-auto-config` and `rollcall secure issue-jwt`, and agents that run with
 * their unchanged files in virtual time.
 */
import { generateKeyPairSync } from "node:crypto";
import { describe, expect, test } from "vitest";
import { loadConfigFiles } from "../../config/index.ts";
import { Logins, NodeAuthorizer } from "../../server/login/index.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import { SecureMachines, SETTLE_MS } from "./cluster.testkit.ts";
import { decodeMachineFiles } from "./machine-files.ts";
import { initCluster, interruptWrite, NO_WAIT, type OperatorMachine } from "./testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "../../agent/auto-config/index.ts";
import "../../server/ca/index.ts";

const [PRIMARY, CLIENT] = ["10.0.0.1", "10.0.0.21"];
const [SECONDARY, SECONDARY_CLIENT] = ["10.2.0.1", "10.2.0.21"];
const MINUTE_MS = 60_000;
const KEY = "secure/auto-config/signing-key.pem";
const UNKNOWN_KEY = "no known key successfully validated";

async function enableCluster(...flags: readonly string[]): Promise<OperatorMachine> {
  const operator = await initCluster(...flags, PRIMARY);
  expect(await operator.secure("enable-auto-config")).toMatchObject({ exitCode: 0, stderr: "" });
  return operator;
}

/** Returns the output of `secure issue-jwt`. */
async function issue({ secure }: OperatorMachine, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await secure("issue-jwt", ...args);
  expect(stderr).toBe("");
  return stdout;
}

async function readAuthorization({ platform }: OperatorMachine, server: string) {
  const { config } = await loadConfigFiles([`secure/${server}`], { platform });
  return config.autoConfig.authorization;
}

/** Returns "accepted", or why a server refuses the JWT in the output of `issue` for a node. */
async function authorize(
  operator: OperatorMachine,
  output: string,
  { node = "web-1", server = "server-1" } = {},
): Promise<string> {
  const authorization = await readAuthorization(operator, server);
  if (authorization === undefined) return "disabled";
  const jwt = /eyJ[\w-]+\.[\w-]+\.[\w-]+/.exec(output)?.[0] ?? "";
  const authorizer = new NodeAuthorizer(authorization, new Logins(operator.platform));
  return await authorizer.authorize(node, jwt).then(() => "accepted", String);
}

describe("a machine with the files of secure issue-jwt", { tags: "ci" }, () => {
  test("finds services without a token, and writes only its own node", async () => {
    const operator = await enableCluster();
    await using machines = new SecureMachines(operator);
    await machines.start(PRIMARY, "server-1");
    await operator.secure("create-tokens");
    await machines.startWith(CLIENT, await issue(operator, "Web-1"));
    await operator.platform.clock.run(SETTLE_MS);

    expect((await machines.send(CLIENT, "", "catalog/services")).body).toContain("consul");
    // Only an agent whose token works registers its tagged addresses.
    const { body } = await machines.send(CLIENT, "", "catalog/node/web-1");
    expect(body).toContain(`"lan":"${CLIENT}"`);
    const { agent: token } = machines.agentAt(CLIENT).agent.config.tokens;
    const removal = await machines.send(CLIENT, token, "catalog/deregister", { Node: "server-1" });
    expect(removal.status).toBe(403);
  });

  test("joins a secondary datacenter while the primary one is down", async () => {
    const operator = await initCluster(PRIMARY);
    const { platform, secure } = operator;
    await using machines = new SecureMachines(operator);
    await machines.start(PRIMARY, "server-1");
    await secure("create-tokens");
    await secure("add-datacenter", "dc2", SECONDARY);
    await secure("enable-auto-config", "-datacenter=dc2");
    await machines.start(SECONDARY, "dc2-server-1");
    await platform.clock.until(machines.agentAt(SECONDARY).agent.joinConfigured("wan"));
    await secure("create-tokens");
    await platform.clock.run(2 * SETTLE_MS);
    await machines.stop(PRIMARY);
    await platform.clock.run(MINUTE_MS);

    await machines.startWith(SECONDARY_CLIENT, await issue(operator, "-datacenter=dc2", "web-2"));
    await platform.clock.run(SETTLE_MS);
    const { body } = await machines.send(SECONDARY_CLIENT, "", "catalog/node/web-2");
    expect(body).toContain(`"lan":"${SECONDARY_CLIENT}"`);
  });
});

describe("a server", () => {
  test("accepts a JWT only for its node", async () => {
    const operator = await enableCluster();
    const output = await issue(operator, "web-1");
    expect(await authorize(operator, output)).toBe("accepted");
    expect(await authorize(operator, output, { node: "web-2" })).toContain("claim assertion");
  });

  test.for([
    [[], 60],
    [["-ttl=5m"], 5],
  ] as const)("accepts a JWT with %j for %i minutes", async ([flags, minutes]) => {
    const operator = await enableCluster();
    const output = await issue(operator, ...flags, "web-1");
    operator.platform.clock.jumpWall(minutes * MINUTE_MS);
    expect(await authorize(operator, output)).toBe("accepted");
    // Servers tolerate a minute of difference between the clocks.
    operator.platform.clock.jumpWall(MINUTE_MS + 1000);
    expect(await authorize(operator, output)).toContain("token is expired");
  });

  test.for([
    ["server-17", "claim assertion"],
    ["web-server-1", "accepted"],
    ["server-1a", "accepted"],
  ] as const)("answers a JWT for the name %s with: %s", async ([node, result]) => {
    const operator = await enableCluster();
    expect(await authorize(operator, await issue(operator, node), { node })).toContain(result);
  });

  test("accepts JWTs only if its own datacenter has asked for it, and only its own", async () => {
    const operator = await initCluster(PRIMARY);
    const { secure } = operator;
    expect(await readAuthorization(operator, "server-1")).toBeUndefined();
    await secure("enable-auto-config");
    await secure("add-datacenter", NO_WAIT, "dc2", SECONDARY);
    await secure("add-server", NO_WAIT, "10.0.0.2");
    const [first, server] = [await issue(operator, "-datacenter=DC1", "web-1"), "dc2-server-1"];
    expect(await authorize(operator, first, { server: "server-2" })).toBe("accepted");
    expect(await authorize(operator, first, { server })).toBe("disabled");

    expect((await secure("enable-auto-config", "-datacenter=dc2")).stdout).toContain(
      "issue-jwt -datacenter=dc2 NAME",
    );
    const second = await issue(operator, "-datacenter=dc2", "web-1");
    expect(await authorize(operator, second, { server })).toBe("accepted");
    expect(await authorize(operator, first, { server })).toContain(UNKNOWN_KEY);
    expect(await authorize(operator, second)).toContain(UNKNOWN_KEY);
  });
});

describe("secure enable-auto-config", () => {
  test("keeps the key when it is repeated, unless -new-key is given", async () => {
    const operator = await enableCluster();
    const output = await issue(operator, "web-1");
    const before = await operator.readAll();
    await operator.secure("enable-auto-config");
    expect(await operator.readAll()).toEqual(before);

    await operator.secure("enable-auto-config", "-new-key");
    expect(await authorize(operator, output)).toContain(UNKNOWN_KEY);
    expect(await authorize(operator, await issue(operator, "web-1"))).toBe("accepted");
  });

  test.for([1, 2, 3, 4, 5])("finishes after an interruption at write %i", async (write) => {
    const operator = await initCluster(PRIMARY, "10.0.0.2");
    interruptWrite(operator.platform, write);
    expect((await operator.secure("enable-auto-config")).stderr).toContain("interrupted");
    await operator.secure("enable-auto-config");
    const output = await issue(operator, "web-1");
    for (const server of ["server-1", "server-2"]) {
      expect(await authorize(operator, output, { server })).toBe("accepted");
    }
  });
});

test("no machine gets the signing key, and a client gets no secret but its two tokens", async () => {
  const operator = await enableCluster();
  const { secure, read } = operator;
  const [, , keyLine = ""] = (await read(KEY)).split("\n");
  expect((await secure("export", "server-1")).stdout).not.toContain(keyLine);
  expect(await secure("export", "auto-config")).toMatchObject({ exitCode: 1, stdout: "" });

  const { files } = decodeMachineFiles(await issue(operator, "web-1"));
  expect([...files.keys()]).toEqual(["agent.hcl", "cluster.hcl", "tls/ca.pem", "node.hcl"]);
  expect([...files.values()].join("")).not.toMatch(/PRIVATE KEY|encrypt =|key_file|cert_file/);
  expect(files.get("agent.hcl")?.match(/\w+(?= = "[\da-f-]{36}")/g)).toEqual(["default"]);
});

test("issue-jwt needs only the directory auto-config", async () => {
  const operator = await enableCluster("-config-dir=/opt/agent");
  await operator.platform.disk.makeDirectory("tool");
  await operator.platform.disk.rename("secure/auto-config", "tool/auto-config");
  const output = await issue(operator, "-directory=tool", "web-1");
  expect(decodeMachineFiles(output).configDir).toBe("/opt/agent");
  expect(await authorize(operator, output)).toBe("accepted");
});

test("issue-jwt prints no secrets in a terminal", async () => {
  const { platform } = await enableCluster();
  const terminalSize = () => ({ columns: 80, rows: 24 });
  const { host, output } = createTestHost(platform, { terminalSize });
  expect([await runCli(["secure", "issue-jwt", "web-1"], host), output.stdout]).toEqual([1, ""]);
});

const OTHER_CURVE = generateKeyPairSync("ec", { namedCurve: "P-384" })
  .privateKey.export({ type: "pkcs8", format: "pem" })
  .toString();

test.for<readonly [string, string, Record<string, string>]>([
  ["issue-jwt", "Missing NAME argument", {}],
  ["issue-jwt web.example", "but no dots", {}],
  ["issue-jwt web-1 -ttl=1m", "Flags must come first", {}],
  ["issue-jwt -ttl=0s web-1", "-ttl must be positive", {}],
  ["issue-jwt Server-1", "secure/server-1 already uses the name server-1", {}],
  ["issue-jwt -datacenter=dc2 web-1", "has no signing key for dc2", {}],
  ["issue-jwt web-1", `Error reading ${KEY}`, { [KEY]: "damaged" }],
  ["issue-jwt web-1", "must use the P-256 elliptic curve", { [KEY]: OTHER_CURVE }],
  ["enable-auto-config -datacenter=dc2", "server and client configuration for dc2", {}],
  ["enable-auto-config", "Put it back, or pass -new-key", { [KEY]: "" }],
  ["enable-auto-config", "sets encrypt", { "secure/client/a.json": '{"encrypt": "x"}' }],
  ["enable-auto-config", "sets agent", { "secure/client/a.hcl": 'acl { tokens { agent = "x" } }' }],
  [
    "enable-auto-config",
    "sets master",
    { "secure/client/a.hcl": 'acl { tokens { master = "x" } }' },
  ],
  ["enable-auto-config", "already configures", { "secure/server-1/a.hcl": "auto_config {}" }],
])("%s fails with %j, and writes nothing", async ([line, error, files]) => {
  const { secure, readAll, write } = await enableCluster();
  for (const [path, text] of Object.entries(files)) await write(path, text);
  const before = await readAll();
  expect(await secure(...line.split(" "))).toEqual({
    exitCode: 1,
    stdout: "",
    stderr: expect.stringContaining(error),
  });
  expect(await readAll()).toEqual(before);
});
