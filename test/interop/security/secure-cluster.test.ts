/**
 * The files of `rollcall secure init` start a cluster in which all connections are encrypted, also
 * if one server runs Consul. Rollcall's commands manage it over HTTPS.
 *
 * @module-tag ci
 */
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { Client, NoAnswerError } from "@rollcall/client";
import { DisposableScope } from "../../../src/platform/index.ts";
import {
  createDirectory,
  eventually,
  http,
  nextAddress,
  Program,
  PROGRAMS,
  ROLLCALL,
  run,
  tagsOf,
  type CommandResult,
  type Implementation,
} from "../harness/index.ts";

for (const first of ["rollcall", "consul-1.16"] as const) {
  describe(`the first server runs ${first}`, { tags: tagsOf(first) }, () => defineTests(first));
}

function defineTests(first: Implementation): void {
  const SERVERS = [nextAddress(), nextAddress(), nextAddress()] as const;
  const CLIENT = nextAddress();
  let root: string;
  let output: string;
  let servers: readonly Program[];
  const started = new DisposableScope();

  /** Runs a command with the settings for operators. */
  const operate = (...argv: readonly string[]): Promise<CommandResult> =>
    run(["sh", "-c", '. "$0"/operator/environment.sh && exec "$@"', output, ...argv]);

  /** Starts an agent without the flags of the harness, which would override its files. */
  function startAgent(program: Implementation, directory: string, address: string): Program {
    const path = join(output, directory);
    // The file is made for one agent on each machine.
    const config = readFileSync(join(path, "agent.hcl"), "utf8")
      .replaceAll("/etc/rollcall.d", path)
      .replaceAll("/var/lib/rollcall", join(root, `data-${directory}`));
    // As in docs/migrate/back-to-consul.md.
    const [known = ""] = config.replace("service_health = true", "").split("# Consul doesn't");
    writeFileSync(join(path, "agent.hcl"), program === "rollcall" ? config : known);
    const flags = [`-bind=${address}`, `-client=${address}`];
    return started.use(new Program([PROGRAMS[program], "agent", `-config-dir=${path}`, ...flags]));
  }

  beforeAll(async () => {
    root = createDirectory();
    output = join(root, "secure");
    const written = await run([ROLLCALL, "secure", "init", `-output=${output}`, ...SERVERS]);
    expect(written).toMatchObject({ code: 0, stderr: "" });
    if (first !== "rollcall") {
      // Consul cannot create a cluster on request.
      writeFileSync(join(output, "cluster.json"), JSON.stringify({ format: 1, created: ["dc1"] }));
      for (const n of [1, 2, 3]) {
        writeFileSync(join(output, `server-${n}/bootstrap.hcl`), "bootstrap_expect = 3", {
          mode: 0o600,
        });
      }
    }
    servers = SERVERS.map((address, at) =>
      startAgent(at === 0 ? first : "rollcall", `server-${at + 1}`, address),
    );
    return () => started[Symbol.asyncDispose]();
  });

  test("only the owner can read the files, and they are never replaced", async () => {
    const files = readdirSync(output, { recursive: true }).map((name) =>
      join(output, String(name)),
    );
    const modes = files
      .filter((file) => statSync(file).isFile())
      .map((file) => statSync(file).mode);
    expect(modes.length).toBeGreaterThan(20);
    expect(new Set(modes.map((mode) => mode & 0o777))).toEqual(new Set([0o600]));
    expect(await run([ROLLCALL, "secure", "init", `-output=${output}`, "10.0.0.1"])).toMatchObject({
      code: 1,
      stderr: `Directory ${output} is not empty. Nothing was written.\n`,
    });
  });

  test("the servers elect a leader, and the tokens let all agents register themselves", async () => {
    const createTokens = [ROLLCALL, "secure", "create-tokens", `-directory=${output}`];
    expect(await operate(...createTokens)).toMatchObject({ code: 0 });
    await eventually(
      "a server logs its election",
      async () => servers.some((server) => server.output.includes("cluster leadership acquired")),
      Boolean,
    );
    await eventually(
      "three voters",
      () => operate(ROLLCALL, "operator", "raft", "list-peers"),
      ({ stdout }) => /leader/.test(stdout) && stdout.match(/ true /g)?.length === 3,
    );
    const script = `PATH="$1:$PATH"
    rollcall secure add-client client "$0"; cp -r "$0"/nodes/client/* "$0"/client`;
    const created = await operate("sh", "-ec", script, output, dirname(ROLLCALL));
    expect(created, created.stderr).toMatchObject({ code: 0 });
    startAgent("rollcall", "client", CLIENT);
    const address = `-http-addr=http://${CLIENT}:8500`;
    // Reads with the token for requests without one.
    await eventually(
      "the client's own registration in the catalog",
      () => http(CLIENT, "/v1/catalog/node/client"),
      ({ body }) => body.includes(`"lan":"${CLIENT}"`),
    );
    const { stdout } = await run([ROLLCALL, "catalog", "nodes", "-detailed", address]);
    expect(stdout).toMatch(new RegExp(`^client .*lan=${CLIENT}`, "m"));
    expect(await run([ROLLCALL, "kv", "put", address, "a", "b"])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("Permission denied") as string,
    });
  });

  /** In the directory for operators. */
  const files = ["-ca-file=ca.pem", "-client-cert=certificate.pem", "-client-key=key.pem"];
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
    const command = [ROLLCALL, "catalog", "datacenters", `-http-addr=${address}`, ...flags];
    const result = await run(["env", `--chdir=${output}/operator`, ...command]);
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
}
