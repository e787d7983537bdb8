/**
 * `rollcall lock` over time: session renewal, temporary errors, and lost locks.
 *
 * @module-tag ci
 */
import { beforeAll, expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import type { DirEntry, Session } from "../../model/index.ts";
import { withUnknownEffect } from "../../rpc/call-failure.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { startCommandFixture, type CommandFixture, type RunningCommand } from "../testkit.ts";

// Loaded before the simulated clock starts: loading takes real time.
beforeAll(() => import("./lock.ts"));

const ended = { kind: "exit", code: 0 } as const;
const fault = new RollcallError("request/refused", "rpc error");

async function entryOf({ delegate }: CommandFixture, Key: string): Promise<DirEntry | undefined> {
  const { value } = await delegate.call("KVS.Get", { ...DEFAULT_QUERY, Key });
  return value.Entries[0];
}
async function sessionsOf({ delegate }: CommandFixture): Promise<readonly Session[]> {
  return (await delegate.call("Session.List", DEFAULT_QUERY)).value.Sessions;
}
async function startLocked(
  fixture: CommandFixture,
  ...flags: readonly string[]
): Promise<RunningCommand> {
  const running = fixture.run("lock", "-verbose", ...flags, "jobs/a", "work");
  await fixture.waitFor(() => {
    expect(running.stderr()).toBe("");
    return running.programs.length > 0;
  });
  return running;
}
/** Makes the next `count` calls of a method fail. */
function failNext(fixture: CommandFixture, method: string, count = Number.POSITIVE_INFINITY): void {
  let left = count;
  fixture.fault = (called) => (called === method && left-- > 0 ? fault : undefined);
}

test.each([
  ["jobs/a/.lock", []],
  ["jobs/a/.lock", ["-n=2"]],
])("holds %s with %j while the program runs, beyond the TTL of the session", async (key, flags) => {
  await using fixture = await startCommandFixture();
  const running = await startLocked(fixture, ...flags);
  const [session] = await sessionsOf(fixture);
  expect(session?.TTL).toBe(flags.length === 0 ? "15s" : "20s");
  await fixture.platform.clock.run(10 * 60_000);
  expect((await sessionsOf(fixture)).map(({ ID }) => ID)).toEqual([session?.ID]);
  expect(await entryOf(fixture, key)).toBeDefined();
  expect(running.programs[0]?.signals).toEqual([]);
  const renewals = fixture.calls.filter(({ method }) => method === "Session.Renew");
  expect(renewals.slice(0, 3).map(({ atMs }) => atMs)).toEqual([0, 2000, 4000]);
  running.programs[0]?.end(ended);
  expect(await running.exitCode).toBe(0);
  expect([await sessionsOf(fixture), await entryOf(fixture, key)]).toEqual([[], undefined]);
});

test("keeps the lock during an election of 10 s", async () => {
  await using fixture = await startCommandFixture();
  const running = await startLocked(fixture);
  await fixture.platform.clock.run(1999);
  failNext(fixture, "Session.Renew");
  await fixture.platform.clock.run(10_000);
  fixture.fault = undefined;
  await fixture.platform.clock.run(60_000);
  expect(running.programs[0]?.signals).toEqual([]);
  running.programs[0]?.end(ended);
  expect(await running.exitCode).toBe(0);
});

test("a waiting command renews its session, and retries a failed renewal every second", async () => {
  await using fixture = await startCommandFixture();
  const first = await startLocked(fixture);
  const second = fixture.run("lock", "jobs/a", "more");
  await fixture.waitFor(
    () => fixture.calls.filter(({ method }) => method === "KVS.Acquire").length > 1,
  );
  await fixture.platform.clock.run(7000);
  failNext(fixture, "Session.Renew", 5);
  await fixture.platform.clock.run(12_000);
  const renewals = fixture.calls.filter(({ method }) => method === "Session.Renew");
  // The holder renews at even seconds.
  const own = renewals.map(({ atMs }) => atMs).filter((atMs) => atMs % 2000 !== 0);
  expect([...new Set(own)]).toEqual([7500, 8500, 9500, 17_000]);
  for (const running of [first, second]) {
    await fixture.waitFor(() => running.programs.length === 1);
    running.programs[0]?.end(ended);
    expect(await running.exitCode).toBe(0);
  }
});

test.each([
  ["fail", []],
  ["get no response", []],
  ["get no response", ["-n=2"]],
])("stops the program before another one can start, if calls %s, with %j", async (how, flags) => {
  await using fixture = await startCommandFixture();
  const running = await startLocked(fixture, ...flags);
  const { clock } = fixture.platform;
  const [session] = await sessionsOf(fixture);
  await clock.run(2500);
  if (how === "fail") failNext(fixture, "Session.Renew");
  else fixture.fault = () => "no response";
  await clock.run(60_000);
  const [program] = running.programs;
  // The last renewal was sent at 2 s.
  expect(program?.signals).toEqual([
    { name: "SIGTERM", atMs: 16_000 },
    { name: "SIGKILL", atMs: 21_000 },
  ]);
  // A lock has its lock delay. A semaphore has none, so only the TTL may end its session.
  expect(session).toMatchObject(
    flags.length === 0 ? { LockDelay: 20e9 } : { TTL: "20s", NodeChecks: [] },
  );
  program?.end({ kind: "signal", signal: "SIGKILL" });
  expect(await clock.until(running.exitCode)).toBe(1);
  expect(running.stderr()).toContain("Lock lost: no session renewal was confirmed for 14s");
});

test("does not start the program before a renewal is confirmed", async () => {
  await using fixture = await startCommandFixture();
  failNext(fixture, "Session.Renew");
  const running = fixture.run("lock", "jobs/a", "work");
  await fixture.waitFor(() => fixture.calls.some(({ method }) => method === "KVS.Acquire"));
  await fixture.platform.clock.run(30_000);
  expect(running.programs).toEqual([]);
  expect(await running.exitCode).toBe(1);
});

test.each(["SIGHUP", "SIGQUIT"] as const)(
  "%s stops the program, then releases the lock",
  async (name) => {
    await using fixture = await startCommandFixture();
    const running = await startLocked(fixture);
    running.signal(name);
    await fixture.platform.clock.run(1000);
    expect(running.programs[0]?.signals.map((signal) => signal.name)).toEqual([name, "SIGTERM"]);
    expect(await entryOf(fixture, "jobs/a/.lock")).toBeDefined();
    running.programs[0]?.end(ended);
    expect(await running.exitCode).toBe(0);
    expect(await entryOf(fixture, "jobs/a/.lock")).toBeUndefined();
  },
);

test.each([
  ["work", true],
  ["/usr/bin/rollcall run -name=report -- ./report", false],
])("after SIGTERM, %s is killed while the lock is still held: %s", async (line, isKilled) => {
  await using fixture = await startCommandFixture();
  const { clock } = fixture.platform;
  const running = fixture.run("lock", "jobs/a", ...line.split(" "));
  await fixture.waitFor(() => running.programs.length > 0);
  const killedAtMs = () =>
    running.programs[0]?.signals.find(({ name }) => name === "SIGKILL")?.atMs;

  running.signal("SIGTERM");
  await clock.run(120_000);
  expect(killedAtMs() !== undefined).toBe(isKilled);
  const [Session = expect.fail("no session")] = await sessionsOf(fixture);
  expect((await entryOf(fixture, "jobs/a/.lock"))?.Session).toBe(Session.ID);

  const lostAtMs = fixture.nowMs();
  await fixture.delegate.call("Session.Apply", { Datacenter: "", Op: "destroy", Session });
  await clock.run(5000);
  expect(killedAtMs()).toBe(isKilled ? lostAtMs - 115_000 : lostAtMs + 5000);
  running.programs[0]?.end(ended);
  await clock.until(running.exitCode);
});

test("sends SIGKILL to a program that does not exit 5 s after SIGTERM", async () => {
  await using fixture = await startCommandFixture();
  const running = await startLocked(fixture);
  const [session] = await sessionsOf(fixture);
  const lostAtMs = fixture.nowMs();
  await fixture.delegate.call("Session.Apply", {
    Datacenter: "",
    Op: "destroy",
    Session: session ?? expect.fail("no session"),
  });
  await fixture.platform.clock.run(4999);
  const [program] = running.programs;
  expect(program?.signals).toEqual([{ name: "SIGTERM", atMs: lostAtMs }]);
  await fixture.platform.clock.run(1);
  expect(program?.signals[1]).toEqual({ name: "SIGKILL", atMs: lostAtMs + 5000 });
  program?.end({ kind: "signal", signal: "SIGKILL" });
  await running.exitCode;
  expect(running.stdout()).toContain(
    "Child did not exit after grace period of 5s\nKilling child pid 4001\n",
  );
});

test.each([
  [14, [], "held"],
  [15, [], "lost"],
  [1, ["-monitor-retry=0"], "lost"],
  [5, ["-monitor-retry=5"], "held"],
])("after %i consecutive failed queries, with %j, the lock is %s", async (count, flags, state) => {
  await using fixture = await startCommandFixture();
  const running = await startLocked(fixture, ...flags);
  const { clock } = fixture.platform;
  const queries = () => fixture.calls.filter(({ method }) => method === "KVS.Get");
  await fixture.waitFor(() => queries().length >= 2);
  // This write ends the current blocking query; the next queries fail.
  failNext(fixture, "KVS.Get", count);
  const entry = (await entryOf(fixture, "jobs/a/.lock")) ?? expect.fail("no lock");
  const earlierCount = queries().length;
  await fixture.delegate.call("KVS.Apply", {
    Datacenter: "",
    Op: "lock",
    DirEnt: { ...entry, Value: new Uint8Array([1]) },
  });
  await clock.run(30_000);
  const times = queries()
    .slice(earlierCount, earlierCount + count)
    .map(({ atMs }) => atMs);
  expect(times).toEqual(times.map((_, i) => (times[0] ?? 0) + i * 1000));
  const [program] = running.programs;
  expect(program?.signals.map(({ name }) => name)).toEqual(
    state === "lost" ? ["SIGTERM", "SIGKILL"] : [],
  );
  program?.end(ended);
  expect(await running.exitCode).toBe(0);
});

test("a semaphore, which has no lock delay, is lost after 4 failed queries", async () => {
  await using fixture = await startCommandFixture();
  const running = await startLocked(fixture, "-n=2");
  await fixture.platform.clock.run(1000);
  failNext(fixture, "KVS.List", 4);
  const entry = (await entryOf(fixture, "jobs/a/.lock")) ?? expect.fail("no lock");
  const DirEnt = { ...entry, Key: "jobs/a/other" };
  await fixture.delegate.call("KVS.Apply", { Datacenter: "", Op: "set", DirEnt });
  await fixture.platform.clock.run(5000);
  const [program] = running.programs;
  expect(program?.signals.map(({ name }) => name)).toEqual(["SIGTERM"]);
  program?.end(ended);
  await running.exitCode;
});

test("a waiting command acquires the released lock, or fails after -timeout", async () => {
  await using fixture = await startCommandFixture();
  const first = await startLocked(fixture);
  const second = fixture.run("lock", "jobs/a", "more");
  const third = fixture.run("lock", "-timeout=20s", "jobs/a", "most");
  await fixture.platform.clock.run(19_000);
  expect([second.programs, third.programs]).toEqual([[], []]);
  await fixture.platform.clock.run(2000);
  expect(await third.exitCode).toBe(1);
  expect(third.stderr()).toBe("Shutdown triggered or timeout during lock acquisition\n");
  first.programs[0]?.end(ended);
  expect(await first.exitCode).toBe(0);
  await fixture.waitFor(() => second.programs.length === 1);
  second.programs[0]?.end(ended);
  expect(await second.exitCode).toBe(0);
});

test("a free slot of a semaphore goes to the next waiting command, and does not wake all others", async () => {
  await using fixture = await startCommandFixture();
  const first = await startLocked(fixture, "-n=1");
  const count = 20;
  const waiting: RunningCommand[] = [];
  for (let at = 0; at < count; at += 1) {
    const contenders = () =>
      fixture.calls.filter(({ method }) => method === "KVS.Acquire" || method === "KVS.Apply");
    const earlier = contenders().length;
    waiting.push(fixture.run("lock", "-n=1", "jobs/a", `${at}`));
    await fixture.waitFor(() => contenders().length > earlier);
  }
  await fixture.platform.clock.run(1000);
  const readCount = () => fixture.calls.filter(({ method }) => method.startsWith("KVS.")).length;
  const before = readCount();
  let holder = first;
  for (const next of waiting) {
    holder.programs[0]?.end(ended);
    expect(await holder.exitCode).toBe(0);
    await fixture.waitFor(() => next.programs.length === 1);
    holder = next;
  }
  expect(waiting.filter(({ programs }) => programs.length > 0)).toHaveLength(count);
  // If each change woke all, there would be over 1,000.
  expect(readCount() - before).toBeLessThan(25 * count);
  holder.programs[0]?.end(ended);
  expect(await holder.exitCode).toBe(0);
});

test("waits for the lock again after a server has failed during the request", async () => {
  await using fixture = await startCommandFixture();
  const faults = [withUnknownEffect(fault) as RollcallError];
  fixture.fault = (method) => (method === "KVS.Acquire" ? faults.pop() : undefined);
  const running = fixture.run("lock", "jobs/a", "work");
  await fixture.waitFor(() => faults.length === 0);
  await fixture.platform.clock.run(1000);
  expect(running.programs).toHaveLength(1);
  running.programs[0]?.end(ended);
  expect(await running.exitCode).toBe(0);
});
