/** Controls the agent through systemd. */
import { deadlineSignal, type Platform } from "../../../platform/index.ts";
import { planSocketOf } from "../../agent/plan-socket.ts";
import { runProgram, tryProgram } from "./run-program.ts";

const UNIT = "rollcall.service";
/** Read replicas share the agent's files and executable. */
const REPLICAS = "rollcall-replica@*";
/** The value of `ROLLCALL_RELOAD_SOCKET` in the unit. */
export const RELOAD_SOCKET = "/run/rollcall-reload/socket";
const SIGUSR2 = "12";
const LOG_LINES = 30;
const CONNECT_TIMEOUT_MS = 5000;

export interface UnitState {
  readonly isRunning: boolean;
  /** Whether the first process of a start is neither ready nor gone. */
  readonly isStarting: boolean;
  /** The agent's process, or 0. */
  readonly pid: number;
  /** The command line, or "" if there is no unit. */
  readonly command: string;
  /** Whether a restart sends SIGUSR2. It doesn't with the unit of 3.0.0, or before systemd 244. */
  readonly hasRestartSignal: boolean;
}

export const systemctl = (platform: Platform, ...args: readonly string[]): Promise<string> =>
  runProgram(platform, ["systemctl", ...args]);

export async function readUnit(platform: Platform): Promise<UnitState> {
  const names = "ActiveState,SubState,NRestarts,MainPID,ExecStart,RestartKillSignal";
  const output = await systemctl(platform, "show", `--property=${names}`, UNIT);
  const value = (name: string): string => new RegExp(`^${name}=(.*)`, "m").exec(output)?.[1] ?? "";
  return {
    isRunning: ["active", "reloading"].includes(value("ActiveState")),
    isStarting: value("SubState") === "start" && Number(value("NRestarts")) === 0,
    pid: Number(value("MainPID")),
    command: value("ExecStart"),
    hasRestartSignal: value("RestartKillSignal") === SIGUSR2,
  };
}

export async function enableAgent(platform: Platform): Promise<void> {
  await systemctl(platform, "enable", UNIT);
}

export async function reloadAgent(platform: Platform): Promise<void> {
  await systemctl(platform, "reload", UNIT);
  await systemctl(platform, "try-reload-or-restart", REPLICAS);
}

/** Starts the agent, or restarts it without a leave. Resolves when it has opened its ports. */
export async function restartAgent(platform: Platform, isServer: boolean): Promise<void> {
  await systemctl(platform, "daemon-reload");
  // After several failed starts, systemd refuses further ones.
  await tryProgram(platform, ["systemctl", "reset-failed", UNIT]);
  const signal = await chooseExtraSignal(platform, isServer);
  if (signal !== undefined) {
    await systemctl(platform, "kill", "--kill-who=main", `--signal=${signal}`, UNIT);
  }
  await systemctl(platform, "restart", UNIT);
  await systemctl(platform, "try-restart", REPLICAS);
}

/**
 * Returns the signal to send first if the unit's own would do harm. A client leaves on SIGTERM. An
 * agent of 3.0.0 ignores SIGUSR2, so a leader would be killed later without handing over.
 */
async function chooseExtraSignal(platform: Platform, isServer: boolean) {
  const { isRunning, hasRestartSignal } = await readUnit(platform);
  if (!isRunning) return undefined;
  if (!hasRestartSignal) return isServer ? undefined : "SIGKILL";
  if (await hasPlanSocket(platform)) return undefined;
  return isServer ? "SIGTERM" : "SIGKILL";
}

/** Only an agent of 3.0.0 lacks that socket. A stalled one has it, although it doesn't answer. */
async function hasPlanSocket({ clock, network }: Platform): Promise<boolean> {
  using deadline = deadlineSignal(clock, CONNECT_TIMEOUT_MS);
  const remote = { path: planSocketOf(RELOAD_SOCKET) };
  const stream = await network.connect(remote, { signal: deadline.signal }).catch(() => undefined);
  stream?.destroy();
  return stream !== undefined;
}

export async function stopAgent(platform: Platform): Promise<void> {
  await systemctl(platform, "stop", UNIT);
}

export async function disableAgent(platform: Platform): Promise<void> {
  await systemctl(platform, "stop", REPLICAS);
  // The template stands for all of its instances. A machine without a package may lack it.
  await tryProgram(platform, ["systemctl", "disable", "rollcall-replica@.service"]);
  if ((await readUnit(platform)).command === "") return;
  await systemctl(platform, "disable", "--now", UNIT);
}

export function readAgentLog(platform: Platform): Promise<string> {
  const flags = [`--unit=${UNIT}`, `--lines=${LOG_LINES}`, "--output=cat", "--no-pager"];
  return runProgram(platform, ["journalctl", ...flags]);
}
