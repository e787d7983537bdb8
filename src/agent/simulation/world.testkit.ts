/**
 * The builder of simulated clusters: complete agents that share one clock and one network.
 *
 *     await using world = await startWorld("s1 s2 s3 c1");
 *     const [s4, c2] = await world.start("s4 c2", { dc: "dc2" });
 *
 * A name that starts with "c" is a client agent, and any other is a server. The first datacenter
 * has its servers at 10.0.0.1, 10.0.0.2, … and its client agents at 10.0.1.1, …. The second one has
 * 10.1.0.1 and 10.1.1.1, and so on.
 */
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { SimAgent, type SimAgentOptions } from "./agent.testkit.ts";

export type { SimAgent };

/** What distinguishes an agent from the defaults of its world. */
export interface AgentSpec extends Partial<Omit<SimAgentOptions, "name">> {
  /** Default: `dc1`, unless `hcl` names another one. */
  readonly dc?: string;
  /** Further flags of `rollcall agent`. With `-dev`, the agent has no data directory. */
  readonly flags?: readonly string[];
  /** The seed of a new machine, together with the agent's name. Default: that of the world. */
  readonly seed?: string;
}

/** The defaults of all agents. An agent's own `hcl` and `flags` are added to these. */
export interface WorldOptions extends AgentSpec {
  /** Replaces the plan of addresses. `number` counts all agents, from 1. */
  readonly hostOf?: (number: number) => string;
  /** An existing simulation, whose clock and network the agents use. */
  readonly beside?: SimPlatform;
}

/** One agent for each name, as a tuple if the names are known. */
type Agents<Names extends string> = string extends Names
  ? SimAgent[]
  : Names extends `${string} ${infer Rest}`
    ? [SimAgent, ...Agents<Rest>]
    : [SimAgent];

export type SimWorld = ReturnType<typeof simWorld>;

const POLL_MS = 100;
const ELECTION_TIMEOUT_MS = 120_000;

/** Creates a world without agents. It is also the platform of a machine without an address. */
export function simWorld(seed: string | number = "cluster", defaults: WorldOptions = {}) {
  const base = defaults.beside ?? simPlatform({ seed });
  const { clock, network } = base;
  /** All agents in the order of their creation, including those that have stopped. */
  const agents: SimAgent[] = [];
  const servers: SimAgent[] = [];
  const datacenters = new Map<string, SimAgent[]>();
  let addedCount = 0;

  const membersOf = ({ dc = defaults.dc ?? "dc1" }: AgentSpec): SimAgent[] =>
    datacenters.get(dc) ?? datacenters.set(dc, []).get(dc)!;

  /** Creates a machine at an address. */
  const machine = (
    host: string,
    hostname: string,
    ownSeed = `${seed} ${hostname}`,
  ): SimPlatform => ({
    ...simPlatform({ seed: ownSeed, hostname, beside: base }),
    network: network.at(host),
  });

  /** Creates an agent, and does not start it. It bootstraps and joins only as `spec` says. */
  function add(name: string, spec: AgentSpec = {}): SimAgent {
    const options = { ...defaults, ...spec };
    const { dc, isServer = !name.startsWith("c") } = options;
    const members = membersOf(spec);
    const subnet = `10.${[...datacenters.values()].indexOf(members)}.${isServer ? 0 : 1}`;
    const number = members.filter((other) => other.isServer === isServer).length + 1;
    addedCount += 1;
    const host = spec.host ?? defaults.hostOf?.(addedCount) ?? `${subnet}.${number}`;
    const flags = [...(defaults.flags ?? []), ...(spec.flags ?? [])];
    const argvOf = ({ host, peers }: SimAgent): string[] => [
      ...(isServer ? ["-server"] : []),
      ...(flags.includes("-dev") ? [] : ["-data-dir=/data"]),
      ...(dc === undefined ? [] : [`-datacenter=${dc}`]),
      `-node=${name}`,
      `-bind=${host}`,
      `-client=${host}`,
      ...peers.map((peer) => `-retry-join=${peer}`),
      ...flags,
    ];
    const platform = spec.platform ?? machine(host, name, `${spec.seed ?? seed} ${name}`);
    const hcl = `${defaults.hcl ?? ""}\n${spec.hcl ?? ""}`;
    const agent = new SimAgent({ argvOf, ...options, name, isServer, host, platform, hcl });
    for (const list of [agents, members, ...(isServer ? [servers] : [])]) list.push(agent);
    return agent;
  }

  /**
   * Starts agents in one datacenter, where they join the servers. The first servers of a datacenter
   * bootstrap it, and join the first datacenter over the WAN. Does not wait for a leader.
   *
   * @param names such as `s1 s2 s3 c1`
   * @throws the error of an agent that does not start
   */
  async function start<Names extends string>(names: Names, spec: AgentSpec = {}) {
    const members = membersOf(spec);
    const isNew = !members.some(({ isServer }) => isServer);
    const [first] = servers;
    const added = names.split(" ").map((name) => add(name, spec));
    const hosts = members.filter(({ isServer }) => isServer).map(({ host }) => host);
    const wan = first === undefined ? "" : `retry_join_wan = ["${first.host}"]`;
    for (const agent of added) {
      agent.peers = spec.peers ?? hosts;
      if (isNew && agent.isServer) agent.moreSettings = `bootstrap_expect = ${hosts.length} ${wan}`;
      await clock.until(agent.startOrThrow());
    }
    return added as Agents<Names>;
  }

  return {
    ...base,
    links: network.links,
    agents: agents as readonly SimAgent[],
    servers: servers as readonly SimAgent[],
    machine,
    add,
    start,

    /** Starts one agent, which bootstraps and joins only as `spec` says. */
    startAlone: (name: string, spec?: AgentSpec) => clock.until(add(name, spec).startOrThrow()),

    /** Starts the next client agent of the first datacenter: `c1`, `c2`, …. */
    async startClient(hcl = ""): Promise<SimAgent> {
      const number = agents.length - servers.length + 1;
      return (await start(`c${number}` as "c", { hcl }))[0];
    },

    /** @throws if no agent has this name */
    agent: (name: string): SimAgent => {
      const agent = agents.findLast((one) => one.name === name);
      if (agent === undefined) throw new Error(`no agent has the name ${name}`);
      return agent;
    },

    /**
     * Advances the clock until all agents in `among` report the same leader. Default: the servers
     * of the first datacenter, including those that have stopped.
     *
     * @throws `connection refused` if one of them is down, so pass only the others after a crash
     */
    async leader(among?: readonly SimAgent[]): Promise<SimAgent> {
      among ??= [...datacenters.values()][0]?.filter(({ isServer }) => isServer) ?? [];
      const end = clock.now() + ELECTION_TIMEOUT_MS;
      while (clock.now() < end) {
        const reported = among.map((agent) => agent.get("/v1/status/leader"));
        const [first, ...others] = await clock.until(Promise.all(reported));
        const leader = among.find(({ host }) => first === `${host}:8300`);
        if (leader !== undefined && others.every((other) => other === first)) return leader;
        await clock.run(POLL_MS);
      }
      throw new Error("there is no leader");
    },

    /** Stops an agent, and starts it again with the same disk. */
    async restart(agent: SimAgent): Promise<SimAgent> {
      await clock.until(agent.stop());
      return clock.until(agent.startOrThrow());
    },

    /** Drops an agent that has stopped for good, so that a long run does not keep its memory. */
    forget(agent: SimAgent): void {
      for (const list of [agents, servers, ...datacenters.values()]) {
        if (list.includes(agent)) list.splice(list.indexOf(agent), 1);
      }
    },

    /** Stops all agents in order, which checks their whole state stores. */
    async [Symbol.asyncDispose](): Promise<void> {
      await clock.until(Promise.all(agents.toReversed().map((agent) => agent.stop())));
    },
  };
}

/** Returns names for `start`, such as `s1 s2 s3`. */
export const namesOf = (prefix: string, length: number): string =>
  Array.from({ length }, (_, at) => `${prefix}${at + 1}`).join(" ");

/** Creates a world, and starts its first agents. Only `spec.token` applies to later agents too. */
export async function startWorld(names: string, spec: AgentSpec = {}): Promise<SimWorld> {
  const world = simWorld(spec.seed, spec.token === undefined ? {} : { token: spec.token });
  await world.start(names, spec);
  return world;
}
