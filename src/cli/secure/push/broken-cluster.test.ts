/** Pushes to clusters and machines that are broken already, or that break during the push. */
import { expect, test } from "vitest";
import { TOOL_LIMITS } from "../../../limits/index.ts";
import { runCli } from "../../run-cli.ts";
import { createTestHost } from "../../testkit.ts";
import { CLIENT, OPERATOR, SERVERS, SimFleet } from "./testkit.ts";

const SLOW = { tags: "extended" };
const CONFIG = "/etc/rollcall.d";
const RESTARTS = "ports { dns = 8653 }\n";

test("tries a removed machine until it is reached, or given up with -force", SLOW, async () => {
  await using fleet = await SimFleet.bare([SERVERS[0]]);
  fleet.add("10.0.1.2");
  await fleet.secure("add-client", "-ssh=10.0.1.2", "app-2");
  await fleet.pushAll();
  fleet.destroy("10.0.1.2");
  await fleet.world.clock.run(60_000);
  await fleet.secure("remove", "app-1", "app-2");
  const expectPush = async (exitCode: number, text: string, ...args: readonly string[]) =>
    expect(await fleet.push(["-yes", ...args])).toMatchObject({
      exitCode,
      stderr: expect.stringContaining(text),
    });

  fleet.sshErrors.set(CLIENT, "Connection timed out");
  await expectPush(1, "nodes/app-1 (removed)");
  fleet.sshErrors.clear();
  await expectPush(0, "push -force nodes/app-2", "-force");
  expect(fleet.at(CLIENT).agent.isUp).toBe(false);
  expect(await fleet.at(CLIENT).read(`${CONFIG}/tls/key.pem`)).toBe("");

  await expectPush(1, "No route to host", "app-2");
  await expectPush(0, "No push will try it again", "-force", "nodes/app-2");
  expect(await fleet.push(["-yes"])).toMatchObject({ exitCode: 0, stderr: "" });
});

test("a removed server that refuses to stop is revoked anyway", SLOW, async () => {
  await using fleet = await SimFleet.running();
  await fleet.secure("remove", "-offline", "server-3");
  fleet.at(SERVERS[2]).platform.processes.register("systemctl", (process) => {
    process.print("ActiveState=active\nMainPID=812\n");
    return process.argv[1] === "show" ? 0 : 1;
  });
  const { exitCode, stdout, stderr } = await fleet.push(["-yes"]);
  expect(stdout).toMatch(/Reloaded server-1.*Reloaded server-2.*Reloaded nodes\/app-1/s);
  expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: expect.stringMatching("server-3") });
  await fleet.pushAll("-force", "server-3");
  await fleet.pushAll();
});

test.each([
  { state: "runs", exitCode: 1 },
  { state: "is stopped", exitCode: 0 },
])("remembers a removed machine that $state without its certificate", SLOW, async (expected) => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  if (expected.state === "is stopped") {
    fleet.at(CLIENT).agent.crash();
    await fleet.world.clock.run(60_000);
  }
  await fleet.secure("remove", "app-1");
  await fleet.at(CLIENT).write(`${CONFIG}/tls/certificate.pem`, "");
  expect(await fleet.push(["-yes"])).toMatchObject({
    exitCode: expected.exitCode,
    stderr: expect.stringMatching(/app-1 \(removed\):\n.*certificate is missing or damaged/),
  });
  await fleet.pushAll("-force", "app-1");
});

test(
  "deletes the secrets of a removed machine on which Rollcall is uninstalled",
  SLOW,
  async () => {
    await using fleet = await SimFleet.running([SERVERS[0]]);
    const machine = fleet.at(CLIENT);
    machine.agent.crash();
    await machine.platform.disk.remove("/usr/local/bin/rollcall");
    await fleet.secure("remove", "app-1");
    await fleet.pushAll();
    expect(await machine.read(`${CONFIG}/tls/key.pem`)).toBe("");
    expect(await machine.read("/usr/local/bin/rollcall")).toBe("");
  },
);

test("forgets a removed machine that was wiped", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  fleet.destroy(CLIENT);
  fleet.add(CLIENT);
  await fleet.secure("remove", "app-1");
  expect(await fleet.push(["-yes"])).toMatchObject({ exitCode: 0, stderr: "" });
  fleet.destroy(CLIENT);
  expect(await fleet.push(["-yes"])).toMatchObject({ exitCode: 0, stderr: "" });
});

test("removes a wiped server without an executable to upload", SLOW, async () => {
  await using fleet = await SimFleet.running();
  fleet.destroy(SERVERS[2]);
  fleet.add(SERVERS[2]);
  const { host, output } = createTestHost(fleet.operator.platform, {
    launcher: ["node", "main.js"],
  });
  expect(await fleet.world.clock.until(runCli(["secure", "remove", "server-3"], host))).toBe(0);
  expect(output.stderr).not.toContain("Warning");
});

test("stops a removed machine that has a file too large to read", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  const machine = fleet.at(CLIENT);
  await machine.platform.disk.remove(`${CONFIG}/.install/record`);
  await machine.write(`${CONFIG}/node.hcl`, Buffer.alloc(TOOL_LIMITS.file_size.value + 1));
  await fleet.secure("remove", "app-1");
  await fleet.pushAll();
  expect([machine.agent.isUp, await machine.read(`${CONFIG}/tls/key.pem`)]).toEqual([false, ""]);
});

test("says that the status of a datacenter is unknown", SLOW, async () => {
  await using fleet = await SimFleet.bare([SERVERS[0]]);
  fleet.add("10.1.0.1");
  await fleet.secure("add-datacenter", "dc2", "10.1.0.1");
  await fleet.pushAll();
  fleet.destroy("10.1.0.1");
  const { stdout } = await fleet.push(["-yes", "-timeout=20s"]);
  expect(stdout).toContain("Status of dc2:\nUnknown, because no server answers.\n");
});

test("a removed client returns under its name, on its machine", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  await fleet.secure("remove", "app-1");
  await fleet.secure("add-client", `-ssh=deploy@${CLIENT}`, "app-1");
  expect(await fleet.pushAll()).not.toMatch(/Stop/);
  expect(await fleet.push(["-dry-run"])).toMatchObject({ exitCode: 0 });
});

test("a removed client's machine returns under another name", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  await fleet.secure("remove", "app-1");
  await fleet.secure("add-client", `-ssh=deploy@${CLIENT}`, "app-2");
  expect((await fleet.push(["-yes"])).stderr).toContain("run rollcall secure push nodes/app-1");
  await fleet.pushAll("nodes/app-1");
  expect(await fleet.pushAll()).not.toMatch(/Stop/);
  expect(fleet.at(CLIENT).agent.isUp).toBe(true);
  expect(await fleet.push(["-dry-run"])).toMatchObject({ exitCode: 0 });
});

test("says how to go on if the quorum needs a server removed with -offline", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0], SERVERS[1]]);
  await fleet.secure("remove", "-offline", "server-2");
  const { stderr } = await fleet.push(["-yes", "-timeout=20s"]);
  expect(stderr).toContain(`rollcall leave -http-addr=https://${SERVERS[1]}:8501`);
  const token = await fleet.operator.readManagementToken();
  await fleet.at(SERVERS[1]).agent.call("PUT /v1/agent/leave", undefined, token);
  await fleet.pushAll();
});

test("ignores the agent and the token of the shell", async () => {
  await using fleet = await SimFleet.bare([SERVERS[0]]);
  const { host } = fleet.operator.platform;
  host.setEnv("CONSUL_HTTP_ADDR", "127.0.0.1:8500");
  host.setEnv("CONSUL_HTTP_TOKEN", "of-another-cluster");
  await fleet.pushAll("-timeout=20s");
});

test("fails if a change of the servers cuts off a client that doesn't change", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  fleet.failsStart = () => {
    fleet.world.links.partition([CLIENT], [SERVERS[0]], 8300);
    return false;
  };
  await fleet.operator.write("secure/server/own.hcl", RESTARTS);
  expect(await fleet.push(["-yes", "-timeout=20s"])).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining("app-1 can't reach a server"),
  });
});

test("restarts no server if another one dies during its installation", SLOW, async () => {
  await using fleet = await SimFleet.running();
  await fleet.operator.write("secure/server/own.hcl", RESTARTS);
  for (const [address, machine] of fleet.machines) {
    machine.platform.processes.register("chown", () => {
      const other = SERVERS.find((one) => one !== address) ?? "";
      if (fleet.machines.has(other)) fleet.destroy(other);
      return 0;
    });
  }
  const { stderr } = await fleet.push(["-yes", "-timeout=20s"]);
  expect(fleet.starts).toEqual([]);
  expect(stderr).toContain("isn't safe");
});

test("restarts neither of two voters while the third server is gone", SLOW, async () => {
  await using fleet = await SimFleet.running();
  await fleet.world.clock.until(fleet.at(SERVERS[2]).agent.leave());
  fleet.destroy(SERVERS[2]);
  await fleet.operator.write("secure/server/own.hcl", RESTARTS);
  const { stderr } = await fleet.push(["-yes"]);
  expect(fleet.starts).toEqual([]);
  expect(stderr).toContain("only 1 of 2 voters");
});

test("restarts the leaderless majority of a cluster that has a dead server", SLOW, async () => {
  await using fleet = await SimFleet.running();
  fleet.destroy(SERVERS[0]);
  const cut = fleet.world.links.partition([SERVERS[1]], [SERVERS[2]], 8300);
  await fleet.world.clock.run(30_000);
  fleet.failsStart = () => {
    if (fleet.starts.length === 2) cut[Symbol.dispose]();
    return false;
  };
  await fleet.operator.write("secure/server/own.hcl", RESTARTS);
  await fleet.pushAll("server-2", "server-3");
});

test("a single server that an upgrade has left stopped can get another release", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  fleet.failsStart = (_, executable) => executable.endsWith("broken");
  await fleet.writeRelease("broken");
  expect(await fleet.push(["-yes", "-release=release"])).toMatchObject({ exitCode: 1 });
  await fleet.writeRelease("repaired");
  expect((await fleet.push(["-yes", "-release=release"])).stderr).toContain("pass -force");
  expect(await fleet.pushAll("-release=release", "-force")).toContain("without a backup");
});

test("restarts one of two voters with a warning while a read replica is down", SLOW, async () => {
  await using fleet = await SimFleet.running(SERVERS.slice(0, 2));
  await fleet.operator.secure("add-server", SERVERS[2]);
  await fleet.operator.write("secure/server-3/replica.hcl", "read_replica = true");
  fleet.add(SERVERS[2]);
  await fleet.pushAll();
  fleet.destroy(SERVERS[2]);

  await fleet.operator.write("secure/server-1/own.hcl", RESTARTS);
  expect(await fleet.pushAll("server-1")).toContain("unavailable during each restart");
});

test("a wiped server returns under its name", SLOW, async () => {
  await using fleet = await SimFleet.running();
  fleet.destroy(SERVERS[0]);
  fleet.add(SERVERS[0]);
  await fleet.pushAll();
  expect(fleet.starts).toEqual([SERVERS[0]]);
});

test("says why no server answers", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  await fleet.world.clock.until(fleet.operator.platform.disk.remove("secure/operator/ca.pem"));
  await fleet.operator.write("secure/server/own.hcl", RESTARTS);
  expect((await fleet.push(["-yes"])).stderr).toMatch(/HTTPS port \(server-1: .*certificate/);
});

test("waits for a silent server only once", SLOW, async () => {
  await using fleet = await SimFleet.running();
  const { clock, links } = fleet.world;
  links.partition([SERVERS[2]], [SERVERS[0], SERVERS[1], CLIENT, OPERATOR]);
  fleet.sshErrors.set(SERVERS[2], "Connection timed out");
  await clock.run(60_000);
  await fleet.operator.write("secure/server/own.hcl", 'log_level = "debug"');
  const startMs = clock.now();
  await fleet.pushAll("server-1", "server-2");
  expect(clock.now() - startMs).toBeLessThan(20_000);
});

test("creates an empty cluster from files that are days old only with -new-cluster", async () => {
  await using fleet = await SimFleet.bare([SERVERS[0]]);
  await fleet.world.clock.run(2 * 86_400_000);
  const before = await fleet.readEverything();
  const { exitCode, stderr } = await fleet.push(["-yes", "-force"]);
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining("pass -new-cluster")]);
  expect(await fleet.readEverything()).toEqual(before);
  await fleet.pushAll("-new-cluster");
});
