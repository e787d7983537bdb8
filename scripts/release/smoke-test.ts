/**
 * Tests that an executable works on this system: a server stores a key and a service, answers by
 * HTTP and DNS, and still has both after it was killed. It also covers the features that depend on
 * the operating system: shells, script checks, log directories and trusted certificates. It needs
 * only Node 24, so that it also runs on Windows and macOS.
 *
 *     node scripts/release/smoke-test.ts EXECUTABLE [ADDRESS]     default address: 127.0.0.1
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join, resolve, sep } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const DEADLINE_MS = 120_000;
const HTTPS_PORT = 8443;
const IS_WINDOWS = process.platform === "win32";

const [path, address = "127.0.0.1"] = process.argv.slice(2);
if (path === undefined) {
  console.error("usage: node scripts/release/smoke-test.ts EXECUTABLE [ADDRESS]");
  process.exit(2);
}
const executable = resolve(path);
// The space in the name tests the quoting of paths.
const directory = mkdtempSync(join(tmpdir(), "rollcall smoke-"));
const env = {
  ...process.env,
  CONSUL_HTTP_ADDR: `${address}:8500`,
  SSL_CERT_FILE: join(directory, "consul-agent-ca.pem"),
};

const read = (name: string) => readFileSync(join(directory, name), "utf8");
const rollcall = (...args: readonly string[]) =>
  execFileSync(executable, args, { cwd: directory, env, encoding: "utf8", timeout: DEADLINE_MS });
/** Returns a shell line that runs JavaScript, in the syntax that `sh` and `cmd` share. */
const nodeLine = (code: string) => `"${process.execPath}" -e "${code}"`;

/** Writes the agent's configuration, and the files that it names. */
function prepareFiles() {
  rollcall("tls", "ca", "create");
  rollcall("tls", "cert", "create", "-server");
  mkdirSync(join(directory, "logs"));

  const script = join(directory, IS_WINDOWS ? "check.cmd" : "check.sh");
  writeFileSync(script, IS_WINDOWS ? "@echo %~1\r\n" : '#!/bin/sh\necho "$1"\n', { mode: 0o755 });

  const handler = `${nodeLine("process.stdin.pipe(process.stdout)")} > watched.json`;
  const config = {
    log_file: join(directory, "logs") + sep,
    enable_script_checks: true,
    disable_remote_exec: false,
    watches: [{ type: "key", key: "color", handler }],
  };
  writeFileSync(join(directory, "agent.json"), JSON.stringify(config));
  return { script };
}

/** Sends a request to the agent. Node's `fetch` cannot connect under Wine. */
async function request(method: string, target: string, body = "") {
  const sent = httpRequest(`http://${address}:8500${target}`, { method, agent: false }).end(body);
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  const received = await text(response);
  assert.equal(response.statusCode, 200, `${method} ${target}: ${received}`);
  return received;
}

/** Asks DNS for the service's SRV record. Node's resolver sends nothing under Wine. */
async function expectSrvRecord() {
  const header = "\0\x01\0\0\0\x01\0\0\0\0\0\0";
  const question = "\x03web\x07service\x06consul\0\0\x21\0\x01";
  const socket = createSocket("udp4");

  try {
    socket.send(header + question, 8600, address);
    const signal = AbortSignal.timeout(5000);
    const [response] = (await once(socket, "message", { signal })) as [Buffer];
    assert.equal(response.readUInt16BE(6), 1, "the number of answers");
    assert.ok(response.includes("000100011f90", 0, "hex"), "priority 1, weight 1, port 8080");
  } finally {
    socket.close();
  }
}

/**
 * Repeats the function until it succeeds.
 *
 * @throws its last error, at the deadline
 */
async function eventually<T>(attempt: () => Promise<T>) {
  const deadline = performance.now() + DEADLINE_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
      await sleep(100);
    }
  }
}

/**
 * Starts a server, runs the steps once it leads, and kills it.
 */
async function withServer(steps: () => Promise<void>) {
  const flags = [
    "-server",
    "-bootstrap",
    "-node=smoke",
    "-data-dir=data",
    "-config-file=agent.json",
  ];
  const server = spawn(executable, ["agent", ...flags, `-bind=${address}`, `-client=${address}`], {
    cwd: directory,
    env,
    stdio: "inherit",
  });
  const exited = once(server, "exit");
  try {
    await eventually(async () =>
      assert.match(await request("GET", "/v1/catalog/nodes?consistent"), /"smoke"/),
    );
    await steps();
  } finally {
    server.kill("SIGKILL");
    await exited;
  }
}

async function expectData() {
  assert.equal(await request("GET", "/v1/kv/color?raw"), "blue");
  await eventually(expectSrvRecord);
}

async function expectShells() {
  const held = nodeLine("console.log('held: ' + process.env.CONSUL_LOCK_HELD)");
  assert.match(rollcall("lock", "job", `${held} && echo done`), /held: true\s+done/);
  assert.match(rollcall("exec", "-wait=5s", nodeLine("console.log(6 * 7)")), /smoke: 42/);
  await eventually(async () => assert.equal(JSON.parse(read("watched.json")).Value, btoa("blue")));
}

/** Runs a check until its status and output match, and removes it. */
async function expectCheck(definition: object, expected: RegExp) {
  const check = { Name: "trial", Interval: "1s", ...definition };
  await request("PUT", "/v1/agent/check/register", JSON.stringify(check));
  await eventually(async () => {
    const { Status, Output } = JSON.parse(await request("GET", "/v1/agent/checks")).trial;
    assert.match(`${Status}: ${Output}`, expected);
  });
  await request("PUT", "/v1/agent/check/deregister/trial");
}

async function expectScriptChecks(script: string) {
  await expectCheck({ Args: [script, "two words"] }, /^passing: two words/);
  await expectCheck({ Args: [join(directory, "missing.cmd")] }, /^critical: .*no such file/);
  await expectCheck({ Args: [process.execPath, "-e", "process.exit(1)"] }, /^warning/);
}

async function expectHttpsChecks() {
  const pair = { cert: read("dc1-server-consul-0.pem"), key: read("dc1-server-consul-0-key.pem") };
  const server = createServer(pair, (_, response) => response.end("secure"));
  await once(server.listen(HTTPS_PORT, address), "listening");

  try {
    const HTTP = `https://${address}:${HTTPS_PORT}/`;
    await expectCheck({ HTTP, TLSServerName: "localhost" }, /^passing: .*secure/);
    await expectCheck({ HTTP, TLSServerName: "other.test" }, /^critical: .*x509/);
  } finally {
    server.close();
  }
}

try {
  const { script } = prepareFiles();
  await withServer(async () => {
    rollcall("kv", "put", "color", "blue");
    await request("PUT", "/v1/agent/service/register", JSON.stringify({ Name: "web", Port: 8080 }));
    await expectData();

    await expectShells();
    await expectScriptChecks(script);
    await expectHttpsChecks();
    assert.match(read("logs/consul.log"), /\[INFO\]/);
  });

  // Removes the watch, whose handler would outlive the killed server and keep its files open.
  writeFileSync(join(directory, "agent.json"), "{}");
  await withServer(expectData);
  console.log("the smoke test passed");
} catch (error) {
  // Printed here, because an error from the cleanup would hide it.
  console.error(error);
  process.exitCode = 1;
} finally {
  // Windows cannot delete the working directory of a process that is still exiting.
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
}
