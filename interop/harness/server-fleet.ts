/** Runs clusters of Rollcall and Consul processes on loopback addresses, and writes to them in the background. */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CONSUL_1_16 } from "./consul-1.16.ts";
import { eventually, http, LIKE_CONSUL_1_8, Program, ROLLCALL } from "./testkit.ts";

/** The commands that start an agent. `consul` is Consul 1.8.7, and `rollcall` keeps the way back to it open. */
const AGENT_COMMANDS = {
  rollcall: [ROLLCALL, "agent", LIKE_CONSUL_1_8],
  consul: ["consul", "agent"],
  "rollcall-1.16": [ROLLCALL, "agent"],
  "consul-1.16": [CONSUL_1_16 ?? "CONSUL_1_16 is not set", "agent"],
} as const;
export type Implementation = "rollcall" | "consul";

export interface ServerSpec {
  readonly name: string;
  readonly address: string;
  readonly implementation: keyof typeof AGENT_COMMANDS;
}

/** The running agents by name. An agent keeps its data directory across restarts. */
export class ServerFleet implements AsyncDisposable {
  readonly #directory = mkdtempSync(join(tmpdir(), "rollcall-cluster-"));
  readonly #running = new Map<string, { readonly spec: ServerSpec; readonly program: Program }>();
  readonly #flags: readonly string[];

  /** @param flags additional flags of every server */
  constructor(flags: readonly string[]) {
    this.#flags = flags;
  }

  get specs(): readonly ServerSpec[] {
    return [...this.#running.values()].map(({ spec }) => spec);
  }

  start(spec: ServerSpec, flags: readonly string[] = []): Program {
    const shortTimeouts = "-hcl=performance { raft_multiplier = 1 }";
    return this.#start(spec, ["-server", shortTimeouts, ...this.#flags, ...flags]);
  }

  startClient(spec: ServerSpec, flags: readonly string[]): Program {
    return this.#start(spec, flags);
  }

  #start(spec: ServerSpec, flags: readonly string[]): Program {
    const data = this.dataDirectory(spec);
    mkdirSync(data, { recursive: true });
    const program = new Program([
      ...AGENT_COMMANDS[spec.implementation],
      `-node=${spec.name}`,
      `-bind=${spec.address}`,
      `-client=${spec.address}`,
      `-data-dir=${data}`,
      "-retry-interval=1s",
      ...flags,
    ]);
    this.#running.set(spec.name, { spec, program });
    return program;
  }

  dataDirectory({ name, implementation }: ServerSpec): string {
    return join(this.#directory, `${name}-${implementation}`);
  }

  program(name: string): Program {
    const running = this.#running.get(name);
    if (running === undefined) throw new Error(`${name} is not running`);
    return running.program;
  }

  async kill(name: string, signal: NodeJS.Signals): Promise<void> {
    await this.program(name).kill(signal);
    this.#running.delete(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((name) => this.kill(name, "SIGKILL")));
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** Returns the leader's address without its port, as this agent reports it; "" if there is no leader. */
export async function fetchLeader(address: string): Promise<string> {
  const { status, body } = await http(address, "/v1/status/leader");
  return status === 200 ? (JSON.parse(body) as string).replace(/:\d+$/, "") : "";
}

/** Waits until all these agents report the same leader, and returns its address. */
export async function waitForLeader(
  addresses: readonly string[],
  limitMs = 30_000,
): Promise<string> {
  const leaders = await eventually(
    `one leader for ${addresses.join(", ")}`,
    () => Promise.all(addresses.map(fetchLeader)),
    (seen) => seen[0] !== "" && seen.every((leader) => leader === seen[0]),
    limitMs,
  );
  return leaders[0] as string;
}

interface RaftServer {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
}

export async function fetchRaftServers(address: string): Promise<readonly RaftServer[]> {
  const { status, body } = await http(address, "/v1/operator/raft/configuration");
  if (status !== 200) throw new Error(body);
  return (JSON.parse(body) as { readonly Servers: readonly RaftServer[] }).Servers;
}

/** Waits until exactly these servers are voters. */
export async function waitForVoters(
  at: string,
  names: readonly string[],
  limitMs = 60_000,
): Promise<void> {
  const wanted = [...names].sort().join();
  await eventually(
    `the voters are ${wanted}`,
    async () => (await fetchRaftServers(at)).map(({ Node, Voter }) => `${Node}${Voter ? "" : "?"}`),
    (servers) => [...servers].sort().join() === wanted,
    limitMs,
  );
}

/**
 * Concurrent clients that write numbered keys to the servers in turn, and record the acknowledged ones. Failed
 * writes are not retried: they may or may not have been applied.
 */
export class BackgroundWriters {
  readonly acknowledged = new Map<string, string>();
  /** Errors of the writes that were not acknowledged. */
  failures: string[] = [];
  /** Longest time between two acknowledged writes of any client. */
  longestPauseMs = 0;
  readonly #addresses: () => readonly string[];
  readonly #prefix: string;
  readonly #running: Promise<void>[];
  #isStopped = false;
  #lastAt = performance.now();

  constructor(addresses: () => readonly string[], count: number, prefix = "w") {
    this.#addresses = addresses;
    this.#prefix = prefix;
    this.#running = Array.from({ length: count }, (_, i) => this.#write(i));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  /** Waits until `count` more writes are acknowledged. */
  async waitForWrites(count: number, limitMs = 30_000): Promise<void> {
    const wanted = this.acknowledged.size + count;
    await eventually(
      `${count} more writes; last failures: ${this.failures.slice(-3).join(" | ")}`,
      async () => this.acknowledged.size,
      (size) => size >= wanted,
      limitMs,
    );
  }

  async #write(writer: number): Promise<void> {
    for (let number = 0; !this.#isStopped; number += 1) {
      const addresses = this.#addresses();
      const address = addresses[(writer + number) % addresses.length] as string;
      const key = `${this.#prefix}/${writer}/${number}`;
      try {
        const { status, body } = await http(address, `/v1/kv/${key}`, { method: "PUT", body: key });
        if (status === 200 && body.trim() === "true") this.#acknowledge(key);
        else this.failures.push(body);
      } catch (error) {
        this.failures.push(String(error));
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    }
  }

  #acknowledge(key: string): void {
    const now = performance.now();
    this.longestPauseMs = Math.max(this.longestPauseMs, now - this.#lastAt);
    this.#lastAt = now;
    this.acknowledged.set(key, key);
  }

  /** Returns the acknowledged keys that this agent does not have. */
  async findLostKeys(address: string): Promise<readonly string[]> {
    const { status, body } = await http(address, `/v1/kv/${this.#prefix}/?keys&consistent`);
    if (status !== 200) throw new Error(body);
    const present = new Set(JSON.parse(body) as string[]);
    return [...this.acknowledged.keys()].filter((key) => !present.has(key));
  }
}
