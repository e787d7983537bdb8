import { existsSync, readdirSync, readFileSync } from "node:fs";
import { access, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { ProcessRequest, ProcessResult } from "../platform.ts";
import { nodeProcesses } from "./processes.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "rollcall-processes-"));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const NEVER = new AbortController().signal;

function run(
  argv: readonly [string, ...string[]],
  rest: Partial<ProcessRequest> = {},
): Promise<ProcessResult> {
  return nodeProcesses.run({ argv, outputMaxBytes: 4096, signal: NEVER, ...rest });
}

const shell = (script: string, ...args: string[]): readonly [string, ...string[]] => {
  return ["sh", "-c", script, ...args];
};
const outputOf = (result: ProcessResult): string =>
  result.kind === "unstartable" ? result.message : Buffer.from(result.output).toString();

/** A zombie process has exited. */
function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ENOENT" && process.platform !== "linux";
  }
}

const at = (name: string): string => join(directory, name);

/** Waits for the file that a script creates when it is ready. */
async function started(name = "started"): Promise<void> {
  await expect.poll(() => existsSync(at(name))).toBe(true);
}

test("combines stdout and stderr", async () => {
  expect(
    outputOf(await run(shell("echo out; echo err >&2")))
      .split("\n")
      .toSorted(),
  ).toEqual(["", "err", "out"]);
});

test("programs can open /dev/stdin, /dev/stdout and /dev/stderr, also many at once", async () => {
  // The first program lets the input end before the second one opens it.
  const script = shell("sleep 0; cat /dev/stdin > /dev/stdout; echo err > /dev/stderr");
  const inputs = Array.from({ length: 8 }, (_, i) => `input ${i}\n`);
  const results = await Promise.all(inputs.map((one) => run(script, { stdin: Buffer.from(one) })));
  expect(results.map(outputOf)).toEqual(inputs.map((one) => `${one}err\n`));
});

test("a program gets input that exceeds a pipe, and need not read it", async () => {
  const stdin = new Uint8Array(1_000_000);
  expect(outputOf(await run(shell("wc -c < /dev/stdin"), { stdin })).trim()).toBe("1000000");
  expect(await run(["true"], { stdin })).toMatchObject({ kind: "exit", code: 0 });
});

test("does not start a program that is aborted while it waits for its pipes", async () => {
  const controller = new AbortController();
  const running = run(["touch", at("started")], { signal: controller.signal });
  controller.abort();
  expect((await running).kind).toBe("killed");
  expect(existsSync(at("started"))).toBe(false);
});

test.runIf(process.platform === "linux")("closes the pipes of all programs", async () => {
  const countFds = (): number => readdirSync("/proc/self/fd").length;
  const before = countFds();
  for (let i = 0; i < 12; i += 1) {
    await run(["true"], { stdin: new Uint8Array(1) });
    await run(["/no/such"], { stdin: new Uint8Array(1) });
  }
  await expect.poll(countFds).toBeLessThanOrEqual(before);
});

test("a program gets sockets if no shell can create pipes", async () => {
  const childProcess = process.getBuiltinModule("node:child_process");
  const { spawn } = childProcess;
  const spy = vi
    .spyOn(childProcess, "spawn")
    .mockImplementation((program, args, options) =>
      spawn(program, program === "/bin/sh" ? ["-c", "exit 1"] : args, options),
    );
  try {
    // The first programs use up the spare pipes.
    for (let i = 0; i < 4; i += 1) {
      expect(outputOf(await run(["cat"], { stdin: Buffer.from("in") }))).toBe("in");
    }
    expect(await run(shell("test -p /dev/stdout"))).toMatchObject({ code: 1 });
  } finally {
    spy.mockRestore();
  }
});

test("abort kills grandchildren too", async () => {
  const controller = new AbortController();
  const running = run(shell('sleep 3600 & echo $!; touch "$0"; wait', at("started")), {
    signal: controller.signal,
  });
  await started();
  controller.abort();
  const result = await running;
  expect(result.kind).toBe("killed");
  const grandchild = Number(outputOf(result));
  expect(grandchild).toBeGreaterThan(1);
  await expect.poll(() => isAlive(grandchild)).toBe(false);
});

test("waits for a background child that keeps the output open, like Consul, until an abort", async () => {
  const controller = new AbortController();
  const running = run(shell('sleep 3600 & echo $!; touch "$0"', at("started")), {
    signal: controller.signal,
  });
  await started();
  controller.abort();
  const result = await running;
  expect(result.kind).toBe("killed");
  await expect.poll(() => isAlive(Number(outputOf(result)))).toBe(false);
});

// Other systems have no command `setsid`.
test.runIf(process.platform === "linux")(
  "after an abort, does not wait for a child outside the process group",
  async () => {
    const controller = new AbortController();
    const running = run(
      ["setsid", "sh", "-c", 'echo $$; touch "$0"; exec sleep 3600', at("started")],
      {
        signal: controller.signal,
      },
    );
    const escaped = run(
      shell('setsid sh -c \'echo $$; touch "$0"; exec sleep 3600\' "$0" & wait', at("2")),
      {
        signal: controller.signal,
      },
    );
    await started();
    await started("2");
    controller.abort();
    for (const result of [await running, await escaped]) {
      expect(result.kind).toBe("killed");
      const pid = Number(outputOf(result));
      if (isAlive(pid)) process.kill(pid, "SIGKILL");
    }
  },
);

test("returns -1 for a process that was ended by a signal", async () => {
  expect(await run(shell("kill -9 $$"))).toMatchObject({ kind: "exit", code: -1 });
});

test("counts all output and keeps its end only", async () => {
  const result = await run(shell("head -c 3000000 /dev/zero; printf end"), { outputMaxBytes: 10 });
  expect(result).toMatchObject({ kind: "exit", code: 0, outputTotalBytes: 3_000_003 });
  expect(outputOf(result)).toBe("\0".repeat(7) + "end");
});

test("a program that prints faster than its output is accepted is blocked", async () => {
  const printAndReport = shell('head -c 1000000 /dev/zero; touch "$0"', at("printed"));
  let acceptedBytes = 0;
  const result = await run(printAndReport, {
    onOutput: async (bytes) => {
      // Enough time to print everything. Pipe and stream hold less than half of it.
      await run(["true"]);
      if (acceptedBytes < 500_000) await expect(access(at("printed"))).rejects.toThrow("ENOENT");
      acceptedBytes += bytes.length;
    },
  });
  expect(result).toMatchObject({ kind: "exit", code: 0, outputTotalBytes: 1_000_000 });
  expect(acceptedBytes).toBe(1_000_000);
});

test("removes its listener from the signal", async () => {
  const added = vi.spyOn(AbortSignal.prototype, "addEventListener");
  const removed = vi.spyOn(AbortSignal.prototype, "removeEventListener");
  try {
    await run(shell("exit 0"));
    await run(["/no/such"]);
    expect(added).toHaveBeenCalledTimes(1);
    expect(removed).toHaveBeenCalledTimes(1);
  } finally {
    vi.restoreAllMocks();
  }
});

test.each<[string, (path: string) => readonly [string, ...string[]], string]>([
  ["is not executable", (path) => [path], "fork/exec DIR/script: permission denied"],
  ["has a NUL in its arguments", () => ["sh", "a\0b"], "fork/exec sh: invalid argument"],
  [
    "has too many arguments",
    () => [
      "/bin/sh",
      ..."x"
        .repeat(40)
        .split("")
        .map((x) => x.repeat(130_000)),
    ],
    "fork/exec /bin/sh: argument list too long",
  ],
])("cannot start a program that %s", async (_name, argv, message) => {
  await writeFile(at("script"), "#!/bin/sh\n", { mode: 0o644 });
  expect(await run(argv(at("script")))).toEqual({
    kind: "unstartable",
    message: message.replace("DIR", directory),
  });
});

test("a program inherits the whole environment of the agent", async () => {
  const names = ["CONSUL_HTTP_TOKEN", "AWS_SECRET_ACCESS_KEY", "PGPASSWORD", "CONSUL_HTTP_AUTH"];
  try {
    for (const name of names) vi.stubEnv(name, "s3cret");
    vi.stubEnv("CONSUL_HTTP_ADDR", "127.0.0.1:8500");
    const output = outputOf(
      await run(["env"], { env: { OWN_TOKEN: "given" }, outputMaxBytes: 1e6 }),
    );
    for (const name of names) expect(output).toContain(`${name}=s3cret`);
    expect(output).toMatch(/^PATH=/m);
    expect(output).toContain("CONSUL_HTTP_ADDR=127.0.0.1:8500");
    expect(output).toContain("OWN_TOKEN=given");
  } finally {
    vi.unstubAllEnvs();
  }
});
