/**
 * The requests that `rollcall secure push` sends to a machine, and their replies. Each is one line
 * of JSON. Every request can be repeated after an interruption, and no reply contains a secret.
 */

/** Changes whenever an executable could misread the requests of another. */
export const PROTOCOL_VERSION = 1;

/** What the remote shell reports before Rollcall runs on the machine. */
export interface MachineFacts {
  /** The name of the platform in a release, such as `linux-x64`. */
  readonly target: string;
  /** The format of the package that installed Rollcall. */
  readonly packageFormat: "deb" | "rpm" | undefined;
  /** The installed executable, which a bare machine lacks. */
  readonly installed:
    | Readonly<{
        sha256: string;
        /** For example, `3.0.0`. It is "" if the executable doesn't run. */
        version: string;
        /** Whether it answers these requests. If not, the machine needs an upload. */
        canServe: boolean;
      }>
    | undefined;
}

export interface OnMachine {
  /** The directory of the agent's configuration. */
  readonly configDir: string;
}

export interface DesiredState extends OnMachine {
  /** All files of the machine, by their paths within `configDir`. */
  readonly files: Readonly<Record<string, string>>;
  /**
   * The executable that will run the files. An uploaded one that only answers requests, beside an
   * installed 3.0.0, is deleted when the connection ends.
   */
  readonly executable: "installed" | "uploaded";
  /** Replaces hand edits, and certificates of another cluster or machine. */
  readonly isForced: boolean;
}

export interface MachineState {
  /** The ID of the last push that installed files, or "" if there was none. */
  readonly lastPushId: string;
  readonly isRunning: boolean;
  /** The SHA-256 of the executable that the agent's process runs, or "" without a process. */
  readonly runningSha256: string;
  /** The `publicKeyId` of the installed certificate, or "" without one. */
  readonly keyId: string;
  /** Whether an installed file that can contain a secret is there. */
  readonly hasSecrets: boolean;
  /** All keys that an install has revoked on the machine. */
  readonly revokedKeys: readonly string[];
}

export interface FileChange {
  readonly path: string;
  readonly kind: "add" | "replace" | "delete";
  /**
   * Set if the machine's file isn't known to be as it was installed: "edited" if it has changed
   * since, and "unrecorded" if it has no recorded hash, as after an install by 3.0.0. An edit is
   * also one of the plan's refusals, unless forced. Show the difference in both cases.
   */
  readonly doubt?: "edited" | "unrecorded";
  /** The removed and added lines, which start with `-` and `+`. Secrets are hidden. */
  readonly difference: readonly string[];
}

export type AgentAction = "nothing" | "reload" | "restart" | "start";

export interface MachinePlan {
  readonly changes: readonly FileChange[];
  /** The files in `configDir` that Rollcall didn't install, and leaves alone. */
  readonly otherFiles: readonly string[];
  readonly changesExecutable: boolean;
  /** Also covers what an interrupted push has installed, but not activated. */
  readonly action: AgentAction;
  /** Why a reload isn't enough: configuration keys, or phrases such as "a new executable". */
  readonly restartReasons: readonly string[];
  /** Why `install` would refuse, in sentences: a hand edit, invalid settings, the wrong machine. */
  readonly refusals: readonly string[];
  readonly warnings: readonly string[];
}

/** What a machine does for `push`. A request that fails rejects with a `Failure`. */
export interface MachineRequests {
  read(request: OnMachine): Promise<MachineState>;
  /** Compares and validates, and changes nothing. */
  plan(request: DesiredState): Promise<MachinePlan>;
  /** Stores a part of a package until the connection ends. `MachineConnection` sends these. */
  receivePackage(request: Readonly<{ offset: number; base64: string }>): Promise<void>;
  /**
   * Installs the executable, the user, the unit and the files, as far as they differ, and records
   * the push's ID. It doesn't touch the agent's process. To change the executable of a packaged
   * machine, send the package first, and pass its checksum.
   */
  install(
    request: DesiredState & Readonly<{ pushId: string; packageSha256?: string }>,
  ): Promise<void>;
  /**
   * Carries out the plan's action, and enables the unit. A restart doesn't leave the cluster. It
   * resolves when the agent has opened its ports, which can be before it has joined or caught up.
   */
  activate(request: OnMachine & Readonly<{ action: AgentAction }>): Promise<void>;
  /** Returns why the agent can't reach a server; "" if it can, or if it is too old to tell. */
  pingServers(request: OnMachine): Promise<string>;
  /** Returns the end of the agent's log. */
  readLog(request: OnMachine): Promise<string>;
  /**
   * After `activate` has failed, puts back the files from before the push, and starts the agent.
   * The executable goes back only if `mayRestoreExecutable` is set (another server still runs the
   * old version), the new one has exited, and the data format is unchanged.
   *
   * @returns sentences about what was put back and what wasn't, and whether the agent runs
   */
  rollBack(
    request: OnMachine & Readonly<{ mayRestoreExecutable: boolean }>,
  ): Promise<Readonly<{ isRunning: boolean; notes: readonly string[] }>>;
  /**
   * Stops the agent of a removed name, and disables its unit. With `deletesFiles`, it also deletes
   * the installed files, which contain the secrets. The data directory stays.
   *
   * @returns "other machine", without any change, unless the certificate has one of `keyIds`
   */
  retire(
    request: OnMachine & Readonly<{ keyIds: readonly string[]; deletesFiles: boolean }>,
  ): Promise<"retired" | "other machine">;
}

export type RequestName = keyof MachineRequests;
export type RequestOf<Name extends RequestName> = Parameters<MachineRequests[Name]>[0];
export type ReplyOf<Name extends RequestName> = Awaited<ReturnType<MachineRequests[Name]>>;

/** The line that answers a request. */
export type ReplyLine = Readonly<{ reply?: unknown; error?: string }>;
