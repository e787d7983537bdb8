/**
 * Node's pool of threads, which runs disk calls, compression and some cryptography. A call to a
 * hung disk keeps its thread.
 */
import { access } from "node:fs";

/**
 * The size of the pool, for which Node's default is 4. It is more than a hung disk can occupy: 18
 * calls of the agent (disk-deadlines.ts), about five of Raft, and one each of the log file and the
 * lock.
 */
const THREAD_COUNT = 28;
const EXIT_WAIT_MS = 1000;
const POLL_MS = 2;

/**
 * Starts libuv's thread pool with `THREAD_COUNT` threads. Call this before the first use of the
 * pool, which reads its size from an environment variable then. Child processes do not inherit the
 * variable.
 */
export function startThreadPool(): void {
  process.env["UV_THREADPOOL_SIZE"] = String(THREAD_COUNT);
  access(process.execPath, () => {});
  delete process.env["UV_THREADPOOL_SIZE"];
}

const hasDiskCall = (): boolean =>
  process.getActiveResourcesInfo().some((type) => /^FSReq|CloseReq$/.test(type));

/**
 * Exits, also while a disk hangs. `process.exit` would wait for the threads forever, so the process
 * kills itself then.
 */
export function exitProcess(code: number, endsAt = performance.now() + EXIT_WAIT_MS): void {
  if (hasDiskCall()) {
    if (performance.now() < endsAt) return void setTimeout(exitProcess, POLL_MS, code, endsAt);
    process.kill(process.pid, "SIGKILL");
  }
  process.exit(code);
}

/**
 * Ends the process if a disk call is still pending after a short wait. Call this when the program
 * has ended: a disk call that it has given up would keep the process running.
 */
export function exitIfDiskHangs(code: number): void {
  setTimeout(() => hasDiskCall() && exitProcess(code), EXIT_WAIT_MS).unref();
}
