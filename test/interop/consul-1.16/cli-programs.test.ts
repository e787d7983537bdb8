/**
 * Tests commands that run until they are stopped, or that start programs: `lock`, `watch` and
 * `monitor`. The commands of both programs must behave the same with the agents of both.
 *
 * @module-tag extended
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { startTranscriptAgent } from "./cli-runner.ts";
import {
  createDirectory,
  eventually,
  http,
  nextAddress,
  PROGRAMS,
  ROLLCALL,
  run,
  tagsOf,
} from "../harness/index.ts";

const ROLLCALL_AGENT = nextAddress();
beforeAll(async () => {
  await startTranscriptAgent(ROLLCALL_AGENT, ROLLCALL);
});

/** A command that runs in the background, and its output so far. */
class BackgroundCommand implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #closed: Promise<unknown>;
  stdout = "";
  stderr = "";

  constructor(command: string, address: string, args: readonly string[], stdin = "") {
    const env = { ...process.env, CONSUL_HTTP_ADDR: `${address}:8500`, SHELL: "/bin/sh" };
    this.#child = spawn(command, args, { env, stdio: ["pipe", "pipe", "pipe"] });
    this.#child.stdout?.on("data", (chunk: Buffer) => (this.stdout += chunk.toString()));
    this.#child.stderr?.on("data", (chunk: Buffer) => (this.stderr += chunk.toString()));
    this.#child.stdin?.on("error", () => {});
    this.#child.stdin?.end(stdin);
    this.#exited = once(this.#child, "exit");
    this.#closed = once(this.#child, "close");
  }
  async waitForOutput(text: string): Promise<void> {
    await eventually(
      `"${text}" is printed`,
      () => Promise.resolve(this.stdout),
      (stdout) => stdout.includes(text),
    );
  }
  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }
  async end(): Promise<{ exitCode: number | null; stdout: string; stderr: string }> {
    await this.#closed;
    const mask = (text: string): string => text.replace(/pid \d+/g, "pid #");
    const { exitCode } = this.#child;
    return { exitCode, stdout: mask(this.stdout), stderr: mask(this.stderr) };
  }
  async [Symbol.asyncDispose](): Promise<void> {
    // A program that it has started may keep the pipes open.
    this.#child.kill("SIGKILL");
    await this.#exited;
    this.#child.stdout?.destroy();
    this.#child.stderr?.destroy();
  }
}

/** Each test uses a new key, since the lock delay of a lost lock would block the next test. */
let keyCount = 0;
const newKey = (): string => `programs/${(keyCount += 1)}`;

async function put(address: string, path: string, body = ""): Promise<string> {
  return (await http(address, path, { method: "PUT", body })).body;
}
async function fetchLockHolder(address: string, key: string): Promise<string> {
  const { body } = await http(address, `/v1/kv/${key}/.lock`);
  return (JSON.parse(body) as [{ Session: string }])[0].Session;
}

const verboseOutput = (setup: string, ...rest: readonly string[]): string =>
  [setup, "Attempting lock acquisition", "Starting handler", ...rest, ""].join("\n");

/** Shell command that runs until a trap ends it. Traps run between two sleeps. */
const LOOP_FOREVER = "while :; do sleep 0.1; done";
const WAIT = "echo ready; exec sleep 600";

for (const commands of ["rollcall", "consul-1.16"] as const) {
  for (const agent of ["rollcall", "consul-1.16"] as const) {
    describe(`${commands} with an agent of ${agent}`, { tags: tagsOf(commands, agent) }, () => {
      const address = nextAddress();
      beforeAll(async () => {
        const started = await startTranscriptAgent(address, PROGRAMS[agent]);
        return () => started[Symbol.asyncDispose]();
      });
      describeCommands(PROGRAMS[commands], address);
    });
  }
}

function describeCommands(command: string, address: string): void {
  const start = (args: readonly string[], stdin = ""): BackgroundCommand =>
    new BackgroundCommand(command, address, args, stdin);
  const runToEnd = async (args: readonly string[], stdin = "") => {
    await using running = start(args, stdin);
    return await running.end();
  };

  describe("lock", () => {
    test("runs its program and deletes the key", async () => {
      const key = newKey();
      expect(await runToEnd(["lock", "-verbose", key, "echo held $CONSUL_LOCK_HELD"])).toEqual({
        exitCode: 0,
        stdout: verboseOutput(
          `Setting up lock at path: ${key}/.lock`,
          "held true",
          "Child terminated, releasing lock",
          "Cleanup succeeded",
        ),
        stderr: "",
      });
      expect((await http(address, `/v1/kv/${key}/.lock`)).status).toBe(404);
    });

    test("is a semaphore with -n, and deletes all its keys", async () => {
      const key = newKey();
      expect(await runToEnd(["lock", "-n=2", "-verbose", key, "echo in"])).toEqual({
        exitCode: 0,
        stdout: verboseOutput(
          `Setting up semaphore (limit 2) at prefix: ${key}`,
          "in",
          "Child terminated, releasing lock",
          "Cleanup succeeded",
        ),
        stderr: "",
      });
      expect((await http(address, `/v1/kv/${key}?keys`)).status).toBe(404);
    });

    test.each([
      [["-child-exit-code"], "exit 3", 2, "Error running handler: exit status 3\n"],
      [[], "exit 3", 0, "Error running handler: exit status 3\n"],
      [["-child-exit-code"], "kill -9 $$", 2, "Error running handler: signal: killed\n"],
      [
        ["-shell=false"],
        "/no/such",
        0,
        "Error starting handler: fork/exec /no/such: no such file or directory\n",
      ],
    ])("%j %s", async (flags, program, exitCode, stderr) => {
      const ran = await runToEnd(["lock", ...flags, newKey(), program]);
      expect(ran).toEqual({ exitCode, stdout: "", stderr });
    });

    test("passes its input to the program only with -pass-stdin", async () => {
      expect((await runToEnd(["lock", "-pass-stdin", newKey(), "cat"], "in\n")).stdout).toBe(
        "in\n",
      );
      expect((await runToEnd(["lock", newKey(), "cat"], "in\n")).stdout).toBe("");
    });

    test("fails after -timeout, and rejects the key of a lock as a semaphore", async () => {
      const key = newKey();
      await using holder = start(["lock", "-verbose", key, WAIT]);
      await holder.waitForOutput("ready");
      expect(await runToEnd(["lock", "-timeout=300ms", key, "true"])).toEqual({
        exitCode: 1,
        stdout: "",
        stderr: "Shutdown triggered or timeout during lock acquisition\n",
      });
      expect(await runToEnd(["lock", "-n=2", key, "true"])).toEqual({
        exitCode: 1,
        stdout: "",
        stderr: "Lock acquisition failed: Existing key does not match semaphore use\n",
      });
      holder.kill("SIGTERM");
      await holder.end();
    });

    test("waits for a free slot of a semaphore, and rejects another limit", async () => {
      const key = newKey();
      await using first = start(["lock", "-n=1", "-verbose", `${key}x`, WAIT]);
      await first.waitForOutput("ready");
      await using second = start(["lock", "-verbose", `${key}x`, "echo mine"]);
      await second.waitForOutput("Attempting lock acquisition");
      first.kill("SIGTERM");
      expect((await second.end()).stdout).toContain("mine\n");
      await using one = start(["lock", "-n=2", "-verbose", key, WAIT]);
      await one.waitForOutput("ready");
      expect(await runToEnd(["lock", "-n=3", key, "true"])).toEqual({
        exitCode: 1,
        stdout: "",
        stderr: "Lock acquisition failed: semaphore limit conflict (lock: 2, local: 3)\n",
      });
      const other = await runToEnd(["lock", "-n=2", "-verbose", key, "echo too"]);
      expect(other.stdout).toMatch(/too\n.*\nCleanup aborted, lock in use\n$/);
      one.kill("SIGTERM");
      await one.end();
    });

    test("terminates its program when the lock is lost", async () => {
      const key = newKey();
      await using running = start([
        "lock",
        "-verbose",
        key,
        "sleep 600 >/dev/null 2>&1 & trap 'kill $! 2>/dev/null; echo told; exit 7' TERM; echo ready; wait",
      ]);
      await running.waitForOutput("ready");
      await put(address, `/v1/session/destroy/${await fetchLockHolder(address, key)}`);
      expect(await running.end()).toEqual({
        exitCode: 0,
        stdout: verboseOutput(
          `Setting up lock at path: ${key}/.lock`,
          "ready",
          "Lock lost, killing child",
          "Terminating child pid #",
          "told",
          "Child terminated",
          "Cleanup succeeded",
        ),
        stderr: "Error running handler: exit status 7\n",
      });
    });

    // The command forwards the signal, then sends SIGTERM. The program ignores both until the test
    // sends SIGUSR1, as a program that ended at the first signal would race with the second.
    test.each([
      ["SIGINT", ["int", "term"]],
      ["SIGTERM", ["term"]],
    ] as const)("forwards %s to its program, followed by SIGTERM", async (signal, expected) => {
      const key = newKey();
      const traps = ["echo int >&2' INT", "echo term >&2' TERM", "exit 9' USR1"];
      const script = [...traps.map((trap) => `trap '${trap}`), "echo ready", LOOP_FOREVER].join(
        "; ",
      );
      await using running = start(["lock", "-verbose", key, script]);
      await running.waitForOutput("ready");
      running.kill(signal);
      await running.waitForOutput("Terminating child pid");
      await eventually(
        `the program prints ${expected.join(" and ")}`,
        () => Promise.resolve(running.stderr.split("\n")),
        (lines) => expected.every((word) => lines.includes(word)),
      );
      process.kill(Number(/Terminating child pid (\d+)/.exec(running.stdout)?.[1]), "SIGUSR1");
      const { exitCode, stdout, stderr } = await running.end();
      expect({ exitCode, stdout, last: stderr.split("\n").at(-2) }).toEqual({
        exitCode: 0,
        stdout: verboseOutput(
          `Setting up lock at path: ${key}/.lock`,
          "ready",
          "Shutdown triggered, killing child",
          "Terminating child pid #",
          "Child terminated",
          "Cleanup succeeded",
        ),
        last: "Error running handler: exit status 9",
      });
    });
  });

  describe("watch", () => {
    test.each([
      ["-type=key -key=programs/none", "null\n"],
      ["-type=keyprefix -prefix=programs/none", "null\n"],
      ["-type=service -service=none", "[]\n"],
      ["-type=checks -service=none", "[]\n"],
      ["-type=event -name=none", "[]\n"],
      ["-type=services", '{\n    "consul": []\n}\n'],
    ])("%s: prints the result once", async (flags, stdout) => {
      expect(await runToEnd(["watch", ...flags.split(" ")])).toEqual({
        exitCode: 0,
        stdout,
        stderr: "",
      });
    });

    test("runs its program immediately, and after each change", async () => {
      const key = newKey();
      await using running = start(["watch", "-type=key", `-key=${key}`, "cat"]);
      await running.waitForOutput("null\n");
      await put(address, `/v1/kv/${key}`, "one");
      await running.waitForOutput('"b25l"');
      await put(address, `/v1/kv/${key}`, "two");
      await running.waitForOutput('"dHdv"');
      running.kill("SIGINT");
      const { exitCode, stdout, stderr } = await running.end();
      const entry = (value: string) =>
        `{"Key":"${key}","CreateIndex":#,"ModifyIndex":#,"LockIndex":0,"Flags":0,"Value":"${value}","Session":""}`;
      expect({
        exitCode,
        stderr,
        lines: stdout.replace(/(Index":)[1-9]\d*/g, "$1#").split("\n"),
      }).toEqual({ exitCode: 0, stderr: "", lines: ["null", entry("b25l"), entry("dHdv"), ""] });
    });

    test.each([
      ["exit 3", [], "Error executing handler: exit status 3\n"],
      [
        "/no/such",
        ["-shell=false"],
        "Error starting handler: fork/exec /no/such: no such file or directory\n",
      ],
      [
        "nosuch",
        ["-shell=false"],
        'Error starting handler: exec: "nosuch": executable file not found in $PATH\n',
      ],
    ])("exits if its program fails: %s", async (program, flags, stderr) => {
      const ran = await runToEnd(["watch", "-type=nodes", ...flags, program]);
      expect(ran).toEqual({ exitCode: 1, stdout: "", stderr });
    });

    test("receives each event once", async () => {
      const name = newKey().replace("/", "-");
      await using running = start(["watch", "-type=event", `-name=${name}`, "cat"]);
      await running.waitForOutput("[]\n");
      expect((await runToEnd(["event", `-name=${name}`, "one"])).stdout).toMatch(
        /^Event ID: [-\da-f]{36}\n$/,
      );
      await running.waitForOutput('"Payload":"b25l"');
      await runToEnd(["event", `-name=${name}`, "two"]);
      await running.waitForOutput('"Payload":"dHdv"');
      running.kill("SIGTERM");
      const { exitCode, stdout } = await running.end();
      expect(exitCode).toBe(0);
      expect(stdout.split('"Payload":"b25l"')).toHaveLength(2);
    });
  });

  test("monitor prints the log until interrupted", async () => {
    await using running = start(["monitor", "-log-level=debug"]);
    const name = newKey().replace("/", "-");
    // The command does not report when it is connected, so log lines are generated until one is
    // printed.
    await eventually(
      "a log line is printed",
      async () => {
        await put(address, "/v1/agent/service/register", JSON.stringify({ Name: name, Port: 1 }));
        await put(address, `/v1/agent/service/deregister/${name}`);
        return running.stdout;
      },
      (stdout) => /\[(DEBUG|INFO)\]/.test(stdout),
    );
    running.kill("SIGINT");
    expect(await running.end()).toMatchObject({ exitCode: 0, stderr: "" });
  });
}

// The shell starts another process, which keeps the output of the command open for as long as it
// runs.
test.each(["SIGTERM", "SIGHUP", "SIGQUIT", "SIGKILL"] as const)(
  "%s ends lock together with all processes of its program",
  async (signal) => {
    const args = ["lock", newKey(), "(echo ready; exec sleep 3600) & wait"];
    await using running = new BackgroundCommand(ROLLCALL, ROLLCALL_AGENT, args);
    await running.waitForOutput("ready");
    running.kill(signal);
    expect((await running.end()).exitCode).toBe(signal === "SIGKILL" ? null : 0);
  },
);

test(
  "the watchdog ends a program whose parent died before naming it",
  { tags: "linux" },
  async () => {
    const module = new URL("../../../dist/platform/node/process-group.js", import.meta.url);
    const script = `
    import { spawn } from "node:child_process";
    import { startWatchdog } from "${module.href}";
    const env = { ...process.env, ...startWatchdog().env };
    spawn("sh", ["-c", "sleep 60; echo survived"], { env, detached: true, stdio: "inherit" });
    process.kill(process.pid, "SIGKILL");`;
    const args = ["--input-type=module", "-e", script];
    await using running = new BackgroundCommand(process.execPath, ROLLCALL_AGENT, args);
    expect(await running.end()).toMatchObject({ exitCode: null, stdout: "" });
  },
);

test("lock stops no process that its program has left behind", async () => {
  const args = ["lock", newKey(), "(sleep 1; echo later) &"];
  await using running = new BackgroundCommand(ROLLCALL, ROLLCALL_AGENT, args);
  expect(await running.end()).toEqual({ exitCode: 0, stdout: "later\n", stderr: "" });
});

test("connect envoy passes SIGHUP and SIGUSR1 on, and Envoy ends when the command is killed", async () => {
  const directory = createDirectory();
  const envoy = join(directory, "envoy");
  const traps = "trap 'echo hangup' HUP; trap 'echo reopen' USR1";
  writeFileSync(envoy, `#!/bin/sh\n${traps}; echo ready; ${LOOP_FOREVER}`, { mode: 0o755 });
  const service = { Name: "web", Port: 80, Connect: { SidecarService: {} } };
  await put(ROLLCALL_AGENT, "/v1/agent/service/register", JSON.stringify(service));
  const flags = ["-sidecar-for=web", `-grpc-addr=${ROLLCALL_AGENT}:8502`, `-envoy-binary=${envoy}`];
  await using running = new BackgroundCommand("env", ROLLCALL_AGENT, [
    `TMPDIR=${directory}`,
    ROLLCALL,
    "connect",
    "envoy",
    ...flags,
  ]);
  await running.waitForOutput("ready");
  running.kill("SIGHUP");
  await running.waitForOutput("hangup");
  running.kill("SIGUSR1");
  await running.waitForOutput("reopen");
  running.kill("SIGKILL");
  expect((await running.end()).exitCode).toBe(null);
});

test("through a link named consul, version starts with Consul's line", async () => {
  const directory = createDirectory();
  const link = join(directory, "consul");
  symlinkSync(ROLLCALL, link);
  expect((await run([link, "version"])).stdout).toMatch(/^Consul v1\.16\.4\nRollcall v\d/);
  const child = [`-http-addr=${ROLLCALL_AGENT}:8500`, "named", "echo ${ROLLCALL_CALLED_AS-unset}"];
  expect((await run([link, "lock", ...child])).stdout).toBe("unset\n");
  expect((await run([ROLLCALL, "version"])).stdout).toMatch(/^Rollcall v\S+\nConsul v1\.16\.4\n/);
});
