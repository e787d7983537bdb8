/**
 * Units with `Type=notify`: systemd accepts READY=1 only from the main process, and learns the
 * sender from the kernel.
 *
 * @module-tag python3
 * @module-tag ci
 */
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import {
  AGENT_NODE,
  AgentProcess,
  createDirectory,
  findProgram,
  Program,
  run,
} from "../harness/index.ts";

/** Prints each message with the process ID of its sender. */
const LISTENER = `import socket as s, struct, sys
listener = s.socket(s.AF_UNIX, s.SOCK_DGRAM)
listener.setsockopt(s.SOL_SOCKET, s.SO_PASSCRED, 1)
listener.bind(sys.argv[1].replace("@", "\\0"))
print("listening", flush=True)
while True:
    text, control, *_ = listener.recvmsg(99, s.CMSG_SPACE(12))
    print(text.decode(), "from", struct.unpack("3i", control[0][2])[0], flush=True)`;

/** Starts a server that joins no other agent, on a machine with only this program. */
async function startAgent(address: string, program: string): Promise<AgentProcess> {
  // Python's command can be a script that needs PATH.
  const path =
    program === "python3"
      ? (await run([program, "-c", "import sys; print(sys.executable)"])).stdout.trim()
      : findProgram(program);
  const PATH = createDirectory();
  symlinkSync(path ?? "", join(PATH, program));
  symlinkSync(AGENT_NODE, join(PATH, "node"));
  return new AgentProcess("server", {
    flags: ["-bootstrap"],
    env: { PATH, NOTIFY_SOCKET: address },
  });
}

const waitFor = (program: Program | AgentProcess, text: string): Promise<void> =>
  expect.poll(() => program.output).toContain(text);

describe("NOTIFY_SOCKET", () => {
  for (const [program, kind] of [
    ["perl", "a path"],
    ["perl", "an abstract name"],
    ["python3", "a path"],
    ["python3", "an abstract name"],
    ["systemd-notify", "a path"],
  ] as const) {
    test(
      `a machine with only ${program} sends READY=1 to ${kind}`,
      { tags: [program] },
      async () => {
        const path = join(createDirectory(), "notify");
        const address = kind === "a path" ? path : `@${path}`;
        await using listener = new Program(["python3", "-c", LISTENER, address]);
        await waitFor(listener, "listening");
        await using agent = await startAgent(address, program);
        await waitFor(listener, "READY=1 from");
        expect((await agent.request("/v1/agent/self")).status).toBe(200);
        if (program === "systemd-notify") await waitFor(agent, "the unit needs NotifyAccess=all");
        else await waitFor(listener, `READY=1 from ${agent.program.child.pid}\n`);
      },
    );
  }

  test("the agent logs a failure, and continues", async () => {
    await using agent = await startAgent(join(createDirectory(), "missing"), "python3");
    await waitFor(agent, "Failed to notify systemd");
    expect((await agent.request("/v1/agent/self")).status).toBe(200);
  });
});
