/**
 * The starter of real clusters, for tests, benchmarks and scripts. Only this file decides which
 * agents bootstrap a cluster, and which addresses they join.
 *
 * A layout such as `s1 s2 s3 c1` lists the agents, as in the builder of simulated clusters. A name
 * that starts with "c" is a client agent, and any other is a server.
 *
 * A subclass supplies the processes. Tests use `Cluster`, whose agents keep their output for
 * assertions. The benchmark's subclasses use `MeasuredAgent`, which logs to a file.
 */

/** The addresses that an agent joins. */
export interface Joins {
  /** Selects them from those of the datacenter's servers. Default: all but the agent's own. */
  readonly peers?: (servers: readonly string[]) => readonly string[];
  /** The addresses through which a server joins the WAN pool. */
  readonly joinWan?: readonly string[];
}

/** What distinguishes one agent from the others. */
export interface AgentSpec extends Joins {
  /** Default: s1, s2 … and c1, c2 …. Datacenters besides dc1 are part of the name: dc2-s1. */
  readonly name?: string;
  readonly address?: string;
}

/** The agents of a layout, by their roles. */
export interface Layout<Spec> {
  readonly servers?: readonly Spec[];
  readonly clients?: readonly Spec[];
}

/** What the agents of a layout share. */
export interface Plan extends Joins {
  /** Default: the agents' own default, which is dc1. */
  readonly dc?: string;
  /** The number of servers that elect the first leader. The others join it. Default: all. */
  readonly bootstrapCount?: number;
  /** Returns the address of an agent that has none. `number` counts all agents, from 1. */
  readonly addressOf: (number: number, name: string) => string;
}

/** An agent's place in its cluster. */
export interface Place {
  readonly name: string;
  readonly role: "server" | "client";
  readonly address: string;
  /** The keys of its configuration that make it a member. */
  readonly settings: {
    readonly datacenter?: string;
    readonly server?: true;
    readonly bootstrap_expect?: number;
    readonly retry_join?: readonly string[];
    readonly retry_join_wan?: readonly string[];
  };
}

interface Member extends Pick<Place, "name" | "address"> {
  kill(signal: NodeJS.Signals): Promise<unknown>;
}

/** Returns the agents of a layout such as `s1 s2 s3 c1`. */
export function parseLayout(layout: string): Required<Layout<{ readonly name: string }>> {
  const agents = (layout.match(/\S+/g) ?? []).map((name) => ({ name }));
  const clients = agents.filter(({ name }) => name.startsWith("c"));
  return { servers: agents.filter((agent) => !clients.includes(agent)), clients };
}

/** Returns names for a layout, such as `s1 s2 s3`. */
export const namesOf = (prefix: string, length: number): string =>
  Array.from({ length }, (_, at) => `${prefix}${at + 1}`).join(" ");

export abstract class Starter<Agent extends Member, Spec extends AgentSpec = AgentSpec> {
  /** In the order of their creation, including stopped ones. */
  readonly servers: Agent[] = [];
  readonly clients: Agent[] = [];
  /** The addresses of the servers, by datacenter. */
  readonly #serverAddresses = new Map<string, readonly string[]>();

  /** The servers, followed by the client agents. */
  get agents(): readonly Agent[] {
    return [...this.servers, ...this.clients];
  }

  /**
   * Returns the newest agent with this name or address.
   *
   * @throws {Error} if there is none
   */
  agent(nameOrAddress: string): Agent {
    const found = this.agents.findLast((it) => [it.name, it.address].includes(nameOrAddress));
    if (found === undefined) throw new Error(`the cluster has no agent ${nameOrAddress}`);
    return found;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.kill("SIGKILL")));
  }

  /** Returns the agent for a place. It starts at once or later, as the subclass needs. */
  protected abstract create(place: Place, spec: Spec): Agent;

  /** Adds agents to one datacenter, where they join its old and new servers. */
  protected add({ servers = [], clients = [] }: Layout<Spec>, plan: Plan): void {
    const { dc = "dc1", bootstrapCount = servers.length } = plan;
    let number = this.agents.length;
    const identify = (role: Place["role"], specs: readonly Spec[], list: Agent[]) =>
      specs.map((spec, at) => {
        const name =
          spec.name ?? `${dc === "dc1" ? "" : `${dc}-`}${role[0]}${list.length + at + 1}`;
        number += 1;
        return { spec, list, name, role, address: spec.address ?? plan.addressOf(number, name) };
      });
    const newServers = identify("server", servers, this.servers);
    const added = [...newServers, ...identify("client", clients, this.clients)];

    const known = this.#serverAddresses.get(dc) ?? [];
    const addresses = [...new Set([...known, ...newServers.map(({ address }) => address)])];
    this.#serverAddresses.set(dc, addresses);

    for (const [at, { spec, list, ...place }] of added.entries()) {
      const { peers, joinWan } = { ...plan, ...spec };
      // An agent that joins itself stops trying, and stays alone if the others start later.
      const joins = peers?.(addresses) ?? addresses.filter((other) => other !== place.address);
      const ofServer = {
        server: true,
        ...(at < bootstrapCount && { bootstrap_expect: bootstrapCount }),
        ...(joinWan && { retry_join_wan: joinWan }),
      } as const;
      const settings = {
        ...(plan.dc !== undefined && { datacenter: dc }),
        ...(joins.length > 0 && { retry_join: joins }),
        ...(place.role === "server" && ofServer),
      };
      list.push(this.create({ ...place, settings }, spec));
    }
  }
}

/** Returns the settings of a place as flags, without `-server`. */
export const flagsOf = ({ settings }: Place): string[] =>
  Object.entries(settings)
    .filter(([key]) => key !== "server")
    .flatMap(([key, values]) =>
      [values].flat().map((one) => `-${key.replaceAll("_", "-")}=${one}`),
    );
