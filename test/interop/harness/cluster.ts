/**
 * A datacenter of Rollcall and Consul processes. The harness assigns addresses and directories, and
 * joins the agents.
 */
import { nextAddress } from "./addresses.ts";
import { AgentProcess, PROGRAMS, type AgentOptions, type Implementation } from "./agent-process.ts";
import type { Machines } from "./machines.ts";
import { eventually } from "./programs.ts";
import { flagsOf, parseLayout, Starter, type Joins, type Place, type Plan } from "./starter.ts";

/** An agent of a cluster. */
type ClusterAgent = AgentOptions & Joins;

export interface ClusterOptions extends Pick<Plan, "peers"> {
  /**
   * One item for each server, in place of a layout, if the agents differ. Default: one Rollcall
   * server. Their default names are s1, s2 …
   */
  readonly servers?: readonly (Implementation | ClusterAgent)[];
  /** Default: none. Their default names are c1, c2 … */
  readonly clients?: readonly (Implementation | ClusterAgent)[];
  /** Default: dc1. Other datacenters are part of the default names: dc2-s1. */
  readonly dc?: string;
  /** Whether the only server runs with `-dev`. */
  readonly isDev?: boolean;
  /** Runs each agent on the machine with its name. Default: on loopback addresses. */
  readonly machines?: Machines;
  /** Flags of all agents. */
  readonly flags?: readonly string[];
  readonly serverFlags?: readonly string[];
  readonly clientFlags?: readonly string[];
  /** The token of `AgentProcess.request`. With ACLs, waiting for voters needs `operator:read`. */
  readonly token?: string;
  /** The servers join the WAN pool of this cluster, or of the servers at these addresses. */
  readonly joinWan?: Cluster | readonly string[];
  /**
   * `together` (default): the servers elect one of them, and all are voters at once. `first`: the
   * first server leads. Autopilot promotes the others later: see `waitForVoters`.
   */
  readonly bootstrap?: "together" | "first";
}

/** A layout such as `s1 s2 s3 c1` with options, or options that list the agents. */
export type ClusterArguments =
  | [layout: string, options?: Omit<ClusterOptions, "servers" | "clients">]
  | [options?: ClusterOptions];

export const optionsOf = (...[first = {}, options]: ClusterArguments): ClusterOptions =>
  typeof first === "string" ? { ...parseLayout(first), ...options } : first;

export interface RaftServer {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
}

/** Starts a cluster, and waits until all its agents report the same leader. */
export async function startCluster(...args: ClusterArguments): Promise<Cluster> {
  const cluster = new Cluster(...args);
  await cluster.waitForLeader();
  return cluster;
}

/** Starts its agents at its creation, and waits for nothing. Most tests use `startCluster`. */
export class Cluster extends Starter<AgentProcess, ClusterAgent> {
  readonly #options: ClusterOptions;

  constructor(...args: ClusterArguments) {
    super();
    this.#options = optionsOf(...args);
    const { servers = [{}], clients = [], bootstrap, isDev } = this.#options;
    const bootstrapCount = bootstrap === "first" ? 1 : servers.length;
    const layout = { servers: servers.map(toOptions), clients: clients.map(toOptions) };
    this.add(layout, this.#plan(isDev ? 0 : bootstrapCount));
  }

  get runningServers(): readonly AgentProcess[] {
    return this.servers.filter(({ isRunning }) => isRunning);
  }

  /**
   * Starts a server that joins the others.
   *
   * @param expectedCount the number of servers that elect the first leader; 0 for a server that
   *   joins later
   */
  addServer(server: Implementation | ClusterAgent = {}, expectedCount = 0): AgentProcess {
    this.add({ servers: [toOptions(server)] }, this.#plan(expectedCount));
    return this.servers.at(-1)!;
  }

  /** Starts a client agent that joins the servers. */
  addClient(client: Implementation | ClusterAgent = {}): AgentProcess {
    this.add({ clients: [toOptions(client)] }, this.#plan(0));
    return this.clients.at(-1)!;
  }

  /**
   * Waits until the agents report the same running server as the leader, and returns it.
   *
   * @param agents default: all that were not stopped
   */
  async waitForLeader(
    agents: readonly AgentProcess[] = this.agents.filter(({ isRunning }) => isRunning),
  ): Promise<AgentProcess> {
    const [leader = ""] = await eventually(
      `one leader for ${agents.map(({ name }) => name).join(", ")}`,
      () => Promise.all(agents.map((agent) => agent.fetchLeader())),
      (seen) => this.runningServers.some(({ address }) => seen.every((it) => it === address)),
    );
    return this.agent(leader);
  }

  /**
   * Waits until the Raft configuration has exactly these servers, all as voters.
   *
   * @param servers default: those that run
   */
  async waitForVoters(servers: readonly AgentProcess[] = this.runningServers): Promise<void> {
    const wanted = servers.map(({ name }) => name).toSorted();
    const [asked] = servers.filter(({ isRunning }) => isRunning);
    if (asked === undefined) throw new Error("none of the servers is running");
    await eventually(
      `the voters are ${wanted.join(", ")}`,
      async () => (await fetchRaftServers(asked)).map((it) => `${it.Node}${it.Voter ? "" : "?"}`),
      (found) => found.toSorted().join() === wanted.join(),
    );
  }

  protected create(place: Place, spec: ClusterAgent): AgentProcess {
    const { name, role, address } = place;
    const { token, isDev, flags = [], serverFlags = [], clientFlags = [] } = this.#options;
    const prefix = this.#options.machines?.commandPrefix(name);
    const command = prefix && [...prefix, PROGRAMS[spec.implementation ?? "rollcall"]];
    const options = {
      ...(token && { token }),
      ...(command && { command }),
      ...spec,
      name,
      address,
    };
    const harnessFlags = [
      ...flagsOf(place),
      ...flags,
      ...(role === "server" ? serverFlags : clientFlags),
    ];
    return new AgentProcess(isDev && role === "server" ? "dev" : role, options, harnessFlags);
  }

  #plan(bootstrapCount: number): Plan {
    const { joinWan: wan = [], machines, ...options } = this.#options;
    const joinWan = wan instanceof Cluster ? wan.servers.map(({ address }) => address) : wan;
    const addressOf = (_: number, name: string) => machines?.address(name) ?? nextAddress();
    return { dc: "dc1", ...options, joinWan, bootstrapCount, addressOf };
  }
}

/**
 * Returns the Raft configuration of the leader.
 *
 * @throws {Error} with the response, unless its status is 200
 */
export async function fetchRaftServers(agent: AgentProcess): Promise<readonly RaftServer[]> {
  const response = await agent.request("/v1/operator/raft/configuration");
  if (response.status !== 200) throw new Error(response.body);
  return (response.json() as { readonly Servers: readonly RaftServer[] }).Servers;
}

const toOptions = (agent: Implementation | ClusterAgent): ClusterAgent =>
  typeof agent === "string" ? { implementation: agent } : agent;
