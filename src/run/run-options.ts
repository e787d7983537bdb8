/** What `runService` needs from its caller: an app, a way to reach the agent, and the timings. */
import type { Query } from "../encoding/go/index.ts";
import type { Weights } from "../model/index.ts";
import type { Platform } from "../platform/index.ts";
import type { Settings } from "../status/index.ts";

export interface RunOptions {
  readonly platform: Platform;
  readonly app: App;
  readonly service: Readonly<{
    ID: string;
    Name: string;
    Address: string;
    Port: number;
    Tags: readonly string[];
    Weights: Weights | null;
  }>;
  /** Where the app listens. With a `url`, that must return 2xx; otherwise a connection suffices. */
  readonly check: Readonly<{ host: string; port: number; url: string | undefined }>;
  /** The key prefix of the settings, with a final slash, or undefined if the app has none. */
  readonly prefix: string | undefined;
  /** The wait between leaving discovery and stopping the app. */
  readonly drainMs: number;
  /** How long the app must stay healthy with new settings. */
  readonly settleMs: number;
  /** The time allowed to reach the agent at startup, to start the app, and to stop it. */
  readonly timeoutMs: number;
  /** Sends a request to the local agent. It rejects only if there is no response. */
  readonly send: (request: AgentRequest) => Promise<AgentResponse>;
  /** Returns the current ACL token, or "" for none. It is called every second. */
  readonly readToken: () => Promise<string>;
  /** Receives a sentence for each event. It can contain any character. */
  readonly log: (line: string) => void;
  /** Aborts to drain and stop the app. */
  readonly signal: AbortSignal;
}

export interface App {
  /** Returns why the app must not get these settings. The reason is public, so it has no values. */
  validate(settings: Settings): string | undefined;
  /** @throws {RunError} if the app cannot be started at all */
  start(settings: Settings): Promise<AppProcess>;
}

export interface AppProcess {
  /** Resolves when the app has exited. It never rejects. */
  readonly ended: Promise<AppEnd>;
  /** Asks the app to exit, or forces it to. */
  stop(signal: "SIGTERM" | "SIGKILL"): void;
}

/** How an app has exited: the wrapper's exit code for it, and a text such as "exit status 3". */
export type AppEnd = Readonly<{ code: number; text: string }>;

export interface AgentRequest {
  readonly method: "GET" | "PUT" | "DELETE";
  /** The path without percent-encoding, such as `/v1/kv/a b`. */
  readonly path: string;
  readonly query?: Query;
  readonly body?: string;
  readonly token: string;
  /** Whether to send `X-Rollcall-Visit`, so that a service doesn't count as its own caller. */
  readonly isVisit?: boolean;
  readonly signal: AbortSignal;
}

export interface AgentResponse {
  readonly status: number;
  readonly body: string;
  /** Callers pass names in lower case. */
  readonly headers: { get(name: string): string | null | undefined };
}

/** An expected failure, with a message for the user. */
export class RunError extends Error {
  /** Whether the cause usually ends by itself, as with an agent that is restarting. */
  readonly isTransient: boolean;

  constructor(message: string, { isTransient = false } = {}) {
    super(message);
    this.name = "RunError";
    this.isTransient = isTransient;
  }
}
