/**
 * How `rollcall run` starts, signals and stops real processes. None of that needs an agent.
 *
 * @module-tag linux
 * @module-tag ci
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import {
  AGENT_NODE,
  createDirectory,
  nextAddress,
  Program,
  ROLLCALL,
  run,
} from "../harness/index.ts";

const commandOf = (app: readonly string[], flags: readonly string[] = []) => [
  ROLLCALL,
  "run",
  "-name=app",
  `-http-addr=${nextAddress()}:8500`,
  `-state-dir=${createDirectory()}`,
  ...flags,
  "--",
  ...app,
];
const shell = (script: string, ...args: readonly string[]) => ["sh", "-c", script, "sh", ...args];
const node = (script: string) => [AGENT_NODE, "-e", script];

const waitFor = (program: Program, text: string) =>
  expect.poll(() => program.output).toContain(text);

/** Starts a wrapper, and waits until its app prints "ready". */
async function start(app: readonly string[], ...flags: readonly string[]): Promise<Program> {
  const wrapper = new Program(commandOf(app, flags));
  await waitFor(wrapper, "ready");
  return wrapper;
}

/** Whether the process runs whose ID the output has after "pid". A zombie does not. */
function isAlive(output: string): boolean {
  const pid = /pid (\d+)/.exec(output)?.[1] ?? expect.fail(`no process ID in: ${output}`);
  return /^[^Z]/.test(spawnSync("ps", ["-o", "stat=", pid], { encoding: "utf8" }).stdout);
}

/** On SIGTERM, it lets its child finish a job, and reports how the child has ended. */
const WORKER = node(`
  const job = child_process.spawn("sh", ["-c", "read go; sleep 0.5"]);
  job.on("exit", (code, signal) => console.log("job:", signal ?? code));
  process.on("SIGTERM", () => (console.log("got SIGTERM"), job.stdin.end()));
  console.log("ready");`);

describe("a stop", () => {
  test.each([
    ["runs directly", WORKER],
    ["is behind two shells", shell('"$@"; exit', ...shell('"$@"; exit', ...WORKER))],
    ["has a session of its own", shell('setsid "$@"; exit', ...WORKER)],
  ])("signals a worker that %s once, and not its job", async (_, app) => {
    const wrapper = await start(app);
    expect(await wrapper.kill("SIGTERM")).toBe(0);
    expect(wrapper.output.match(/got SIGTERM|job: .*/g)).toEqual(["got SIGTERM", "job: 0"]);
  });

  test.each(["SIGTERM", "SIGQUIT"] as const)("by %s sends only -stop-signal", async (signal) => {
    const script = "trap 'echo got TERM' TERM; trap 'echo got QUIT; exit 7' QUIT; echo ready";
    const wrapper = await start(
      shell(`${script}; sleep 600 & wait`),
      "-stop-signal=quit",
      "-stop-timeout=1s",
    );
    // The shell has told its background job to ignore SIGQUIT, so only the deadline ends it.
    expect(await wrapper.kill(signal)).toBe(137);
    expect(wrapper.output.match(/got \w+/g)).toEqual(["got QUIT"]);
  });

  test("returns the exit code of an app that handles the signal", async () => {
    const wrapper = await start(shell("trap 'exit 7' TERM; echo ready; sleep 600 & wait"));
    expect(await wrapper.kill("SIGTERM")).toBe(7);
  });

  test("kills all processes at -stop-timeout, also one without the app's group and environment", async () => {
    const script = "trap '' TERM; setsid env -i sh -c 'echo pid $$ ready; exec sleep 600' & wait";
    const wrapper = await start(shell(script), "-stop-timeout=300ms");
    expect([await wrapper.kill("SIGTERM"), isAlive(wrapper.output)]).toEqual([137, false]);
  });
});

test("forwards signals only to the main process", async () => {
  const names = `SIGHUP SIGQUIT SIGUSR1 SIGUSR2 SIGWINCH SIGTTIN SIGTTOU SIGTSTP SIGCONT SIGALRM
    SIGVTALRM SIGPROF SIGURG SIGIO SIGPWR SIGSTKFLT SIGABRT`.split(/\s+/) as NodeJS.Signals[];
  const wrapper = await start(
    node(`for (const name of ${JSON.stringify(names)}) process.on(name, () => console.log(name));
      console.log("pid", child_process.spawn("sleep", ["600"]).pid, "ready");`),
  );
  for (const name of names) {
    wrapper.child.kill(name);
    await waitFor(wrapper, `${name}\n`);
  }
  expect(isAlive(wrapper.output)).toBe(true);
  expect([await wrapper.kill("SIGTERM"), isAlive(wrapper.output)]).toEqual([0, false]);
});

describe("no process remains", () => {
  test("if the wrapper is killed", async () => {
    const wrapper = await start(shell("sleep 600 & echo pid $! ready; wait"));
    // This waits until no process has the wrapper's output open.
    await wrapper.kill("SIGKILL");
    await expect.poll(() => isAlive(wrapper.output)).toBe(false);
  });

  test.each([
    ["crashes", "sleep 600 & echo pid $!; kill -s SEGV $$", 139, "was killed by SIGSEGV"],
    ["fails", "setsid sleep 600 & echo pid $!; exit 37", 37, "exited with status 37"],
    ["moves to the background", "sleep 600 & echo pid $!", 1, "must stay in the foreground"],
    ["detaches", "setsid sleep 600 >&- 2>&- & echo pid $!", 1, "must stay in the foreground"],
  ])("if the app %s", async (_, script, expectedCode, text) => {
    const { code, stdout, stderr } = await run(commandOf(shell(`ulimit -c 0; ${script}`)));
    expect([code, isAlive(stdout)]).toEqual([expectedCode, false]);
    expect(stderr).toContain(text);
  });
});

test("an app that succeeds at once, as a daemon's first process does, is no success", async () => {
  const { code, stderr } = await run(commandOf(["true"]));
  expect([code, stderr]).toEqual([1, expect.stringContaining("foreground")]);
});

test("of two workers with one ID, only one starts, until its wrapper is killed", async () => {
  const command = commandOf(shell("echo ready; exec sleep 600"));
  const pair = [new Program(command), new Program(command)];
  const outcomes = () => pair.map(({ output }) => /ready|its own -id/.exec(output)?.[0] ?? "");
  await expect.poll(() => outcomes().toSorted()).toEqual(["its own -id", "ready"]);

  await pair[outcomes().indexOf("ready")]?.kill("SIGKILL");
  const next = pair[outcomes().indexOf("its own -id")] as Program;
  await waitFor(next, "ready");
  expect(await next.kill("SIGTERM")).toBe(0);
});

test("reports a missing executable", async () => {
  const { code, stderr } = await run(commandOf(["no-such-app"]));
  expect(stderr).toContain('exec: "no-such-app": executable file not found in $PATH');
  expect(code).toBe(1);
});

describe("the app inherits", () => {
  test("the standard input", async () => {
    expect((await run(commandOf(["cat"]), "hello")).stdout).toBe("hello");
  });

  test("the sockets of socket activation", { tags: "python3" }, async () => {
    const address = nextAddress();
    const activate = `import os, socket, sys
listener = socket.create_server(("${address}", 8080))
os.dup2(listener.fileno(), 3)
os.set_inheritable(3, True)
os.execve(sys.argv[1], sys.argv[1:], {**os.environ, "LISTEN_FDS": "1", "LISTEN_PID": str(os.getpid())})`;
    const app = node(`const { LISTEN_FDS, LISTEN_PID } = process.env;
      http.createServer((_, response) => response.end(LISTEN_FDS + " " + (LISTEN_PID - process.pid)))
        .listen({ fd: 3 }, () => console.log("ready"));`);
    const flags = [`-address=${address}`, "-port=8080", "-drain=0s"];
    const wrapper = new Program(["python3", "-c", activate, ...commandOf(app, flags)]);

    await waitFor(wrapper, "ready");
    expect(await (await fetch(`http://${address}:8080`)).text()).toBe("1 0");
    expect(await wrapper.kill("SIGTERM")).toBe(0);
  });
});

describe("the reference's workaround for a limit of Node", () => {
  const reference = readFileSync(
    new URL("../../../docs/reference/run.md", import.meta.url),
    "utf8",
  );
  const documented = (text: string): string => (expect(reference).toContain(text), text);

  test("keeps SIGHUP ignored", async () => {
    const script = "trap 'echo alive' USR1; echo ready; while :; do sleep 0.1; done";
    const wrapper = await start([documented("nohup"), ...shell(script)]);
    for (const signal of ["SIGHUP", "SIGUSR1"] as const) wrapper.child.kill(signal);
    await waitFor(wrapper, "alive");
    expect(await wrapper.kill("SIGTERM")).toBe(0);
  });

  test("sets the limit of open files", async () => {
    const app = [...documented("prlimit --nofile=1024:").split(" "), ...shell("ulimit -Sn")];
    expect((await run(commandOf(app))).stdout).toBe("1024\n");
  });

  test("reports a real-time signal", async () => {
    const app = shell(documented('"$@"; exit'), ...shell("kill -34 $$"));
    expect((await run(commandOf(app))).code).toBe(162);
  });
});
