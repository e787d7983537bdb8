/**
 * A simulated network in virtual time.
 *
 * By default everything arrives in order and takes no virtual time. Tests can make a host
 * unresponsive (`silence`) and change the links between hosts (`links`). Several platforms can
 * share a network, either with different addresses, like several agents on one machine, or as
 * different hosts (`at`).
 */
import type { Duplex } from "node:stream";
import {
  bindError,
  dialError,
  errnoError,
  hostPort,
  lookupError,
  refusedDatagramError,
} from "../go-errors.ts";
import type {
  Accept,
  ConnectOptions,
  AcceptedTls,
  DatagramSocket,
  IpAddress,
  Network,
  NetworkInterface,
  Receive,
  SocketPath,
  StreamListener,
} from "../platform.ts";
import type { SimLinks } from "./links.ts";
import { streamPair, type Transmit } from "./stream.ts";
import { secureAcceptedSimulated, secureSimulated } from "./tls.ts";

const FIRST_FREE_PORT = 49_152;
const LAST_PORT = 65_535;
const DATAGRAM_MAX_BYTES = 65_507;

interface Bound<T> {
  readonly address: IpAddress;
  readonly receiver: T;
}

export class SimNetwork implements Network {
  /** The links between the hosts, with their latency, losses and partitions. */
  readonly links: SimLinks;
  readonly #shared: SharedNetwork;
  /** Source address of this machine. If undefined, each address is a separate host. */
  readonly #host: string | undefined;
  /** The time of this machine, by which it verifies certificates. */
  readonly #nowMs = (): number => this.links.wallMs(this.#host ?? "");
  readonly #interfaces: NetworkInterface[] = [{ name: "lo", address: "127.0.0.1", internal: true }];

  constructor(links: SimLinks, shared = new SharedNetwork(), host?: string) {
    this.links = links;
    this.#shared = shared;
    this.#host = host;
    if (host !== undefined) this.addInterface({ name: "eth0", address: host, internal: false });
  }

  /** Returns this network for the machine with the address `host`. */
  at(host: string): SimNetwork {
    return new SimNetwork(this.links, this.#shared, host);
  }

  async bindDatagram(local: IpAddress, receive: Receive): Promise<DatagramSocket> {
    await Promise.resolve();
    const from = { host: "", port: 0 };
    const receiver: Receive = (bytes, sender) => {
      from.host = sender.host;
      from.port = sender.port;
      receive(bytes, from);
    };
    const { datagrams, unresponsive } = this.#shared;
    const bound = datagrams.bind("udp", local, receiver);
    return {
      address: bound.address,
      send: (bytes, to) => {
        if (!datagrams.isBound(bound) || bytes.byteLength > DATAGRAM_MAX_BYTES) return;
        const copy = Buffer.from(bytes);
        const target = { host: to.host, port: to.port };
        const sender = { host: this.#sourceOf(bound.address, target), port: bound.address.port };
        const packet = {
          kind: "datagram" as const,
          from: sender.host,
          to: target.host,
          bytes: copy.length,
        };
        this.links.sendDatagram(packet, () => {
          if (!unresponsive.has(target.host)) datagrams.find(target)?.(copy.slice(), sender);
        });
      },
      [Symbol.asyncDispose]: async () => datagrams.release(bound),
    };
  }

  async listen(local: IpAddress | SocketPath, accept: Accept): Promise<StreamListener> {
    await Promise.resolve();
    const { paths, listeners } = this.#shared;
    const incoming = new Listener(accept);
    if ("path" in local) {
      if (paths.has(local.path)) throw bindError("tcp", local, errnoError("EADDRINUSE"));
      paths.set(local.path, incoming);
      return incoming.listener(local, () => paths.delete(local.path));
    }
    const bound = listeners.bind("tcp", local, incoming);
    return incoming.listener(bound.address, () => listeners.release(bound));
  }

  async connect(remote: IpAddress | SocketPath, options: ConnectOptions): Promise<Duplex> {
    const { signal, tls } = options;
    const stream = await this.#dial(remote, options);
    if (tls === undefined) return stream;
    const host = "path" in remote ? "" : remote.host;
    return secureSimulated(stream, host, tls, { signal, nowMs: this.#nowMs });
  }

  async #dial(
    remote: IpAddress | SocketPath,
    { signal, addresses }: ConnectOptions,
  ): Promise<Duplex> {
    signal.throwIfAborted();
    await Promise.resolve();
    signal.throwIfAborted();
    const { paths, listeners, unresponsive } = this.#shared;
    if ("path" in remote) {
      const incoming = paths.get(remote.path);
      if (incoming === undefined) throw dialError(remote, errnoError("ENOENT"));
      return incoming.open(
        { host: "", port: 0 },
        this.links.transmitter("", ""),
        this.links.transmitter("", ""),
      );
    }
    const { port } = remote;
    const open = addresses?.find(
      (host) => !unresponsive.has(host) && listeners.find({ host, port }),
    );
    const target = { host: this.#resolve(open ?? addresses?.[0] ?? remote.host), port };
    if (unresponsive.has(target.host)) await aborted(signal);
    const host = this.#sourceOf({ host: "0.0.0.0", port: 0 }, target);
    const outbound = this.links.transmitter(host, target.host, target.port);
    const inbound = this.links.transmitter(target.host, host, target.port);
    if (host !== target.host) {
      await transmitEmpty(outbound, signal);
      await transmitEmpty(inbound, signal);
    }
    const incoming = listeners.find(target);
    if (incoming === undefined) throw dialError(target, errnoError("ECONNREFUSED"));
    return incoming.open({ host, port: listeners.freePort(host) }, inbound, outbound);
  }

  secure(stream: Duplex, { signal, tls }: Parameters<Network["secure"]>[1]): Promise<Duplex> {
    return secureSimulated(stream, tls.serverName, tls, { signal, nowMs: this.#nowMs });
  }

  secureAccepted(
    stream: Duplex,
    { signal, tls }: Parameters<Network["secureAccepted"]>[1],
  ): Promise<AcceptedTls> {
    return secureAcceptedSimulated(stream, tls, { signal, nowMs: this.#nowMs });
  }

  async resolve(host: string): Promise<readonly [string, ...string[]]> {
    return this.#resolveAll(host);
  }

  /** Does nothing, because simulated processes have no limit of descriptors. */
  onConnectionLimit(_report: unknown): Disposable {
    return { [Symbol.dispose]: () => {} };
  }

  async exchangeDatagram(
    remote: IpAddress,
    bytes: Uint8Array,
    { signal }: { readonly signal: AbortSignal },
  ): Promise<Uint8Array> {
    signal.throwIfAborted();
    await Promise.resolve();
    const target = { host: this.#resolve(remote.host, "udp"), port: remote.port };
    const { datagrams, unresponsive } = this.#shared;
    const isRefused = !unresponsive.has(target.host) && datagrams.find(target) === undefined;
    if (isRefused) throw refusedDatagramError(target, errnoError("ECONNREFUSED"));
    let onResponse: Receive = () => {};
    const local = { host: this.#sourceOf({ host: "0.0.0.0", port: 0 }, target), port: 0 };
    const socket = await this.bindDatagram(local, (response, from) => {
      if (from.host === target.host && from.port === target.port) onResponse(response, from);
    });
    try {
      const response = new Promise<Uint8Array>((resolve) => (onResponse = resolve));
      socket.send(bytes, target);
      return await Promise.race([response, aborted(signal)]);
    } finally {
      await socket[Symbol.asyncDispose]();
    }
  }

  interfaces(): readonly NetworkInterface[] {
    return [...this.#interfaces];
  }

  async isListening(target: IpAddress): Promise<boolean> {
    const isOwn = this.#interfaces.some(({ address }) => address === target.host);
    return isOwn && this.#shared.listeners.find(target) !== undefined;
  }

  /** Returns the interface with the default route, which is the first one that is not loopback. */
  defaultInterface(): string | undefined {
    return this.#interfaces.find(({ internal }) => !internal)?.name;
  }

  /**
   * Returns this host's address for a destination. The only routes are that of loopback and the
   * default route.
   */
  async sourceAddressFor(address: string): Promise<string | undefined> {
    return this.#interfaces.find(({ internal }) => internal === address.startsWith("127."))
      ?.address;
  }

  addInterface(added: NetworkInterface): void {
    this.#interfaces.push(added);
  }

  /** Adds a host name. By default only localhost exists. */
  addName(name: string, ...addresses: [string, ...string[]]): void {
    this.#shared.names.set(name, addresses);
  }

  /**
   * Makes a host unresponsive until disposed: connection attempts wait for their signal, datagrams
   * are lost.
   */
  silence(host: string): Disposable {
    const { unresponsive } = this.#shared;
    unresponsive.add(host);
    return { [Symbol.dispose]: () => unresponsive.delete(host) };
  }

  #resolve(host: string, dialing: "tcp" | "udp" = "tcp"): string {
    return this.#resolveAll(host, dialing)[0];
  }

  #resolveAll(host: string, dialing?: "tcp" | "udp"): readonly [string, ...string[]] {
    if (isAddress(host)) return [host];
    const addresses = this.#shared.names.get(host);
    if (addresses === undefined) throw lookupError(host, { code: "ENOTFOUND" }, dialing);
    return addresses;
  }

  /** Returns the source address, which the system chooses for a socket on a wildcard address. */
  #sourceOf(local: IpAddress, target: IpAddress): string {
    if (!isWildcard(local.host)) return local.host;
    if (target.host.startsWith("127.")) return "127.0.0.1";
    return this.#host ?? target.host;
  }
}

/** Names, sockets and listeners of all machines. */
class SharedNetwork {
  readonly names = new Map<string, readonly [string, ...string[]]>([["localhost", ["127.0.0.1"]]]);
  readonly unresponsive = new Set<string>();
  readonly datagrams = new PortTable<Receive>();
  readonly listeners = new PortTable<Listener>();
  readonly paths = new Map<string, Listener>();
}

/** A listener and its accepted streams. */
class Listener {
  readonly #accept: Accept;
  readonly #streams = new Set<Duplex>();

  constructor(accept: Accept) {
    this.#accept = accept;
  }

  open(peer: IpAddress, serverSends: Transmit, clientSends: Transmit): Duplex {
    const [server, client] = streamPair(serverSends, clientSends);
    this.#streams.add(server);
    server.on("close", () => this.#streams.delete(server));
    queueMicrotask(() => {
      if (!server.destroyed) this.#accept(server, peer);
    });
    return client;
  }

  listener(address: IpAddress | SocketPath, release: () => void): StreamListener {
    let isAccepting = true;
    const stopAccepting = (): void => {
      if (isAccepting) release();
      isAccepting = false;
    };
    return {
      address,
      stopAccepting,
      [Symbol.asyncDispose]: async () => {
        stopAccepting();
        const closed = [...this.#streams].map((stream) => {
          return new Promise((resolve) => stream.destroy().once("close", resolve));
        });
        await Promise.all(closed);
      },
    };
  }
}

/** Bound ports, with the rules for wildcard addresses. */
class PortTable<T> {
  readonly #bound = new Map<string, Bound<T>>();
  #nextFree = FIRST_FREE_PORT;

  bind(kind: "tcp" | "udp", local: IpAddress, receiver: T): Bound<T> {
    if (!isAddress(local.host)) throw bindError(kind, local, errnoError("EINVAL"));
    const address = { host: local.host, port: local.port || this.freePort(local.host) };
    if (this.#isInUse(address)) throw bindError(kind, local, errnoError("EADDRINUSE"));
    const bound = { address, receiver };
    this.#bound.set(hostPort(address), bound);
    return bound;
  }

  isBound(bound: Bound<T>): boolean {
    return this.#bound.get(hostPort(bound.address)) === bound;
  }

  release(bound: Bound<T>): void {
    if (this.isBound(bound)) this.#bound.delete(hostPort(bound.address));
  }

  find({ host, port }: IpAddress): T | undefined {
    for (const name of [host, "0.0.0.0", "::"]) {
      const bound = this.#bound.get(hostPort({ host: name, port }));
      if (bound !== undefined) return bound.receiver;
    }
    return undefined;
  }

  freePort(host: string): number {
    for (let tries = FIRST_FREE_PORT; tries <= LAST_PORT; tries += 1) {
      const port = this.#nextFree;
      this.#nextFree = port === LAST_PORT ? FIRST_FREE_PORT : port + 1;
      if (!this.#isInUse({ host, port })) return port;
    }
    throw bindError("tcp", { host, port: 0 }, errnoError("EADDRINUSE"));
  }

  #isInUse(address: IpAddress): boolean {
    if (this.find(address) !== undefined) return true;
    if (!isWildcard(address.host)) return false;
    return [...this.#bound.values()].some(({ address: other }) => other.port === address.port);
  }
}

function isAddress(host: string): boolean {
  return host.includes(":") || /^\d+\.\d+\.\d+\.\d+$/.test(host);
}

function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

/** Resolves when an empty segment has arrived, like the ones of a TCP handshake. */
function transmitEmpty(transmit: Transmit, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    signal.addEventListener("abort", onAbort);
    transmit(0, () => {
      signal.removeEventListener("abort", onAbort);
      resolve();
    });
  });
}

function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_resolve, reject) => {
    if (signal.aborted) reject(signal.reason);
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
  });
}
