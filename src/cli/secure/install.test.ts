/** `rollcall secure export` and `rollcall secure install`. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { writeFile } from "../../agent/testkit.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { Failure } from "../base/command.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import { decodeMachineFiles } from "./machine-files.ts";
import { initCluster, installOn, NO_WAIT } from "./testkit.ts";

const TLS = ["tls/ca.pem", "tls/certificate.pem", "tls/key.pem"];

async function createOperator(...flags: readonly string[]) {
  const operator = await initCluster(...flags, "10.0.0.1", "10.0.0.2");
  await operator.secure("add-client", NO_WAIT, "app-1");
  const exported = async (...args: readonly string[]): Promise<string> =>
    (await operator.secure("export", ...args)).stdout;
  return { ...operator, exported };
}

test.each([
  ["server-2", ["backup-key.hcl", "agent.hcl", "cluster.hcl", ...TLS]],
  ["server-2/tls", TLS],
  ["nodes/app-1/", ["agent.hcl", "cluster.hcl", ...TLS.toSpliced(1, 0, "node.hcl")]],
])("exports the files of %s, and no others", async (name, paths) => {
  const { exported } = await createOperator();
  expect([...decodeMachineFiles(await exported(name)).files.keys()]).toEqual(paths);
});

test.each([
  ["authority", "is not an agent directory"],
  ["operator", "is not an agent directory"],
  [".", "is not an agent directory"],
  ["server-1/..", "is not an agent directory"],
  ["nodes/app-2", "is not an agent directory"],
  ["server-2", "The CA key must not be on any agent's machine"],
  ["-bootstrap server-1", "backup restore -new-cluster"],
])("export %s prints nothing: %s", async (line, error) => {
  const { secure, write } = await createOperator();
  await write("secure/server-2/tls/consul-agent-ca-key.pem", "");
  expect(await secure("export", ...line.split(" "))).toEqual({
    exitCode: 1,
    stdout: "",
    stderr: expect.stringContaining(error),
  });
});

test("export prints no secrets in a terminal", async () => {
  const { platform } = await createOperator();
  const terminalSize = () => ({ columns: 80, rows: 24 });
  const { host, output } = createTestHost(platform, { terminalSize });
  expect([await runCli(["secure", "export", "server-1"], host), output.stdout]).toEqual([1, ""]);
});

test("finds the directory whose environment.sh the shell has loaded", async () => {
  const { platform, secure } = await initCluster("-output=/srv/eu", "10.0.0.1");
  expect((await secure("export", "server-1")).exitCode).toBe(1);
  expect((await secure("export", "-directory=/srv/eu", "server-1")).exitCode).toBe(0);
  platform.host.setEnv("CONSUL_CACERT", "/srv/eu/operator/ca.pem");
  expect((await secure("export", "server-1")).exitCode).toBe(0);
});

test.each([
  ["/etc/rollcall.d", [], "root:rollcall", "/etc/rollcall.d"],
  ["/etc/consul.d", [], "root:consul", "/etc/consul.d"],
  ["/config", ["-owner=a:b", "-root=/image", "-config-dir=/config"], "a:b", "/image/config"],
])("installs in %s with %j for %s", async (configDir, flags, owner, target) => {
  const { exported, read } = await createOperator(`-config-dir=${configDir}`);
  const machine = simPlatform({ seed: 2 });
  const { exitCode, programs } = await installOn(machine, await exported("server-1/tls"), flags);
  const hidden = TLS.map((path) => `${target}/${path.replace("/", "/.")}.tmp`).join(" ");
  expect([exitCode, ...programs]).toEqual([
    0,
    `chown -- ${owner} ${target}`,
    `chmod -- 750 ${target}`,
    `chown -- ${owner} ${target}/.install`,
    `chmod -- 750 ${target}/.install`,
    `chown -- ${owner} ${target}/tls`,
    `chmod -- 750 ${target}/tls`,
    `chown -- ${owner} ${hidden}`,
    `chmod -- 640 ${hidden}`,
  ]);
  expect(await machine.disk.list(`${target}/tls`)).toHaveLength(3);
  const key = Buffer.from((await machine.disk.read(`${target}/tls/key.pem`)) ?? "").toString();
  expect(key).toBe(await read("secure/server-1/tls/key.pem"));
});

test.each([
  ["/etc", []],
  ["/etc/rollcall.d/../cron.d", []],
  ["/root/.ssh", ["-config-dir=/config"]],
])("the input cannot make root write to %s, with %j", async (ConfigDir, flags) => {
  const input = JSON.stringify({ ConfigDir, Files: { a: "" } });
  expect(await installOn(simPlatform({ seed: 2 }), input, flags)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining("pass it with -config-dir"),
    programs: [],
  });
});

test("the printed steps name a directory that is not a usual one", async () => {
  const { secure } = await createOperator("-config-dir=/config");
  const installs = new Set((await secure("enable-auto-config")).stdout.match(/secure install.*/g));
  expect([...installs]).toEqual(["secure install -config-dir=/config"]);
});

test("follows no link that the former owner of the directory has left in it", async () => {
  const { exported } = await createOperator("-config-dir=/etc/consul.d");
  const machine = simPlatform({ seed: 2 });
  machine.disk.realPath = (path) => Promise.resolve(path.replace("/etc/consul.d/tls", "/root"));
  expect(await installOn(machine, await exported("server-1"))).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining("/etc/consul.d/tls is a symbolic link"),
    programs: expect.not.arrayContaining([expect.stringContaining("/tls")]),
  });
});

test("repairs a file that contains invalid bytes", async () => {
  const { exported, read } = await createOperator();
  const machine = simPlatform({ seed: 2 });
  const input = await exported("server-1");
  await installOn(machine, input);
  const path = "/etc/rollcall.d/agent.hcl";
  await machine.disk.replace(path, Buffer.from([0xc3, 0x28, 0xff]));

  expect(await installOn(machine, input, ["-force"])).toMatchObject({ exitCode: 0 });
  const repaired = Buffer.from((await machine.disk.read(path)) ?? "").toString();
  expect(repaired).toBe(await read("secure/server-1/agent.hcl"));
});

test("deletes temporary files that it would otherwise write through", async () => {
  const { exported } = await createOperator();
  const machine = simPlatform({ seed: 2 });
  await writeFile(machine, "/etc/rollcall.d/tls/.key.pem.tmp.812-1.tmp", "");
  await installOn(machine, await exported("server-1"));
  expect(await machine.disk.list("/etc/rollcall.d/tls")).toHaveLength(3);
});

test("replaces no file if it cannot set the owner", async () => {
  const { exported } = await createOperator();
  const machine = simPlatform({ seed: 2 });
  machine.processes.register("chown", ({ print }) => {
    print("chown: invalid group\n");
    return 1;
  });
  const input = Buffer.from(await exported("server-1"));
  const { host, output } = createTestHost(machine, { readStdin: () => Promise.resolve(input) });
  expect(await runCli(["secure", "install"], host)).toBe(1);
  expect(output.stderr).toContain("chown: invalid group\nNo files were replaced.");
  expect(await machine.disk.read("/etc/rollcall.d/agent.hcl")).toBeUndefined();
});

test.each([
  ["server-1", "server-1", 0],
  ["server-1", "server-2", 1],
  ["server-1", "nodes/app-1", 1],
  ["nodes/app-1", "server-1", 1],
  ["nodes/app-1", "server-1/tls", 1],
  ["server-1", "nodes/app-1/tls", 1],
  ["server-1", "server-1/tls", 0],
  ["server-1", "server-2/tls", 1],
  ["nodes/app-1", "nodes/app-1/tls", 0],
])("on the machine of %s, installing %s exits with %i", async (first, second, exitCode) => {
  const { exported } = await createOperator();
  const machine = simPlatform({ seed: 2 });
  await writeFile(machine, "/etc/rollcall.d/agent.hcl", "damaged {");
  expect((await installOn(machine, await exported(first))).exitCode).toBe(0);
  expect((await installOn(machine, await exported(second))).exitCode).toBe(exitCode);
});

test.each([
  ["server-1", "server-1"],
  ["server-1", "server-1/tls"],
  ["nodes/app-1", "nodes/app-1"],
  ["nodes/app-1", "nodes/app-1/tls"],
])("on the machine of %s, %s of another cluster needs -force", async (first, second) => {
  const { secure, exported } = await createOperator();
  await secure("init", "-output=staging", "10.0.0.1");
  await secure("add-client", NO_WAIT, "-directory=staging", "app-1");
  const machine = simPlatform({ seed: 2 });
  await installOn(machine, await exported(first));

  const foreign = await exported("-directory=staging", second);
  expect(await installOn(machine, foreign)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/another cluster.*-force/s),
    programs: [],
  });
  expect((await installOn(machine, foreign, ["-force"])).exitCode).toBe(0);
});

test("an automatic machine refuses the files of another cluster", async () => {
  const { secure } = await createOperator();
  await secure("init", "-output=staging", "10.0.0.1");
  const machine = simPlatform({ seed: 2 });
  const exitCodes = [];
  for (const directory of ["-directory=secure", "-directory=secure", "-directory=staging"]) {
    await secure("enable-auto-config", directory);
    const { stdout } = await secure("issue-jwt", directory, "web-1");
    exitCodes.push((await installOn(machine, stdout)).exitCode);
  }
  expect(exitCodes).toEqual([0, 0, 1]);
});

test("installs each step of a replacement of the authority", async () => {
  const { secure, exported, read, write } = await createOperator();
  await secure("init", "-output=next", "10.0.0.1");
  const [old, next] = [await read("secure/operator/ca.pem"), await read("next/operator/ca.pem")];
  const trust = async (pem: string): Promise<void> => {
    for (const path of ["operator", "client/tls", "server-1/tls", "server-2/tls"]) {
      await write(`secure/${path}/ca.pem`, pem);
    }
  };
  const machine = simPlatform({ seed: 2 });
  await installOn(machine, await exported("server-1"));

  for (const step of [
    () => trust(old + next),
    () => secure("renew", "-authority=next/authority"),
    () => trust(next),
  ]) {
    await step();
    expect((await installOn(machine, await exported("server-1/tls"))).stderr).toBe("");
  }
});

test("refuses input that was cut off", async () => {
  const { exported } = await createOperator();
  const whole = (await exported("server-1")).trimEnd();
  for (const length of [0, 1, 40, whole.length - 2, whole.length - 1]) {
    expect(() => decodeMachineFiles(whole.slice(0, length))).toThrow("not the complete output");
  }
});

test("accepts no path that leaves the directory", () => {
  const paths = fc.array(fc.constantFrom("a", ".", "..", "/", "\\")).map((parts) => parts.join(""));
  fc.assert(
    fc.property(paths, (path) => {
      const decode = () =>
        decodeMachineFiles(JSON.stringify({ ConfigDir: "/c", Files: { [path]: "" } }));
      if (/^a[a.]*([/\\]a[a.]*)*$/.test(path)) decode();
      else expect(decode).toThrow(Failure);
    }),
  );
});
