/** Kills a push after each of its changes to a file, a machine or the cluster, and repeats it. */
import { expect, test } from "vitest";
import { CLIENT, SERVERS, SimFleet } from "./testkit.ts";

const SLOW = { tags: ["extended"], timeout: 300_000 };

/** Returns whether the push had enough steps to be killed. Either way, it is complete afterward. */
async function killAndRepeat(fleet: SimFleet, killAfter: number, ...args: readonly string[]) {
  const { exitCode, stderr } = await fleet.push(["-yes", ...args], { killAfter });
  expect([0, 137], stderr).toContain(exitCode);
  // The remote shell waits for the lock, and the simulated one doesn't.
  await fleet.world.clock.run(3000);
  if (exitCode !== 0) await fleet.pushAll(...args);

  const { stdout } = await fleet.push(["-dry-run"]);
  expect(stdout, `killed after ${killAfter}`).toMatch(/^.*:\n {2}Up to date\n$/);
  const health = await fleet.request("GET /v1/operator/raft/configuration");
  expect(health.match(/"Voter":true/g)).toHaveLength(3);
  expect(await fleet.request("GET /v1/acl/tokens")).toContain("Agent app-1");
  return exitCode !== 0;
}

/** Fails the test if a server starts while another one is down or behind. */
function watchQuorum(fleet: SimFleet): string[] {
  const violations: string[] = [];
  fleet.failsStart = ({ agent }) => {
    const others = SERVERS.filter((address) => address !== agent.host);
    violations.push(...others.filter((address) => !fleet.at(address).agent.isCurrent));
    return false;
  };
  return violations;
}

test("the first push", SLOW, async () => {
  let step = 0;
  for (let wasKilled = true; wasKilled;) {
    await using fleet = await SimFleet.bare();
    wasKilled = await killAndRepeat(fleet, (step += 1));
    expect(fleet.starts).toEqual([...SERVERS, CLIENT]);
  }
  expect(step).toBeGreaterThan(20);
});

test.each([
  ["a reload", (step: number) => `node_meta { step = "${step}" }`, 0],
  ["a restart", (step: number) => `ports { dns = ${9000 + step} }`, 4],
])("%s", SLOW, async (_, settingOf, startCount) => {
  await using fleet = await SimFleet.running();
  const violations = watchQuorum(fleet);
  let step = 0;
  for (let wasKilled = true; wasKilled;) {
    step += 1;
    fleet.starts.length = 0;
    for (const role of ["server", "client"]) {
      await fleet.operator.write(`secure/${role}/own.hcl`, settingOf(step));
    }
    wasKilled = await killAndRepeat(fleet, step);
    expect(fleet.starts).toHaveLength(startCount);
    for (const { agent } of fleet.machines.values()) {
      const self = await agent.call(
        "GET /v1/agent/self",
        undefined,
        await fleet.operator.readManagementToken(),
      );
      expect(self.body).toContain(startCount === 0 ? `"step":"${step}"` : `:${9000 + step}`);
    }
  }
  expect(step).toBeGreaterThan(9);
  expect(violations).toEqual([]);
});

test.each([undefined, "deb"] as const)("an upgrade with the package %s", SLOW, async (format) => {
  await using fleet = await SimFleet.running(SERVERS, format);
  const violations = watchQuorum(fleet);
  let step = 0;
  for (let wasKilled = true; wasKilled;) {
    step += 1;
    fleet.starts.length = 0;
    await fleet.request(`PUT /v1/kv/${step}`, "");
    await fleet.writeRelease(`build-${step}`);
    wasKilled = await killAndRepeat(fleet, step, "-release=release");
    expect(fleet.starts.toSorted()).toEqual([...SERVERS, CLIENT]);
    expect(JSON.parse(await fleet.request("GET /v1/kv/?keys"))).toHaveLength(step);
  }
  expect(step).toBeGreaterThan(11);
  expect(violations).toEqual([]);
});

test("a restart that fails", SLOW, async () => {
  await using fleet = await SimFleet.running();
  const path = "/etc/rollcall.d/own.hcl";
  fleet.failsStart = async (machine) => (await machine.read(path)) !== "";
  await fleet.operator.write("secure/server/own.hcl", "ports { dns = 8653 }");
  for (const killAfter of [1, 2, 3, 4]) {
    expect(await fleet.push(["-yes"], { killAfter })).toMatchObject({ exitCode: 137 });
    await fleet.world.clock.run(3000);
    expect((await fleet.push(["-yes"])).stderr).toContain("The previous files are back.");
    for (const address of SERVERS) {
      expect([await fleet.at(address).read(path), fleet.at(address).agent.isUp]).toEqual([
        "",
        true,
      ]);
    }
  }
  expect(new Set(fleet.starts).size).toBe(1);
});

test("a restore onto new addresses", SLOW, async () => {
  const replacements = ["10.0.0.4", "10.0.0.5", "10.0.0.6"];
  let step = 0;
  for (let wasKilled = true; wasKilled;) {
    await using fleet = await SimFleet.running();
    await fleet.request("PUT /v1/kv/kept", "");
    await fleet.writeRelease("next");
    await fleet.pushAll("-release=release", "server-1");
    for (const address of SERVERS) fleet.destroy(address);
    for (const address of replacements) fleet.add(address);
    await fleet.secure("add-server", "-offline", ...replacements);
    await fleet.secure("remove", "-offline", "server-1", "server-2", "server-3");

    wasKilled = await killAndRepeat(fleet, (step += 1), "-restore=secure/backups");
    expect(await fleet.request("GET /v1/kv/?keys")).toContain("kept");
  }
  expect(step).toBeGreaterThan(20);
});
