/**
 * Behavior that the transcripts do not cover: binary values, headers, and intentional differences
 * from Consul 1.8.7.
 */
import { expect, test } from "vitest";
import packageJson from "../../package.json" with { type: "json" };
import { VERSION } from "../model/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { runCli } from "./run-cli.ts";
import { compileStatusPattern } from "./base/status-pattern.ts";
import { AGENT_ADDRESS, createTestHost, runScripted } from "./testkit.ts";

const written = [{ status: 200, body: "true\n" }];

test("version: Consul's format with Rollcall's name", async () => {
  const pretty = await runScripted({ args: ["version"] });
  expect(pretty).toMatchObject({ exitCode: 0, stderr: "" });
  expect(pretty.stdout).toBe(
    `Rollcall v${VERSION}\nConsul v1.16.4\nBuild Date 1970-01-01T00:00:01Z\n` +
      "Protocol 2 spoken by default, understands 2 to 3 " +
      "(agent will automatically use protocol >2 when speaking to compatible agents)\n\n",
  );
  expect(VERSION).toBe(packageJson.version);
  for (const args of [["--version"], ["-v", "kv"], ["-version"]]) {
    expect((await runScripted({ args })).stdout).toBe(pretty.stdout);
  }
  const json = await runScripted({ args: ["version", "-format=json"] });
  expect(JSON.parse(json.stdout)).toMatchObject({ Version: "1.16.4", RollcallVersion: VERSION });
  const bad = await runScripted({ args: ["version", "-format=zz"] });
  expect(bad).toMatchObject({ exitCode: 1, stdout: "", stderr: "Unknown format: zz\n" });
});

test("reads binary values byte for byte as written", async () => {
  const bytes = Buffer.from([0xff, 0xfe, 0x00, 0x0a, 0xc3, 0xa9, 0x80]);
  const put = await runScripted({
    args: ["kv", "put", "bin", "-"],
    stdin: bytes.toString("latin1"),
    responses: written,
  });
  expect(put.requests).toEqual([{ request: "PUT /v1/kv/bin", body: bytes.toString("latin1") }]);

  const entry = { Key: "bin", Flags: 0, Value: bytes.toString("base64") };
  const output: Buffer[] = [];
  for (const flags of [[], ["-recurse"], ["-detailed"]]) {
    const got = await runScripted({
      args: ["kv", "get", ...flags, "bin"],
      responses: [{ status: 200, body: JSON.stringify([entry]) }],
    });
    output.push(got.stdoutBytes);
  }
  const lineEnd = Buffer.from("\n");
  expect(output[0]).toEqual(Buffer.concat([bytes, lineEnd]));
  expect(output[1]).toEqual(Buffer.concat([Buffer.from("bin:"), bytes, lineEnd]));
  expect(output[2]?.subarray(-bytes.length - 1)).toEqual(Buffer.concat([bytes, lineEnd]));
});

test("sends the token and credentials with each request", async () => {
  const { headers } = await runScripted({
    args: ["kv", "put", "-token-file=token.txt", "k", "v"],
    files: { "token.txt": " secret \n" },
    env: { CONSUL_HTTP_AUTH: "user:pass" },
    responses: written,
  });
  expect(headers[0]).toMatchObject({
    "x-consul-token": "secret",
    authorization: "Basic dXNlcjpwYXNz",
    "content-length": "1",
    host: AGENT_ADDRESS,
  });
});

test("kv import uses one connection", async () => {
  const entries = Array.from({ length: 50 }, (_, index) => ({ key: `k${index}`, value: "" }));
  const { connectionCount, requests } = await runScripted({
    args: ["kv", "import", "-"],
    stdin: JSON.stringify(entries),
    responses: entries.map(() => ({ status: 200, body: "true" })),
  });
  expect([connectionCount, requests.length]).toEqual([1, 50]);
});

test("kv import refuses a file with two exports, and writes nothing", async () => {
  const one = '[{"key":"a \\" ] b","flags":1,"value":"aGk="}]';
  const run = await runScripted({ args: ["kv", "import", `${one}\n${one}`] });
  expect(run).toMatchObject({
    exitCode: 1,
    stderr:
      "Cannot unmarshal data: invalid character '[' after top-level value (line 2, column 1)\n",
    requests: [],
  });
});

// Consul 1.8.7 reports the error, then writes the part that it could decode.
test("kv put -base64 writes nothing if the data is not base64", async () => {
  const run = await runScripted({
    args: ["kv", "put", "-base64", "k", "aGk=!!"],
    responses: written,
  });
  expect(run).toMatchObject({
    exitCode: 1,
    stdout: "",
    stderr: "Error! Cannot base 64 decode data: illegal base64 data at input byte 4\n",
    requests: [],
  });
});

// Consul 1.8.7 prints the key instead of the error.
test("kv put -release reports the error", async () => {
  const run = await runScripted({
    args: ["kv", "put", "-release", "-session=s", "k"],
    responses: [{ status: 500, body: "No cluster leader" }],
  });
  expect(run.stderr).toBe(
    "Error! Failed writing data: Unexpected response code: 500 (No cluster leader)\n",
  );
});

// Consul 1.8.7 accepts the flag but does not send it, so that the command fails without a leader.
test.each([["nodes"], ["services"]])("catalog %s -stale sends the parameter", async (command) => {
  const run = await runScripted({ args: ["catalog", command, "-stale"] });
  expect(run.requests[0]?.request).toBe(`GET /v1/catalog/${command}?stale=`);
});

test("reports a response that is not JSON", async () => {
  const run = await runScripted({
    args: ["catalog", "nodes"],
    responses: [{ status: 200, body: "<html>" }],
  });
  expect(run).toMatchObject({
    exitCode: 1,
    stderr: "Error listing nodes: invalid character '<' looking for beginning of value\n",
  });
});

test("members: shows clients, unknown roles and IPv6 addresses, and Rollcall's versions", async () => {
  const member = (Name: string, Addr: string, Status: number, Tags: object): object => ({
    Name,
    Addr,
    Port: 8301,
    Status,
    Tags,
  });
  const run = await runScripted({
    args: ["members"],
    responses: [
      {
        status: 200,
        body: JSON.stringify([
          member("b", "::1", 4, { role: "node", build: "1.8.7:abc", vsn: "2", dc: "dc1" }),
          member("a", "10.0.0.1", 2, {
            role: "consul",
            build: "1.8.7",
            rollcall: "1.1.0",
            vsn: "2",
            dc: "dc1",
          }),
          member("c", "10.0.0.3", 9, {}),
        ]),
      },
    ],
  });
  expect(run.stdout.split("\n")).toEqual([
    "Node  Address        Status   Type     Build  Protocol  DC   Partition  Segment    Rollcall",
    "a     10.0.0.1:8301  leaving  server   1.8.7  2         dc1  default    <all>      1.1.0",
    "b     [::1]:8301     failed   client   1.8.7  2         dc1  default    <default>  -",
    "c     10.0.0.3:8301  unknown  unknown                                              -",
    "",
  ]);
});

test("members shows the problems that live members report", async () => {
  const members = [
    { Name: "a", Status: 1, Tags: { sync_error: "no-server", indirect: "b,+1" } },
    { Name: "b", Status: 1, Tags: {} },
    { Name: "c", Status: 4, Tags: { sync_error: "no-server" } },
    { Name: "d", Status: 1, Tags: { conflict: "10.0.0.2:8301" } },
    { Name: "e", Status: 1, Tags: { clock: "+1h" } },
    { Name: "f", Status: 1, Tags: { clock: "-5m" } },
  ];
  const responses = [{ status: 200, body: JSON.stringify(members) }];
  const { stdout } = await runScripted({ args: ["members"], responses });
  expect(stdout.split("\n").map((line) => line.split("  ").at(-1)?.trim())).toEqual([
    "Problem",
    "cannot update the catalog: no-server; no direct answer from b,+1",
    "-",
    "-",
    "name conflict with the agent at 10.0.0.2:8301",
    "clock is about 1h ahead of the other servers",
    "clock is about 5m behind the other servers",
    "",
  ]);
});

test.each([
  ["(", "missing closing ): `(`"],
  ["a)", "unexpected ): `a)`"],
  ["[a", "missing closing ]: `[a`"],
  ["*", "missing argument to repetition operator: `*`"],
])("members -status=%s", (pattern, reason) => {
  expect(() => compileStatusPattern(pattern)).toThrow(
    `Failed to compile status regexp: error parsing regexp: ${reason}`,
  );
});

test("validate reports the position of an error", async () => {
  const run = await runScripted({
    args: ["validate", "-config-format=json", "x.conf"],
    files: { "x.conf": '{\n  "server": tru }' },
  });
  expect(run.exitCode).toBe(1);
  expect(run.stderr).toMatch(
    /^Config validation failed: failed to parse x\.conf: invalid character .* \(line 2, column \d+\)\n$/,
  );
});

// Consul 1.8.7 does not send the arguments of script checks.
test("services register sends all fields of a check, and no token", async () => {
  const check = { args: ["/bin/true", "x"], interval: "1m", timeout: "1500ms", id: "c1" };
  const run = await runScripted({
    args: ["services", "register", "web.json"],
    files: { "web.json": JSON.stringify({ service: { name: "web", token: "t", check } }) },
    responses: [{ status: 200, body: "" }],
  });
  expect(run).toMatchObject({
    exitCode: 0,
    stderr: "Warning: ignoring the token in the file. Pass it with -token instead.\n",
  });
  expect(JSON.parse(run.requests[0]?.body ?? "")).toEqual({
    Name: "web",
    Weights: { Passing: 1, Warning: 1 },
    Check: null,
    Checks: [{ CheckID: "c1", ScriptArgs: ["/bin/true", "x"], Interval: "1m0s", Timeout: "1.5s" }],
  });
});

test("reports an internal error with its stack, and exits with 1", async () => {
  const { host, output } = createTestHost(simPlatform({ seed: 1 }), {
    readStdin: () => Promise.reject(new TypeError("boom")),
  });
  const exitCode = await runCli(["kv", "put", "k", "-"], host);
  expect(exitCode).toBe(1);
  expect(output.stderr).toMatch(/^Internal error, please report it: TypeError: boom\n {4}at /);
});
