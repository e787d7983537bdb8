/** The signals that `rollcall run` passes on to its app, and the one that stops the app. */
import { Failure, type SignalName } from "../base/command.ts";

/**
 * All signals that Node can catch, except those that the kernel sends because of the wrapper
 * itself, such as SIGCHLD and SIGPIPE. SIGINT and SIGTERM always mean a stop.
 */
const FORWARDED: readonly SignalName[] = [
  "SIGABRT",
  "SIGALRM",
  "SIGCONT",
  "SIGHUP",
  "SIGIO",
  "SIGPROF",
  "SIGQUIT",
  "SIGTSTP",
  "SIGTTIN",
  "SIGTTOU",
  "SIGURG",
  "SIGUSR1",
  "SIGUSR2",
  "SIGVTALRM",
  "SIGWINCH",
];

const STOP_SIGNALS: readonly SignalName[] = [
  "SIGTERM",
  "SIGINT",
  "SIGQUIT",
  "SIGHUP",
  "SIGUSR1",
  "SIGUSR2",
  "SIGWINCH",
];

export function forwardedSignals(os: string, stopSignal: SignalName): readonly SignalName[] {
  if (os === "windows") return [];
  const ofSystem: readonly SignalName[] = os === "linux" ? ["SIGPWR", "SIGSTKFLT"] : ["SIGINFO"];
  return [...FORWARDED, ...ofSystem].filter((name) => name !== stopSignal);
}

/**
 * Returns the signal with a name such as `SIGQUIT` or `quit`.
 *
 * @throws {Failure} for another name, or if the operating system has no signals
 */
export function parseStopSignal(text: string, os: string): SignalName {
  const name = text.toUpperCase().replace(/^(SIG)?/, "SIG");
  const signal = STOP_SIGNALS.find((one) => one === name);
  if (signal === undefined) {
    throw new Failure(`Error: -stop-signal must be one of ${STOP_SIGNALS.join(", ")}`);
  }
  if (os === "windows" && signal !== "SIGTERM") {
    throw new Failure("Error: -stop-signal is not supported on Windows, which has no signals");
  }
  return signal;
}
