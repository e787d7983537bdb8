/**
 * `rollcall secure upgrade` on the directories that 3.0.0 wrote.
 *
 * @module-tag ci
 */
import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { readDirectory } from "../../../src/cli/secure/directory/index.ts";
import { decodeMachineFiles } from "../../../src/cli/secure/machine-files.ts";
import { initCluster, installOn, interruptWrite } from "../../../src/cli/secure/testkit.ts";
import { loadConfigFiles } from "../../../src/config/index.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { parseValidity, publicKeyId } from "../../../src/tls/index.ts";
import { readGoldenFile, type Step } from "./golden-file.ts";
import { Replay, writeFiles } from "./replay.ts";

const GOLDEN = readGoldenFile("3.0.0/secure-directory");
const MACHINES = ["server-1", "server-2", "nodes/app-1", "dc2-server-1", "dc2-nodes/app-2"];

/** Returns an operator's machine whose `secure` is a directory of a golden file. */
async function openGolden(golden = GOLDEN, folder = "secure") {
  const operator = await initCluster("-output=unused", "10.9.9.9");
  const { platform } = operator;
  const files = Object.entries(golden.files)
    .filter(([path]) => path.startsWith(`${folder}/`))
    .map(([path, text]) => [`secure${path.slice(folder.length)}`, text] as const);
  await writeFiles(platform, { ...golden, root: "/", files: Object.fromEntries(files) });
  platform.clock.jumpWall(golden.wallMs - platform.clock.wallMs());
  const run = async (line: string): Promise<string> => {
    const { exitCode, stdout, stderr } = await operator.secure(...line.split(" "));
    expect(exitCode, `${line}: ${stderr}`).toBe(0);
    return stdout;
  };
  const exported = async (name: string) => decodeMachineFiles(await run(`export ${name}`));
  /** Returns the configuration that an agent would have. */
  const configOf = async (name: string) => {
    const machine = simPlatform({ seed: 2 });
    const { configDir } = await exported(name);
    await installOn(machine, await run(`export ${name}`), [`-config-dir=${configDir}`]);
    return (await loadConfigFiles([configDir], { platform: machine })).config;
  };
  return { ...operator, run, exported, configOf };
}

test("converts the directory, and changes nothing when it is repeated", async () => {
  const { run, exported, configOf, read, readAll, secure } = await openGolden();
  const shared = publicKeyId(new X509Certificate(await read("secure/client/tls/certificate.pem")));
  const before = await Promise.all(MACHINES.map(configOf));
  expect((await secure("upgrade", "-revoke-shared-key")).stderr).toContain("still need");
  const steps = await run("upgrade -offline -ssh=me@ -ssh=app-1=h");
  expect(steps).toContain("-ssh=dc2-nodes/app-2=");
  expect(steps).toContain("copies of secure/operator");
  expect(steps).toContain("secure/authority/backup-key.txt");

  const caEnd = new X509Certificate(await read("secure/operator/ca.pem")).validTo;
  const keys = new Set([shared]);
  for (const [at, name] of MACHINES.entries()) {
    const config = await configOf(name);
    expect(config).toMatchObject({ bootstrapExpect: 0, bootstrap: false, acl: before[at]?.acl });
    const { files } = await exported(name);
    expect([...files.values()].join("").match(/^retry_join =/gm)).toHaveLength(1);
    expect(files.has("backup-key.hcl")).toBe(config.server);
    const certificate = new X509Certificate(files.get("tls/certificate.pem") ?? "");
    expect(parseValidity(certificate.validTo)).toBe(parseValidity(caEnd));
    keys.add(publicKeyId(certificate));
  }
  expect(keys.size).toBe(MACHINES.length + 1);

  const converted = await readAll();
  await run("upgrade -offline -authority=elsewhere");
  expect(await readAll()).toEqual(converted);
  expect((await exported("server-1")).files.get("cluster.hcl")).not.toContain(shared);
  expect(await run("upgrade -offline -revoke-shared-key")).not.toContain("-release");
  expect((await exported("server-1")).files.get("cluster.hcl")).toContain(shared);
});

test("keeps the operator's edits, and where they apply", async () => {
  const { run, exported, read, write } = await openGolden();
  const edited = (await read("secure/server-1/agent.hcl"))
    .replace("retry_join = [", 'retry_join = [\n  "[fd00::9]:8301", # via NAT\n  ')
    .concat('# Mine.\nlog_level = "debug"\n');
  await write("secure/server-1/agent.hcl", edited);
  await write("secure/server-2/bootstrap.hcl", "bootstrap_expect = 3\n");
  await write("secure/server-2/z.json", '{"bootstrap_expect": 3, "ui": false}');
  await write("secure/client/dns.hcl", "ports { dns = 53 }\n");
  await run("upgrade -offline");

  const config = await read("secure/server-1/agent.hcl");
  expect(config).toContain('retry_join = [\n  "[fd00::9]:8301", # via NAT\n  ]');
  expect(config).toContain('# Mine.\nlog_level = "debug"\n');
  const { files } = await exported("server-2");
  expect([files.has("bootstrap.hcl"), JSON.parse(files.get("z.json") ?? "")]).toEqual([
    false,
    { ui: false },
  ]);
  expect((await exported("app-1")).files.has("dns.hcl")).toBe(true);
  expect((await exported("app-2")).files.has("dns.hcl")).toBe(false);
});

test("writes nothing without the CA, or if a server would keep bootstrapping", async () => {
  const { secure, write, readAll } = await openGolden();
  await write("secure/server-2/a.hcl", "ui = true, bootstrap_expect = 1");
  const before = await readAll();
  expect((await secure("upgrade", "-offline", "-authority=usb")).stderr).toContain("a CA");
  expect((await secure("upgrade", "-offline")).stderr).toContain("Delete bootstrap_expect from");
  expect(await readAll()).toEqual(before);
});

test("finishes after an interruption at any write", { tags: "extended" }, async () => {
  const summarize = async ({
    platform,
    readAll,
    exported,
  }: Awaited<ReturnType<typeof openGolden>>) => {
    for (const name of MACHINES) await exported(name);
    const { sharedKeys, created } = (await readDirectory(platform.disk, "secure")).record;
    const files = Object.entries(await readAll());
    const configs = files.filter(([path]) => path.endsWith(".hcl") && !path.includes("backup"));
    return { sharedKeys, created, configs, paths: files.map(([path]) => path) };
  };
  const whole = await openGolden();
  await whole.run("upgrade -offline");
  const expected = await summarize(whole);
  expect(expected.created).toEqual(["dc1", "dc2"]);
  for (let write = 1; ; write += 1) {
    const operator = await openGolden();
    interruptWrite(operator.platform, write);
    const { exitCode } = await operator.secure("upgrade", "-offline");
    if (exitCode === 0) return expect(write).toBeGreaterThan(20);
    await operator.run("upgrade -offline");
    expect(await summarize(operator), `write ${write}`).toEqual(expected);
  }
});

test("before the conversion, new machines get the old layout", async () => {
  const { run, configOf, exported, read, write } = await openGolden();
  await write("secure/client/only-dc1.hcl", "ports { dns = 53 }\n");
  expect(await run("add-datacenter -offline dc3 10.3.0.1 10.3.0.2")).toContain("secure upgrade");
  await run("add-client -offline -datacenter=dc3 app-3");
  expect(await configOf("dc3-server-2")).toMatchObject({ bootstrapExpect: 2 });
  expect(await read("secure/server-2/join-dc3.hcl")).toContain('["10.3.0.1", "10.3.0.2"]');
  const { files } = await exported("app-3");
  expect(files.has("only-dc1.hcl")).toBe(false);
  expect(files.get("agent.hcl")).toContain('retry_join = ["10.3.0.1", "10.3.0.2"]');
  expect(files.get("tls/key.pem")).toBe(await read("secure/dc3-client/tls/key.pem"));
  await run("upgrade -offline");
  expect(await configOf("dc3-server-2")).toMatchObject({ bootstrapExpect: 0 });
});

test("the directory of init -existing has nothing to convert, and keeps working", async () => {
  const { run, secure } = await openGolden(readGoldenFile("3.0.0/authorities"), "existing");
  expect((await secure("upgrade")).stderr).toContain("contains no server configuration");
  expect(await run("add-server 10.0.0.2")).toContain("contain no tokens");
  for (const name of ["server-s1/tls", "server-2", "client/tls"]) await run(`export ${name}`);
});

test("the stored server runs with the converted files, and names the clients' addresses", async () => {
  const agent = GOLDEN.steps.find((step) => step.kind === "agent") ?? expect.unreachable();
  const tokens = GOLDEN.steps.find((step) => step.kind === "request") ?? expect.unreachable();
  const secure = (stdout: string, name: string, ...args: string[]): Step => ({
    kind: "command",
    args: ["secure", name, `-directory=${GOLDEN.root}/secure`, ...args],
    code: 0,
    stdout,
  });
  const folders = ["client", "nodes/app-1"].map(
    (name) => `-config-dir=${GOLDEN.root}/secure/${name}`,
  );
  const host = "10.0.0.11";
  await using replay = new Replay({
    ...GOLDEN,
    steps: [
      secure("Converted", "upgrade", "-offline", "-ssh=app-2=h"),
      agent,
      tokens,
      secure("Created the token for app-9", "add-client", "-ssh=i", "app-9"),
      {
        kind: "agent",
        host,
        args: [...folders, "-data-dir=/app-1", `-bind=${host}`, `-client=${host}`],
      },
      { ...tokens, request: "GET /v1/catalog/node/app-1", body: { Node: { Address: host } } },
      secure("of nodes/app-1 is me@10.0.0.11", "upgrade", "-ssh=me@"),
    ],
  });
  await replay.run();
});
