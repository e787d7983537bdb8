/**
 * Tests that the command behaves as a Go program does, where Node has other defaults: signals,
 * variables and flags.
 */
import { readFileSync } from "node:fs";
import { constants, totalmem } from "node:os";
import { expect, test } from "vitest";
import { AgentProcess, eventually, Program, run } from "../harness/index.ts";

/** Consul 1.16.4 continues after each of them. */
const HARMLESS_SIGNALS = [
  "SIGALRM",
  "SIGCHLD",
  "SIGCONT",
  "SIGIO",
  "SIGPIPE",
  "SIGPROF",
  "SIGPWR",
  "SIGURG",
  "SIGVTALRM",
  "SIGWINCH",
  "SIGXCPU",
  "SIGXFSZ",
  "SIGUSR1",
] as const;

/** Each would make Node fail, or print something. */
const VARIABLES = {
  NODE_OPTIONS: "--require=/no/such.cjs",
  NODE_DEBUG: "net,child_process",
  NODE_TLS_REJECT_UNAUTHORIZED: "0",
};

function hasSigusr1Handler(pid: number | undefined): boolean {
  const [, mask] = /^SigCgt:\s*(\w+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
  return (BigInt(`0x${mask}`) & (1n << BigInt(constants.signals.SIGUSR1 - 1))) !== 0n;
}

/** Checks the memory limit in the log of an agent. */
export function expectHeapToFollowMemory(log: string): void {
  const memoryBytes = Math.min(process.constrainedMemory() || Infinity, totalmem());
  const limitBytes = Number(/Memory limit: bytes=(\d+)/.exec(log)?.[1]);
  expect(limitBytes).toBeGreaterThan(0.74 * memoryBytes);
  expect(limitBytes).toBeLessThan(0.75 * memoryBytes + 64 * 2 ** 20);
}

const waitFor = (running: { readonly output: string }, text: string): Promise<string> =>
  eventually(
    `the output contains ${text}`,
    async () => running.output,
    (output) => output.includes(text),
  );

/** Waits until the agent accepts writes and sessions. */
const waitForRegistration = (agent: AgentProcess): Promise<unknown> =>
  eventually(
    "the agent is in the catalog",
    () => agent.request(`/v1/health/node/${agent.name}`),
    ({ body }) => body.includes("serfHealth"),
  );

/** @param getProgram is called only inside tests, so a hook can build the program */
export function testNodeDefaults(getProgram: () => string): void {
  test("SIGUSR1 prints the metrics of an agent, opens no debugger, and other signals have no effect", async () => {
    const program = getProgram();
    await using agent = new AgentProcess("dev", { command: [program] });
    const httpAddr = `-http-addr=${agent.address}:8500`;
    // The first moment at which Node handles the signal, before it runs any JavaScript.
    while (!hasSigusr1Handler(agent.program.child.pid));
    agent.program.child.kill("SIGUSR1");
    await waitFor(agent, "agent running!");
    await waitForRegistration(agent);
    await using watch = new Program([program, "watch", httpAddr, "-type=key", "-key=a", "cat"]);
    await waitFor(watch, "null");
    for (const signal of HARMLESS_SIGNALS) {
      for (const { child } of [agent.program, watch]) child.kill(signal);
    }
    // It would stop an agent, for a restart.
    watch.child.kill("SIGUSR2");
    await waitFor(agent, "[G] 'consul.runtime.alloc_bytes': ");
    await run([program, "kv", "put", httpAddr, "a", "b"]);
    await waitFor(watch, '"Key":"a"');
    expect(agent.output + watch.output).not.toContain("Debugger");
  });

  test("ignores the variables of Node, and passes them on to its programs", async () => {
    const program = getProgram();
    const flags = ["-enable-script-checks"];
    await using agent = new AgentProcess("dev", { command: [program], flags, env: VARIABLES });
    const httpAddr = `-http-addr=${agent.address}:8500`;
    await waitFor(agent, "agent running!");
    await waitForRegistration(agent);
    const assignments = Object.entries(VARIABLES).map((entry) => entry.join("="));
    const locked = await run(["env", ...assignments, program, "lock", httpAddr, "a", "env"]);
    expect(locked.stderr).toBe("");
    expect(locked.stdout.split("\n")).toEqual(expect.arrayContaining(assignments));
    expect(locked.stdout).not.toContain("ROLLCALL_CHILD_");

    const Args = ["printenv", "NODE_DEBUG"];
    const body = JSON.stringify({ Name: "env", Args, Interval: "1s" });
    await agent.request("/v1/agent/check/register", { method: "PUT", body });
    await eventually(
      "the script has the variable",
      async () => (await agent.request("/v1/agent/checks")).body,
      (checks) => checks.includes(VARIABLES.NODE_DEBUG),
    );
    expect(agent.output).not.toMatch(/^(NET|CHILD_PROCESS) \d+/m);
  });

  test("the heap may use three quarters of the memory", async () => {
    await using agent = new AgentProcess("dev", { command: [getProgram()] });
    expectHeapToFollowMemory(await waitFor(agent, "agent running!"));
  });

  test.each(["--env-file=/no/such", "--inspect", "--node-options=--version"])(
    "Node does not read the argument %s",
    async (argument) => {
      const { stderr } = await run([getProgram(), "keygen", argument]);
      expect(stderr).toMatch(/^flag provided but not defined/);
    },
  );
}
