/**
 * A complete agent, server or client, as a process on a simulated host. A server always checks the
 * invariants of its state store. Tests get agents from `world.testkit.ts`.
 */
import { loadServer, startAgent, type Agent } from "../index.ts";
import { loadConfig, type ReceivedSettings, type RuntimeConfig } from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import {
  parseResponse,
  readStream,
  requestText,
  type WireRequest,
  type WireResponse,
} from "../../http/testkit.ts";
import type { Command } from "../../model/index.ts";
import {
  lineLogger,
  noLogger,
  parseLogLevel,
  withDiskDeadlines,
  type Clock,
  type Logger,
} from "../../platform/index.ts";
import { ProcessLifetime, processPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import type { Condition } from "../../raft/index.ts";
import type { ServerRules } from "../../server/index.ts";
import type { Consensus } from "../../server/consensus/consensus.ts";
import { SERVER_RULES } from "../../server/server-rules.ts";
import type { Store } from "../../server/state/index.ts";
import { ApplyFaults, type ApplyFault, type Repetition } from "./apply-faults.testkit.ts";
import { Violation } from "./violation.testkit.ts";
import { StoreInvariants } from "./store-invariants.testkit.ts";

// Loads the module now, because loading takes real time, which a simulation does not wait for.
await loadServer();

export interface SimAgentOptions {
  readonly name: string;
  readonly host: string;
  readonly isServer: boolean;
  /** The machine on which the agent runs. It may have the disk of an earlier agent. */
  readonly platform: SimPlatform;
  /** Returns the command line for the next start, without the HCL configuration. */
  readonly argvOf: (agent: SimAgent) => readonly string[];
  /** HCL configuration, used at every start. */
  readonly hcl?: string;
  /** Addresses for `-retry-join`. */
  readonly peers?: readonly string[];
  /** The ACL token of requests that name none. */
  readonly token?: string;
  /**
   * Runs the agent directly on `platform`, so that a test can replace its parts. Without a process
   * around it, the agent can neither crash nor pause. Also use it to test that an agent releases
   * its ports, timers and data directory, because the end of a process would release them anyway.
   */
  readonly isBare?: boolean;
  /** Speed of the agent's clock relative to the simulation's. Default: 1. */
  readonly clockRate?: number;
  /** The share of jobs that take virtual time. Default: 0. */
  readonly longJobRate?: number;
  /** Leaves `lines` empty, for long runs. */
  readonly dropsLines?: boolean;
  /**
   * Checks the state store only when the process ends. For measurements of time, which checks after
   * each command would distort.
   */
  readonly checksOnlyAtEnd?: boolean;
  /** Returns the rules of a server for its next start. */
  readonly rulesOf?: (agent: SimAgent, lifetime: ProcessLifetime) => Partial<ServerRules>;
  readonly onEvent?: (agent: SimAgent, event: AgentEvent) => void;
  /**
   * Settings for long runs: a change to the timers of the process, and a `raft_multiplier` beyond
   * what the configuration allows.
   */
  readonly stretch?: {
    readonly clockOf: (clock: Clock) => Clock;
    readonly raftMultiplier?: number;
  };
}
/** An event in the life of an agent. `exited` means that the agent stopped because of an error. */
export type AgentEvent = "is leader" | "lost leadership" | "exited";

const MEMBER_EVENT = /^serf: EventMember(\w+): (\S+)/;

export class SimAgent implements AsyncDisposable {
  readonly #options: SimAgentOptions;
  readonly platform: SimPlatform;
  host: string;
  /** Addresses for `-retry-join`. */
  peers: readonly string[];
  /** HCL configuration for the next starts, after that of the options. */
  moreSettings = "";
  /** The lines that the agent has logged since its last start. */
  lines: readonly string[] = [];
  /** The number of times that the agent was started. */
  startCount = 0;
  isLeader = false;
  /** Simulation time of the last fault that affected this agent. */
  lastFaultMs = 0;
  /** Whether the agent left gracefully and is not restarted yet. */
  hasLeft = false;
  exitMessage: string | undefined;
  /** The ID with which the agent last started. */
  nodeId: string | undefined;
  /**
   * When this process last considered each member failed, by its name. It is Infinity while the
   * process still does.
   */
  readonly failedUntilMs = new Map<string, number>();
  /** The state store of a server, since its last start. */
  store: Store | undefined;
  readonly #applyFaults = new ApplyFaults<Command>();
  #lifetime = new ProcessLifetime();
  #agent: Agent | undefined;
  #consensus: Consensus | undefined;
  /** Checks the whole state store of a server. */
  #checkStore: (() => void) | undefined;
  /** The last ID under which this server was a voter when its process ended. */
  #voterId: string | undefined;
  /** Whether it has had Raft peers at such an end. */
  #hadPeers = false;
  #isStarting = false;
  #startError: unknown;
  #httpPort = 8500;

  constructor(options: SimAgentOptions) {
    this.#options = options;
    this.host = options.host;
    this.peers = options.peers ?? [];
    this.platform = options.platform;
  }

  /** @throws if the agent is not up */
  get agent(): Agent {
    if (this.#agent === undefined) throw new Error(`${this.name} is not running`);
    return this.#agent;
  }

  get name(): string {
    return this.#options.name;
  }
  get isServer(): boolean {
    return this.#options.isServer;
  }
  get isUp(): boolean {
    return this.#agent !== undefined;
  }
  get isStarting(): boolean {
    return this.#isStarting;
  }
  /** The condition of the server. Undefined for a client agent. */
  get condition(): Condition | undefined {
    return this.#consensus?.condition;
  }
  get isCurrent(): boolean {
    return this.isUp && (!this.isServer || this.condition?.kind === "current");
  }
  /** Whether this server has a vote in a configuration that it knows to be committed. */
  get isVoter(): boolean {
    const { members = [], membersIndex = 0, commitIndex = 0 } = this.#consensus ?? {};
    const isListed = members.some(({ id, isVoter }) => id === this.nodeId && isVoter);
    return isListed && membersIndex <= commitIndex;
  }
  get disk(): SimPlatform["disk"] {
    return this.platform.disk;
  }
  get clockRate(): number {
    return this.#options.clockRate ?? 1;
  }

  /** Starts the agent. If that fails, the agent is not up, and has an `exitMessage`. */
  async start(): Promise<void> {
    if (this.#isStarting || this.#agent !== undefined) return;
    this.#isStarting = true;
    await this.#start();
    this.#isStarting = false;
  }

  /** Starts the agent, and throws the error that prevents that. */
  async startOrThrow(): Promise<this> {
    await this.start();
    if (this.isUp) return this;
    throw this.#startError ?? new Error(`${this.name} has stopped during its start`);
  }

  async #start(): Promise<void> {
    const { argvOf, hcl = "", rulesOf, isBare, longJobRate = 0, stretch } = this.#options;
    const lifetime = new ProcessLifetime();
    this.#lifetime = lifetime;
    this.startCount += 1;
    this.isLeader = false;
    this.hasLeft = false;
    this.exitMessage = undefined;
    this.failedUntilMs.clear();
    const { host, platform: machine, clockRate } = this;
    const own = isBare
      ? machine
      : processPlatform({ life: lifetime, machine, host, clockRate, longJobRate });
    const platform = stretch === undefined ? own : { ...own, clock: stretch.clockOf(own.clock) };
    const argv = [...argvOf(this), `-hcl=${hcl}\n${this.moreSettings}`];
    const readConfig = (received?: ReceivedSettings) => {
      const loading = loadConfig({ argv, platform: withDiskDeadlines(platform), received });
      if (stretch === undefined) return loading;
      return loading.then(({ config, ...loaded }) => {
        const raft = {
          ...config.raft,
          multiplier: stretch.raftMultiplier ?? config.raft.multiplier,
        };
        return { ...loaded, config: { ...config, raft } };
      });
    };
    try {
      const loaded = await readConfig();
      const agent = await startAgent({
        platform,
        logger: this.#observed(this.#lineLogger(loaded.config, platform.clock), lifetime),
        loaded,
        readConfig,
        onLeave: () => {},
        onFailure: (message) => this.#exited(lifetime, message),
        serverRules: loaded.config.server
          ? this.#instrument(rulesOf?.(this, lifetime) ?? {})
          : undefined,
      });
      if (lifetime.isOver) await agent[Symbol.asyncDispose]();
      else this.#onStarted(agent);
    } catch (error) {
      this.#startError = error;
      this.#exited(lifetime, messageOf(error));
    }
  }

  /** Ends the simulation if a voter has come back under its ID, but without its term. */
  #onStarted(agent: Agent): void {
    this.#agent = agent;
    this.nodeId = agent.nodeId;
    this.#httpPort = agent.config.ports.http;
    // Only a cluster without other members has counted its votes, and that cluster is gone.
    if (!this.#hadPeers && this.lines.some((line) => line.includes("Set aside the data"))) {
      this.#voterId = undefined;
    }
    if (agent.nodeId !== this.#voterId || this.#consensus?.term !== 0) return;
    this.platform.clock.after(0, () => {
      throw new Violation(`the voter ${this.name} has started without its term`);
    });
  }

  #instrument(rules: Partial<ServerRules>): Partial<ServerRules> {
    const newStore: ServerRules["newStore"] = (...options) => {
      const store = (rules.newStore ?? SERVER_RULES.newStore)(...options);
      const observeStore = () => new StoreInvariants(store, this.name, this.platform.clock);
      const invariants = this.#options.checksOnlyAtEnd ? undefined : observeStore();
      this.#checkStore = () => (invariants ?? observeStore()).finish();
      const apply = store.applyInSteps.bind(store);
      store.applyInSteps = (index, command, stamp) => {
        this.#applyFaults.check(index, command);
        return apply(index, command, stamp);
      };
      this.store = store;
      return store;
    };
    const observe: ServerRules["observe"] = (consensus) => {
      this.#consensus = consensus;
      rules.observe?.(consensus);
    };
    return { ...rules, newStore, observe };
  }

  /**
   * Sends an HTTP request from the agent's own machine. Does not advance the clock.
   *
   * @param host another address on which the agent listens
   */
  readonly send = async (request: WireRequest, host = this.host): Promise<WireResponse> => {
    const { signal } = new AbortController();
    const stream = await this.platform.network.connect({ host, port: this.#httpPort }, { signal });
    stream.write(Buffer.from(requestText(request), "latin1"));
    return parseResponse(await readStream(stream));
  };

  /**
   * Does the same with a request such as `PUT /v1/kv/a`.
   *
   * @param body is sent as JSON, unless it is a string
   */
  readonly request = (request: string, body?: unknown, token = this.#options.token) => {
    const [, method = "", path = ""] = /^(\S+) (.*)$/s.exec(request) ?? [];
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const headers = token === undefined ? {} : { "X-Consul-Token": token };
    return this.send({ method, path, headers, ...(body !== undefined && { body: text }) });
  };

  /** Sends a request such as `PUT /v1/kv/a`, and advances the clock until it is answered. */
  readonly call = (request: string, body?: unknown, token?: string): Promise<WireResponse> =>
    this.platform.clock.until(this.request(request, body, token));

  /**
   * Does the same as `call`, and returns the decoded body; null if it is empty.
   *
   * @throws if the status is not 200
   */
  readonly json = async <T = unknown>(
    request: string,
    body?: unknown,
    token?: string,
  ): Promise<T> => JSON.parse(okBodyOf(await this.call(request, body, token)) || "null") as T;

  /**
   * Sends a GET request to the agent, and returns the decoded body. Does not advance the clock.
   *
   * @throws if the status is not 200
   */
  readonly get = async (path: string): Promise<unknown> =>
    JSON.parse(okBodyOf(await this.request(`GET ${path}`))) as unknown;

  /** Does the same with a PUT request. */
  readonly put = async (path: string, body?: unknown): Promise<void> => {
    okBodyOf(await this.request(`PUT ${path}`, body ?? {}));
  };

  /** Throws an exception in `apply` of the next command that `selects` accepts, until disposed. */
  failApply(how: Repetition, selects?: (command: Command) => boolean): ApplyFault {
    return this.#applyFaults.add(how, selects);
  }

  /** Fills the heap until disposed. The agent notices that within a second. */
  fillHeap(): Disposable {
    const { host } = this.platform;
    const addedBytes = host.memoryLimitBytes;
    host.usedBytes += addedBytes;
    return { [Symbol.dispose]: () => (host.usedBytes -= addedBytes) };
  }

  /** Pauses the process like SIGSTOP, until disposed. */
  pause(): Disposable {
    return this.platform.network.links.pause(this.host);
  }

  /**
   * Simulates a power failure: unsynced writes may be lost. Every simulation ends so, which is why
   * this checks the whole state store.
   *
   * @throws {Violation}
   */
  crash(): void {
    const agent = this.#agent;
    this.#noteVoter();
    this.#agent = undefined;
    this.isLeader = false;
    this.#lifetime.end();
    this.platform.disk.crash();
    // Frees resources only: a crashed process has no more effects.
    if (agent === undefined) return;
    void disposeCrashed(agent);
    this.#checkStore?.();
  }

  /** Leaves the cluster gracefully and stops. */
  async leave(): Promise<void> {
    const agent = this.#agent;
    const lifetime = this.#lifetime;
    if (agent === undefined) return;
    await agent.leave();
    if (lifetime.isOver) return;
    await this.stop();
    this.hasLeft = true;
  }

  /** Stops as a server does after SIGTERM: it transfers its leadership, but stays a member. */
  async terminate(): Promise<void> {
    await this.#agent?.handOver();
    await this.stop();
  }

  /** Stops in order, without leaving the cluster. */
  async stop(): Promise<void> {
    const lifetime = this.#lifetime;
    this.#noteVoter();
    await this.#agent?.[Symbol.asyncDispose]();
    // The agent has crashed meanwhile, and may have started again.
    if (lifetime.isOver) return;
    this.#agent = undefined;
    this.isLeader = false;
    lifetime.end();
    this.#checkStore?.();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #noteVoter(): void {
    if (!this.isUp || !this.isVoter) return;
    this.#voterId = this.nodeId;
    this.#hadPeers ||= this.#consensus?.members.length !== 1;
  }

  #exited(lifetime: ProcessLifetime, message: string): void {
    if (lifetime.isOver) return;
    if (!this.#options.isBare) this.crash();
    this.exitMessage = message;
    this.#options.onEvent?.(this, "exited");
  }

  #memberEvent(kind: string, name: string): void {
    if (kind === "Failed") this.failedUntilMs.set(name, Infinity);
    else if (this.failedUntilMs.get(name) === Infinity) {
      this.failedUntilMs.set(name, this.platform.clock.now());
    }
  }

  #lineLogger({ logLevel, logJson: json }: RuntimeConfig, clock: Clock): Logger {
    if (this.#options.dropsLines) return noLogger;
    const lines: string[] = [];
    this.lines = lines;
    const level = parseLogLevel(logLevel) ?? "info";
    return lineLogger({ level, json, write: (line) => lines.push(line), clock });
  }

  /** Derives leadership and member events from the agent's log. */
  #observed(inner: Logger, lifetime: ProcessLifetime): Logger {
    const setLeader = (isLeader: boolean): void => {
      if (lifetime.isOver) return;
      this.isLeader = isLeader;
      this.#options.onEvent?.(this, isLeader ? "is leader" : "lost leadership");
    };
    const write =
      (level: "info" | "warn" | "error"): Logger["info"] =>
      (message, fields) => {
        inner[level](message, fields);
        this.log?.(level, message, fields);
      };
    return {
      ...inner,
      info: (message, fields) => {
        if (message === "cluster leadership acquired") setLeader(true);
        else if (message === "cluster leadership lost") setLeader(false);
        const [, kind, member] = MEMBER_EVENT.exec(message) ?? [];
        if (kind !== undefined && member !== undefined) this.#memberEvent(kind, member);
        write("info")(message, fields);
      },
      warn: write("warn"),
      error: write("error"),
      named: (name) => this.#observed(inner.named(name), lifetime),
    };
  }
  log: ((level: string, message: string, fields: unknown) => void) | undefined;
}

function okBodyOf({ status, body }: WireResponse): string {
  if (status !== 200) throw new Error(`${status}: ${body}`);
  return body;
}

async function disposeCrashed(agent: Agent): Promise<void> {
  try {
    await agent[Symbol.asyncDispose]();
  } catch {
    // The host is down, so that errors at disposal are expected.
  }
}
