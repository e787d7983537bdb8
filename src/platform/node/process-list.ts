/** Lists the running processes of a Unix machine. */
import { readdirSync, readFileSync } from "node:fs";

const PS_TIMEOUT_MS = 5000;

export interface ListedProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /**
   * When the process started, in a unit that depends on the system. It tells apart processes that
   * have had the same ID.
   */
  readonly startedAt: number;
}

/**
 * Returns the processes without zombies, which stay forever in a container without an init process.
 *
 * @returns an empty list if the machine has neither `/proc` nor `ps`
 */
export function listProcesses(): readonly ListedProcess[] {
  try {
    if (process.platform !== "linux") return listWithPs();
    const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
    return pids.flatMap((pid) => readProcess(Number(pid)) ?? []);
  } catch {
    return [];
  }
}

/**
 * Returns whether the environment with which a process has started contains a text. Only Linux
 * shows that, and only until the process overwrites it with a title, as nginx does.
 */
export const hasInEnvironment = (pid: number, text: string): boolean =>
  readProcFile(pid, "environ").includes(text);

/** @see proc_pid_stat(5) */
function readProcess(pid: number): ListedProcess | undefined {
  const stat = readProcFile(pid, "stat");
  // The name comes before these fields, and can contain spaces and parentheses.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const field = (number: number): number => Number(fields[number - 3]);

  // A process also looks like a zombie if only its first thread has exited.
  const isZombie = fields[0] === "Z" && field(20) <= 1;
  if (stat === "" || isZombie) return undefined;
  return { pid, parent: field(4), group: field(5), startedAt: field(22) };
}

function readProcFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, "latin1");
  } catch {
    // The process has ended, or belongs to another user.
    return "";
  }
}

/** Lists the processes on systems without Linux's `/proc`, such as macOS. */
export function listWithPs(): readonly ListedProcess[] {
  const { execFileSync } = process.getBuiltinModule("node:child_process");
  const columns = ["pid", "ppid", "pgid", "stat", "lstart"].flatMap((name) => ["-o", `${name}=`]);
  const output = execFileSync("/bin/ps", ["-A", ...columns], {
    encoding: "latin1",
    env: { LC_ALL: "C" },
    stdio: ["ignore", "pipe", "ignore"],
    timeout: PS_TIMEOUT_MS,
  });

  return [...output.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +(.+)$/gm)].map((row) => ({
    pid: Number(row[1]),
    parent: Number(row[2]),
    group: Number(row[3]),
    startedAt: Date.parse(row[4] ?? "") || 0,
  }));
}
