/** Jobs of `consul exec`, with the state store of a server and simulated programs. */
import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { MILLISECOND } from "../../encoding/go/index.ts";
import {
  jsonEncoder,
  REMOTE_EXEC_EVENT,
  RemoteExecJob,
  type UserEvent,
} from "../../model/index.ts";
import { lineLogger } from "../../platform/index.ts";
import { simPlatform, type SimProcess, type SimProgram } from "../../platform/sim/index.ts";
import type { Delegate, MethodName } from "../../rpc/index.ts";
import {
  endpointsUnderTest,
  kvs,
  query,
  register,
  session,
} from "../../server/endpoints/testkit.ts";
import { RemoteExec } from "./remote-exec.ts";
import { startTestAgent } from "../testkit.ts";

const SESSION = "11111111-1111-4111-8111-111111111111";
const ROOT = `_rexec/${SESSION}`;
const encodeJob = jsonEncoder(RemoteExecJob);

const jobOf = (of: Partial<RemoteExecJob>): string =>
  encodeJob({ Command: "", Args: null, Script: null, Wait: 2000 * MILLISECOND, ...of });
const eventOf = (payload: string): UserEvent => ({
  ID: "e1",
  Name: REMOTE_EXEC_EVENT,
  Payload: Buffer.from(payload),
  NodeFilter: "",
  ServiceFilter: "",
  TagFilter: "",
  Version: 1,
  LTime: 1,
});
const EVENT = eventOf(JSON.stringify({ Prefix: "_rexec", Session: SESSION }));

/**
 * Creates the remote execution of node n1, with a job that runs `program` for the shell command
 * `work`.
 */
async function underTest(program: SimProgram, job = jobOf({ Command: "work" })) {
  const { platform, delegate: server, apply } = endpointsUnderTest();
  const runs: SimProcess[] = [];
  const record: SimProgram = (process) => {
    runs.push(process);
    return program(process);
  };
  for (const name of ["/bin/sh", "cmd", "work"]) platform.processes.register(name, record);
  await platform.disk.makeDirectory("/tmp");
  apply(register("n1"));
  apply(session("create", { ID: SESSION, Node: "n1", Behavior: "delete" }));
  apply(kvs("lock", `${ROOT}/job`, { Value: Buffer.from(job), Session: SESSION }));

  const lines: string[] = [];
  const faults: { of: (method: MethodName) => Error | undefined } = { of: () => undefined };
  const delegate: Delegate = {
    async call(method, args, options) {
      const fault = faults.of(method);
      if (fault !== undefined) throw fault;
      return server.call(method, args, options);
    },
  };
  const remoteExec = new RemoteExec({
    platform,
    logger: lineLogger({
      level: "debug",
      json: false,
      write: (line) => lines.push(line),
      clock: platform.clock,
    }),
    nodeName: "n1",
    datacenter: "dc1",
    delegate,
  });
  return {
    platform,
    remoteExec,
    runs,
    lines,
    faults,
    endSession: () => void apply(session("destroy", { ID: SESSION })),
    /** Returns the values of this node's keys. */
    async results(): Promise<Readonly<Record<string, string>>> {
      const prefix = `${ROOT}/n1/`;
      const { value } = await server.call("KVS.List", query({ Key: prefix }));
      const text = (bytes: Uint8Array | null): string => Buffer.from(bytes ?? "").toString();
      return Object.fromEntries(
        value.Entries.map(({ Key, Value }) => [Key.slice(prefix.length), text(Value)]),
      );
    },
  };
}
const hang: SimProgram = async ({ sleep }) => {
  await sleep(365 * 24 * 60 * 60_000);
  return 0;
};

test("runs the command in a shell, and writes its output in chunks and its exit code", async () => {
  const { remoteExec, platform, runs, results } = await underTest(({ print }) => {
    print("a".repeat(5000));
    print("b");
    return 3;
  });
  platform.host.setEnv("SHELL", "/bin/fish");
  remoteExec.start(EVENT);
  await platform.clock.run(0);
  expect(runs.map(({ argv }) => argv.slice(3))).toEqual([["sh", "/bin/fish", "-c", "work"]]);
  expect(await results()).toEqual({
    ack: "",
    "out/00000": "a".repeat(4096),
    "out/00001": `${"a".repeat(904)}b`,
    exit: "3",
  });
});

test("runs a program without a shell", async () => {
  const job = jobOf({ Args: ["work", "a b"] });
  const { remoteExec, platform, runs, results } = await underTest(() => 0, job);
  remoteExec.start(EVENT);
  await platform.clock.run(0);
  expect(runs.map(({ argv }) => argv)).toEqual([["work", "a b"]]);
  expect(await results()).toEqual({ ack: "", exit: "0" });
});

test("runs a script from a temporary file", async () => {
  const job = jobOf({ Script: Buffer.from("#!/bin/awk") });
  let content: string | undefined;
  const { remoteExec, platform, runs, results } = await underTest(async ({ argv }) => {
    content = Buffer.from((await platform.disk.read(argv.at(-1) ?? "")) ?? "").toString();
    return 0;
  }, job);
  remoteExec.start(EVENT);
  await platform.clock.run(0);
  expect(runs[0]?.argv.at(-1)).toMatch(/^\/tmp\/rexec-[0-9a-f-]{36}$/);
  expect(content).toBe("#!/bin/awk");
  expect(await platform.disk.list("/tmp")).toEqual([]);
  expect(await results()).toEqual({ ack: "", exit: "0" });
});

test.each([
  ["a command", { Command: 'echo "a b"' }, /^cmd \/C "echo "a b""$/],
  ["a script", { Script: Buffer.from("dir") }, /^cmd \/C ""C:\\My Temp\\rexec-[\w-]+\.cmd""$/],
])("runs %s with cmd on Windows", async (_, job, expected) => {
  const { remoteExec, platform, runs } = await underTest(() => 0, jobOf(job));
  platform.host.os = "windows";
  platform.host.setEnv("TEMP", "C:\\My Temp");
  remoteExec.start(EVENT);
  await platform.clock.run(0);
  expect(runs[0]?.argv.join(" ")).toMatch(expected);
});

test("reports exit code 255 if the program does not exist", async () => {
  const job = jobOf({ Args: ["/no/such"] });
  const { remoteExec, platform, lines, results } = await underTest(() => 0, job);
  remoteExec.start(EVENT);
  await platform.clock.run(0);
  expect(await results()).toEqual({ ack: "", exit: "255" });
  expect(lines.at(-1)).toContain("fork/exec /no/such: no such file or directory");
});

test("writes output after half a second, and heartbeats while there is none", async () => {
  const { remoteExec, platform, results } = await underTest(async ({ print, sleep }) => {
    for (const word of ["a", "b", "c"]) {
      print(word);
      await sleep(300);
    }
    await sleep(5000);
    return 0;
  });
  remoteExec.start(EVENT);
  await platform.clock.run(550);
  expect(await results()).toEqual({ ack: "", "out/00000": "ab" });
  await platform.clock.run(10_000);
  expect(await results()).toEqual({
    ack: "",
    "out/00000": "ab",
    "out/00001": "c",
    "out/00002": "",
    "out/00003": "",
    exit: "0",
  });
});

test("limits the rate of heartbeats", async () => {
  const { remoteExec, platform, results } = await underTest(hang, jobOf({ Wait: 1 }));
  remoteExec.start(EVENT);
  await platform.clock.run(1050);
  expect(Object.keys(await results())).toHaveLength(11);
  await remoteExec[Symbol.asyncDispose]();
});

test("runs a job once, even if its event is received again", async () => {
  const { remoteExec, platform, runs } = await underTest(() => 0);
  for (let i = 0; i < 2; i++) {
    remoteExec.start(EVENT);
    await platform.clock.run(0);
  }
  expect(runs).toHaveLength(1);
});

test("lets a command finish if its output cannot be written, and reports exit code 255", async () => {
  let isFinished = false;
  const { remoteExec, platform, faults, results, lines } = await underTest(
    async ({ print, sleep }) => {
      for (let i = 0; i < 5; i++) {
        print("x".repeat(5000));
        await sleep(1000);
      }
      isFinished = true;
      return 0;
    },
  );
  remoteExec.start(EVENT);
  await platform.clock.run(900);
  faults.of = () => new RollcallError("raft/no-leader");
  await platform.clock.run(1000);
  faults.of = () => undefined;
  await platform.clock.run(10_000);
  expect(isFinished).toBe(true);
  expect(await results()).toEqual({
    ack: "",
    "out/00000": "x".repeat(4096),
    "out/00001": "x".repeat(904),
    exit: "255",
  });
  expect(lines.filter((line) => line.includes("[ERROR]"))).toEqual([
    expect.stringContaining(
      'failed to write out/00002 of remote exec job: error="No cluster leader"',
    ),
  ]);
});

test("kills all commands when it is disposed", async () => {
  const { remoteExec, platform, runs } = await underTest(hang);
  remoteExec.start(EVENT);
  await platform.clock.settle();
  await remoteExec[Symbol.asyncDispose]();
  expect(runs.map(({ signal }) => signal.aborted)).toEqual([true]);
});

test.each([
  ["an event without JSON", eventOf("x"), undefined, "failed to decode remote exec event"],
  ["an unknown job", eventOf('{"Prefix":"a","Session":"b"}'), undefined, "job spec missing"],
  ["a job without JSON", EVENT, "x", "failed to get remote exec job"],
])("does not run %s", async (_, event, job, reason) => {
  const { remoteExec, platform, runs, lines, results } = await underTest(() => 0, job);
  remoteExec.start(event);
  await platform.clock.run(0);
  expect(runs).toEqual([]);
  expect(await results()).toEqual({});
  expect(lines.at(-1)).toContain(reason);
});

test.each([
  ["", "ignoring remote exec event, disabled."],
  ["disable_remote_exec = false", "received remote exec event"],
])("an agent with '%s' logs '%s', and does not store the event", async (hcl, message) => {
  const platform = simPlatform({ seed: "exec", hostname: "n1" });
  await using running = await startTestAgent(hcl, { platform });
  await running.put(`/v1/event/fire/${REMOTE_EXEC_EVENT}`, { Prefix: "_rexec", Session: SESSION });
  await platform.clock.settle();
  expect(await running.get("/v1/event/list")).toEqual([]);
  expect(running.lines.filter((line) => line.includes("remote exec event"))).toEqual([
    expect.stringContaining(message),
  ]);
});
