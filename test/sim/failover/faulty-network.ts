/** A simulated network of complete agents, in which one target has one of three faults. */
import { Duplex } from "node:stream";
import { expect } from "vitest";
import { writeFile } from "../../../src/agent/testkit.ts";
import type { IpAddress } from "../../../src/platform/index.ts";
import type { SimPlatform } from "../../../src/platform/sim/index.ts";
import { pem } from "../../../src/tls/testkit.ts";
import { simWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

export const FAULTS = ["refuses", "drops packets", "accepts and never answers"] as const;
/** A further fault, for places that use TLS. */
export const SILENT_AFTER_HANDSHAKE = "completes the TLS handshake and never answers";
export type Fault = (typeof FAULTS)[number] | typeof SILENT_AFTER_HANDSHAKE;

/** A host that has the fault on all of these ports. */
export const FAULTY = "10.9.9.9";
const PORTS = [53, 8080, 8300, 8301, 8302, 8443, 8503];
const TLS_FILES = [
  "ca.pem",
  "server.pem",
  "server.key",
  "federation-ca.pem",
  "federation.pem",
  "federation.key",
];
const POLL_MS = 50;
const WAIT_MAX_MS = 180_000;

export type Node = SimAgent;
interface Dialed extends IpAddress {
  readonly from: string;
  readonly stream: Duplex;
}

/** Replaces a stream with one that accepts all bytes, and delivers none. */
function silenced(stream: Duplex): Duplex {
  stream.destroy();
  return new Duplex({ read: () => {}, write: (_bytes, _encoding, done) => done() });
}

export class FaultyNetwork implements AsyncDisposable {
  readonly world = simWorld("failover", { isBare: true, isServer: false });
  readonly clock = this.world.clock;
  readonly fault: Fault;
  /** When the faulty target was first dialed. */
  firstFaultAtMs: number | undefined;
  readonly #machines = new Map<string, SimPlatform>();
  readonly #dialed: Dialed[] = [];
  /** Further addresses of healthy hosts. */
  readonly #aliases = new Map<string, string>();
  #isFaulty = (_from: string, _to: IpAddress): boolean => false;

  private constructor(fault: Fault) {
    this.fault = fault;
  }

  static async create(fault: Fault): Promise<FaultyNetwork> {
    const created = new FaultyNetwork(fault);
    const { clock, network } = created.world;
    // The test certificates are not valid before.
    clock.jumpWall(400 * 86_400_000);
    if (fault === "drops packets") network.silence(FAULTY);
    for (const port of fault === "accepts and never answers" ? PORTS : []) {
      await network.listen({ host: FAULTY, port }, () => {});
      await network.bindDatagram({ host: FAULTY, port }, () => {});
    }
    return created;
  }

  /** Returns the machine at an address. Its connections to the faulty target reach `FAULTY`. */
  async machine(from: string): Promise<SimPlatform> {
    const known = this.#machines.get(from);
    if (known !== undefined) return known;

    const hostname = `n${from.replaceAll(".", "-")}`;
    const machine = this.world.machine(from, hostname, from);
    const { network } = machine;
    const connect = network.connect.bind(network);
    const secure = network.secure.bind(network);
    const faultyStreams = new WeakSet<Duplex>();
    network.connect = async (to, options) => {
      if ("path" in to) return connect(to, options);
      const isFaulty = this.#isFaulty(from, to);
      if (isFaulty) this.firstFaultAtMs ??= this.clock.now();
      const isDiverted = isFaulty && this.fault !== SILENT_AFTER_HANDSHAKE;
      const host = isDiverted ? FAULTY : (this.#aliases.get(to.host) ?? to.host);
      const stream = await connect({ host, port: to.port }, options);
      this.#dialed.push({ ...to, from, stream });
      if (isFaulty) faultyStreams.add(stream);
      return isFaulty && options.tls !== undefined ? silenced(stream) : stream;
    };
    network.secure = async (stream, options) => {
      const secured = await secure(stream, options);
      return faultyStreams.has(stream) ? silenced(secured) : secured;
    };
    for (const name of TLS_FILES) await writeFile(machine, `/${name}`, pem(name));
    this.#machines.set(from, machine);
    return machine;
  }

  async start(host: string, hcl: string, ...flags: readonly string[]): Promise<Node> {
    const platform = await this.machine(host);
    const agent = this.world.add(platform.host.hostname, { host, hcl, flags, platform });
    return this.clock.until(agent.startOrThrow(), WAIT_MAX_MS);
  }

  stop(agent: SimAgent): Promise<void> {
    return this.clock.until(agent.stop());
  }

  /** Returns two further addresses of a healthy host. */
  aliasesOf(host: string): readonly [string, string] {
    const aliases = ["10.9.0.1", "10.9.0.2"] as const;
    for (const alias of aliases) this.#aliases.set(alias, host);
    return aliases;
  }

  /** Gives the fault to all ports of these hosts. */
  breakHosts(hosts: readonly string[]): void {
    this.#isFaulty = (_from, to) => hosts.includes(to.host);
  }

  /** Gives the fault to the next target that a host dials at this port, which is the worst case. */
  breakNextTarget(caller: string, port: number): void {
    let broken: string | undefined;
    this.#isFaulty = (from, to) =>
      from === caller && to.port === port && to.host !== caller && (broken ??= to.host) === to.host;
  }

  /**
   * Gives the fault to the RPC port of the server in a subnet that a host has dialed last. Gossip
   * still works, so it does not help the caller.
   */
  breakCurrentServer(caller: string, subnet: string): void {
    const open = this.#dialed.filter(
      ({ from, host, port }) => from === caller && port === 8300 && host.startsWith(subnet),
    );
    const broken = open.at(-1)?.host ?? expect.fail("no server is in use");
    this.#isFaulty = (from, to) => from === caller && to.host === broken && to.port === 8300;
    if (this.fault !== "refuses") this.world.network.links.partition([caller], [broken], 8300);
    else for (const { host, stream } of open) if (host === broken) stream.destroy();
  }

  /** Sends a request, and returns the body of its response, which must have status 200. */
  async send(node: Node, method: string, path: string, body: unknown = ""): Promise<string> {
    const response = await this.clock.until(node.request(`${method} ${path}`, body), WAIT_MAX_MS);
    expect(response.status, response.body).toBe(200);
    return response.body;
  }

  /** Returns the milliseconds that an action takes. */
  async time(act: () => Promise<unknown>): Promise<number> {
    const startedAt = this.clock.now();
    await act();
    return this.clock.now() - startedAt;
  }

  /** Returns the milliseconds until a condition holds. */
  timeUntil(holds: () => Promise<boolean>): Promise<number> {
    const end = this.clock.now() + WAIT_MAX_MS;
    return this.time(async () => {
      while (!(await holds())) {
        if (this.clock.now() > end) expect.fail("the healthy target was never used");
        await this.clock.run(POLL_MS);
      }
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.world[Symbol.asyncDispose]();
  }
}
