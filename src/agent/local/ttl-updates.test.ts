/** What TTL updates write and send, and what a power failure leaves of them. */
import { expect, test, vi } from "vitest";
import { HOUR, MINUTE, SECOND } from "../../encoding/go/index.ts";
import { RollcallError } from "../../errors/index.ts";
import type { CheckStatus } from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { check, localAgentUnderTest, startRegistrations } from "../testkit.ts";

const NEVER = new AbortController().signal;

test("syncs the file unless an update only extends a state that is on the disk", async () => {
  const machine = simPlatform({ seed: 1 });
  const { services, stop } = await startRegistrations(machine);
  await services.registerCheck(check({ Name: "c", TTL: HOUR }), "api");
  const replace = vi.spyOn(machine.disk, "replace");
  const overwrite = vi.spyOn(machine.disk, "overwrite");
  const syncsOf = async (status: CheckStatus, output = "") => {
    replace.mockClear();
    overwrite.mockClear();
    await services.updateTtl("c", status, output);
    await machine.clock.run(1000);
    return [...replace.mock.calls.map(() => true), ...overwrite.mock.calls.map(() => false)];
  };

  expect(await syncsOf("passing")).toEqual([true]);
  expect(await syncsOf("passing")).toEqual([false]);
  await services.registerCheck(check({ Name: "c", TTL: MINUTE }), "api");
  await machine.clock.run(1000);
  const ofState = replace.mock.calls.filter(([path]) => path.includes("/state/"));
  expect(ofState, "an earlier expiry").toHaveLength(1);
  expect(await syncsOf("passing", "new output")).toEqual([true]);

  replace.mockRejectedValueOnce(new Error("no space left on device"));
  expect(await syncsOf("critical")).toEqual([true]);
  expect(await syncsOf("critical"), "after a failed write").toEqual([true]);
  expect(await syncsOf("critical")).toEqual([false]);
  await stop();
});

const TTL_MS = 3000;
/** Each call of the disk takes two steps, so the power fails before, during and after each. */
const STEP_MS = 250;
const UPDATES = new Map<number, CheckStatus>([
  [0, "passing"],
  [1000, "passing"],
  [2000, "critical"],
  [3000, "critical"],
  [4000, "passing"],
  // These arrive during a write, and share the next one.
  [5000, "passing"],
  [5250, "critical"],
  [5500, "critical"],
  [7000, "passing"],
  [8000, "passing"],
]);

/** Returns whether the check may pass after a power failure, and its status after two starts. */
async function failPowerAt(failureMs: number, seed: number, origin: string) {
  const machine = simPlatform({ seed });
  const { clock, disk } = machine;
  const definition = check({ Name: "c", TTL: (TTL_MS / 1000) * SECOND, Status: "passing" });
  const configured = { services: [], checks: origin === "the API" ? [] : [definition] };
  const agent = await startRegistrations(machine, { configured });
  if (origin === "the API") await agent.services.registerCheck(definition, "api");

  let passesUntilMs = 0;
  disk.pace = () => pause(clock, 2 * STEP_MS, NEVER);
  const update = async (status: CheckStatus, atMs: number) => {
    if (status === "passing") passesUntilMs = atMs + TTL_MS;
    await agent.services.updateTtl("c", status, "");
    if (status === "critical") passesUntilMs = 0;
  };
  for (let atMs = 0; atMs < failureMs; atMs += STEP_MS) {
    const status = UPDATES.get(atMs);
    if (status !== undefined) void update(status, atMs);
    await clock.run(STEP_MS);
  }
  const mayPass = failureMs < passesUntilMs;

  // The clock stands still from here on, so the writes of the old agent never continue.
  agent.close();
  disk.pace = () => Promise.resolve();
  const restart = async () => {
    disk.crash();
    const next = await startRegistrations(machine, { configured });
    await next.stop();
    return next.state.checks.get("c")?.check.Status;
  };
  return { mayPass, statuses: [await restart(), await restart()] };
}

test.each(["the API", "a configuration file"])(
  "no power failure revives an expired or failed check from %s",
  async (origin) => {
    const ofHealthy = new Set<string | undefined>();
    for (let atMs = STEP_MS; atMs <= 11_500; atMs += STEP_MS) {
      for (let seed = atMs; seed < atMs + 4; seed++) {
        const { mayPass, statuses } = await failPowerAt(atMs, seed, origin);
        if (mayPass) ofHealthy.add(statuses[0]);
        else expect(statuses, `at ${atMs} ms, seed ${seed}`).toEqual(["critical", "critical"]);
      }
    }
    expect(ofHealthy).toEqual(new Set(["passing", "critical"]));
  },
);

test("a configured check that expired before its first update stays critical after restarts", async () => {
  const machine = simPlatform({ seed: 1 });
  const checks = [check({ Name: "c", TTL: 10 * SECOND, Status: "passing" })];
  const statusAtStart = async (runMs: number) => {
    const agent = await startRegistrations(machine, { configured: { services: [], checks } });
    const status = agent.state.checks.get("c")?.check.Status;
    // The machine has the clock of the files, and the agent that of the checks.
    await machine.clock.run(runMs);
    await agent.platform.clock.run(runMs);
    await agent.stop();
    return status;
  };

  expect(await statusAtStart(9000)).toBe("passing");
  expect(await statusAtStart(11_000), "before the first expiry").toBe("passing");
  expect(await statusAtStart(1000)).toBe("critical");
  expect(await statusAtStart(1000)).toBe("critical");
});

test.for(["api", "config"])(
  "a failure that a full disk can't store doesn't pass after a restart: %s",
  async (origin) => {
    const machine = simPlatform({ seed: 1 });
    const definition = check({ Name: "c", TTL: HOUR, Status: "passing" });
    const configured = { services: [], checks: origin === "api" ? [] : [definition] };
    const agent = await startRegistrations(machine, { configured });
    if (origin === "api") await agent.services.registerCheck(definition, "api");
    await agent.services.updateTtl("c", "passing", "");

    const full = new RollcallError("disk/failed", "no space left on device");
    const replace = vi.spyOn(machine.disk, "replace").mockRejectedValue(full);
    await agent.services.updateTtl("c", "critical", "");
    await agent.stop();
    replace.mockRestore();

    const restarted = await startRegistrations(machine, { configured });
    expect(restarted.state.checks.get("c")?.check.Status).toBe("critical");
    await restarted.stop();
  },
);

test("refuses a failure that leaves the passing status on a read-only disk", async () => {
  const machine = simPlatform({ seed: 1 });
  const { services, state, stop } = await startRegistrations(machine);
  await services.registerCheck(check({ Name: "c", TTL: HOUR, Status: "passing" }), "api");
  const readOnly = new RollcallError("disk/failed", "read-only file system");
  for (const call of ["replace", "remove"] as const) {
    vi.spyOn(machine.disk, call).mockRejectedValue(readOnly);
  }

  await expect(services.updateTtl("c", "critical", "")).rejects.toThrow("read-only");
  await expect(services.updateTtl("c", "critical", ""), "a retry").rejects.toThrow("read-only");
  expect(state.checks.get("c")?.check.Status).toBe("critical");
  await stop();
});

test("an expiry saves the critical status, but only of a configured check", async () => {
  const machine = simPlatform({ seed: 1 });
  const passing = (Name: string) => check({ Name, TTL: 10 * SECOND, Status: "passing" });
  const configured = { services: [], checks: [passing("configured")] };
  const agent = await startRegistrations(machine, { configured });
  await agent.services.registerCheck(passing("registered"), "api");
  const replace = vi.spyOn(machine.disk, "replace");

  await agent.platform.clock.run(11_000);
  await agent.stop();
  const written = replace.mock.calls.map(([, bytes]) => Buffer.from(bytes).toString());
  expect(written).toEqual([expect.stringMatching(/"configured".*"critical"/)]);
});

/** Returns an agent that could not write the failure of its `failed` check to the catalog. */
async function agentAfterOutage() {
  const agent = localAgentUnderTest();
  await agent.antiEntropy.start();
  for (const Name of ["failed", "healthy"]) {
    await agent.services.registerCheck(check({ Name, TTL: HOUR, Status: "passing" }), "api");
  }
  agent.faults.next = new RollcallError("raft/no-leader");
  await agent.services.updateTtl("failed", "critical", "");
  agent.faults.next = undefined;
  agent.calls.length = 0;
  expect(await agent.catalogChecks()).toMatchObject([{ Status: "passing" }, {}]);
  return agent;
}

test("a repeated update retries the failed write of its own check", async () => {
  const agent = await agentAfterOutage();
  await agent.services.updateTtl("failed", "critical", "");
  expect(await agent.catalogChecks()).toMatchObject([{ Status: "critical" }, {}]);
  agent.close();
});

test("a repeated update leaves other failed writes to the scheduled retry", async () => {
  const agent = await agentAfterOutage();
  await agent.services.updateTtl("healthy", "passing", "");
  expect(agent.calls).toEqual([]);
  await agent.platform.clock.run(2000);
  expect(await agent.catalogChecks()).toMatchObject([{ Status: "critical" }, {}]);
  agent.close();
});

test("the first update returns once the catalog has its output", async () => {
  const agent = localAgentUnderTest();
  await agent.antiEntropy.start();
  await agent.services.registerCheck(check({ Name: "c", TTL: HOUR }), "api");
  agent.calls.length = 0;

  await agent.services.updateTtl("c", "critical", "no database");
  expect(agent.calls).toHaveLength(1);
  expect(await agent.catalogChecks()).toMatchObject([{ Output: "no database" }]);
  agent.close();
});
