/**
 * The six agents of the demo, which all run in this process and differ only in their ports.
 *
 * Servers tell callers apart by their address or their token. Here all callers have one address, so
 * access control is enabled, and each service gets a token. A request without a token may do
 * everything, so users never need one.
 */
import { Client } from "@rollcall/client";
import {
  platformRuntime,
  startEmbedded,
  type EmbeddedAgent,
  type Settings,
} from "../embed/index.ts";
import { ANONYMOUS_ACCESSOR_ID, createUuid } from "../model/index.ts";
import { LOOPBACK, waitUntil, type DemoContext } from "./demo-context.ts";

/** The servers of dc1. */
export const SERVERS = ["server-1", "server-2", "server-3"] as const;
export type NodeName = (typeof SERVERS)[number] | "client-1" | "client-2" | "server-4";
export type ServerRole = Readonly<{ name: NodeName; role: "leader" | "follower" | "down" }>;

export class DemoCluster implements AsyncDisposable {
  /** The temporary directory with all files of the demo. */
  readonly directory: string;
  readonly #context: DemoContext;
  readonly #managementToken: string;
  /** The agents by name. A crashed agent stays here, because it restarts on the same ports. */
  readonly #agents = new Map<NodeName, EmbeddedAgent>();

  constructor(context: DemoContext, directory: string) {
    this.#context = context;
    this.directory = directory;
    this.#managementToken = createUuid(context.platform.random.bytes(16));
  }

  /** Starts all agents, and resolves when both datacenters have a leader. */
  async start(): Promise<void> {
    const context = this.#context;
    for (const server of SERVERS) await this.startAgent(server);

    const { acl } = this.connect("server-1", this.#managementToken);
    await waitUntil(context, "the servers in dc1 have elected a leader", () =>
      acl.token.update(ANONYMOUS_ACCESSOR_ID, {
        Description: "operator",
        Policies: [{ Name: "global-management" }],
      }),
    );

    // The other agents cache the token that they get from any server, so all must have the update.
    await waitUntil(context, "all servers have the permissions", () =>
      Promise.all(SERVERS.map((one) => this.connect(one).acl.token.list({ consistency: "stale" }))),
    );
    for (const node of ["server-4", "client-1", "client-2"] as const) await this.startAgent(node);
    const { catalog } = this.connect("client-1");
    await waitUntil(context, "dc1 reaches dc2", () => catalog.nodes({ dc: "dc2" }));
  }

  /** Starts an agent, or restarts it on its files. */
  async startAgent(node: NodeName): Promise<void> {
    const { platform, signal, readWebUi, log, onFailure } = this.#context;
    signal.throwIfAborted();
    const agent = await startEmbedded(platform, {
      mode: node.startsWith("server") ? "server" : "client",
      ports: "free",
      hasPeeringPort: node.startsWith("server"),
      settings: { ...this.#sharedSettings(node), ...this.#roleSettings(node) },
      readWebUi,
      log: (line) => log(`${node}: ${line}`),
      onEnd: (end) => {
        const reason = end.kind === "left" ? "left the cluster" : `failed: ${end.message}`;
        onFailure(new Error(`Agent ${node} ${reason}`));
      },
    });
    this.#agents.set(node, agent);
  }

  get uiUrl(): string {
    return `${this.agent("client-1").httpAddress}/ui/`;
  }

  agent(node: NodeName): EmbeddedAgent {
    const agent = this.#agents.get(node);
    if (agent === undefined) throw new Error(`Agent ${node} has not started`);
    return agent;
  }

  /**
   * Returns a client of an agent's API. It repeats no request, because `waitUntil` does that.
   *
   * @param token without one, the client only observes, and doesn't count as a service's caller
   */
  connect(node: NodeName, token = ""): Client {
    const address = this.agent(node).httpAddress;
    const runtime = platformRuntime(this.#context.platform);
    return new Client({ address, token, runtime, attempts: 1, isVisit: token === "" });
  }

  /** Asks each server of dc1 for its role. */
  readRoles(): Promise<readonly ServerRole[]> {
    const read = async (name: NodeName): Promise<ServerRole> => {
      try {
        const leader = await this.connect(name).status.leader({ consistency: "stale" });
        const isLeader = leader === `${LOOPBACK}:${this.agent(name).ports.server}`;
        return { name, role: isLeader ? "leader" : "follower" };
      } catch {
        return { name, role: "down" };
      }
    };
    return Promise.all(SERVERS.map(read));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#agents.values()].map((agent) => agent.close()));
  }

  #sharedSettings(node: NodeName): Settings {
    const token = this.#managementToken;
    return {
      node_name: node,
      primary_datacenter: "dc1",
      data_dir: `${this.directory}/${node}`,
      bind_addr: LOOPBACK,
      client_addr: LOOPBACK,
      log_level: "warn",
      // A closed agent neither leaves nor hands over its leadership, so the others see a crash.
      leave_on_terminate: false,
      performance: { raft_multiplier: 1 },
      acl: {
        enabled: true,
        default_policy: "allow",
        tokens: { initial_management: token, agent: token, replication: token },
      },
    };
  }

  #roleSettings(node: NodeName): Settings {
    const others = SERVERS.filter((server) => server !== node).flatMap(
      (server) => this.#agents.get(server) ?? [],
    );
    const start_join = others.map(({ joinAddress }) => joinAddress);
    if (node === "client-2") return { start_join };

    if (node === "client-1") {
      const {
        host,
        ports: { http, dns },
      } = this.#context;
      const ports = { ...(http > 0 && { http }), ...(dns > 0 && { dns }) };
      return { start_join, ports, client_addr: host, ui_config: { enabled: true } };
    }

    const start_join_wan = others.map(({ ports }) => `${LOOPBACK}:${ports.serfWan}`);
    if (node === "server-4") return { datacenter: "dc2", bootstrap: true, start_join_wan };

    const used = this.#agents.get(node)?.ports;
    return {
      start_join,
      start_join_wan,
      bootstrap_expect: SERVERS.length,
      // A crashed server stays in the lists, where users look for it.
      autopilot: { cleanup_dead_servers: false },
      ports: used ? { server: used.server, serf_lan: used.serfLan, serf_wan: used.serfWan } : {},
    };
  }
}
