/** `npm run build:exe`: the single executable, in a root directory that contains only the C libraries. */
import { execFileSync } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { testNodeDefaults } from "./node-defaults.ts";
import { eventually, Program, run } from "../harness/programs.ts";
import { buildExecutable } from "./release-files.ts";

const EXECUTABLE = await buildExecutable();
const ADDRESS = "127.0.35.2";
const BLOB_MAGIC = Buffer.from("20da4301", "hex");

const root = mkdtempSync(join(tmpdir(), "rollcall-root-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

beforeAll(() => {
  // The root directory contains the executable and its shared libraries.
  const libraries = execFileSync("ldd", [EXECUTABLE], { encoding: "utf8" }).match(/\/\S+/g) ?? [];
  for (const library of libraries) {
    mkdirSync(join(root, dirname(library)), { recursive: true });
    copyFileSync(library, join(root, library));
  }
  copyFileSync(EXECUTABLE, join(root, "rollcall"));
});

test("an agent serves HTTP, DNS and the web UI with nothing but libc installed", async () => {
  const flags = ["-dev", `-bind=${ADDRESS}`, `-client=${ADDRESS}`, "-node=bare"];
  await using agent = new Program(["chroot", root, "/rollcall", "agent", ...flags]);
  const leader = await eventually(
    `the agent is leader: ${agent.output}`,
    async () => (await fetch(`http://${ADDRESS}:8500/v1/status/leader`)).json(),
    (address) => address !== "",
    60_000,
  );
  expect(leader).toBe(`${ADDRESS}:8300`);
  const dns = new Resolver();
  dns.setServers([`${ADDRESS}:8600`]);
  expect(await dns.resolve4("bare.node.consul")).toEqual([ADDRESS]);
  const page = await fetch(`http://${ADDRESS}:8500/`);
  expect(page.url).toBe(`http://${ADDRESS}:8500/ui/`);
  expect(await page.text()).toContain("<title>Rollcall</title>");
  const members = await run(["chroot", root, "/rollcall", "members", `-http-addr=${ADDRESS}:8500`]);
  expect(members.stdout).toMatch(/^bare +127\.0\.35\.2:8301 +alive +server /m);
});

test("a copy named consul starts its version with Consul's line", async () => {
  const copy = join(root, "consul");
  writeFileSync(copy, readFileSync(EXECUTABLE), { mode: 0o755 });
  expect((await run([copy, "version"])).stdout).toMatch(/^Consul v1\.16\.4\nRollcall v\d/);
});

test("contains the licenses of Rollcall, its packages and Node", async () => {
  const { stdout } = await run(["chroot", root, "/rollcall", "licenses"]);
  for (const title of [
    /^rollcall .*MPL-2\.0/m,
    /^sorted-btree .*MIT/m,
    /^preact .*MIT/m,
    /^Node\.js v24\./m,
    /OpenSSL/,
  ]) {
    expect(stdout).toMatch(title);
  }
});

test("V8 accepts the embedded code cache", async () => {
  const report = join(root, "report.cjs");
  const hook = `delete process.env.NODE_OPTIONS;
    const vm = require("node:vm");
    vm.Script = class extends vm.Script {
      constructor(...all) { super(...all); console.log("rejected:", this.cachedDataRejected); }
    };`;
  writeFileSync(report, hook);
  // A copy that reads NODE_OPTIONS. The setting follows the magic number and the flags in the head of Node's blob.
  const program = readFileSync(EXECUTABLE);
  program[program.lastIndexOf(BLOB_MAGIC, program.indexOf("bin/launch.cjs")) + 8] = 1;
  const copy = join(root, "with-options");
  writeFileSync(copy, program, { mode: 0o755 });
  const { stdout } = await run(["env", "-i", `NODE_OPTIONS=--require=${report}`, copy, "version"]);
  expect(new Set(stdout.match(/^rejected: .*/gm))).toEqual(new Set(["rejected: false"]));
});

testNodeDefaults(EXECUTABLE, "127.0.35.42");
