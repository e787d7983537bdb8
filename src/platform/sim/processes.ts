/** Simulated programs: functions that tests register by name. */
import { errnoError, startErrorText } from "../go-errors.ts";
import { OutputTail } from "../output-tail.ts";
import type { Clock, Processes, ProcessRequest, ProcessResult } from "../platform.ts";

/** A process, as its program sees it. */
export interface SimProcess {
  readonly argv: readonly [string, ...string[]];
  readonly env: NonNullable<ProcessRequest["env"]>;
  /** The standard input, if the caller has passed it whole. */
  readonly stdin: Uint8Array;
  /** The standard input, in the parts in which it arrives. */
  readonly input: AsyncIterable<Uint8Array>;
  /** A signal that is aborted when the process is killed. Later output is ignored. */
  readonly signal: AbortSignal;
  print(output: string | Uint8Array): void;
  sleep(durationMs: number): Promise<void>;
}
/** A simulated program, which returns its exit code. */
export type SimProgram = (process: SimProcess) => number | Promise<number>;

export class SimProcesses implements Processes {
  readonly #clock: Clock;
  readonly #programs = new Map<string, SimProgram>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Makes a simulated program available to the code under test.
   *
   * @param name the value of argv[0]
   */
  register(name: string, program: SimProgram): void {
    this.#programs.set(name, program);
  }

  async run(request: ProcessRequest): Promise<ProcessResult> {
    const { argv, env = {}, stdin = new Uint8Array(0), signal, outputMaxBytes, onOutput } = request;
    const program = this.#programs.get(argv[0]);
    if (program === undefined) {
      return { kind: "unstartable", message: startErrorText(argv[0], errnoError("ENOENT")) };
    }
    const tail = new OutputTail(outputMaxBytes);
    const resultOf = (
      result: { kind: "killed" } | { kind: "exit"; code: number },
    ): ProcessResult => ({
      ...result,
      output: tail.bytes(),
      outputTotalBytes: tail.totalBytes,
    });
    if (signal.aborted) return resultOf({ kind: "killed" });

    let delivered = Promise.resolve();
    return new Promise((resolve, reject) => {
      const onAbort = (): void => void delivered.then(() => resolve(resultOf({ kind: "killed" })));
      signal.addEventListener("abort", onAbort);
      const running = Promise.resolve().then(() =>
        program({
          argv,
          env,
          stdin: stdin instanceof Uint8Array ? stdin : new Uint8Array(0),
          input: partsOf(stdin),
          signal,
          print(output) {
            const bytes = typeof output === "string" ? new TextEncoder().encode(output) : output;
            tail.push(bytes);
            if (onOutput !== undefined) delivered = delivered.then(() => onOutput(bytes));
          },
          sleep: (durationMs) => this.#sleep(durationMs, signal),
        }),
      );
      running
        .then(async (code) => {
          await delivered;
          resolve(resultOf({ kind: "exit", code }));
        })
        .catch(reject)
        .finally(() => signal.removeEventListener("abort", onAbort));
    });
  }

  /**
   * Waits on behalf of a process. If the process is killed meanwhile, the timer is canceled, and
   * the promise never resolves.
   */
  #sleep(durationMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const cancel = (): void => timer[Symbol.dispose]();
      const timer = this.#clock.after(durationMs, () => {
        signal.removeEventListener("abort", cancel);
        resolve();
      });
      signal.addEventListener("abort", cancel, { once: true });
    });
  }
}

async function* partsOf(stdin: NonNullable<ProcessRequest["stdin"]>): AsyncIterable<Uint8Array> {
  yield* stdin instanceof Uint8Array ? [stdin] : stdin;
}
