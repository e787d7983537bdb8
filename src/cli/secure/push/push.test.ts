import { describe, expect, test } from "vitest";
import { VERSION } from "../../../model/index.ts";
import { simExecutable } from "../machine/sim-machine.testkit.ts";
import { CLIENT, SERVERS, SimFleet } from "./testkit.ts";

const RELOADS = 'log_level = "debug"\n';
const RESTARTS = "ports { dns = 8653 }\n";
const OWN_FILE = "/etc/rollcall.d/own.hcl";
const SLOW = { tags: "extended" };

async function leaderOf(fleet: SimFleet): Promise<string> {
  return (JSON.parse(await fleet.request("GET /v1/status/leader")) as string).replace(":8300", "");
}

/** Runs a push that must fail without any change, and returns its error. */
async function expectRefusal(fleet: SimFleet, ...args: readonly string[]): Promise<string> {
  const [before, starts] = [await fleet.readEverything(), [...fleet.starts]];
  const { exitCode, stderr } = await fleet.push(args);
  expect(exitCode, stderr).toBe(1);
  expect(await fleet.readEverything()).toEqual(before);
  expect(fleet.starts).toEqual(starts);
  return stderr;
}

test("brings bare machines to a cluster, and changes nothing when repeated", async () => {
  await using fleet = await SimFleet.bare();
  const bare = await fleet.readEverything();
  expect(await fleet.push(["-dry-run"])).toMatchObject({ exitCode: 2, stderr: "" });
  expect(await fleet.readEverything()).toEqual(bare);
  expect(await expectRefusal(fleet)).toContain("pass -yes");

  const output = await fleet.pushAll();
  expect(output).toContain(`server-1, server-2, server-3:\n  Install Rollcall ${VERSION}\n`);
  expect(output).toMatch(/Servers +ok +3 servers, tolerates 1 failure\nMembers +ok +4 alive/);
  expect(output).toMatch(/\n4 machines are up to date\.\n$/);

  const pushed = await fleet.readEverything();
  expect(await fleet.push(["-dry-run"])).toMatchObject({ exitCode: 0 });
  expect(await fleet.push([])).toMatchObject({ exitCode: 0, stderr: "" });
  expect(await fleet.readEverything()).toEqual(pushed);
  expect(fleet.starts).toEqual([...SERVERS, CLIENT]);
});

test(
  "reloads if that is enough, and otherwise restarts the leader after the other servers",
  SLOW,
  async () => {
    await using fleet = await SimFleet.running();
    await fleet.operator.write("secure/server/own.hcl", RELOADS);
    expect(await fleet.pushAll()).toContain('  Add own.hcl\n    + log_level = "debug"\n  Reload');
    expect(fleet.starts).toEqual([]);

    await fleet.request("PUT /v1/kv/a", "1");
    const leader = await leaderOf(fleet);
    const others: boolean[] = [];
    fleet.failsStart = ({ agent }) => {
      const rest = SERVERS.filter((address) => address !== agent.host);
      others.push(...rest.map((address) => fleet.at(address).agent.isCurrent));
      return false;
    };
    await fleet.operator.write("secure/server/own.hcl", RESTARTS);
    await fleet.operator.write("secure/client/own.hcl", RESTARTS);
    expect(await fleet.pushAll()).toContain("Restart the agent, for ports.dns");
    expect(fleet.starts).toEqual([...SERVERS.filter((one) => one !== leader), leader, CLIENT]);
    expect(others).not.toContain(false);
  },
);

test("an invalid setting, a hand edit, an outdated directory and a second push change nothing", async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  const { operator, world } = fleet;
  await operator.write("secure/server/own.hcl", RELOADS);

  await operator.write("secure/client/own.hcl", "no_such_key = 1\n");
  expect(await expectRefusal(fleet, "-yes")).toMatch(/^nodes\/app-1:\n.*no_such_key/s);
  await operator.write("secure/client/own.hcl", RELOADS);

  const path = "/etc/rollcall.d/agent.hcl";
  await fleet.at(CLIENT).write(path, `${await fleet.at(CLIENT).read(path)}node_meta { a = "b" }\n`);
  expect(await expectRefusal(fleet, "-yes")).toContain("- node_meta.a");

  const outdated = await operator.read("secure/cluster.json");
  let answer = (_line: string): void => {};
  const readLine = () => new Promise<string>((resolve) => (answer = resolve));
  const first = fleet.startPush(["-force"], { host: { readLine } });
  await world.clock.run(10_000);
  expect(await expectRefusal(fleet, "-yes", "-force", "app-1")).toContain("Another push");
  answer("y");
  expect(await world.clock.until(first)).toMatchObject({ exitCode: 0 });

  await operator.write("secure/cluster.json", outdated);
  await operator.platform.disk.remove("secure/server/own.hcl");
  expect(await expectRefusal(fleet, "-yes")).toContain("yours may be out of date");
  await fleet.pushAll("-force");
  expect(await fleet.at(SERVERS[0]).read(OWN_FILE)).toBe("");
  expect(await fleet.push(["-dry-run"])).toMatchObject({ exitCode: 0 });
});

test("a server that can't start gets its old files back, and no other machine is touched", async () => {
  await using fleet = await SimFleet.running();
  fleet.failsStart = async (machine) => (await machine.read(OWN_FILE)) === RESTARTS;
  await fleet.operator.write("secure/server/own.hcl", RESTARTS);
  await fleet.operator.write("secure/client/own.hcl", RELOADS);
  const before = await fleet.readEverything();

  const { exitCode, stderr } = await fleet.push(["-yes"]);
  const [failed = ""] = fleet.starts;
  expect({ exitCode, starts: fleet.starts }).toEqual({ exitCode: 1, starts: [failed, failed] });
  expect(stderr).toMatch(/The end of the agent's log:\n.*\[INFO\].*previous files are back/s);
  expect(fleet.at(failed).agent.isUp).toBe(true);
  const after = await fleet.readEverything();
  const changed = Object.keys({ ...before, ...after }).filter((one) => before[one] !== after[one]);
  expect(changed.filter((path) => !path.startsWith(`${failed}:/etc/rollcall.d/.`))).toEqual([
    "secure/cluster.json",
  ]);
});

test("a server that starts but stays behind stops this push and the next", SLOW, async () => {
  const servers = [...SERVERS, "10.0.0.4", "10.0.0.5"];
  await using fleet = await SimFleet.running(servers);
  fleet.failsStart = ({ agent }) => {
    fleet.world.links.partition(
      [agent.host],
      servers.filter((other) => other !== agent.host),
    );
    return false;
  };
  await fleet.operator.write("secure/server/own.hcl", RESTARTS);
  const { exitCode, stderr } = await fleet.push(["-yes", "-timeout=10s"]);
  expect(exitCode).toBe(1);
  expect(stderr).toMatch(/hasn't caught up with the leader.*keeps running with its new files/s);
  expect(await expectRefusal(fleet, "-yes")).toMatch(/server-\d is running, but hasn't caught up/);
  const other = `server-${servers.findIndex((one) => one !== fleet.starts[0]) + 1}`;
  expect(await expectRefusal(fleet, "-yes", other)).toContain("is running, but hasn't caught up");
  expect(fleet.starts).toHaveLength(1);
});

test("a client that its restart cuts off stops the push, and fails the next", SLOW, async () => {
  await using fleet = await SimFleet.bare([SERVERS[0]]);
  fleet.add("10.0.1.2");
  await fleet.secure("add-client", "-ssh=10.0.1.2", "app-2");
  await fleet.pushAll();
  fleet.starts.length = 0;
  fleet.failsStart = ({ agent }) => {
    fleet.world.links.partition([agent.host], [SERVERS[0]], 8300);
    return false;
  };
  await fleet.operator.write("secure/client/own.hcl", RESTARTS);
  for (const names of [[], ["app-1"]]) {
    const { exitCode, stderr } = await fleet.push(["-yes", "-timeout=5s", ...names]);
    expect(exitCode).toBe(1);
    expect(stderr).toContain("app-1 can't reach a server");
  }
  expect(fleet.starts).toEqual([CLIENT]);
});

test("a dead server stops a restart, but no reload", SLOW, async () => {
  await using fleet = await SimFleet.running();
  fleet.destroy(SERVERS[0]);
  await fleet.operator.write("secure/server/own.hcl", RESTARTS);
  expect(await expectRefusal(fleet, "-yes")).toContain("only 1 of 3 voters would be working");

  await fleet.operator.write("secure/server/own.hcl", RELOADS);
  const { exitCode, stdout, stderr } = await fleet.push(["-yes"]);
  expect(exitCode).toBe(1);
  expect(stdout).toContain("Reloaded server-2.\nReloaded server-3.\n");
  expect(stderr).toMatch(/server-1:\n.*No route to host\nThe push is incomplete/);
});

test("the plan announces the pause of a single server", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  await fleet.operator.write("secure/server/own.hcl", RESTARTS);
  expect(await fleet.pushAll()).toContain("the cluster is unavailable during each restart");
  expect(fleet.starts).toEqual([SERVERS[0]]);
});

test.each([
  ["Host key verification failed.", 'Run "ssh deploy@10.0.1.1" once'],
  ["deploy@10.0.1.1: Permission denied (publickey).", "run ssh-add"],
  ["sudo: a password is required", "sudo without a password"],
  ["Sorry, user deploy is not allowed to execute '/bin/sh'", "sudo without a password"],
  ["\u001B[2Jgone", "\\u001b[2Jgone"],
])("skips and names a client after %j", async (error, advice) => {
  await using fleet = await SimFleet.bare([SERVERS[0]]);
  fleet.sshErrors.set(CLIENT, `${error}\r\n`);
  const { exitCode, stderr } = await fleet.push(["-yes"]);
  expect(exitCode).toBe(1);
  expect(stderr).toContain("nodes/app-1:\n");
  expect(stderr).toContain(advice);
  expect(await leaderOf(fleet)).toBe(SERVERS[0]);
});

test("skips a client that prints without end", async () => {
  await using fleet = await SimFleet.bare([SERVERS[0]]);
  fleet.sshErrors.set(CLIENT, "y".repeat(17 * 1024 * 1024));
  expect((await fleet.push(["-dry-run"])).stdout).toContain("has printed too much");
});

test("lets ssh ask about an unknown host key in a terminal", async () => {
  await using fleet = await SimFleet.bare([SERVERS[0]]);
  fleet.sshErrors.set(CLIENT, "Host key verification failed.\r\n");
  const asked: string[] = [];
  const startChild = async ({ argv }: { argv: readonly string[] }) => {
    asked.push(argv.slice(-3).join(" "));
    fleet.sshErrors.clear();
    return { ended: Promise.resolve({ kind: "exit", code: 0 }) } as never;
  };
  const host = { isInteractive: () => true, startChild };
  expect(await fleet.push(["-yes"], { host })).toMatchObject({ exitCode: 0 });
  expect(asked).toEqual([`-- deploy@${CLIENT} true`]);
});

test("creates no cluster without all of its servers", async () => {
  await using fleet = await SimFleet.bare();
  expect(await expectRefusal(fleet, "-yes", "server-1")).toContain("reach server-2, server-3");
  expect(await expectRefusal(fleet, "-yes", "server-9")).toContain('no machine named "server-9"');
  fleet.sshErrors.set(SERVERS[2], "Connection refused");
  expect(await expectRefusal(fleet, "-yes")).toContain("doesn't reach server-3");
});

test("no secret appears in an argument, a plan or an error", async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  const { operator } = fleet;
  const path = "secure/server/own.hcl";
  await operator.write(path, 'acl { tokens { config_file_service_registration = "PLANTED-1" } }\n');
  await fleet.pushAll();
  await operator.write(path, 'acl { tokens { config_file_service_registration = "PLANTED-2" } }\n');
  await fleet.at(SERVERS[0]).write("/etc/rollcall.d/agent.hcl", 'encrypt = "PLANTED-3"\n');
  await fleet.at(CLIENT).write("/etc/rollcall.d/tls/key.pem", "PLANTED-4\n");
  await expectRefusal(fleet, "-yes");
  await operator.write(path, 'acl { tokens { agent = ["PLANTED-5"] } }\nencrypt = "PLANTED-6"\n');
  await expectRefusal(fleet, "-yes", "-force");

  const { "secure/cluster.json": _, ...files } = await operator.readAll();
  const secrets = Object.entries(files).flatMap(([name, text]) => {
    const pattern = name.endsWith("key.pem")
      ? /^[\w+/]{64}$/gm
      : /(?<=["'])[\da-f-]{36}(?=["'])|(?<=encrypt = ")[^"]+|AGE-SECRET-KEY-\w+/g;
    return text.match(pattern) ?? [];
  });
  expect(secrets.length).toBeGreaterThan(20);
  const programs = [...fleet.machines.values()].flatMap((machine) => machine.programs);
  const visible = [...fleet.visible, ...programs].join("\n");
  expect(["PLANTED", ...secrets].filter((secret) => visible.includes(secret))).toEqual([]);
});

describe("-release", () => {
  test.each([
    [undefined, "/usr/local/bin/rollcall"],
    ["deb", "/usr/bin/rollcall"],
  ] as const)(
    "saves a backup, and upgrades machines with the package %s",
    SLOW,
    async (format, path) => {
      await using fleet = await SimFleet.running(SERVERS, format);
      await fleet.operator.platform.disk.replace("rollcall", simExecutable("laptop"));
      expect(await fleet.push(["-dry-run"])).toMatchObject({ exitCode: 0 });

      await fleet.writeRelease("next");
      const file = format ? `rollcall_${VERSION}_amd64.deb` : `rollcall-${VERSION}-linux-x64`;
      await fleet.operator.write(`release/${file}`, "damaged");
      expect(await expectRefusal(fleet, "-yes", "-release=release")).toContain("its checksum");
      await fleet.writeRelease("older", "2.9.0");
      expect(await expectRefusal(fleet, "-yes", "-release=release")).toContain(
        `older than ${VERSION}`,
      );

      await fleet.writeRelease("next");
      const output = await fleet.pushAll("-release=release");
      expect(output).toMatch(/Saved secure\/backups\/dc1-\S+\.snap\.age\.\nRestarted server-/);
      for (const machine of fleet.machines.values()) {
        expect(await machine.read(path)).toBe(`${VERSION} next`);
        expect(machine.programs.some((one) => one.startsWith("dpkg "))).toBe(format === "deb");
      }
      expect(await fleet.push(["-dry-run", "-release=release"])).toMatchObject({ exitCode: 0 });
    },
  );

  test("puts an executable back only while another server runs it", SLOW, async () => {
    await using fleet = await SimFleet.running();
    await fleet.writeRelease("next");
    const pushUntil = async (count: number): Promise<string> => {
      fleet.starts.length = 0;
      fleet.failsStart = (_, executable) =>
        executable.endsWith("next") && fleet.starts.length >= count;
      expect(await fleet.push(["-yes", "-release=release"])).toMatchObject({ exitCode: 1 });
      return await fleet.at(fleet.starts.at(-1) ?? "").read("/usr/local/bin/rollcall");
    };
    expect(await pushUntil(1)).toBe(`${VERSION} new`);
    expect(await pushUntil(3)).toBe(`${VERSION} next`);
  });
});
