/**
 * Stands for one client agent: it has its own address, token and TLS connections, and sends the
 * calls of an agent to the servers. Connections, retries and the choice of a server are Rollcall's
 * own code, from the build in dist/.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";
import { GrpcChannel } from "../../dist/grpc/index.js";
import { testMemory } from "../../dist/limits/testkit.js";
import { DEFAULT_SERVICE, ZERO_CHECK } from "../../dist/model/index.js";
import { noLogger } from "../../dist/platform/index.js";
import { nodePlatform } from "../../dist/platform/node/index.js";
import {
  clientDelegate,
  CONNECTION_TYPE,
  DEFAULT_QUERY,
  ipAddress,
  isOutdated,
  outcomeOf,
  RpcPool,
  ServerList,
} from "../../dist/rpc/index.js";
import { poolProofOf } from "../../dist/tls/pool-proof.js";

const { clock, scheduler, random } = nodePlatform();
const memory = testMemory(2 ** 34);
const DATACENTER = "dc1";
const HOLD_TIMEOUT_MS = 7000;
const EVENT_MAX_BYTES = 8 * 1024 * 1024;
const PROBE = {
  ...DEFAULT_QUERY,
  Consistency: "stale",
  SessionID: "00000000-0000-0000-0000-000000000000",
};

/** Returns a clock without the timers between these two delays. */
const clockWithout = (minMs, maxMs) => ({
  ...clock,
  after: (delayMs, fire) =>
    delayMs > minMs && delayMs < maxMs ? { [Symbol.dispose]() {} } : clock.after(delayMs, fire),
});
/** Keeps the timers that send data or close an idle connection. */
const CLOCK_WITHOUT_PINGS = clockWithout(1000, 60_000);
/** The fleet rebalances its agents evenly. Their own timers would all end in the same minute. */
const CLOCK_WITHOUT_REBALANCING = clockWithout(100_000, Infinity);

/**
 * With thousands at once, the generator would answer none before the servers' handshake timeout.
 */
const DIALS_MAX = 64;
const dials = { count: 0, waiting: [] };

async function dialInTurn(dial) {
  if (dials.count < DIALS_MAX) dials.count += 1;
  else await new Promise((resolve) => dials.waiting.push(resolve));
  try {
    return await dial();
  } finally {
    if (dials.waiting.length > 0) dials.waiting.shift()();
    else dials.count -= 1;
  }
}

/** Returns the records of an instance in the catalog. */
export function recordsOf({ id, service, agent, status }) {
  const Tags = ["production", "http"];
  return {
    Service: {
      ID: id,
      Service: service.name,
      Address: agent.address,
      Port: 8080,
      Tags,
      Meta: { version: "1.4.2" },
      Weights: { Passing: 1, Warning: 1 },
    },
    Check: {
      Node: agent.name,
      CheckID: `service:${id}`,
      Name: "Service status",
      Status: status,
      ServiceID: id,
      ServiceName: service.name,
      ServiceTags: Tags,
      Output: `HTTP GET http://${agent.address}:8080/health: ${status === "passing" ? "200 OK Output: ok" : "503"}`,
    },
  };
}

export class FleetAgent {
  id = randomUUID();
  token = randomUUID();
  #options;
  #pool;
  #servers;
  #delegate;
  /** The gRPC connection: `server`, and `channel` as a promise. */
  #grpc;
  #sockets = new Set();

  constructor(number) {
    this.name = `node-${number}`;
    this.address = `127.14.${Math.floor(number / 250)}.${(number % 250) + 1}`;
  }

  /**
   * @param options.servers each with `name` and `address` (`host:port`)
   * @param options.leader the address of one of them. The agent starts on the server that it would
   *   select after a few minutes
   * @param options.profile one of `CLIENT_PROFILES`
   * @param options.secureContext with the certificate of the clients
   * @param options.gossipKey as bytes
   * @param options.agentCount the size of the fleet
   * @param options.onHandshake called for each new connection
   */
  async start(options) {
    this.#options = options;
    const common = { clock, random, logger: noLogger, datacenter: DATACENTER };
    const memberCount = () => options.agentCount;
    let isStarting = true;
    const pool = new RpcPool({
      ...common,
      memberCount,
      ...(options.profile.pingSeconds !== undefined && { clock: CLOCK_WITHOUT_PINGS }),
      scheduler,
      memory,
      dial: (address, _datacenter, signal) => this.#dial(address, signal),
      onUnavailable: (server) => servers.demote(server),
    });
    const servers = new ServerList({
      clock: CLOCK_WITHOUT_REBALANCING,
      random,
      memberCount,
      holdTimeoutMs: HOLD_TIMEOUT_MS,
      isCurrent: async (server) =>
        isStarting ||
        pool.call(server, "Session.Get", PROBE).then(
          ({ meta }) => !isOutdated(meta),
          () => false,
        ),
      findLeader: async (server) =>
        isStarting
          ? options.leader
          : pool.call(server, "Status.Leader", { Datacenter: "" }).catch(() => ""),
      interrupt: (server, reason) => pool.interrupt(server, reason),
    });
    for (const server of options.servers) servers.add(server);
    const retries = { holdTimeoutMs: HOLD_TIMEOUT_MS, isLeaving: () => false };
    this.#delegate = clientDelegate({ ...common, ...retries, servers, pool });
    [this.#pool, this.#servers] = [pool, servers];
    if (!options.profile.shufflesServers) await servers.rebalance();
    isStarting = false;
  }

  async rebalance() {
    const servers = this.#servers;
    if (!this.#options.profile.shufflesServers) return servers.rebalance();
    const steps = Math.floor(Math.random() * servers.count);
    for (let step = 0; step < steps; step += 1) servers.demote(servers.current);
    // A connection that fails demotes its server.
    await this.#pool.call(servers.current, "Status.Ping", {}).catch(() => {});
  }

  stop() {
    this.#servers?.[Symbol.dispose]();
    void this.#pool?.[Symbol.asyncDispose]();
    for (const socket of this.#sockets) socket.destroy();
  }

  get node() {
    const { id: ID, name: Node, address: Address } = this;
    return { ID, Node, Address, TaggedAddresses: { lan: Address, wan: Address } };
  }

  query(method, args) {
    return this.#delegate.call(method, { ...DEFAULT_QUERY, Token: this.token, ...args });
  }

  get currentServer() {
    return this.#servers.current;
  }

  /** Resolves when the server ends the feed. */
  followFeed(server, args, options) {
    const request = { Connect: false, Token: this.token, ...args };
    return this.#pool.call(server, "Health.Feed", request, options).catch((error) => {
      if (outcomeOf(error) !== undefined) this.#servers.demote(server);
      throw error;
    });
  }

  /** Sends the reads of a full sync, and returns the number of the node's instances. */
  async sync() {
    const args = { Node: this.name, Consistency: "stale" };
    const { servicesMethod, readsTogether } = this.#options.profile;
    const services = this.query(servicesMethod, args);
    if (!readsTogether) await services;
    const [{ value }] = await Promise.all([services, this.query("Health.NodeChecks", args)]);
    return Object.keys(value.NodeServices?.Services ?? {}).length;
  }

  sendCoordinate() {
    const Vec = Array.from({ length: 8 }, () => Math.random() / 1000);
    const Coord = { Vec, Error: 0.2, Adjustment: 0, Height: 0.0001 };
    return this.#write("Coordinate.Update", { Segment: "", Coord });
  }

  ping() {
    for (const server of this.#servers.all) this.#pool.closeIfSilent(server);
  }

  /**
   * Writes an instance with its check.
   *
   * @param isNew false if only its status has changed
   */
  register(instance, isNew) {
    const { Service, Check } = recordsOf(instance);
    const hasService = isNew || this.#options.profile.sendsServiceWithCheck;
    return this.#write("Catalog.Register", {
      ...this.node,
      NodeMeta: null,
      Service: hasService ? { ...DEFAULT_SERVICE, ...Service } : null,
      Check: null,
      Checks: [{ ...ZERO_CHECK, ...Check }],
      Locality: null,
      SkipNodeUpdate: true,
    });
  }

  deregister({ id }) {
    return this.#write("Catalog.Deregister", { ServiceID: id, CheckID: "" }).catch((error) => {
      // A repeated call finds no instance.
      if (!error.message.includes("Unknown service")) throw error;
    });
  }

  /**
   * Returns the gRPC connection. As in Consul, it is a second one, which all subscriptions share.
   */
  async openChannel() {
    const { server } = (this.#grpc ??= this.#connectGrpc());
    const grpc = this.#grpc;
    const channel = await grpc.channel.catch(() => undefined);
    if (channel?.isUsable) return channel;
    if (this.#grpc === grpc) {
      this.#grpc = undefined;
      this.#servers.demote(server);
    }
    throw new Error(`${this.name}: no gRPC connection to ${server.name}`);
  }

  #connectGrpc() {
    const server = this.#servers.current;
    const channel = this.#dial(server.address).then((socket) => {
      socket.write(Uint8Array.of(CONNECTION_TYPE.grpc));
      socket.on("close", () => {
        if (this.#grpc?.channel === channel) this.#grpc = undefined;
        this.#servers.demote(server);
      });
      const options = { clock, authority: "consul", messageMaxBytes: EVENT_MAX_BYTES };
      return new GrpcChannel(socket, options);
    });
    return { server, channel };
  }

  #write(method, args) {
    const own = { Datacenter: DATACENTER, Node: this.name, Token: this.token };
    return this.#delegate.call(method, { ...own, ...args });
  }

  #dial(address, signal) {
    return dialInTurn(() => this.#connect(address, signal));
  }

  async #connect(address, signal) {
    signal?.throwIfAborted();
    const plain = connect({ ...ipAddress(address), localAddress: this.address, noDelay: true });
    this.#sockets.add(plain);
    plain.on("error", () => {}).on("close", () => this.#sockets.delete(plain));
    try {
      await once(plain, "connect", { signal });
      await new Promise((resolve) => plain.write(Uint8Array.of(CONNECTION_TYPE.tls), resolve));
      const { secureContext, gossipKey, profile, onHandshake } = this.#options;
      const ALPNProtocols = profile.provesGossipKey
        ? [poolProofOf(gossipKey, this.address, ipAddress(address).host, clock.wallMs())]
        : undefined;
      // Verifying the server would only slow down the generator.
      const socket = connectTls({
        socket: plain,
        secureContext,
        ALPNProtocols,
        rejectUnauthorized: false,
      });
      socket.on("error", () => {});
      await once(socket, "secureConnect", { signal });
      onHandshake();
      return socket;
    } catch (error) {
      plain.destroy();
      throw error;
    }
  }
}
