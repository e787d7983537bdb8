/** A process group, and a watchdog that ends it if this process is killed. */

/**
 * Reads the argument for `kill`. If its input then ends, the parent has died: it sends SIGTERM, and
 * SIGKILL after five seconds. Node has no access to PR_SET_PDEATHSIG, which would reach only one
 * process.
 *
 * The child already runs before the parent can send its process ID. If the parent dies then, the
 * targets are the processes with the ID `$1` in their environment. Only Linux shows that, and only
 * after the child's `exec`, for which the script sleeps.
 */
const WATCHDOG = `if read target; then read nothing; else
  sleep 1; target=$(grep -ls "$1" /proc/[0-9]*/environ | cut -d/ -f3)
fi
exists() { for one in $target; do kill -s 0 -- $one && return; done; return 1; }
kill -s TERM -- $target
for second in 1 2 3 4 5; do exists || exit; sleep 1; done
kill -s KILL -- $target`;

export interface Watchdog {
  /**
   * The variables to add to the child's environment. With them, the watchdog finds the child even
   * if this process dies before it calls `watch`.
   */
  readonly env: Readonly<Record<string, string>>;
  /** A text that occurs only in `env`. */
  readonly id: string;
  /** @param target a process ID, or the negative ID of a process group */
  watch(target: number): void;
  /** Ends the watchdog without an effect. */
  release(): void;
}

/**
 * Starts the shell that ends our children if this process is killed. It has no effect without
 * /bin/sh, but Windows ends the children of Node by itself.
 */
export function startWatchdog(): Watchdog {
  const { spawn } = process.getBuiltinModule("node:child_process");
  const id = process.getBuiltinModule("node:crypto").randomUUID();
  // Detached, so that a signal for the process group of this process does not reach it.
  const shell = spawn("/bin/sh", ["-c", WATCHDOG, "watchdog", id], {
    detached: true,
    env: { PATH: process.env["PATH"] },
    stdio: ["pipe", "ignore", "ignore"],
  });
  shell.on("error", () => {});
  shell.stdin.on("error", () => {});
  return {
    env: { ROLLCALL_WATCHDOG_ID: id },
    id,
    watch: (target) => void shell.stdin.write(`${target}\n`),
    release: () => void shell.kill("SIGKILL"),
  };
}

/**
 * Sends a signal to a process, or to a group if `pid` is negative. The signal 0 only tests for its
 * existence.
 *
 * @returns whether the process or the group exists
 */
export function signalProcess(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
