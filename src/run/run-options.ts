/** What `runService` needs from its caller: an app, a way to reach the agent, and the timings. */
import type { Send } from "../api/index.ts";
import type { Platform } from "../platform/index.ts";
import type { Settings } from "../status/index.ts";

export interface RunOptions extends Timings {
  readonly platform: Platform;
  readonly app: App;
  readonly service: ServiceDefinition;
  /**
   * The check that the agent runs every second at the address that callers get, beside those of
   * `service`. It requests a path, connects (`tcp`), or looks for the socket where it can
   * (`listening`). It is undefined for none.
   */
  readonly probe: Readonly<{ path: string }> | "tcp" | "listening" | undefined;
  /**
   * The address at which this process would reach the app's port, which must be free before the app
   * starts. It is undefined if the app has no port, or inherits its socket.
   */
  readonly localHost: string | undefined;
  /** The key prefixes of the settings, each with a final slash. Later ones win. */
  readonly prefixes: readonly string[];
  /** Where to save the instance's state. It need not exist. Without one, nothing is saved. */
  readonly stateDirectory: string | undefined;
  /** Returns why other files in that directory can't be saved at present. */
  readonly saveProblem?: (() => string | undefined) | undefined;
  /** Sends a request to the local agent. It rejects only if there is no response. */
  readonly send: Send;
  /**
   * Returns the ACL token that a new wrapper would get, or "" for none. It is called every second,
   * and rejects while the token's file is unusable.
   */
  readonly readToken: () => Promise<string>;
  /** Receives a sentence for each event. It can contain any character. */
  readonly log: (line: string) => void;
  /** Aborts to drain and stop the app. */
  readonly signal: AbortSignal;
}

export interface Timings {
  /** The wait between leaving discovery and stopping the app. Apps without a port don't drain. */
  readonly drainMs: number;
  /** How long the app must stay healthy with new settings. */
  readonly settleMs: number;
  /** How long the app may take to become healthy. */
  readonly timeoutMs: number;
  /** How long the app may take to stop, before it is killed. */
  readonly stopTimeoutMs: number;
}

/** A body of `/v1/agent/service/register`. Fields that aren't listed are passed on unchanged. */
export interface ServiceDefinition {
  readonly ID: string;
  readonly Name: string;
  /** It is "" for the node's address. */
  readonly Address: string;
  /** It is 0 for a worker. */
  readonly Port: number;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** All checks of the definition, including the one that the API also accepts as `Check`. */
  readonly Checks?: readonly Readonly<{ CheckID?: string; [field: string]: unknown }>[];
  readonly [field: string]: unknown;
}

export interface App {
  /**
   * Returns why the app doesn't get the setting with this name, such as "-env doesn't allow
   * DB_URL", or undefined if it does. A change of such a setting restarts nothing.
   */
  whyIgnored(name: string): string | undefined;
  /** Returns why the app must not get these settings. The reason is public, so it has no values. */
  validate(settings: Settings): string | undefined;
  /** Takes the disk space that a start with any of these settings needs, or rejects. */
  prepare?(candidates: readonly Settings[]): Promise<void>;
  /** @throws {RunError} if the app cannot be started at all. The message follows a colon. */
  start(settings: Settings): Promise<AppProcess>;
}

export interface AppProcess {
  /** Resolves when the app and the processes that it has started have ended. It never rejects. */
  readonly ended: Promise<AppEnd>;
  /**
   * Runs the check command once, if there is one. It never rejects, and has its own time limit.
   *
   * @returns a sentence about the failure, which becomes public, or undefined if the check passes
   */
  readonly check?: ((signal: AbortSignal) => Promise<string | undefined>) | undefined;
  /** Asks the app to exit. */
  stop(): void;
  /** Forces the app and its processes to exit. */
  kill(): void;
}

/** How an app has ended. */
export interface AppEnd {
  /**
   * The wrapper's exit code: the app's, or 128 plus the number of a signal. It is 0 if the stop
   * signal has ended an app that was meant to stop.
   */
  readonly code: number;
  /** A text that follows "The app", such as "exited with status 3" or "was killed by SIGKILL". */
  readonly text: string;
}

/** An expected failure, with a message for the user. */
export class RunError extends Error {
  /** Whether the cause usually ends by itself, as with an agent that is restarting. */
  readonly isTransient: boolean;
  readonly isTokenUnknown: boolean;

  constructor(message: string, { isTransient = false, isTokenUnknown = false } = {}) {
    super(message);
    this.name = "RunError";
    this.isTransient = isTransient;
    this.isTokenUnknown = isTokenUnknown;
  }
}
