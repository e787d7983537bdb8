/**
 * Measures the CPU time of each test file, for summary.mjs. The wall time of a file shows little,
 * because several files share the cores.
 */
import { appendFileSync, readFileSync } from "node:fs";

/**
 * Linux counts the times in /proc in hundredths of a second on all processors that Node supports.
 */
const TICKS_PER_SECOND = 100;

/** Test files can share a process, which then loads this module once. */
let recordedSeconds = 0;

/**
 * Appends a line `SECONDS FILE` to the log, with the CPU time that this process has used since the
 * previous call. On Linux the time includes each child process that has ended, and those of its
 * descendants for which it has waited.
 *
 * @param {string} log
 * @param {string} file
 */
export function recordCpuTime(log, file) {
  const { user, system } = process.cpuUsage();
  const seconds = (user + system) / 1e6 + childSeconds();
  appendFileSync(log, `${(seconds - recordedSeconds).toFixed(2)} ${file}\n`);
  recordedSeconds = seconds;
}

/**
 * Returns the CPU time of the child processes that have ended: `cutime` and `cstime` of proc(5).
 */
export function childSeconds() {
  if (process.platform !== "linux") return 0;
  const stat = readFileSync("/proc/self/stat", "utf8");
  // The second field is the name of the program in parentheses, which can contain spaces.
  const [user, system] = stat
    .slice(stat.lastIndexOf(")") + 2)
    .split(" ")
    .slice(13, 15);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}
