/**
 * TLS of an agent: its certificates, and the handshakes of all connections that use them. Only this
 * module knows the `verify_*` settings (Consul: tlsutil/config.go).
 *
 * New handshakes use the files that were loaded last. Open connections continue, unless the new
 * settings could refuse them.
 */
import type { Duplex } from "node:stream";
import { getOrCreate } from "../collections/index.ts";
import type { RuntimeConfig, TlsConfig, TlsSettings } from "../config/index.ts";
import { messageOf, RollcallError } from "../errors/index.ts";
import type { MemoryBudget } from "../limits/index.ts";
import { serverNameOf } from "../model/index.ts";
import {
  authorityBlocks,
  deadlineSignal,
  hostPort,
  type AcceptedTls,
  type Disk,
  type IpAddress,
  type Logger,
  type Platform,
  type TlsContext,
  type TlsOptions,
} from "../platform/index.ts";
import { ipAddress, type RpcTls, type SecuredConnection } from "../rpc/index.ts";
import { asksForName, firstRecordType, HANDSHAKE_RECORD } from "./first-record.ts";
import { HandshakeLog } from "./handshake-log.ts";
import { startHandshake } from "./handshakes.ts";
import { hasPoolProof, poolProofOf, type GossipPool } from "./pool-proof.ts";
import { RevokedKeys } from "./revoked-keys.ts";
import { withAutoCertificate, type AutoCertificate } from "./auto-certificate.ts";
import { readTlsFiles, type LoadedTls, type TlsFiles } from "./tls-files.ts";

/**
 * Reads the certificates and keys that the TLS configuration names.
 *
 * @throws {RollcallError} `config/invalid` with Consul's text, or `disk/failed`
 */
export async function loadTls(disk: Disk, settings: TlsConfig): Promise<LoadedTls> {
  const { isEnabled } = settings.autoCertificate;
  const read = (of: TlsSettings): Promise<TlsFiles> => readTlsFiles(disk, of, isEnabled);
  const { rpc, https, grpc } = settings;
  return { settings, rpc: await read(rpc), https: await read(https), grpc: await read(grpc) };
}

/** Returns warnings about settings that Consul accepts, but that do not do what they seem to. */
export function tlsWarnings(
  { settings, https, grpc }: LoadedTls,
  ports: Pick<RuntimeConfig["ports"], "https" | "grpcTls">,
): readonly string[] {
  const incomplete = [settings.rpc, settings.https, settings.grpc].some(
    ({ certFile, keyFile }) => (certFile === "") !== (keyFile === ""),
  );
  const failing = (key: string, port: number, { hasCertificate }: TlsFiles): string[] =>
    port > 0 && !hasCertificate && !settings.autoCertificate.isEnabled
      ? [`${key} is set without cert_file and key_file: every TLS handshake fails`]
      : [];
  return [
    ...(incomplete ? ["TLS needs both cert_file and key_file: one alone has no effect"] : []),
    ...failing("ports.https", ports.https, https),
    ...failing("ports.grpc_tls", ports.grpcTls, grpc),
  ];
}

/** The first bytes that select TLS on the RPC port, with and without a client certificate. */
const TLS_BYTE = Uint8Array.of(3);
const NEW_CLIENT_BYTE = Uint8Array.of(7);
/**
 * A fatal alert "unrecognized_name" (RFC 6066 §3), which Go's server sends if it has no
 * certificate.
 */
const NO_CERTIFICATE_ALERT = Uint8Array.of(21, 3, 1, 0, 2, 2, 112);
const PLAINTEXT_RESPONSE =
  "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";
/** The protocols that the HTTPS port offers in ALPN, as Consul does. */
const HTTP_PROTOCOLS = ["h2", "http/1.1"] as const;

interface TlsConfiguratorOptions {
  readonly platform: Pick<Platform, "clock" | "scheduler" | "network">;
  readonly logger: Logger;
  readonly config: Pick<RuntimeConfig, "bindAddr" | "datacenter" | "dnsDomain" | "limits">;
  readonly loaded: LoadedTls;
  readonly memory: MemoryBudget;
}

/** The authorities of the service mesh, which also sign the certificates of client agents. */
export interface MeshAuthorities {
  /** The trust domain, which is part of the URI in all certificates of these authorities. */
  readonly trustDomain: string;
  /** The certificates of the mesh's authorities, as PEM. */
  readonly authorities: string;
}

/**
 * The certificate that a server presents to the servers of peered clusters, which have no client
 * certificate.
 */
interface PeerCertificate {
  serverName(): string | undefined;
  certificate(): Promise<Pick<TlsContext, "cert" | "key">>;
}

interface Incoming {
  readonly stream: Duplex;
  readonly peer: IpAddress;
  readonly port: "RPC" | "HTTPS" | "gRPC";
  readonly alpn?: readonly string[] | undefined;
}

export class TlsConfigurator {
  readonly #options: TlsConfiguratorOptions;
  readonly #log: HandshakeLog;
  readonly #revoked: RevokedKeys;
  readonly #listeners = { dialer: new Set<() => void>(), acceptor: new Set<() => void>() };
  #files: LoadedTls;
  #issued: AutoCertificate | undefined;
  /**
   * Whether a server closed a connection, maybe because it does not accept the issued certificate.
   */
  isIssuedRefused = false;
  /**
   * The server that last closed a connection before its first reply, and when, on the monotonic
   * clock. It is dropped if that server then can't be reached, because a firewall or a crash also
   * closes connections.
   */
  lastRefusal: { readonly address: string; readonly atMs: number } | undefined;
  /** The files, with the issued certificate. */
  #loaded: LoadedTls;
  #mesh: MeshAuthorities | undefined;
  /** The contexts that also trust the authorities of the mesh. */
  #meshContexts = new WeakMap<TlsContext, TlsContext>();
  readonly rpc: RpcTls;
  /**
   * The gossip pool, whose members skip the limits on handshakes with each other. Undefined until
   * it has started.
   */
  pool: GossipPool | undefined;

  constructor(options: TlsConfiguratorOptions) {
    this.#options = options;
    this.#files = options.loaded;
    this.#loaded = options.loaded;
    this.#revoked = new RevokedKeys(options.loaded.settings.revokedKeys);
    this.#log = new HandshakeLog(options.platform.clock, options.logger.named("tls"));
    const isRequired = (): boolean => this.#loaded.settings.rpc.verifyIncoming;
    this.rpc = {
      get isRequired() {
        return isRequired();
      },
      logPlaintext: (peer) =>
        this.#log.add("Non-TLS connection attempted with VerifyIncoming set", "", peer.host, {
          conn: `from=${hostPort(peer)}`,
        }),
      accept: (...incoming) => this.#acceptRpc(...incoming),
      acceptNewClient: (stream, peer) => this.#acceptNewClient(stream, peer),
      authorities: () => {
        const { ca } = this.#loaded.rpc.context;
        return ca === undefined ? [] : [ca];
      },
      connect: (address, datacenter, signal) => this.#connectRpc(address, datacenter, signal),
      connectAsNewClient: (address, signal) => this.connectAsNewClient(address, false, signal),
      refused: (server, error) => this.#refused(server, error),
      onChange: (side, listener) => {
        this.#listeners[side].add(listener);
        return { [Symbol.dispose]: () => void this.#listeners[side].delete(listener) };
      },
    };
  }

  /** The settings and files that were loaded last. */
  get loaded(): LoadedTls {
    return this.#files;
  }

  /** The same with the certificate that the servers issued: new handshakes use it. */
  get current(): LoadedTls {
    return this.#loaded;
  }

  /**
   * Uses other settings and certificates for new handshakes. Connections between agents that may
   * violate the new settings are replaced.
   */
  replace(loaded: LoadedTls): void {
    // The servers have sent a copy of their authorities. An authority that the operator removes
    // from `ca_file` would stay trusted through that copy, so the file replaces the copy.
    const { ca } = loaded.rpc.context;
    if (this.#issued !== undefined && ca !== undefined && losesAuthority(this.#files, loaded)) {
      this.#issued = { ...this.#issued, authorities: ca };
    }

    const previous = this.#loaded;
    this.#files = loaded;
    this.#loaded = this.#issued === undefined ? loaded : withAutoCertificate(loaded, this.#issued);
    this.#revoked.replace(loaded.settings.revokedKeys);
    for (const side of ["dialer", "acceptor"] as const) {
      if (!isStricter(side, previous, this.#loaded)) continue;
      for (const listener of this.#listeners[side]) listener();
    }
  }

  /** Uses a certificate that the servers issued for new handshakes. */
  useAutoCertificate(issued: AutoCertificate): void {
    this.#issued = issued;
    this.isIssuedRefused = false;
    this.replace(this.#files);
  }

  /**
   * Connects to the RPC port of a server, without a client certificate: the servers issue one
   * there. Without `ca_file`, the server is verified only if this agent knows the authorities of
   * the servers from an earlier reply.
   *
   * @param isExpired whether the issued certificate is invalid. Then those authorities may be
   *   outdated too, and do not count without `ca_file`: the agent would never recover
   * @throws {RollcallError} `net/dial`, or the signal's reason
   */
  async connectAsNewClient(
    address: string,
    isExpired: boolean,
    signal: AbortSignal,
  ): Promise<Duplex> {
    const { network } = this.#options.platform;
    const { settings, rpc } = this.#loaded;
    const isConfigured = this.#files.rpc.context.ca !== undefined;
    const { cert: _cert, key: _key, ...context } = rpc.context;
    const stream = await this.#dial(address, signal);
    stream.write(NEW_CLIENT_BYTE);
    const tls = {
      context,
      serverName: this.#serverName(this.#options.config.datacenter),
      skipVerify: !isConfigured && (isExpired || context.ca === undefined),
      acceptsAnyName: !settings.rpc.verifyServerHostname,
      admit: this.#revoked.admit,
    };
    return network.secure(stream, { signal, tls });
  }

  /**
   * Connects to a server through a mesh gateway. Gateways can be public, so both sides are verified
   * whatever the settings are.
   *
   * @throws {RollcallError} `net/dial`, or the signal's reason
   */
  connectThroughGateway(
    gateway: IpAddress,
    serverName: string,
    protocol: string,
    signal: AbortSignal,
  ): Promise<Duplex> {
    const { context } = this.#loaded.rpc;
    const tls = { context, serverName, alpn: [protocol], admit: this.#revoked.admit };
    return this.#options.platform.network.connect(gateway, { signal, tls });
  }

  /** Lets client agents also connect with a certificate that the mesh's authorities have signed. */
  trustClientAgents(mesh: MeshAuthorities): void {
    this.#mesh = mesh;
    this.#meshContexts = new WeakMap();
  }

  /**
   * Performs the handshake of a connection to the HTTPS port.
   *
   * @returns undefined if it failed
   */
  async acceptHttps(stream: Duplex, peer: IpAddress): Promise<AcceptedTls | undefined> {
    const timeoutMs = this.#options.config.limits.httpsHandshakeTimeoutMs;
    const incoming: Incoming = { stream, peer, port: "HTTPS", alpn: HTTP_PROTOCOLS };
    return this.#withDeadline(incoming, timeoutMs, (signal) => {
      const { https, settings } = this.#loaded;
      return this.#handshake(incoming, https, settings.https.verifyIncoming, signal);
    });
  }

  /**
   * Performs the handshake of a connection to the gRPC port.
   *
   * @returns undefined if it failed
   */
  async acceptGrpc(
    stream: Duplex,
    peer: IpAddress,
    forPeers?: PeerCertificate,
  ): Promise<{ readonly stream: Duplex; readonly isOfPeer: boolean } | undefined> {
    const timeoutMs = this.#options.config.limits.httpsHandshakeTimeoutMs;
    const incoming: Incoming = { stream, peer, port: "gRPC", alpn: ["h2"] };
    let isOfPeer = false;
    const accepted = await this.#withDeadline(incoming, timeoutMs, async (signal) => {
      const { grpc, settings } = this.#loaded;
      if (forPeers === undefined || !asksForName(stream, forPeers.serverName())) {
        return this.#handshake(incoming, grpc, settings.grpc.verifyIncoming, signal);
      }
      isOfPeer = true;
      const context = { ...grpc.context, ...(await forPeers.certificate()) };
      signal.throwIfAborted();
      return this.#handshake(incoming, { ...grpc, context, hasCertificate: true }, false, signal);
    });
    return accepted && { stream: accepted.stream, isOfPeer };
  }

  /**
   * Returns the options of a check's connection: with the agent's certificates if
   * `enable_agent_tls_for_checks` is set.
   */
  checkOptions(): TlsOptions {
    const { settings, rpc } = this.#loaded;
    if (!settings.isUsedForChecks) return {};
    return { context: rpc.context, serverName: settings.serverName, admit: this.#revoked.admit };
  }

  async #acceptRpc(
    stream: Duplex,
    peer: IpAddress,
    alpn?: readonly string[],
  ): Promise<SecuredConnection | undefined> {
    const timeoutMs = this.#options.config.limits.rpcHandshakeTimeoutMs;
    const incoming: Incoming = { stream, peer, port: "RPC", alpn };
    const { rpc, settings } = this.#loaded;
    const { verifyServerHostname } = settings.rpc;
    const verifyIncoming = settings.rpc.verifyIncoming || alpn !== undefined;
    const accepted = await this.#withDeadline(incoming, timeoutMs, (signal) =>
      this.#handshake(incoming, rpc, verifyIncoming, signal),
    );
    if (accepted === undefined) return undefined;
    // Consul's client agents verify the server after the handshake, unless verify_server_hostname
    // is set.
    accepted.stream.once("close", () => {
      if (accepted.stream.readableDidRead) return;
      const message = "client closed a connection after the TLS handshake";
      this.#log.add(message, "", peer.host, { from: hostPort(peer) });
    });
    const isUnverified = !verifyIncoming || !verifyServerHostname;
    const name = this.#serverName(this.#options.config.datacenter);
    const isServer =
      !this.#isOfMesh(accepted) && (isUnverified || accepted.hasCertificateFor(name));
    return { stream: accepted.stream, isServer, protocol: accepted.protocol };
  }

  async #acceptNewClient(stream: Duplex, peer: IpAddress): Promise<Duplex | undefined> {
    const timeoutMs = this.#options.config.limits.rpcHandshakeTimeoutMs;
    const incoming: Incoming = { stream, peer, port: "RPC" };
    const accepted = await this.#withDeadline(incoming, timeoutMs, (signal) =>
      this.#handshake(incoming, this.#loaded.rpc, false, signal),
    );
    return accepted?.stream;
  }

  async #handshake(
    { stream, peer, port, alpn }: Incoming,
    { context, hasCertificate }: TlsFiles,
    requiresCertificate: boolean,
    signal: AbortSignal,
  ): Promise<AcceptedTls> {
    if (!hasCertificate) {
      stream.end(NO_CERTIFICATE_ALERT);
      throw new RollcallError("net/dial", "tls: no certificates configured");
    }
    const { clock, network } = this.#options.platform;
    const tls = {
      context: requiresCertificate ? this.#withMesh(context) : context,
      requiresCertificate,
      admit: this.#revoked.admit,
      isPeerTrusted:
        port === "RPC" &&
        this.pool !== undefined &&
        hasPoolProof(this.pool, stream, peer.host, clock.wallMs()),
      ...(alpn === undefined ? {} : { alpn }),
    };
    const accepted = await network.secureAccepted(stream, { signal, tls });
    if (this.#isOfMesh(accepted) && !this.#isOfMesh(accepted, "agent/client/")) {
      throw new RollcallError("net/dial", "tls: service certificates are not accepted here");
    }
    return accepted;
  }

  #withMesh(context: TlsContext): TlsContext {
    if (this.#mesh === undefined) return context;
    const { authorities } = this.#mesh;
    const extend = (): TlsContext => ({ ...context, ca: `${context.ca ?? ""}\n${authorities}` });
    return getOrCreate(this.#meshContexts, context, extend);
  }

  /** Whether a client has a certificate of the mesh whose URI has this path. */
  #isOfMesh({ clientNames }: AcceptedTls, path = ""): boolean {
    if (this.#mesh === undefined) return false;
    // Vault keeps the trust domain of a request, and a new client agent does not know the right
    // one.
    if (/spiffe:\/\/[^/]*\/agent\/client\//.test(clientNames)) return true;
    return clientNames.includes(`spiffe://${this.#mesh.trustDomain}/${path}`);
  }

  /**
   * Calls `accept` when the client has sent the start of its handshake, and clients with fewer
   * handshakes had their turn.
   */
  async #withDeadline(
    { stream, peer, port }: Incoming,
    timeoutMs: number,
    accept: (signal: AbortSignal) => Promise<AcceptedTls>,
  ): Promise<AcceptedTls | undefined> {
    const { clock, scheduler } = this.#options.platform;
    const deadline = deadlineSignal(clock, timeoutMs, {
      timeoutError: () => new RollcallError("net/dial", "tls: handshake timeout"),
    });
    deadline.signal.addEventListener("abort", () => stream.destroy());
    const handshake = startHandshake({ scheduler, memory: this.#options.memory }, peer.host, () =>
      deadline.abort(new RollcallError("net/dial", "tls: too many handshakes in progress")),
    );
    const settled = (): void => {
      stream.off("close", settled);
      deadline[Symbol.dispose]();
      handshake[Symbol.dispose]();
    };
    stream.on("close", settled);

    try {
      const type = await firstRecordType(stream, deadline.signal);
      if (port === "HTTPS" && type !== HANDSHAKE_RECORD) {
        stream.end(PLAINTEXT_RESPONSE);
        throw new RollcallError("net/dial", "tls: first record does not look like a TLS handshake");
      }
      await handshake.turn();
      const secured = await accept(deadline.signal);
      settled();
      return secured;
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      const from = hostPort(peer);
      this.#log.add(`TLS handshake failed on the ${port} port`, error.message, peer.host, { from });
      // Closing with unread data would reset the connection, and the client would lose the response
      // or alert.
      if (stream.writableEnded) stream.resume();
      else stream.destroy();
      if (stream.closed) settled();
      return undefined;
    }
  }

  /** Returns the name in the certificates of a datacenter's servers. */
  #serverName(datacenter: string): string {
    return serverNameOf(datacenter, this.#options.config.dnsDomain);
  }

  #refused(server: string, error: string): void {
    this.isIssuedRefused = true;
    this.lastRefusal = { address: server, atMs: this.#options.platform.clock.now() };
    const { settings, rpc } = this.#loaded;
    const certificate =
      rpc.context.cert === undefined ? "without a certificate" : "with a certificate";
    const kind = settings.rpc.verifyOutgoing ? certificate : "without TLS";
    const message = `server closed a connection ${kind} before its first reply`;
    // With TLS 1.3, a server refuses a certificate while this agent already sends its first call.
    // Timing decides whether the agent reads the alert or its write fails, so both count as one.
    this.#log.add(message, error, server, { server }, "refused");
  }

  /**
   * Connects from `bind_addr`, as Consul does: servers recognize each other by it, and firewalls
   * may require it.
   */
  async #dial(address: string, signal: AbortSignal): Promise<Duplex> {
    const { platform, config } = this.#options;
    const remote = ipAddress(address);
    const isAny = config.bindAddr === "0.0.0.0" || config.bindAddr === "::";
    const isSameFamily = config.bindAddr.includes(":") === remote.host.includes(":");
    const fromHost = !isAny && isSameFamily ? config.bindAddr : undefined;
    try {
      return await platform.network.connect(remote, { signal, fromHost });
    } catch (error) {
      if (this.lastRefusal?.address === address) this.lastRefusal = undefined;
      throw error;
    }
  }

  /** Returns the options of a connection to a server that follow from an encrypted pool. */
  #poolOptions(address: string): Pick<TlsOptions, "alpn" | "isPeerTrusted"> {
    const { pool } = this;
    const [key] = pool?.keys() ?? [];
    if (pool === undefined || key === undefined) return {};
    const wallMs = this.#options.platform.clock.wallMs();
    const proof = poolProofOf(key, pool.host, ipAddress(address).host, wallMs);
    return { alpn: [proof], isPeerTrusted: pool.serverAddresses().includes(address) };
  }

  async #connectRpc(address: string, datacenter: string, signal: AbortSignal): Promise<Duplex> {
    const { platform } = this.#options;
    const { settings, rpc } = this.#loaded;
    const stream = await this.#dial(address, signal);
    if (!settings.rpc.verifyOutgoing) return stream;
    stream.write(TLS_BYTE);
    const serverName = this.#serverName(datacenter);
    const acceptsAnyName = !settings.rpc.verifyServerHostname;
    const tls = {
      context: rpc.context,
      serverName,
      acceptsAnyName,
      admit: this.#revoked.admit,
      ...this.#poolOptions(address),
    };
    try {
      return await platform.network.secure(stream, { signal, tls });
    } catch (error) {
      if (!signal.aborted) {
        this.#log.add("TLS handshake with a server failed", messageOf(error), address, {
          server: address,
        });
      }
      throw error;
    }
  }
}

/**
 * Whether a connection that was verified with the previous settings could fail with the next ones.
 */
function isStricter(side: "dialer" | "acceptor", previous: LoadedTls, next: LoadedTls): boolean {
  const verifies = side === "dialer" ? "verifyOutgoing" : "verifyIncoming";
  const [before, after] = [previous.settings.rpc, next.settings.rpc];
  if (!after[verifies]) return false;
  const verifiesMore =
    !before[verifies] || (after.verifyServerHostname && !before.verifyServerHostname);
  return verifiesMore || losesAuthority(previous, next);
}

/** Whether the next settings lack an authority that the previous ones trust on the RPC port. */
function losesAuthority(previous: LoadedTls, next: LoadedTls): boolean {
  const trusted = new Set(authorityBlocks(next.rpc.context.ca ?? ""));
  const authorities = authorityBlocks(previous.rpc.context.ca ?? "");
  return authorities.some((authority) => !trusted.has(authority));
}
