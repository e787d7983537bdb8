/** `rollcall watch` over time: retries, and the input of the program. */
import { beforeAll, expect, test } from "vitest";
import { RollcallError } from "../errors/index.ts";
import { kvs } from "../server/endpoints/testkit.ts";
import { startCommandFixture, type CommandFixture } from "./testkit.ts";

beforeAll(() => import("./watch.ts"));

const ended = { kind: "exit", code: 0 } as const;

async function put({ delegate }: CommandFixture, value: string): Promise<void> {
  const { body } = kvs("set", "k", { Value: Buffer.from(value) });
  if ("DirEnt" in body) await delegate.call("KVS.Apply", body);
}
const queryTimes = ({ calls }: CommandFixture): number[] =>
  calls.filter(({ method }) => method === "KVS.Get").map(({ atMs }) => atMs);

test("retries after 5 s times the square of the failures, and at most after 3 minutes", async () => {
  await using fixture = await startCommandFixture();
  fixture.fault = (method) =>
    method === "KVS.Get" ? new RollcallError("request/refused", "rpc error") : undefined;
  const running = fixture.run("watch", "-type=key", "-key=k", "work");
  await fixture.waitFor(() => queryTimes(fixture).length === 1);
  await fixture.platform.clock.run(20 * 60_000);
  const waits = queryTimes(fixture).map((atMs, i, all) => (atMs - (all[i - 1] ?? atMs)) / 1000);
  expect(waits).toEqual([0, 5, 20, 45, 80, 125, 180, 180, 180, 180, 180]);
  const lines = running.stderr().split("\n");
  expect(lines).toHaveLength(12);
  expect(lines[0]).toMatch(
    /\[ERROR\] watch\.watch: Watch errored: type=key error="Unexpected response code: 500 \(rpc error\)" retry=5s$/,
  );
  expect(lines[5]).toContain("retry=3m0s");
  running.signal("SIGINT");
  expect(await running.exitCode).toBe(0);
});

test("resets the retry delay to 5 s after a response", async () => {
  await using fixture = await startCommandFixture();
  const down = new RollcallError("request/refused", "rpc error");
  let failures = 3;
  fixture.fault = (method) => (method === "KVS.Get" && failures-- > 0 ? down : undefined);
  const running = fixture.run("watch", "-type=key", "-key=k", "work");
  await fixture.waitFor(() => queryTimes(fixture).length === 1);
  await fixture.platform.clock.run(70_000);
  expect(running.programs).toHaveLength(1);
  failures = 1;
  running.programs[0]?.end(ended);
  await fixture.waitFor(() => queryTimes(fixture).length === 5);
  await fixture.platform.clock.run(6000);
  const [, , , fourth, fifth, sixth] = queryTimes(fixture);
  expect([fourth, (sixth ?? 0) - (fifth ?? 0)]).toEqual([70_000, 5000]);
  running.signal("SIGTERM");
  expect(await running.exitCode).toBe(0);
});

test.each(["watch -type=key -key=k", "lock job"])("%s uses cmd on Windows", async (command) => {
  await using fixture = await startCommandFixture();
  fixture.platform.host.os = "windows";
  const running = fixture.run(...command.split(" "), "work", "now");
  await fixture.waitFor(() => running.programs.length === 1);
  expect(running.programs[0]?.argv).toEqual(["cmd", "/C", '"work now"']);
  running.programs[0]?.end(ended);
  running.signal("SIGINT");
});

test("runs the program once for each change, with the data and the index", async () => {
  await using fixture = await startCommandFixture();
  const running = fixture.run("watch", "-type=key", "-key=k", "work");
  await fixture.waitFor(() => running.programs.length === 1);
  expect(running.programs[0]).toMatchObject({ argv: ["/bin/sh", "-c", "work"], stdin: "null\n" });
  running.programs[0]?.end(ended);
  await put(fixture, "one");
  await fixture.waitFor(() => running.programs.length === 2);
  const [, second] = running.programs;
  expect(JSON.parse(second?.stdin ?? "")).toMatchObject({ Key: "k", Value: "b25l" });
  expect(second?.env["CONSUL_INDEX"]).toBe(
    String((JSON.parse(second?.stdin ?? "") as { ModifyIndex: number }).ModifyIndex),
  );
  // The watch waits while the program runs, and then reports only the latest change.
  await put(fixture, "two");
  await put(fixture, "three");
  await fixture.platform.clock.run(1000);
  expect(running.programs).toHaveLength(2);
  second?.end(ended);
  await fixture.waitFor(() => running.programs.length === 3);
  expect(running.programs[2]?.stdin).toContain('"dGhyZWU="');
  running.programs[2]?.end({ kind: "exit", code: 3 });
  expect(await running.exitCode).toBe(1);
  expect(running.stderr()).toBe("Error executing handler: exit status 3\n");
});

test.each(["SIGINT", "SIGTERM"] as const)(
  "forwards %s to the running program, and exits",
  async (name) => {
    await using fixture = await startCommandFixture();
    const running = fixture.run("watch", "-type=key", "-key=k", "work");
    await fixture.waitFor(() => running.programs.length === 1);
    running.signal(name);
    expect(await running.exitCode).toBe(0);
    expect(running.programs[0]?.signals).toEqual([{ name, atMs: fixture.nowMs() }]);
  },
);

test("forwards SIGHUP to the running program, and continues", async () => {
  await using fixture = await startCommandFixture();
  const running = fixture.run("watch", "-type=key", "-key=k", "work");
  await fixture.waitFor(() => running.programs.length === 1);
  running.signal("SIGHUP");
  expect(running.programs[0]?.signals).toMatchObject([{ name: "SIGHUP" }]);
  running.programs[0]?.end(ended);
  await put(fixture, "one");
  await fixture.waitFor(() => running.programs.length === 2);
  running.signal("SIGTERM");
  expect(await running.exitCode).toBe(0);
});
