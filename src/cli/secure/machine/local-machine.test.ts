/** The requests of `push`, on a simulated machine with a real agent. */
import { Duplex, PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { simWorld } from "../../../agent/simulation/world.testkit.ts";
import { RollcallError } from "../../../errors/index.ts";
import { planSocketOf } from "../../agent/plan-socket.ts";
import { decodeMachineFiles } from "../machine-files.ts";
import { initCluster } from "../testkit.ts";
import { RELOAD_SOCKET } from "./agent-unit.ts";
import { MachineConnection, sha256Of } from "./machine-connection.ts";
import { PACKAGED_EXECUTABLE, STANDALONE_EXECUTABLE } from "./remote-command.ts";
import type { DesiredState } from "./requests.ts";
import { UNIT_PATH } from "./set-up-service.ts";
import { simExecutable, SimMachine } from "./sim-machine.testkit.ts";

const configDir = "/etc/rollcall.d";
const OWN = `${configDir}/own.hcl`;
const DROP_IN = `${UNIT_PATH}.d/00-directories.conf`;
const operator = await initCluster("10.0.0.1");
const exported = decodeMachineFiles((await operator.secure("export", "server-1")).stdout).files;
const [FIRST, SECOND] = [simExecutable("first"), simExecutable("second")];

async function startMachine(format?: "deb" | "rpm", installed?: Uint8Array) {
  const world = simWorld();
  const machine = new SimMachine(world, "10.0.0.1", format);
  if (installed !== undefined) await machine.preinstall(installed);
  const open = () => {
    const [input, output] = [new PassThrough(), new PassThrough()];
    const ended = machine.serve(input, (text) => output.write(text)).finally(() => output.end());
    const stream = Duplex.from({ readable: output, writable: input });
    return { ended, connection: new MachineConnection(stream, world.clock) };
  };
  /** Runs requests in a connection of their own. */
  const connect = <T>(use: (connection: MachineConnection) => Promise<T>, upload?: Uint8Array) => {
    const { connection, ended } = open();
    const run = async () => {
      using _connection = connection;
      await connection.readFacts();
      await connection.serve(upload);
      return await use(connection);
    };
    const running = run();
    return world.clock.until(Promise.allSettled([running, ended]).then(() => running));
  };
  const desired = (own: string, upload?: Uint8Array): DesiredState => ({
    configDir,
    files: { ...Object.fromEntries(exported), "own.hcl": own },
    executable: upload === undefined ? "installed" : "uploaded",
    isForced: false,
  });
  const plan = (own: string, upload?: Uint8Array) =>
    connect((connection) => connection.call("plan", desired(own, upload)), upload);
  const install = (own: string, upload?: Uint8Array) =>
    connect(async (connection) => {
      const sent = format && upload && { packageSha256: await connection.sendPackage(upload) };
      await connection.call("install", { ...desired(own, upload), pushId: own, ...sent });
    }, upload);
  const push = async (own: string, upload?: Uint8Array) => {
    const { action } = await plan(own, upload);
    await install(own, upload);
    await connect((connection) => connection.call("activate", { configDir, action }), SECOND);
    return action;
  };
  const rollBack = (mayRestoreExecutable = false) =>
    connect((connection) => connection.call("rollBack", { configDir, mayRestoreExecutable }));
  const read = () => connect((connection) => connection.call("read", { configDir }));
  await push("", installed === undefined ? FIRST : installed);
  const dispose = { [Symbol.asyncDispose]: () => world[Symbol.asyncDispose]() };
  return {
    world,
    machine,
    open,
    connect,
    desired,
    plan,
    install,
    push,
    rollBack,
    read,
    stop: () => world.clock.until(machine.agent.terminate()),
    ...dispose,
  };
}

test("gives a bare machine the executable, the user and the unit", async () => {
  await using lab = await startMachine();
  const { machine } = lab;
  expect(await machine.read(UNIT_PATH)).toContain("RestartKillSignal=SIGUSR2");
  expect([machine.isEnabled, await lab.read()]).toMatchObject([
    true,
    { isRunning: true, runningSha256: sha256Of(FIRST) },
  ]);
  expect(await lab.plan("")).toMatchObject({ action: "nothing", changes: [], refusals: [] });
});

test.each([
  ['log_level = "debug"', "reload", []],
  ['retry_join = ["10.0.0.7"]', "reload", []],
  ['encrypt = "pUqJrVyVRj5jsiYEkM/tFQ=="', "reload", []],
  ["bootstrap_expect = 3", "reload", []],
  ["ports { dns = 53 }", "restart", ["ports.dns"]],
])("%s needs a %s, also after an install that wasn't activated", async (own, action, keys) => {
  await using lab = await startMachine();
  expect(await lab.plan(own)).toMatchObject({ action, restartReasons: keys });
  await lab.install(own);
  expect(await lab.plan(own)).toMatchObject({ action, changes: [] });
  await lab.push(own);
  expect([await lab.plan(own), await lab.read()]).toMatchObject([
    { action: "nothing" },
    { lastPushId: own },
  ]);
});

test("reloads and records an edit that the directory has too", async () => {
  await using lab = await startMachine();
  const own = 'log_level = "debug"';
  await lab.machine.write(OWN, own);
  expect(await lab.push(own)).toBe("reload");
  expect(await lab.plan(own)).toMatchObject({ action: "nothing" });
});

test("validates the new files together with the machine's own", async () => {
  await using lab = await startMachine();
  await lab.machine.write(`${configDir}/local.hcl`, "bootstrap = true");
  const own = "bootstrap_expect = 3";
  expect(await lab.plan(own)).toMatchObject({
    otherFiles: ["local.hcl"],
    refusals: [expect.stringContaining("mutually exclusive")],
  });
  await expect(lab.install(own)).rejects.toThrow("mutually exclusive");
  expect(await lab.machine.read(OWN)).toBe("");
});

test("validates the new certificate, not the installed one", async () => {
  await using lab = await startMachine();
  const desired = lab.desired("");
  const files = { ...desired.files, "tls/key.pem": "damaged" };
  const plan = await lab.connect((connection) => connection.call("plan", { ...desired, files }));
  expect(plan.refusals).toEqual([expect.stringContaining("Config validation failed")]);
});

test("puts the files from before the first of several failed attempts back", async () => {
  await using lab = await startMachine();
  const { machine } = lab;
  machine.failsStart = async () => (await machine.read(OWN)) !== "";
  await expect(lab.push("ports { dns = 53 }")).rejects.toThrow("Job for rollcall.service failed");
  await expect(lab.push("ports { dns = 54 }")).rejects.toThrow("Job for rollcall.service failed");
  expect(await lab.rollBack()).toEqual({
    isRunning: true,
    notes: ["The previous files are back."],
  });
  expect(await lab.plan("")).toMatchObject({ action: "nothing", changes: [] });
  expect((await lab.plan("ui = false")).refusals).toEqual([]);
});

test("after a takeover that was put back, no file counts as edited", async () => {
  await using lab = await startMachine();
  const { machine } = lab;
  await machine.platform.disk.remove(`${configDir}/.install/record`);
  await lab.install("ui = false");
  await lab.rollBack();
  const desired = lab.desired("");
  const files = { ...desired.files, "agent.hcl": `${exported.get("agent.hcl")}\n# new` };
  const plan = await lab.connect((connection) => connection.call("plan", { ...desired, files }));
  expect(plan.refusals).toEqual([]);
});

test.each([
  [true, 2, FIRST, "The previous executable is back."],
  [false, 2, SECOND, "no other server runs the old one"],
  [true, 3, SECOND, "changed the format"],
])("after a failed upgrade (allowed: %s, format %i)", async (isAllowed, format, kept, note) => {
  await using lab = await startMachine();
  const { machine } = lab;
  machine.failsStart = (executable) => executable.endsWith("second");
  await expect(lab.push("", SECOND)).rejects.toThrow("failed");
  await machine.write("/var/lib/rollcall/data-format", `{"format":${format},"written_by":"9"}`);
  expect(await lab.rollBack(isAllowed)).toMatchObject({
    isRunning: kept === FIRST,
    notes: expect.arrayContaining([expect.stringContaining(note)]),
  });
  expect(await machine.read(STANDALONE_EXECUTABLE)).toBe(String(kept));
});

test.each(["deb", "rpm"] as const)("upgrades 3.0.0 from a .%s by package", async (format) => {
  await using lab = await startMachine(format, simExecutable("3.0.0"));
  const { machine } = lab;
  const request = { ...lab.desired("", FIRST), pushId: "", packageSha256: "" };
  await expect(lab.connect((one) => one.call("install", request), FIRST)).rejects.toThrow(
    "checksum",
  );

  expect(await lab.push("", FIRST)).toBe("restart");
  expect(machine.programs).toContain(
    "systemctl kill --kill-who=main --signal=SIGTERM rollcall.service",
  );
  const paths = [PACKAGED_EXECUTABLE, STANDALONE_EXECUTABLE, UNIT_PATH];
  expect(await Promise.all(paths.map((path) => machine.read(path)))).toEqual([
    String(FIRST),
    "",
    "",
  ]);
});

test("doesn't take a stalled agent for one of 3.0.0", async () => {
  await using lab = await startMachine();
  const { machine } = lab;
  const { network } = machine.platform;
  // This closes the sockets, and leaves the agent running.
  machine.failsStart = () => true;
  await machine.start();
  const silent = await network.listen({ path: planSocketOf(RELOAD_SOCKET) }, () => {});
  machine.failsStart = async () => (await silent[Symbol.asyncDispose](), false);

  await lab.connect((one) => one.call("activate", { configDir, action: "restart" }));
  expect(machine.programs.filter((one) => one.includes("kill"))).toEqual([]);
});

test(
  "an upgrade that is interrupted at any program finishes when repeated",
  { tags: ["extended"] },
  async () => {
    for (let step = 1, isInterrupted = true; isInterrupted; step += 1) {
      await using lab = await startMachine();
      const { processes } = lab.machine.platform;
      const run = processes.run.bind(processes);
      let count = 0;
      const failure = new RollcallError("disk/failed", "interrupted");
      processes.run = (request) => (++count >= step ? Promise.reject(failure) : run(request));
      const own = 'log_level = "debug"';
      isInterrupted = await lab.push(own, SECOND).then(
        () => false,
        () => true,
      );
      processes.run = run;

      await lab.push(own, SECOND);
      const { logLevel } = lab.machine.agent.agent.config;
      expect([step, logLevel, (await lab.read()).runningSha256]).toEqual([
        step,
        "DEBUG",
        sha256Of(SECOND),
      ]);
    }
  },
);

test("doesn't take a running agent's data away", async () => {
  await using lab = await startMachine();
  const { machine } = lab;
  const refusals = [expect.stringContaining("from /var/lib/rollcall to /srv/data")];
  expect(await lab.plan('data_dir = "/srv/data"')).toMatchObject({ refusals });
  expect(await lab.plan('data_dir = "/var/lib/rollcall/"')).toMatchObject({ refusals: [] });

  await lab.stop();
  await lab.push('data_dir = "/srv/data"');
  expect((await lab.plan("")).refusals).toEqual([expect.stringContaining("from /srv/data to")]);
  await machine.write(`${configDir}/z.hcl`, 'data_dir = "/srv/data"');
  expect(await lab.plan("")).toMatchObject({ refusals: [] });
});

test("lets the agent write to a data directory elsewhere", async () => {
  await using lab = await startMachine();
  await lab.stop();
  expect((await lab.plan('data_dir = "/a b"')).refusals).toEqual([
    expect.stringContaining('"/a b"'),
  ]);
  await lab.push('data_dir = "/srv/data" backup { path = "/srv/data/backups" }');
  // The agent's user could have made that directory a link.
  expect(lab.machine.programs.join("\n")).not.toContain("/srv/data/backups");
  expect(await lab.machine.read(DROP_IN)).toContain("ReadWritePaths=-/srv/data\n");
  await lab.push('data_dir = "/srv/data" backup { path = "/var/log/rollcall/backups" }');
  expect(lab.machine.programs.join("\n")).not.toContain("/var/log/rollcall");
});

test("a server that goes back to its old data directory may write to it again", async () => {
  await using lab = await startMachine();
  const { machine } = lab;
  await lab.stop();
  await lab.push('data_dir = "/srv/old"');
  await lab.stop();
  machine.failsStart = async () => (await machine.read(DROP_IN)).includes("/srv/new");
  await expect(lab.push('data_dir = "/srv/new"')).rejects.toThrow("failed");
  expect(await lab.rollBack()).toMatchObject({ isRunning: true });
  expect(await machine.read(DROP_IN)).toContain("/srv/old\n");
  expect(await lab.plan('data_dir = "/srv/old"')).toMatchObject({ action: "nothing" });
});

test("refuses machines and directories that aren't set up for it", async () => {
  await using lab = await startMachine();
  const { machine } = lab;
  const refusalsFor = async (dir: string) => {
    const request = { ...lab.desired(""), configDir: dir };
    return (await lab.connect((one) => one.call("plan", request))).refusals.join("\n");
  };
  expect(await refusalsFor("/etc/consul.d")).toContain("Use rollcall secure export");
  expect(await refusalsFor("/opt/%h")).toContain("without special characters");
  expect(await refusalsFor("/opt/a\nExecStartPre=+/bin/sh")).toContain("without special");
  await machine.write("/home/deploy/.ssh/authorized_keys", "");
  expect(await refusalsFor("/home/deploy")).toContain("is used for other things");
  await machine.write("/opt/rollcall/web.hcl", "");
  expect(await refusalsFor("/opt/rollcall")).toBe("");

  machine.unitFlag = "-config-dir=/opt/other";
  expect(await refusalsFor(configDir)).toContain("Use rollcall secure export");
  machine.unitFlag = `-config-dir=${configDir}`;
  const { disk } = machine.platform;
  const realPath = disk.realPath.bind(disk);
  disk.realPath = async (path) =>
    path === STANDALONE_EXECUTABLE ? "/usr/local/lib/node_modules/rollcall/bin" : realPath(path);
  expect(await refusalsFor(configDir)).toContain("npm has installed");
});

test("the plan names a file from 3.0.0 that may have edits, and its copy", async () => {
  await using lab = await startMachine();
  const { machine } = lab;
  await machine.platform.disk.remove(`${configDir}/.install/record`);
  await machine.write(OWN, "ui = true");
  const copy = `${configDir}/.install/own.hcl.replaced`;
  expect((await lab.plan("")).warnings).toEqual([expect.stringContaining(copy)]);
  await lab.push("");
  expect([await machine.read(copy), (await lab.plan("")).warnings]).toEqual(["ui = true", []]);
});

test("neither a refusal nor the log quotes a secret of the files", async () => {
  await using lab = await startMachine();
  const watch = 'watches = [{ type = "nope", args = ["curl", "s3cret&\\"value"] }]';
  const { refusals } = await lab.plan(watch);
  expect(refusals).toEqual([expect.stringContaining('"args":["curl","(hidden)"]')]);

  for (const typo of ["backup { secret_key = s3cret }", 'acl { tokens { agent "s3cret" } }']) {
    const [refusal] = (await lab.plan(typo)).refusals;
    expect(refusal).toMatch(/own\.hcl: At 1:\d+: .*\(hidden\)/);
    expect(refusal).not.toContain("s3cret");
  }

  await lab.push('acl { tokens { replication = "s3cret-value" } }');
  lab.machine.platform.processes.register("journalctl", async (process) => {
    process.print("[ERROR] could not use s3cret-value");
    return 0;
  });
  const log = await lab.connect((one) => one.call("readLog", { configDir }));
  expect(log).toContain("could not use (hidden)");
});

test("deletes the secrets of a removed name, but not those of its replacement", async () => {
  await using lab = await startMachine();
  const { machine } = lab;
  const retire = (keyIds: readonly string[]) =>
    lab.connect((one) => one.call("retire", { configDir, keyIds, deletesFiles: true }));
  expect([await retire(["", "a".repeat(64)]), machine.agent.isUp]).toEqual(["other machine", true]);

  // An interrupted install has left these.
  await machine.write(`${configDir}/tls/.key.pem.tmp`, "");
  await machine.write(`${configDir}/.agent.hcl.tmp`, "");
  expect(await retire([(await lab.read()).keyId])).toBe("retired");
  expect([machine.agent.isUp, machine.isEnabled]).toEqual([false, false]);
  expect(machine.programs).toContain("systemctl disable rollcall-replica@.service");
  const left = ["", "/tls", "/.install"].map((path) =>
    machine.platform.disk.list(configDir + path),
  );
  expect((await Promise.all(left)).flat().filter((entry) => entry?.kind === "file")).toEqual([]);
});

test("keeps the lock while the operator is there, and frees it after a silence", async () => {
  await using lab = await startMachine();
  const { clock } = lab.world;
  const { connection, ended } = lab.open();
  await clock.until(connection.readFacts().then(() => connection.serve()));
  await clock.run(130_000);
  await expect(lab.read()).rejects.toThrow("Another push");
  connection[Symbol.dispose]();
  await clock.until(ended);

  const silent = new PassThrough();
  silent.write("installed\n");
  expect(await clock.until(lab.machine.serve(silent, () => {}))).toBe(0);
});
