/**
 * An agent of Rollcall or Consul in a process of its own. Only this file writes the command line of
 * an agent.
 */
import { nextAddress } from "./addresses.ts";
import { createDirectory } from "./directories.ts";
import { http, type HttpResponse, type RequestOptions } from "./http.ts";
import { eventually, Program, ROLLCALL } from "./programs.ts";
import { CONSUL_1_16 } from "./requirements.ts";

/** The program of each implementation, which also has its commands. */
export const PROGRAMS = {
  rollcall: ROLLCALL,
  "consul-1.16": CONSUL_1_16 ?? "CONSUL_1_16 is not set",
} as const;
export type Implementation = keyof typeof PROGRAMS;

/** Returns the tags for a test that runs these implementations (requirements.ts). */
export function tagsOf(...implementations: readonly Implementation[]): string[] {
  return implementations.includes("consul-1.16") ? ["consul-1_16"] : [];
}

export interface AgentOptions {
  /** Default: `rollcall`. */
  readonly implementation?: Implementation;
  /** Default: from the address. */
  readonly name?: string;
  /** Default: the next free loopback address. */
  readonly address?: string;
  /** They follow the flags of the harness, and so override them. */
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /**
   * Replaces the program of the implementation: another build, or the program behind
   * `Machines.commandPrefix`.
   */
  readonly command?: readonly string[];
  /** Default: a new, empty directory. */
  readonly dataDirectory?: string;
  /** The token of the requests of `request`, and so of the harness. */
  readonly token?: string;
}

/** A `dev` agent is a server without a data directory. */
export type Role = "server" | "client" | "dev";

/** Starts at its creation. It keeps its name, address and data directory across restarts. */
export class AgentProcess implements AsyncDisposable {
  readonly role: Role;
  #options: AgentOptions & Required<Pick<AgentOptions, "implementation" | "name" | "address">>;
  readonly #harnessFlags: readonly string[];
  #dataDirectory: string;
  #program: Program;

  /** @param harnessFlags flags before those of `options`, which `start` cannot replace */
  constructor(role: Role, options: AgentOptions = {}, harnessFlags: readonly string[] = []) {
    const { implementation = "rollcall", address = nextAddress() } = options;
    const { name = `${role}-${address.split(".").slice(2).join("-")}` } = options;
    this.role = role;
    this.#options = { ...options, implementation, address, name };
    this.#harnessFlags = harnessFlags;
    this.#dataDirectory = options.dataDirectory ?? createDirectory();
    this.#program = this.#spawn();
  }

  get name(): string {
    return this.#options.name;
  }
  get address(): string {
    return this.#options.address;
  }
  get implementation(): Implementation {
    return this.#options.implementation;
  }
  get dataDirectory(): string {
    return this.#dataDirectory;
  }
  /** The process of the last start. */
  get program(): Program {
    return this.#program;
  }
  /** The log since the last start. */
  get output(): string {
    return this.#program.output;
  }
  get isRunning(): boolean {
    return this.#program.isRunning;
  }

  /** Sends a request to the HTTP API, with the token of the options unless `headers` has one. */
  request(path: string, options: RequestOptions = {}): Promise<HttpResponse> {
    const { token } = this.#options;
    const headers = { ...(token !== undefined && { "X-Consul-Token": token }), ...options.headers };
    return http(this.address, path, { ...options, headers });
  }

  /**
   * Returns the address of the leader without its port, as this agent reports it; "" if it knows
   * none.
   */
  async fetchLeader(): Promise<string> {
    const response = await this.request("/v1/status/leader");
    return response.status === 200 ? (response.json() as string).replace(/:\d+$/, "") : "";
  }

  /** Sends a signal, and resolves with the exit code once the agent has exited. */
  kill(signal: NodeJS.Signals): Promise<number | null> {
    return this.#program.kill(signal);
  }

  /**
   * Starts a stopped agent again.
   *
   * @param changes replace these options from now on
   */
  start(changes: AgentOptions = {}): void {
    if (this.isRunning) throw new Error(`${this.name} is still running`);
    this.#options = { ...this.#options, ...changes };
    this.#dataDirectory = changes.dataDirectory ?? this.#dataDirectory;
    this.#program = this.#spawn();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill("SIGKILL");
  }

  #spawn(): Program {
    const { implementation, name, address, flags = [], env } = this.#options;
    const { command = [PROGRAMS[implementation]] } = this.#options;
    const data = `-data-dir=${this.#dataDirectory}`;
    const roleFlags = {
      server: ["-server", data, "-hcl=performance { raft_multiplier = 1 }"],
      client: [data],
      dev: ["-dev"],
    };
    const argv = [
      ...command,
      "agent",
      `-node=${name}`,
      `-bind=${address}`,
      `-client=${address}`,
      "-retry-interval=1s",
      "-retry-interval-wan=1s",
      ...roleFlags[this.role],
      ...this.#harnessFlags,
      ...flags,
    ];
    return new Program(argv, env);
  }
}

/** Starts an agent in development mode, and waits until it is the leader. */
export async function startDevAgent(options: AgentOptions = {}): Promise<AgentProcess> {
  const agent = new AgentProcess("dev", options);
  await eventually(`${agent.name} is the leader`, () => agent.fetchLeader(), Boolean);
  return agent;
}
