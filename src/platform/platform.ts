/**
 * The interface to the operating system: time, randomness, network, disk and child processes.
 *
 * All other modules receive it as a parameter. They use no clock, timer, random source, socket,
 * file or process directly; a lint rule enforces this. `node/` is the real platform, `sim/` the
 * deterministic one. Both pass the tests of `conformance.ts`, which check the contracts in this
 * file.
 */
import type { X509Certificate } from "node:crypto";
import type { HeapProfiler, Profiler } from "node:inspector";
import type { Duplex } from "node:stream";
import type { Scheduler } from "./scheduler.ts";

/** Milliseconds on a monotonic clock. Its origin is arbitrary: only differences are meaningful. */
export type Instant = number & { readonly __brand: "Instant" };

export interface Clock {
  now(): Instant;
  /** Milliseconds since 1970 UTC. It can jump, so use it for display only. */
  wallMs(): number;
  /**
   * Calls `fire` once, after at least `delayMs` and never synchronously; `Infinity` never fires.
   * Data that arrived before is processed first, even after the process was suspended. Dispose to
   * cancel; disposing twice is safe.
   */
  after(delayMs: number, fire: () => void): Disposable;
  /**
   * Stops virtual time until the work has settled. Only simulated clocks have it; see `onThreads`.
   */
  stopDuring?(work: Promise<unknown>): void;
}

export interface Random {
  /** Returns a uniformly distributed number that is at least 0, and less than 1. */
  float(): number;
  /** Unpredictable bytes on the real platform, reproducible ones in simulation. */
  bytes(count: number): Uint8Array;
  /**
   * Returns an independent stream, so that an extra draw in one component does not change the
   * values of another. A second call with the same label returns a different stream.
   */
  fork(label: string): Random;
}

/**
 * An IP address with a port. `host` is not a name. Port 0 binds to a free port. As in Go, both
 * `0.0.0.0` and `::` bind to all addresses of both families, and `0.0.0.0` also works without IPv6.
 */
export interface IpAddress {
  readonly host: string;
  readonly port: number;
}
export interface SocketPath {
  readonly path: string;
  /** Access to the socket file that a listener creates. */
  readonly access?: SocketAccess;
}
/** Owner and mode of a socket file. "" leaves the default. */
export interface SocketAccess {
  /** The owner of the socket, as a name or a numeric ID. */
  readonly user: string;
  /** The group of the socket, as a numeric ID. */
  readonly group: string;
  /** The permissions of the socket, as an octal number. */
  readonly mode: string;
}

export interface DatagramSocket extends AsyncDisposable {
  readonly address: IpAddress;
  /** Datagrams may be dropped without an error. Takes ownership of `bytes`. */
  send(bytes: Uint8Array, to: IpAddress): void;
}
export interface DatagramOptions {
  /**
   * Allows several sockets with this option on one port, also of other programs, and also at a
   * wildcard address. A datagram goes to the socket with the exact address. Platforms without
   * support report the port as in use.
   */
  readonly isShared?: boolean;
}
/**
 * Takes ownership of `bytes`. `from` is not an IPv4-mapped IPv6 address, and may be reused after
 * the call: copy it to keep it.
 */
export type Receive = (bytes: Uint8Array, from: IpAddress) => void;

/**
 * A listener for connections. Disposing it frees the address and destroys all accepted streams
 * before it resolves.
 */
export interface StreamListener extends AsyncDisposable {
  readonly address: IpAddress | SocketPath;
  /** Frees the address, and leaves the accepted streams open until the listener is disposed. */
  stopAccepting(): void;
}
/**
 * Receives an accepted connection. `peer` is never an IPv4-mapped IPv6 address; on a socket path it
 * is `{ host: "", port: 0 }`.
 */
export type Accept = (stream: Duplex, peer: IpAddress) => void;

export interface ConnectOptions {
  readonly signal: AbortSignal;
  readonly tls?: TlsOptions;
  /**
   * The local IP address of the connection. Default: the system chooses it. A simulated host has
   * only one.
   */
  readonly fromHost?: string | undefined;
  /** The IP addresses to try. The host is then not resolved, and only names the peer for TLS. */
  readonly addresses?: readonly [string, ...string[]];
}

export interface ExchangeOptions {
  readonly signal: AbortSignal;
  /**
   * Whether to prefer an IPv4 address of the host name, as `resolve` does. Otherwise the datagram
   * goes to the address that `connect` tries first (RFC 6724).
   */
  readonly prefersIpv4?: boolean;
}

/**
 * The network of the machine: UDP, TCP, Unix sockets and TLS. A stream ends when the peer ends its
 * side, unless it has no TLS and its owner sets `allowHalfOpen`. An "error" event without a
 * listener is ignored.
 */
export interface Network {
  /**
   * Datagrams may be lost, duplicated or reordered.
   *
   * @throws {RollcallError} `net/bind`, with Go's error text (`bind: address already in use`)
   */
  bindDatagram(
    local: IpAddress,
    receive: Receive,
    options?: DatagramOptions,
  ): Promise<DatagramSocket>;
  /**
   * Listens for connections on a TCP port or a Unix socket.
   *
   * @throws {RollcallError} `net/bind`, also if the access of a socket file cannot be set
   */
  listen(local: IpAddress | SocketPath, accept: Accept): Promise<StreamListener>;
  /**
   * Reports each accepted connection that is closed because the process has too few file
   * descriptors.
   */
  onConnectionLimit(report: (closed: ClosedConnection) => void): Disposable;
  /**
   * Opens a connection, and resolves a host name first. The caller must destroy the stream.
   *
   * @throws {RollcallError} `net/dial` with the error text of Go's dialer (`dial tcp 127.0.0.1:1:
   *   connect: connection refused`), or the signal's reason
   */
  connect(remote: IpAddress | SocketPath, options: ConnectOptions): Promise<Duplex>;
  /**
   * Starts TLS on a stream from `connect`. The peer must have a certificate for `serverName`. Takes
   * ownership of the stream.
   *
   * @throws {RollcallError} `net/dial`, or the signal's reason; the stream is destroyed then
   */
  secure(
    stream: Duplex,
    options: {
      readonly signal: AbortSignal;
      readonly tls: TlsOptions & { readonly serverName: string };
    },
  ): Promise<Duplex>;
  /**
   * Starts TLS as the server on a stream from `listen`. Takes ownership of the stream, of which
   * nothing may have been read except what was put back with `unshift`.
   *
   * @throws {RollcallError} `net/dial` with the error text of Go's TLS server, or the signal's
   *   reason; the stream is destroyed then
   */
  secureAccepted(
    stream: Duplex,
    options: { readonly signal: AbortSignal; readonly tls: TlsServerOptions },
  ): Promise<AcceptedTls>;
  /**
   * Sends one datagram and resolves with the first response from the same address. Resolves host
   * names.
   *
   * @throws {RollcallError} `net/dial` if the name is unknown or the port is closed (`read udp
   *   127.0.0.1:1: read: connection refused`), or the signal's reason
   */
  exchangeDatagram(
    remote: IpAddress,
    bytes: Uint8Array,
    options: ExchangeOptions,
  ): Promise<Uint8Array>;
  /**
   * Returns all addresses of a host name: those with a route first, and among them IPv4. An address
   * resolves to itself.
   *
   * @throws {RollcallError} `net/dial` if the name is unknown
   */
  resolve(host: string): Promise<readonly [string, ...string[]]>;
  /**
   * Returns the addresses of this machine, by the index of their interface, IPv4 first. Includes
   * loopback, and on Linux also interfaces that are down or have no carrier.
   */
  interfaces(): readonly NetworkInterface[];
  /**
   * Returns whether a socket of this machine listens at an IP address, without connecting to it.
   * It is false if the system doesn't tell, as only Linux does, and for another network namespace.
   *
   * @param maxAgeMs how old the answer may be. Each look costs the kernel milliseconds
   */
  isListening(address: IpAddress, maxAgeMs?: number): Promise<boolean>;
  /** Returns the name of the interface of the preferred default route through an IPv4 gateway. */
  defaultInterface(): string | undefined;
  /**
   * Returns the address from which this machine would send to an IP address; undefined without a
   * route. Sends nothing.
   */
  sourceAddressFor(address: string): Promise<string | undefined>;
}
export interface ClosedConnection {
  /** Address of the client. */
  readonly host: string;
  /** Limit of accepted connections on all listeners together. */
  readonly limit: number;
}
/**
 * Certificates and protocol settings of TLS connections. Use one object for many connections: the
 * real platform parses each object once.
 */
export interface TlsContext {
  /**
   * The trusted authorities. Like the certificate and the key below, they are PEM text. Without
   * `ca`, the certificate authorities of the system are trusted.
   */
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  /** The oldest accepted version of TLS. The default is TLSv1.2. */
  readonly minVersion?: TlsVersion;
  /** Cipher suites of TLS 1.2 and earlier, in OpenSSL's format. */
  readonly ciphers?: string;
  /** Permitted key exchanges, in OpenSSL's format: `X25519:P-256`. */
  readonly groups?: string;
  /** Whether a server selects the cipher suite by its own order instead of the client's. */
  readonly prefersOwnCiphers?: boolean;
}
export type TlsVersion = "TLSv1" | "TLSv1.1" | "TLSv1.2" | "TLSv1.3";
export interface TlsOptions {
  readonly serverName?: string;
  readonly skipVerify?: boolean;
  /**
   * Accepts an RSA key of 1,024 bits, and with `skipVerify` also a handshake that is signed with
   * SHA-1. Health checks need this for old devices.
   */
  readonly acceptsWeakServers?: boolean;
  /** Verifies the authority of the certificate, but not its names. */
  readonly acceptsAnyName?: boolean;
  /** The URI that the certificate must contain, instead of a name (SPIFFE). */
  readonly uri?: string;
  readonly context?: TlsContext;
  /** Protocols to offer, the preferred one first. */
  readonly alpn?: readonly string[];
  /** Whether the peer is trusted, with the same effect as in `TlsServerOptions`. */
  readonly isPeerTrusted?: boolean;
  readonly admit?: AdmitPeer;
}
/**
 * Called at the end of a handshake, with the encrypted connection and the peer's own certificate.
 * The handshake fails with the error that this function throws.
 */
export type AdmitPeer = (stream: Duplex, certificate: X509Certificate | undefined) => void;
export interface AcceptedTls {
  readonly stream: Duplex;
  /** The protocol of `alpn` that was negotiated; "" if the client offered none. */
  readonly protocol: string;
  /** Whether the client has a certificate for this DNS name. */
  hasCertificateFor(name: string): boolean;
  /**
   * The alternative names in the client's certificate, in OpenSSL's format, or "" if it has no
   * certificate.
   */
  readonly clientNames: string;
}
export interface TlsServerOptions {
  readonly context: TlsContext;
  /** Whether clients need a certificate that an authority in `context.ca` has signed. */
  readonly requiresCertificate: boolean;
  /** Supported protocols, the preferred one first. */
  readonly alpn?: readonly string[];
  /**
   * Skips the limits on the cost of the handshake, which slow down every later message. The
   * certificate is still verified, but a hostile one can block the process for seconds.
   */
  readonly isPeerTrusted?: boolean;
  readonly admit?: AdmitPeer;
}
export interface NetworkInterface {
  readonly name: string;
  readonly address: string;
  /** Length of the network prefix, if known. */
  readonly prefixBits?: number;
  /** Whether this is the loopback interface. */
  readonly internal: boolean;
  /**
   * The details of the link, which only Linux provides. Without them, the interface is up and has a
   * carrier.
   */
  readonly link?: Link;
}
/**
 * A flag of a network interface, with Go's name. `running` means that the interface has a carrier.
 */
export type LinkFlag = "up" | "broadcast" | "loopback" | "pointtopoint" | "multicast" | "running";
/** The properties of an interface. Unknown ones are 0 or "". */
export interface Link {
  readonly index: number;
  readonly mtu: number;
  readonly hardwareAddress: string;
  /** The flags of the interface, in the order of `LinkFlag`. */
  readonly flags: readonly LinkFlag[];
}

export interface DiskEntry {
  readonly name: string;
  readonly kind: "file" | "directory" | "other";
}
/**
 * The file system. Reading a missing file returns undefined. Any other failure throws
 * `disk/failed`.
 */
export interface Disk {
  /**
   * Returns the content of a file.
   *
   * @param maxBytes a larger file is not read, and a pipe is read no further. See `isTooLarge`.
   */
  read(path: string, maxBytes?: number): Promise<Uint8Array | undefined>;
  /**
   * Returns the entries of a directory sorted by name, or undefined if it is missing. Symbolic
   * links are followed, and a broken one has the kind "other".
   */
  list(path: string): Promise<readonly DiskEntry[] | undefined>;
  /** Returns the absolute path without symbolic links. Throws if the path does not exist. */
  realPath(path: string): Promise<string>;
  /**
   * Replaces the file's content atomically and durably. A crash before this resolves leaves the old
   * or the new content, and possibly a file `<name>.<unique>.tmp`. The default `mode` is 0o600.
   */
  replace(path: string, bytes: Uint8Array, options?: { readonly mode?: number }): Promise<void>;
  /**
   * Writes at the start of the file, and keeps any bytes beyond. Creates a missing file with mode
   * 0o600. Neither atomic nor durable: a power loss can leave a mix of old, new and damaged bytes.
   */
  overwrite(path: string, bytes: Uint8Array): Promise<void>;
  /**
   * Writes at the current end of the file, also if another program has truncated or moved it.
   * Creates a missing file with `mode`, by default 0o600. Not durable.
   *
   * @returns the size of the file; 0 for a device
   */
  append(
    path: string,
    bytes: Uint8Array,
    options?: { readonly mode?: number | undefined },
  ): Promise<number>;
  /** Renames a file or a directory. Replaces an existing file at `to`. Not durable by default. */
  rename(from: string, to: string, options?: { readonly isDurable?: boolean }): Promise<void>;
  /**
   * Gives a file a second name, which must not exist, durably. Where a hard link is impossible, it
   * copies the file; a crash can then leave a part of it.
   */
  link(from: string, to: string): Promise<void>;
  /**
   * Returns whether another program has an exclusive lock (flock) on an existing file; undefined if
   * this system cannot tell.
   */
  isLocked(path: string): Promise<boolean | undefined>;
  /**
   * Creates missing parents too. Does nothing if the directory exists. The default `mode` is 0o755.
   */
  makeDirectory(path: string, options?: { readonly mode?: number }): Promise<void>;
  /**
   * Returns whether users outside of the directory's group have any access to it. Always false on
   * Windows, where the mode does not tell.
   */
  isOpenToOthers(directory: string): Promise<boolean>;
  /** Returns the ID of the device that has a path. Paths in one file system have the same ID. */
  deviceOf(path: string): Promise<string>;
  /**
   * Returns a text that tells a file from its copies, and from a later file at its path. Moving the
   * file within its file system keeps the text. Undefined if the file doesn't exist.
   */
  identityOf(path: string): Promise<string | undefined>;
  /** Deletes a file durably. Does nothing if it does not exist. */
  remove(path: string): Promise<void>;
  /** Deletes an empty directory. Does nothing if it does not exist. */
  removeDirectory(path: string): Promise<void>;
  /** Opens a file for reading and writing, and creates it if it does not exist. */
  open(path: string, options?: OpenOptions): Promise<DiskFile>;
  /**
   * Reserves an existing directory until disposal or the end of the process. A lock that a crash
   * left does not count.
   *
   * @param onLost called if another process has reserved the directory because this one did not
   *   respond
   * @throws {RollcallError} `disk/failed`; if the directory is in use, the message names the
   *   process
   */
  lock(directory: string, onLost: (message: string) => void): Promise<AsyncDisposable>;
  /** Returns the space that this process can still use on the directory's file system. */
  freeBytes(directory: string): Promise<number>;
}
export interface OpenOptions {
  /** Tells that the caller syncs after each write, so that the platform can combine both. */
  readonly syncsEachWrite?: boolean;
  /**
   * Whether the file is opened only for reading. That needs no permission to write, and fails for a
   * missing file. A pipe works too: its size is 0, and each read continues the previous one.
   */
  readonly isReadOnly?: boolean;
}
export interface DiskFile extends AsyncDisposable {
  readonly sizeBytes: number;
  /**
   * Returns `count` bytes from `offset`, or fewer at the end of the file.
   *
   * @param spare memory that the caller no longer needs, which the result may reuse
   */
  read(offset: number, count: number, spare?: ArrayBufferLike): Promise<Uint8Array>;
  write(offset: number, bytes: Uint8Array): Promise<void>;
  truncate(sizeBytes: number): Promise<void>;
  /**
   * Makes all earlier writes survive a power loss. Until it resolves, each may be kept, lost or
   * torn. After a failure all later calls fail too, because the kernel may have discarded the
   * writes.
   */
  sync(): Promise<void>;
}

/** A program with its arguments. */
export interface CommandLine {
  /** The program and its arguments. The program is searched in PATH. */
  readonly argv: readonly [string, ...string[]];
  /** Whether Windows gets the arguments without added quotes, as `cmd` requires. */
  readonly isVerbatim?: boolean;
}

export interface ProcessRequest extends CommandLine {
  /** The changes to the agent's environment. An undefined value removes a variable. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** The standard input. Parts are taken as fast as the process reads them. */
  readonly stdin?: Uint8Array | AsyncIterable<Uint8Array>;
  /** Number of bytes to keep from the end of the combined stdout and stderr. */
  readonly outputMaxBytes: number;
  /**
   * Receives the output as it arrives. Called again only after the returned promise has resolved; a
   * process that prints faster is blocked. Must not reject. `run` resolves after the last call.
   */
  readonly onOutput?: (bytes: Uint8Array) => Promise<void>;
  /** A signal that kills the process and its children when it is aborted. */
  readonly signal: AbortSignal;
}
/**
 * How a child process has ended. `code` is -1 if a signal from elsewhere ended the process.
 * "killed" means that the request was aborted.
 */
export type ProcessResult =
  | Readonly<{ kind: "exit"; code: number; output: Uint8Array; outputTotalBytes: number }>
  | Readonly<{ kind: "killed"; output: Uint8Array; outputTotalBytes: number }>
  /**
   * The process could not be started. `message` is Go's error text (`fork/exec /no/such: no such
   * file or directory`).
   */
  | Readonly<{ kind: "unstartable"; message: string }>;

export interface Processes {
  run(request: ProcessRequest): Promise<ProcessResult>;
}

/** Resources of the machine and of this process. Unknown values are 0. */
export interface HostUsage {
  readonly kernelVersion: string;
  /** The architecture as `uname -m` prints it, such as x86_64. */
  readonly kernelArch: string;
  readonly memoryTotalBytes: number;
  readonly memoryFreeBytes: number;
  readonly cpus: readonly { readonly model: string; readonly mhz: number }[];
  /** The size of the used part of this process's heap. */
  readonly heapUsedBytes: number;
  readonly residentBytes: number;
  /** CPU time of this process. */
  readonly processorS: number;
  readonly startedAtWallMs: number;
  /** Longest recent delay of the event loop. */
  readonly loopDelayMs: number;
}

/** Resources of this process that only Linux reports. */
export interface ProcessResources {
  /** The number of open file descriptors, including those of sockets. */
  readonly openFiles: number;
  /** The limit that `ulimit -n` shows; can be Infinity. */
  readonly openFilesMax: number;
  readonly virtualBytes: number;
}

/** The size and use of a file system. */
export interface FileSystemUsage {
  /** The name of its format, such as `xfs`; "" if it is unknown. */
  readonly type: string;
  readonly totalBytes: number;
  readonly usedBytes: number;
  /** The unused space, without the part that is reserved for root. */
  readonly freeBytes: number;
  readonly inodeCount: number;
  readonly freeInodeCount: number;
}

export interface Host {
  readonly hostname: string;
  /** The ID of this process. */
  readonly pid: number;
  /**
   * The operating system by Go's name, such as linux, darwin or windows. The architecture has Go's
   * name too, such as amd64 or arm64.
   */
  readonly os: string;
  readonly arch: string;
  readonly cpuCount: number;
  /** The smaller of V8's heap limit and the memory of the container or machine. */
  readonly memoryLimitBytes: number;
  /**
   * Returns the used part of that limit: the heap and its buffers, with their garbage. Faster than
   * `usage`.
   */
  heapBytes(): number;
  /** Runs a full collection, which blocks the process. */
  collectGarbage(): void;
  /**
   * Reports each pause of the garbage collector, some time after it. `startedAtMs` is a time of
   * `Clock.now`.
   */
  onCollection(report: (pauseMs: number, startedAtMs: number) => void): Disposable;
  /** Returns the time for which the event loop has not been idle since the start. */
  loopBusyMs(): number;
  /** Returns the processor time of all threads since the start. Faster than `usage`. */
  cpuMs(): number;
  usage(): HostUsage;
  /** Returns the whole seconds since the machine has booted. */
  uptimeS(): number;
  /** Measures the file system at `/`. Rejects with the error of the operating system. */
  rootFileSystem(): Promise<FileSystemUsage>;
  /**
   * Returns the resources that this process uses, such as open files. Returns undefined without
   * Linux's `/proc`. It is not part of `usage`, because older kernels need a list of all open
   * files.
   */
  processResources(): ProcessResources | undefined;
  env(name: string): string | undefined;
  /**
   * Returns the absolute path of the directory at which relative paths start. The variable `PWD`
   * can name another directory, because only shells update it.
   */
  workingDirectory(): string;
  /** Returns the offset of local time from UTC at that time, for display only. */
  zoneOffsetMinutes(wallMs: number): number;
}

/**
 * Profiles of this process, as V8 records them (Chrome DevTools Protocol, "Profiler" and
 * "HeapProfiler").
 */
export interface Profiles {
  /**
   * Samples the running functions until the time is over.
   *
   * @throws {RollcallError} `request/refused` if too many profiles are recorded already, or the
   *   signal's reason
   */
  cpu(durationMs: number, signal: AbortSignal): Promise<Profiler.Profile>;
  /**
   * Returns where the objects in use were allocated. Contains samples of those that were allocated
   * since the first call, which takes a second.
   */
  heap(): Promise<HeapProfiler.SamplingHeapProfile>;
  /** Returns the type of each open socket, timer and pending operation. */
  resources(): readonly string[];
  /** The program and its arguments. */
  readonly commandLine: readonly string[];
}

export interface Platform {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly network: Network;
  readonly disk: Disk;
  readonly processes: Processes;
  readonly host: Host;
  readonly profiles: Profiles;
}
