/** Tests that a platform starts and ends child processes as `Processes` defines. */
import { describe, expect, test } from "vitest";
import type { Argv, Subject } from "./subject.ts";
import type { ProcessRequest, ProcessResult } from "../platform.ts";

const NEVER = new AbortController().signal;

export function processesConformance(subject: () => Subject): void {
  const run = (argv: Argv, rest: Partial<ProcessRequest> = {}): Promise<ProcessResult> =>
    subject().platform.processes.run({ argv, outputMaxBytes: 4096, signal: NEVER, ...rest });

  describe("processes", () => {
    test.each([0, 1, 3, 255])("returns exit code %d and the output", async (code) => {
      const result = await run(subject().programs.print("some output", code));
      expect(withTextOutput(result)).toEqual({
        kind: "exit",
        code,
        output: "some output",
        totalBytes: 11,
      });
    });

    test.each([
      [0, ""],
      [1, "9"],
      [4, "6789"],
      [10, "0123456789"],
      [11, "0123456789"],
    ])("keeps the last %d bytes of the output", async (outputMaxBytes, output) => {
      const result = await run(subject().programs.print("0123456789", 0), { outputMaxBytes });
      expect(withTextOutput(result)).toEqual({ kind: "exit", code: 0, output, totalBytes: 10 });
    });

    test("passes the output on, and resolves after the last part was accepted", async () => {
      const parts: string[] = [];
      const result = await run(subject().programs.print("some output", 0), {
        outputMaxBytes: 0,
        onOutput: async (bytes) => {
          await subject().elapse(10);
          parts.push(Buffer.from(bytes).toString());
        },
      });
      expect(parts.join("")).toBe("some output");
      expect(withTextOutput(result)).toMatchObject({ code: 0, output: "", totalBytes: 11 });
    });

    test("adds variables to the environment", async () => {
      const result = await run(subject().programs.printEnv("GREETING"), {
        env: { GREETING: "good day" },
      });
      expect(withTextOutput(result)).toMatchObject({ code: 0, output: "good day" });
    });

    test("passes stdin and closes it", async () => {
      const { echoStdin } = subject().programs;
      const stdin = Buffer.from("from stdin");
      expect(withTextOutput(await run(echoStdin, { stdin }))).toMatchObject({
        output: "from stdin",
      });
      expect(withTextOutput(await run(echoStdin))).toMatchObject({ code: 0, output: "" });
    });

    test("passes each part of stdin before it takes the next one", async () => {
      let onEcho = (): void => {};
      async function* converse(): AsyncIterable<Uint8Array> {
        for (const text of ["one", "two"]) {
          const echoed = new Promise<void>((resolve) => (onEcho = resolve));
          yield Buffer.from(text);
          await echoed;
        }
      }
      const result = await run(subject().programs.echoStdin, {
        stdin: converse(),
        onOutput: async () => onEcho(),
      });
      expect(withTextOutput(result)).toMatchObject({ code: 0, output: "onetwo" });
    });

    test("a program does not have to read its stdin", async () => {
      const stdin = new Uint8Array(1 << 20);
      const result = await run(subject().programs.ignoreStdin, { stdin });
      expect(withTextOutput(result)).toMatchObject({ kind: "exit", code: 0 });
    });

    test("abort kills the process and keeps its output", async () => {
      const { programs, elapse } = subject();
      const controller = new AbortController();
      const running = run(programs.printAndHang("so far"), {
        signal: controller.signal,
        onOutput: async () => controller.abort(),
      });
      await elapse(1);
      expect(withTextOutput(await running)).toEqual({
        kind: "killed",
        output: "so far",
        totalBytes: 6,
      });
    });

    test("does not start a process if the signal is already aborted", async () => {
      const result = await run(subject().programs.print("x", 0), { signal: AbortSignal.abort() });
      expect(withTextOutput(result)).toEqual({ kind: "killed", output: "", totalBytes: 0 });
    });

    test.each<[Argv, string]>([
      [
        ["rollcall-no-such-program"],
        'exec: "rollcall-no-such-program": executable file not found in $PATH',
      ],
      [["/no/such"], "fork/exec /no/such: no such file or directory"],
      [[""], 'exec: "": executable file not found in $PATH'],
    ])("%j cannot be started", async (argv, message) => {
      expect(await run(argv)).toEqual({ kind: "unstartable", message });
    });
  });
}

function withTextOutput(result: ProcessResult): Record<string, unknown> {
  if (result.kind === "unstartable") return result;
  const { output, outputTotalBytes, ...rest } = result;
  return { ...rest, output: Buffer.from(output).toString(), totalBytes: outputTotalBytes };
}
