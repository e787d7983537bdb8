/**
 * Starts programs, and reads their CPU time and memory from /proc. No program outlives the
 * benchmark.
 */
import { execFile, spawn } from "node:child_process";
import { closeSync, openSync, readdirSync, readFileSync } from "node:fs";
import { promisify } from "node:util";

/**
 * Other variables, such as GOGC, NODE_EXTRA_CA_CERTS and CONSUL_HTTP_TOKEN, would change what is
 * measured.
 */
const CLEAN_ENVIRONMENT = { PATH: process.env.PATH };

const running = new Set();
process.on("exit", () => running.forEach((program) => void program.stop()));
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(130));

/** A server process, which appends its output to the file `log`. */
export class Program {
  constructor([command, ...args], log, env = {}) {
    const output = openSync(log, "a");
    this.log = log;
    this.startedAt = performance.now();
    this.child = spawn(command, args, {
      stdio: ["ignore", output, output],
      env: { ...CLEAN_ENVIRONMENT, ...env },
    });
    closeSync(output);
    this.pid = this.child.pid;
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
    const nanosecondsOf = (thread) =>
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
      calls: Number(/syscw: (\d+)/.exec(text)[1]),
      bytes: Number(/wchar: (\d+)/.exec(text)[1]),
    };
  }

  /** Returns the resident set size, including the pages of the executable, in millions of bytes. */
  residentMB() {
    return this.#statusMB("VmRSS");
  }

  peakResidentMB() {
    return this.#statusMB("VmHWM");
  }

  #statusMB(field) {
    const status = readFileSync(`/proc/${this.pid}/status`, "latin1");
    return (new RegExp(`${field}:\\s+(\\d+)`).exec(status)[1] * 1024) / 1e6;
  }

  endOfLog() {
    return readFileSync(this.log, "utf8").slice(-600);
  }

  /** Sends the signal, and resolves when the process has exited. */
  stop(signal = "SIGKILL") {
    this.child.kill(signal);
    return this.exited;
  }
}

/**
 * Returns a function that returns what each of these programs has written since this call, for each
 * of `count` changes.
 */
export function countWrites(programs) {
  const before = programs.map((program) => program.written());
  return (count) => {
    const each = (field) =>
      programs.map((program, i) =>
        Math.round((program.written()[field] - before[i][field]) / count),
      );
    return { writesPerChange: each("calls"), bytesPerChange: each("bytes") };
  };
}

function cpuSecondsOf(pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, "latin1").split(") ").pop().split(" ");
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
export async function runCommand([command, ...args], env = {}) {
  const options = { env: { ...CLEAN_ENVIRONMENT, ...env }, timeout: 60_000, maxBuffer: 1 << 26 };
  return (await promisify(execFile)(command, args, options)).stdout;
}
