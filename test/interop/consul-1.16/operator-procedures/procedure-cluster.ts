/** A cluster of real processes of one program, with the steps that an operator's script has. */
import {
  Cluster,
  createDirectory,
  eventually,
  fetchRaftServers,
  nextAddress,
  PROGRAMS,
  run,
  type AgentProcess,
  type Implementation,
} from "../../harness/index.ts";

/** The settings with which an agent starts. */
interface AgentSetup {
  readonly name: string;
  readonly address: string;
  readonly dataDirectory: string;
  readonly role: "server" | "client";
  readonly bootstrapExpect: number;
  /** Whether `retry_join` has the addresses of the other servers. */
  readonly joinsOthers: boolean;
}

/** The harness shortens the timeouts of Raft. This is the default of both programs. */
const DEFAULT_TIMEOUTS = "-hcl=performance { raft_multiplier = 5 }";
/** Matches a refusal that tells the operator what to do first. */
const SAFE_WAY = /force-leave|remove-peer|\b(add|start) /i;

export class ProcedureCluster implements AsyncDisposable {
  /** The keys whose writes were acknowledged. */
  readonly keys: string[] = [];
  /** The steps so far, for the report of a failure. */
  readonly steps: string[] = [];
  readonly #implementation: Implementation;
  readonly #setups = new Map<AgentProcess, AgentSetup>();
  readonly #stopped = new Set<AgentProcess>();
  readonly #cluster = new Cluster({ servers: [], serverFlags: [DEFAULT_TIMEOUTS] });
  #nameCount = 0;

  constructor(implementation: Implementation) {
    this.#implementation = implementation;
  }

  /** The agents that the operator has not stopped, in the order of their starts. */
  get agents(): readonly AgentProcess[] {
    return [...this.#setups.keys()].filter((agent) => !this.#stopped.has(agent));
  }
  get servers(): readonly AgentProcess[] {
    return this.agents.filter(({ role }) => role === "server");
  }
  get oldestServer(): AgentProcess {
    return this.servers[0] as AgentProcess;
  }

  /** Starts a new agent that joins all servers, and waits for nothing. */
  start(changes: Partial<AgentSetup> = {}): AgentProcess {
    const setup: AgentSetup = {
      name: changes.name ?? `n${(this.#nameCount += 1)}`,
      address: changes.address ?? nextAddress(),
      dataDirectory: changes.dataDirectory ?? createDirectory(),
      role: changes.role ?? "server",
      bootstrapExpect: changes.bootstrapExpect ?? 0,
      joinsOthers: changes.joinsOthers ?? true,
    };
    const { role, bootstrapExpect, joinsOthers, ...options } = setup;
    this.steps.push(`start the ${role} ${setup.name} at ${setup.address}`);

    const implementation = this.#implementation;
    const spec = { ...options, implementation, ...(!joinsOthers && { peers: () => [] }) };
    const cluster = this.#cluster;
    const agent =
      role === "server" ? cluster.addServer(spec, bootstrapExpect) : cluster.addClient(spec);
    this.#setups.set(agent, setup);
    return agent;
  }

  /** Starts a stopped agent again, and waits for nothing. */
  restart(agent: AgentProcess, changes: Partial<AgentSetup> = {}): AgentProcess {
    return this.start({ ...this.#setups.get(agent), ...changes });
  }

  /** Starts new servers together, and waits until they are ready. */
  async addServers(count: number, bootstrapExpect = 0): Promise<void> {
    const servers = Array.from({ length: count }, () => this.start({ bootstrapExpect }));
    for (const server of servers) await this.waitUntilReady(server);
  }

  async stop(agent: AgentProcess, signal: "SIGTERM" | "SIGKILL" = "SIGKILL"): Promise<void> {
    this.steps.push(`stop ${agent.name} by ${signal}`);
    this.#stopped.add(agent);
    await agent.kill(signal);
  }

  /**
   * Runs the command `leave`. After a refusal that names the safe way, the server keeps running.
   */
  async leave(server: AgentProcess): Promise<void> {
    const error = await this.#runCommand(server, "leave");
    if (error === undefined) await this.stop(server);
    else if (!SAFE_WAY.test(error)) throw new Error(error);
  }

  async forceLeave({ name }: AgentProcess): Promise<void> {
    const error = await this.#runCommand(this.oldestServer, "force-leave", name);
    if (error !== undefined) throw new Error(error);
  }

  /** Waits for a wiped server. Rollcall exits to set its data aside, and is started again. */
  async superviseUntilReady(server: AgentProcess): Promise<void> {
    if (this.#implementation !== "rollcall") return this.waitUntilReady(server);

    await eventually(`${server.name} has exited`, async () => !server.isRunning, Boolean);
    await this.stop(server);
    return this.waitUntilReady(this.restart(server));
  }

  /** Returns the running servers, with the leader at the end. */
  async listLeaderLast(): Promise<readonly AgentProcess[]> {
    const { servers } = this;
    const leader = await eventually(
      "a running server leads",
      () => this.oldestServer.fetchLeader(),
      (found) => servers.some(({ address }) => address === found),
    );
    return servers.toSorted((a, b) => Number(a.address === leader) - Number(b.address === leader));
  }

  async findFollower(): Promise<AgentProcess> {
    return (await this.listLeaderLast())[0] as AgentProcess;
  }

  /** Consul has no endpoint for readiness, so its scripts wait until the server has a vote. */
  async waitUntilReady(server: AgentProcess): Promise<void> {
    const goal = `${server.name} is ready`;
    if (this.#implementation !== "rollcall") {
      await eventually(goal, () => hasVote(server), Boolean);
      return;
    }

    const askReadiness = () => server.request("/v1/agent/ready");
    await eventually(goal, askReadiness, ({ status }) => status === 200);
  }

  /** Waits until gossip has noticed that an agent has stopped. */
  async waitUntilFailed({ name }: AgentProcess): Promise<void> {
    const read = async () => (await this.oldestServer.request("/v1/agent/members")).json();
    await eventually(`${name} has failed`, read, (members) =>
      (members as { Name: string; Status: number }[]).every(
        ({ Name, Status }) => Name !== name || Status !== 1,
      ),
    );
  }

  /** Waits until the write of a new key is acknowledged. */
  async write(): Promise<void> {
    const key = `keys/${this.keys.length}`;
    const put = () => this.oldestServer.request(`/v1/kv/${key}`, { method: "PUT", body: key });
    await eventually("a write succeeds", put, ({ status }) => status === 200);
    this.keys.push(key);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster[Symbol.asyncDispose]();
  }

  /** Returns the output of a command that fails; undefined if it succeeds. */
  async #runCommand(
    { name, address }: AgentProcess,
    command: string,
    ...args: readonly string[]
  ): Promise<string | undefined> {
    const argv = [PROGRAMS[this.#implementation], command, `-http-addr=${address}:8500`, ...args];
    const { code, stdout, stderr } = await run(argv);
    const output = (stdout + stderr).trim();
    this.steps.push(`${[command, ...args].join(" ")} at ${name}: exit code ${code} ${output}`);
    return code === 0 ? undefined : output;
  }
}

/** Returns whether the leader lists the node ID of an agent as a voter, at its current address. */
export async function hasVote(agent: AgentProcess): Promise<boolean> {
  const self = (await agent.request("/v1/agent/self")).json() as { Config: { NodeID: string } };
  return (await fetchRaftServers(agent)).some(
    ({ ID, Address, Voter }) =>
      Voter && ID === self.Config.NodeID && Address === `${agent.address}:8300`,
  );
}
