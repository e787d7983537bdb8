/** The inputs and effects of the rollout's state machine. */
import type { Settings } from "../../status/index.ts";
import type { Keys } from "./progress.ts";
import type { CatalogView, Problem, Report } from "./rules.ts";

/** The app at one moment. It is `absent` before its first start, and while it is being replaced. */
export type AppStatus =
  | Readonly<{ state: "absent" }>
  /** An app `isFinished` if it has exited with 0 while it was healthy. */
  | Readonly<{ state: "ended"; reason: string; isFinished: boolean }>
  | RunningApp;

export type RunningApp = Readonly<{
  state: "running";
  /** It is `unknown` while the agent is silent, or a probe has no result. */
  health: "passing" | "failing" | "unknown";
  /** Why the app last failed a check. */
  reason: string;
  hasPassed: boolean;
  ageMs: number;
  /** How long the app has been passing. A failure shorter than `RELAPSE_MS` only pauses this. */
  passingMs: number;
  /** How long the app has failed since it last passed, apart from time without a result. */
  failingMs: number;
}>;

export type Input =
  /** Time has passed, or the app has changed. */
  | Readonly<{ kind: "tick" }>
  | Readonly<{ kind: "keys"; keys: Keys }>
  /** The keys are too large, the token can't read them all, or the disk can't take them. */
  | Readonly<{ kind: "unreadable-keys"; reason: string }>
  /** The response to `read-catalog`. `view` is undefined if the read has failed. */
  | Readonly<{ kind: "catalog"; view: CatalogView | undefined }>
  /** The instance was still registered when this wrapper started. */
  | Readonly<{ kind: "left-behind" }>;

export type Effect =
  /**
   * Save the progress, drain and stop the app if it runs, and start it with these settings.
   * `failure` says why the app's last settings have failed, if they have.
   */
  | Readonly<{ kind: "launch"; settings: Settings; failure: string | undefined }>
  /** Read the service's instances consistently, and pass a `catalog` input in any case. */
  | Readonly<{ kind: "read-catalog" }>
  /** The app has ended, and no other settings are due, so the wrapper ends too. */
  | Readonly<{ kind: "exit" }>
  | Readonly<{ kind: "log"; line: string }>;

/** What the instance tells its peers and the operator. `RUN_META` explains the fields. */
export type Published = Report &
  Readonly<{ change: string | undefined; problem: Problem | undefined }>;
