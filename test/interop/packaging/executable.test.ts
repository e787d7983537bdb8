/**
 * `npm run build:exe`: the single executable, in a root directory that contains only the C
 * libraries.
 *
 * @module-tag ci
 */
import { execFileSync } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { beforeAll, expect, test } from "vitest";
import { pem, testFile } from "../../../src/tls/testkit.ts";
import { testNodeDefaults } from "./node-defaults.ts";
import {
  createDirectory,
  eventually,
  nextAddress,
  Program,
  run,
  startDevAgent,
} from "../harness/index.ts";
import { buildExecutable } from "./release-files.ts";

const BLOB_MAGIC = Buffer.from("20da4301", "hex");

let executable: string;
let root: string;
const inRoot = (): string[] => ["unshare", "--map-root-user", `--root=${root}`, "/rollcall"];

beforeAll(async () => {
  executable = await buildExecutable();
  root = createDirectory();
  // The root directory contains the executable and its shared libraries.
  const libraries = execFileSync("ldd", [executable], { encoding: "utf8" }).match(/\/\S+/g) ?? [];
  for (const library of libraries) {
    mkdirSync(join(root, dirname(library)), { recursive: true });
    copyFileSync(library, join(root, library));
  }
  copyFileSync(executable, join(root, "rollcall"));
});

test(
  "an agent serves HTTP, DNS and the web UI with nothing but libc installed",
  { tags: ["user-namespaces"] },
  async () => {
    await using agent = await startDevAgent({ command: inRoot(), name: "bare" });
    const { address } = agent;
    expect(await agent.fetchLeader()).toBe(address);
    await eventually(
      "the agent is in the catalog",
      () => agent.request("/v1/catalog/nodes"),
      ({ body }) => body.includes('"bare"'),
    );
    const dns = new Resolver();
    dns.setServers([`${address}:8600`]);
    expect(await dns.resolve4("bare.node.consul")).toEqual([address]);
    const page = await fetch(`http://${address}:8500/`);
    expect(page.url).toBe(`http://${address}:8500/ui/`);
    expect(await page.text()).toContain("<title>Rollcall</title>");
    const members = await run([...inRoot(), "members", `-http-addr=${address}:8500`]);
    expect(members.stdout).toMatch(new RegExp(`^bare +${address}:8301 +alive +server `, "m"));
  },
);

test("passes the smoke test that the workflow runs on Windows and macOS", async () => {
  const script = fileURLToPath(new URL("../../../scripts/release/smoke-test.ts", import.meta.url));
  const { code, stdout, stderr } = await run([process.execPath, script, executable, nextAddress()]);
  expect(code, stdout + stderr).toBe(0);
});

test("a copy named consul starts its version with Consul's line", async () => {
  const copy = join(root, "consul");
  writeFileSync(copy, readFileSync(executable), { mode: 0o755 });
  expect((await run([copy, "version"])).stdout).toMatch(/^Consul v1\.16\.4\nRollcall v\d/);
});

test(
  "contains the licenses of Rollcall, its packages and Node",
  { tags: ["user-namespaces"] },
  async () => {
    const { stdout } = await run([...inRoot(), "licenses"]);
    for (const title of [
      /^rollcall .*MPL-2\.0/m,
      /^sorted-btree .*MIT/m,
      /^preact .*MIT/m,
      /^Node\.js v24\./m,
      /OpenSSL/,
    ]) {
      expect(stdout).toMatch(title);
    }
  },
);

test("V8 accepts the embedded code cache", async () => {
  const report = join(root, "report.cjs");
  const hook = `delete process.env.NODE_OPTIONS;
    const vm = require("node:vm");
    vm.Script = class extends vm.Script {
      constructor(...all) { super(...all); if (all[0] !== "") console.log("rejected:", this.cachedDataRejected); }
    };`;
  writeFileSync(report, hook);
  // A copy that reads NODE_OPTIONS. The setting follows the magic number and the flags in the head
  // of Node's blob.
  const program = readFileSync(executable);
  program[program.lastIndexOf(BLOB_MAGIC, program.indexOf("bin/launch.cjs")) + 8] = 1;
  const copy = join(root, "with-options");
  writeFileSync(copy, program, { mode: 0o755 });
  const { stdout } = await run(["env", "-i", `NODE_OPTIONS=--require=${report}`, copy, "version"]);
  expect(new Set(stdout.match(/^rejected: .*/gm))).toEqual(new Set(["rejected: false"]));
});

test.each([
  [1, `NODE_EXTRA_CA_CERTS=${testFile("ca.pem")}`],
  [1, "NODE_OPTIONS=--require=/no/such.cjs"],
  [1, "NODE_TLS_REJECT_UNAUTHORIZED=0"],
  [2, "NODE_EXTRA_CA_CERTS=/no/such.pem"],
  [2, "NODE_DEBUG=net"],
])("starts %i times with %s, and ignores it", async (startCount, assignment) => {
  const [cert, key] = [pem("server.pem"), pem("server.key")];
  let environment = "";
  await using server = createServer({ cert, key }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const flags = [`-http-addr=https://127.0.0.1:${port}`, "-tls-server-name=server.dc1.consul"];
  // Without authorities of the system, those of Node apply.
  const variables = ["SSL_CERT_FILE=/none", "SSL_CERT_DIR=/none", assignment];
  await using program = new Program(["env", "-i", ...variables, executable, "members", ...flags]);
  // The kernel shows the environment of the last start. The command waits for the handshake.
  server.prependListener("connection", () => {
    environment = readFileSync(`/proc/${program.child.pid}/environ`, "latin1");
  });
  server.on("request", (_, response) => response.end("[]"));
  await once(program.child, "close");
  expect(program.output).toMatch(
    /^Error [^\n]*x509: certificate signed by unknown authority[^\n]*\n$/,
  );
  expect(environment.includes("ROLLCALL_CHILD_") ? 2 : 1).toBe(startCount);
});

testNodeDefaults(() => executable);
