/**
 * Starts programs, and reads their CPU time and memory from /proc. No program outlives the
 * benchmark.
 */
import { execFile, spawn, type ChildProcess } from "node:child_process";
import { closeSync, openSync, readdirSync, readFileSync } from "node:fs";
import { promisify } from "node:util";
import { required } from "../../scripts/required.ts";

/**
 * Other variables, such as GOGC, NODE_EXTRA_CA_CERTS and CONSUL_HTTP_TOKEN, would change what is
 * measured.
 */
const CLEAN_ENVIRONMENT = { PATH: process.env.PATH };

/** A program and its arguments. */
export type Command = readonly [string, ...string[]];

const running = new Set<Program>();
process.on("exit", () => running.forEach((program) => void program.stop()));
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(130));

/** A server process, which appends its output to the file `log`. */
export class Program {
  readonly log: string;
  /** The value of `performance.now()` before the start. */
  readonly startedAt: number;
  readonly child: ChildProcess;
  readonly pid: number;
  readonly exited: Promise<unknown>;

  constructor([command, ...args]: Command, log: string, env: NodeJS.ProcessEnv = {}) {
    const output = openSync(log, "a");
    this.log = log;
    this.startedAt = performance.now();
    this.child = spawn(command, args, {
      stdio: ["ignore", output, output],
      env: { ...CLEAN_ENVIRONMENT, ...env },
    });
    closeSync(output);
    this.pid = required(this.child.pid, `the process of ${command}`);
    running.add(this);
    this.exited = new Promise((resolve) => {
      this.child.on("exit", resolve).on("error", resolve);
    }).then(() => running.delete(this));
  }

  get isRunning() {
    return running.has(this);
  }

  /** Returns the CPU time of all threads so far, in user and kernel mode, in steps of 10 ms. */
  cpuSeconds() {
    return cpuSecondsOf(this.pid);
  }

  /** Returns the CPU time to the nanosecond, but omits threads that have ended. */
  exactCpuSeconds() {
    const threads = `/proc/${this.pid}/task`;
    const nanosecondsOf = (thread: string) =>
      Number.parseInt(readFileSync(`${threads}/${thread}/schedstat`, "latin1"));
    return readdirSync(threads).reduce((total, thread) => total + nanosecondsOf(thread), 0) / 1e9;
  }

  /**
   * Returns the number of system calls so far that have written to sockets and files, and their
   * bytes.
   */
  written() {
    const text = readFileSync(`/proc/${this.pid}/io`, "latin1");
    return {
      calls: Number(/syscw: (\d+)/.exec(text)?.[1]),
      bytes: Number(/wchar: (\d+)/.exec(text)?.[1]),
    };
  }

  /** Returns the resident set size, including the pages of the executable, in millions of bytes. */
  residentMB() {
    return this.#statusMB("VmRSS");
  }

  /** Returns the part of `residentMB` that no other process can share. */
  privateMB() {
    return this.#statusMB("RssAnon");
  }

  peakResidentMB() {
    return this.#statusMB("VmHWM");
  }

  #statusMB(field: string) {
    const status = readFileSync(`/proc/${this.pid}/status`, "latin1");
    return (Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) * 1024) / 1e6;
  }

  endOfLog() {
    return readFileSync(this.log, "utf8").slice(-600);
  }

  /** Sends the signal, and resolves when the process has exited. */
  stop(signal: NodeJS.Signals = "SIGKILL") {
    this.child.kill(signal);
    return this.exited;
  }
}

/**
 * Returns a function that returns what each of these programs has written since this call, for each
 * of `count` changes.
 */
export function countWrites(programs: readonly Program[]) {
  const before = programs.map((program) => ({ program, start: program.written() }));
  return (count: number) => {
    const each = (field: "calls" | "bytes") =>
      before.map(({ program, start }) =>
        Math.round((program.written()[field] - start[field]) / count),
      );
    return { writesPerChange: each("calls"), bytesPerChange: each("bytes") };
  };
}

function cpuSecondsOf(pid: number) {
  const status = readFileSync(`/proc/${pid}/stat`, "latin1");
  const fields = status.slice(status.lastIndexOf(") ") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

/** Kills all programs that are still running. */
export async function stopAll() {
  await Promise.all([...running].map((program) => program.stop()));
}

/**
 * Runs a command to its end, and returns its output. Rejects if the command fails, or runs for over
 * a minute.
 */
export async function runCommand([command, ...args]: Command, env: NodeJS.ProcessEnv = {}) {
  const options = { env: { ...CLEAN_ENVIRONMENT, ...env }, timeout: 60_000, maxBuffer: 1 << 26 };
  return (await promisify(execFile)(command, args, options)).stdout;
}
