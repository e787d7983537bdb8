/** Units with `Type=notify`: systemd accepts READY=1 only from the main process, and learns the sender from the kernel. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { AGENT_NODE, eventually, Program, ROLLCALL, run } from "../harness/programs.ts";

const ADDRESS = "127.0.50.3";

/** Prints each message with the process ID of its sender. */
const LISTENER = `import socket as s, struct, sys
listener = s.socket(s.AF_UNIX, s.SOCK_DGRAM)
listener.setsockopt(s.SOL_SOCKET, s.SO_PASSCRED, 1)
listener.bind(sys.argv[1].replace("@", "\\0"))
print("listening", flush=True)
while True:
    text, control, *_ = listener.recvmsg(99, s.CMSG_SPACE(12))
    print(text.decode(), "from", struct.unpack("3i", control[0][2])[0], flush=True)`;

const scratch = mkdtempSync(join(tmpdir(), "rollcall-notify-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const find = async (command: string): Promise<string> =>
  (await run(["sh", "-c", command])).stdout.trim();
/** Paths of the programs; "" for one that is missing. Python's can be a script that needs PATH. */
const PROGRAMS = {
  perl: await find("command -v perl"),
  python3: await find("python3 -c 'import sys; print(sys.executable)'"),
  "systemd-notify": await find("command -v systemd-notify"),
};

/** Starts a server that has nobody to join, on a machine with only one of the programs. */
function startAgent(address: string, program: keyof typeof PROGRAMS): Program {
  const directory = mkdtempSync(join(scratch, "agent-"));
  const PATH = join(directory, "bin");
  mkdirSync(PATH);
  symlinkSync(PROGRAMS[program], join(PATH, program));
  symlinkSync(AGENT_NODE, join(PATH, "node"));
  const flags = ["-server", "-bootstrap", `-bind=${ADDRESS}`, `-client=${ADDRESS}`];
  const argv = [ROLLCALL, "agent", ...flags, `-data-dir=${directory}/data`];
  return new Program(argv, { PATH, NOTIFY_SOCKET: address });
}

const waitFor = (program: Program, text: string): Promise<string> =>
  eventually(
    text,
    async () => program.output,
    (output) => output.includes(text),
  );

describe.skipIf(process.platform !== "linux" || PROGRAMS.python3 === "")("NOTIFY_SOCKET", () => {
  test.for([
    ["perl", "a path"],
    ["perl", "an abstract name"],
    ["python3", "a path"],
    ["python3", "an abstract name"],
    ["systemd-notify", "a path"],
  ] as const)("a machine with only %s sends READY=1 to %s", async ([program, kind], { skip }) => {
    if (PROGRAMS[program] === "") return skip(`${program} is not installed`);
    const path = join(mkdtempSync(join(scratch, "socket-")), "notify");
    const address = kind === "a path" ? path : `@${path}`;
    await using listener = new Program([PROGRAMS.python3, "-c", LISTENER, address]);
    await waitFor(listener, "listening");
    await using agent = startAgent(address, program);
    await waitFor(listener, "READY=1 from");
    expect((await fetch(`http://${ADDRESS}:8500/v1/agent/self`)).status).toBe(200);
    if (program === "systemd-notify") await waitFor(agent, "the unit needs NotifyAccess=all");
    else await waitFor(listener, `READY=1 from ${agent.child.pid}\n`);
  });

  test("the agent logs a failure, and continues", async () => {
    await using agent = startAgent(join(scratch, "missing"), "python3");
    await waitFor(agent, "Failed to notify systemd");
    expect((await fetch(`http://${ADDRESS}:8500/v1/agent/self`)).status).toBe(200);
  });
});
