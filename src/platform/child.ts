/** A program that runs beside a command, such as the app of `rollcall run`. */
import type { CommandLine } from "./platform.ts";

export type SignalName = Exclude<NodeJS.Signals, "SIGKILL" | "SIGSTOP">;

/** A program that a command runs. */
export interface ChildRequest extends CommandLine {
  /** The changes to the environment of this process. An undefined value removes a variable. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * The child's standard input. "inherit" is the standard input of this process; with "open", the
   * child reads what is passed to `Child.write`.
   */
  readonly stdin: Uint8Array | "inherit" | "none" | "open";
  /** With "none", the child's output is discarded. By default, it inherits stdout and stderr. */
  readonly output?: "none";
  /**
   * Makes the program end with this process, even after SIGKILL, and lets `kill` reach the
   * processes that it starts.
   *
   * - With "group", `ended` waits for its process group after SIGTERM. A program that inherits a
   *   terminal as its input gets no group, so that it stays in the terminal's foreground.
   * - With "tree", `ended` always waits for all its processes, including detached ones.
   */
  readonly supervision?: "group" | "tree";
  /** How many descriptors, from 3 on, the program inherits for socket activation. */
  readonly socketCount?: number;
}
export interface Child {
  readonly pid: number;
  /**
   * Sends a signal to the child, unless it has exited. A supervised child has these targets:
   *
   * - "group", the default, is its whole process group, which can outlive it. SIGKILL also reaches
   *   descendants in other groups.
   * - "process" is only the child.
   * - "tree" is the child, and later each of its processes whose parent has exited.
   */
  kill(signal: SignalName | "SIGKILL", target?: "group" | "process" | "tree"): void;
  /** Resolves when the child itself has exited, if that can be earlier than `ended`. */
  readonly exited?: Promise<ChildEnd>;
  /** Resolves when the child has ended. It never rejects. */
  readonly ended: Promise<ChildEnd>;
  /** Writes to an "open" standard input. Text is dropped if the child reads too slowly. */
  write(text: string): void;
  endInput(): void;
  /** Lets this process exit before the child. */
  unref(): void;
}
export type ChildEnd =
  | Readonly<{ kind: "exit"; code: number }>
  | Readonly<{ kind: "signal"; signal: string }>;
