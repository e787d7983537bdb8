/**
 * The client: an object for each part of the HTTP API, and registrations, locks and elections that
 * use them.
 */
import type { Endpoints, ServiceDefinition } from "./endpoints.ts";
import { registerGrpcResolver, type GrpcLibrary } from "./grpc-resolver.ts";
import { LiveConfig, type LiveConfigOptions, type StandardSchema } from "./live-config.ts";
import {
  acquireLock,
  runElection,
  type Lock,
  type LockDependencies,
  type LockOptions,
} from "./lock.ts";
import {
  createSocketFetch,
  createTlsFetch,
  isTrue,
  readTlsEnvironment,
  type TlsOptions,
} from "./node-fetch.ts";
import { Registration, type RegistrationOptions } from "./registration.ts";
import type { CallRequest, Endpoint } from "./request.ts";
import { resolveService, type Instance } from "./resolve.ts";
import { Resolver, type ResolverOptions } from "./resolver.ts";
import { Acl } from "./resources/acl.ts";
import { Agent } from "./resources/agent.ts";
import { Catalog } from "./resources/catalog.ts";
import { Config } from "./resources/config.ts";
import { Coordinates } from "./resources/coordinate.ts";
import { Events } from "./resources/event.ts";
import { Health, type InstanceOptions } from "./resources/health.ts";
import { History } from "./resources/history.ts";
import { Intentions } from "./resources/intention.ts";
import { Kv } from "./resources/kv.ts";
import { Operator } from "./resources/operator.ts";
import { Peerings } from "./resources/peering.ts";
import { Planner } from "./resources/planner.ts";
import { Queries } from "./resources/query.ts";
import { Sessions } from "./resources/session.ts";
import { Snapshots } from "./resources/snapshot.ts";
import { RaftStatus } from "./resources/status.ts";
import { runTxn, type Operation, type TxnOutcome } from "./resources/txn.ts";
import { UsageReports } from "./resources/usage.ts";
import { systemRuntime, type Runtime } from "./runtime.ts";
import { createServiceFetch, type ServiceFetch } from "./service-fetch.ts";
import { createTokenSource } from "./token-source.ts";
import { Transport, type Answer } from "./transport.ts";
import { watch, type Watch, type Watchable, type WatchOptions } from "./watch.ts";

/** The settings of a {@link Client}: which agent it calls, with which token, and for how long. */
export interface ClientOptions {
  /**
   * Address of the agent; in Node also `unix:///path`. Default: CONSUL_HTTP_ADDR, or
   * `127.0.0.1:8500`. CONSUL_HTTP_SSL=true and `tls` select HTTPS, unless this option starts with
   * `http://`.
   */
  readonly address?: string;
  /**
   * Certificates for HTTPS, in Node. Default: those of CONSUL_CACERT, CONSUL_CLIENT_CERT and
   * Consul's other variables.
   */
  readonly tls?: TlsOptions;
  /**
   * ACL token. Default: that in CONSUL_HTTP_TOKEN_FILE, or CONSUL_HTTP_TOKEN. The client picks up a
   * new secret in that file without a restart.
   */
  readonly token?: string;
  /** The datacenter for calls without the option `dc`. Default: the agent's datacenter. */
  readonly datacenter?: string;
  /** The longest duration of a call with its retries, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number;
  /** Maximum number of attempts, if a retry is safe. Default 4. */
  readonly attempts?: number;
  /**
   * Marks all reads as visits, which `rollcall usage` does not count as uses of their services and
   * keys. Set it in a tool with which people browse. Default false.
   */
  readonly isVisit?: boolean;
  /** Replaces clock, random numbers and network in tests. */
  readonly runtime?: Runtime;
}

const DEFAULT_ADDRESS = "127.0.0.1:8500";
const DEFAULT_TIMEOUT_MS = 30_000;
const DEFAULT_ATTEMPTS = 4;

/**
 * A client of the HTTP API of one Rollcall or Consul agent.
 *
 * Each call can fail in two ways, which the methods do not repeat. It throws an {@link ApiError} if
 * the agent responds with an error, for example with status 403 if the token lacks a permission. It
 * throws a {@link NoAnswerError} if there is no response, even after retries.
 *
 * The methods name the permissions that their token needs, such as `key:read`. These apply only in
 * a cluster with access control (ACLs).
 *
 * @example
 *   const client = new Client("http://127.0.0.1:8500");
 *   await client.kv.put("app/color", "green");
 *   const instance = await client.resolve("web");
 */
export class Client {
  readonly #transport: Transport;
  /** Access control: tokens, policies, roles and logins. */
  readonly acl: Acl;
  /** The agent itself, with the services and checks that are registered on it. */
  readonly agent: Agent;
  /** The nodes and services of a datacenter, regardless of their health. */
  readonly catalog: Catalog;
  /** The config entries, which are the settings of the service mesh. */
  readonly config: Config;
  /** The network coordinates, which estimate the round-trip time between nodes. */
  readonly coordinate: Coordinates;
  /** The user events, which gossip delivers to all agents. */
  readonly event: Events;
  /** The services and nodes of a datacenter, with the results of their checks. */
  readonly health: Health;
  /** The recent changes of a datacenter, and their undo. */
  readonly history: History;
  /** The intentions, which say which services may connect to each other. */
  readonly intention: Intentions;
  /** The key/value store. */
  readonly kv: Kv;
  /** The operation of the servers: Raft, autopilot, backups and gossip encryption. */
  readonly operator: Operator;
  /** The connections to other clusters. */
  readonly peering: Peerings;
  /** Undo, restore, copy and move. */
  readonly planner: Planner;
  /** The prepared queries, which are stored lookups of services. */
  readonly query: Queries;
  /** The sessions, which hold locks. */
  readonly session: Sessions;
  /** The snapshots of the whole state of the servers. */
  readonly snapshot: Snapshots;
  /** The addresses of the leader and of the other servers. */
  readonly status: RaftStatus;
  /** The record of which nodes and tokens use a service, a key or a token. */
  readonly usage: UsageReports;

  /**
   * Creates a client. It connects to the agent only at its first call.
   *
   * @param addressOrOptions the address of the agent, such as `http://10.0.0.1:8500`, or all
   *   settings
   */
  constructor(addressOrOptions: string | ClientOptions = {}) {
    const options =
      typeof addressOrOptions === "string" ? { address: addressOrOptions } : addressOrOptions;
    const { runtime = systemRuntime }: ClientOptions = options;
    const { address, fetch } = connectionOf(options, runtime);
    const transport = new Transport({
      runtime: fetch === undefined ? runtime : { ...runtime, fetch },
      serviceFetch: (url, init) => runtime.fetch(url, init),
      address,
      token: createTokenSource(runtime, options.token),
      headers: {
        ...basicAuthOf(runtime.env("CONSUL_HTTP_AUTH")),
        ...(options.isVisit && { "X-Rollcall-Visit": "true" }),
      },
      datacenter: options.datacenter,
      timeoutMs: options.timeoutMs ?? DEFAULT_TIMEOUT_MS,
      attempts: options.attempts ?? DEFAULT_ATTEMPTS,
    });
    this.#transport = transport;
    this.acl = new Acl(transport);
    this.agent = new Agent(transport);
    this.catalog = new Catalog(transport);
    this.config = new Config(transport);
    this.coordinate = new Coordinates(transport);
    this.event = new Events(transport);
    this.health = new Health(transport);
    this.history = new History(transport);
    this.intention = new Intentions(transport);
    this.kv = new Kv(transport);
    this.operator = new Operator(transport);
    this.peering = new Peerings(transport);
    this.planner = new Planner(transport);
    this.query = new Queries(transport);
    this.session = new Sessions(transport);
    this.snapshot = new Snapshots(transport);
    this.status = new RaftStatus(transport);
    this.usage = new UsageReports(transport);
  }

  /**
   * Calls any endpoint. Returns its value, index and status.
   *
   *     const { value, index } = await client.call("GET /v1/session/list", { dc: "dc2" });
   *
   * @throws {ApiError} if the agent returns an error
   * @throws {NoAnswerError} if there is no response, even after retries
   */
  call<E extends Endpoint>(
    endpoint: E,
    request: CallRequest<E>,
  ): Promise<Answer<Endpoints[E]["answer"]>> {
    return this.#transport.call(endpoint, request);
  }

  /** Watches any endpoint that supports blocking queries, and yields each new result. */
  watch<E extends Watchable>(
    endpoint: E,
    request: CallRequest<E> & WatchOptions,
  ): Watch<Endpoints[E]["answer"]> {
    return watch(this.#transport, endpoint, request, (value) => value);
  }

  /**
   * Runs a transaction, which applies all of its operations or none. Each operation needs the same
   * permission as outside of a transaction, and `check-not-exists` needs `key:write`. A read of a
   * key that the token may not read returns no result.
   *
   * @returns the results, or the errors of the operations that have failed
   */
  txn(
    operations: readonly Operation[],
    options: Omit<CallRequest<"PUT /v1/txn">, "body" | "path"> = {},
  ): Promise<TxnOutcome> {
    return runTxn(this.#transport, operations, options);
  }

  /**
   * Registers a service with a TTL check, and updates the check until the registration is disposed
   * or the program exits. The default ID is `NAME-PORT`. Needs `service:write`.
   */
  register(service: ServiceDefinition, options: RegistrationOptions = {}): Promise<Registration> {
    return Registration.start(this.#transport, this.agent, service, options);
  }

  /**
   * Returns an instance that is not critical, selected at random by weight, or undefined if there
   * is none. If the service is set to fail open and has only critical instances, it returns one of
   * those, but never one in maintenance mode. Needs `service:read` for the service, and `node:read`
   * for its nodes.
   *
   * @param service a service's name, or `NAME.query.consul` for a prepared query
   */
  resolve(service: string, options: InstanceOptions = {}): Promise<Instance | undefined> {
    return resolveService(this.#transport, this, service, options);
  }

  /**
   * Like `resolve`, for many requests: follows a watch, and keeps the last instances while the
   * agent is down.
   */
  resolver(service: string, options: ResolverOptions = {}): Resolver {
    return new Resolver(this.#transport, this, service, options);
  }

  /**
   * Returns a `fetch` that sends a request for `http://NAME/…` to an instance of this service.
   * After a network error it tries another one, if the request is idempotent or was not sent. Other
   * URLs are fetched as usual.
   *
   *     const fetch = client.serviceFetch();
   *     await fetch("http://prices/item/1");
   */
  serviceFetch(options: ResolverOptions = {}): ServiceFetch {
    return createServiceFetch(this.#transport, options, (service, own) =>
      this.resolver(service, own),
    );
  }

  /**
   * Lets the channels of `@grpc/grpc-js` use targets such as `rollcall:///prices`.
   *
   * @param grpc the library: `import * as grpc from "@grpc/grpc-js"`
   */
  registerGrpcResolver(
    grpc: GrpcLibrary,
    { scheme = "rollcall", ...options }: ResolverOptions & { readonly scheme?: string } = {},
  ): void {
    registerGrpcResolver(grpc, scheme, (service) => this.resolver(service, options));
  }

  /**
   * Returns the keys below a prefix as an object that follows their changes. Folders become
   * objects, and values are read as JSON if they are that, otherwise as text. No number is rounded.
   * An invalid update leaves the last valid object in place.
   *
   * @throws {InvalidConfigError} if the keys are invalid at the start
   */
  liveConfig<T>(
    prefix: string,
    schema: StandardSchema<T>,
    options: LiveConfigOptions = {},
  ): Promise<LiveConfig<T>> {
    return LiveConfig.start(this.#transport, { prefix, schema }, options);
  }

  /**
   * Waits until the lock of the key is free, and acquires it. Needs `key:write` for the key, and
   * `session:write` for the agent's node.
   *
   * @throws {LockConflictError} if the key has other data
   */
  lock(key: string, options: LockOptions = {}): Promise<Lock> {
    return acquireLock(this.#lockDependencies, key, options);
  }

  /**
   * Takes part in an election. Each iteration is a term as leader, and `term.signal` is aborted
   * when leadership is lost. The end of an iteration releases leadership and starts the next
   * election; leaving the loop ends the participation.
   *
   *     for await (const term of client.election("jobs/leader")) await work(term.signal);
   */
  election(key: string, options: LockOptions = {}): AsyncIterableIterator<Lock, never> {
    return runElection(this.#lockDependencies, key, options);
  }

  get #lockDependencies(): LockDependencies {
    return { runtime: this.#transport.runtime, kv: this.kv, session: this.session };
  }
}

/** Returns the start of all URLs, and a replacement for `fetch` if the agent needs one. */
function connectionOf(
  options: ClientOptions,
  runtime: Runtime,
): Readonly<{ address: string; fetch?: Runtime["fetch"] }> {
  const given =
    options.address ??
    (runtime.env("CONSUL_HTTP_ADDR") || DEFAULT_ADDRESS).replace(/^http:\/\//, "");
  if (given.startsWith("unix://")) {
    return { address: "http://localhost", fetch: createSocketFetch(given.slice("unix://".length)) };
  }
  const wantsTls = options.tls !== undefined || isTrue(runtime.env("CONSUL_HTTP_SSL"));
  const scheme = given.includes("://") ? "" : wantsTls ? "https://" : "http://";
  const address = `${scheme}${given}`.replace(/\/+$/, "");
  const tls = address.startsWith("https:") && (options.tls ?? readTlsEnvironment(runtime));
  return tls ? { address, fetch: createTlsFetch(tls) } : { address };
}

/** @param credentials `user` or `user:password`, for a reverse proxy in front of the agent */
function basicAuthOf(credentials = ""): Readonly<Record<string, string>> {
  if (credentials === "") return {};
  const bytes = new TextEncoder().encode(
    credentials.includes(":") ? credentials : `${credentials}:`,
  );
  return { Authorization: `Basic ${btoa(String.fromCharCode(...bytes))}` };
}
