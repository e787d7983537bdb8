/**
 * An HTTP server with fake Consul servers behind it, and a client that returns the raw responses.
 */
import { testConfig } from "../config/testkit.ts";
import type { Duplex } from "node:stream";
import { gunzipSync } from "node:zlib";
import type { PermissionSource } from "../acl/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { RollcallError } from "../errors/index.ts";
import { testMemory } from "../limits/testkit.ts";
import type { DirEntry, HealthCheck, Node, NodeService } from "../model/index.ts";
import { ZERO_CHECK, DEFAULT_SERVICE } from "../model/index.ts";
import {
  noLogger,
  noMeter,
  type IpAddress,
  type LogFields,
  type Logger,
  type Meter,
  type Platform,
} from "../platform/index.ts";
import {
  AgentCache,
  type Delegate,
  type MethodName,
  type Methods,
  type QueryMeta,
  type Snapshots,
} from "../rpc/index.ts";
import { CallRecorder } from "../rpc/top/index.ts";
import type { HttpContext, LocalAgent, LocalService, LogSource } from "./local-agent.ts";
import { startHttpServer } from "./server.ts";

export type Handlers = {
  [M in MethodName]?: (
    args: Methods[M]["args"],
    signal: AbortSignal | undefined,
  ) => Methods[M]["reply"] | Promise<Methods[M]["reply"]>;
};

export const META: QueryMeta = { Index: 7, KnownLeader: true, LastContactMs: 0 };

/**
 * Calls the given handlers. Methods without one fail with Consul's error for an unknown datacenter.
 */
export function fakeDelegate(handlers: Handlers): Delegate & { readonly calls: unknown[] } {
  const calls: unknown[] = [];
  return {
    calls,
    async call(method, args, options) {
      calls.push([method, args]);
      const handler = handlers[method];
      if (handler === undefined) throw new RollcallError("dc/unknown");
      return handler(args, options?.signal);
    },
  };
}

export const aNode: Node = {
  ID: "11111111-1111-4111-8111-111111111111",
  Node: "node-a",
  Address: "10.0.0.1",
  Datacenter: "dc1",
  TaggedAddresses: { lan: "10.0.0.1" },
  Meta: null,
  Locality: null,
  CreateIndex: 5,
  ModifyIndex: 6,
};
export const aService: NodeService = { ...DEFAULT_SERVICE, ID: "web1", Service: "web", Port: 80 };
export const aCheck: HealthCheck = {
  ...ZERO_CHECK,
  Node: "node-a",
  CheckID: "alive",
  Name: "alive",
  Status: "passing",
};

export function anEntry(key: string, value: string): DirEntry {
  return {
    LockIndex: 0,
    Key: key,
    Flags: 0n,
    Value: value === "" ? null : Buffer.from(value),
    Session: "",
    CreateIndex: 7,
    ModifyIndex: 7,
  };
}

export interface FakeAgent extends LocalAgent {
  readonly log: unknown[];
  readonly localServices: Map<string, LocalService>;
  readonly localChecks: Map<string, HealthCheck>;
}

const NO_METRICS = { beginMs: 0, gauges: [], counters: [], samples: [] };

function withSameId<T>(records: ReadonlyMap<string, T>, id: string): T[] {
  const isSame = (known: string): boolean => known.toLowerCase() === id.toLowerCase();
  return [...records].flatMap(([known, record]) => (isSame(known) ? [record] : []));
}

export function fakeAgent(overrides: Partial<LocalAgent> = {}): FakeAgent {
  const log: unknown[] = [];
  const localServices = new Map<string, LocalService>();
  const localChecks = new Map<string, HealthCheck>();
  const record =
    (name: string) =>
    async (...args: unknown[]): Promise<void> => {
      log.push([name, ...args]);
    };
  return {
    log,
    localServices,
    localChecks,
    services: () => localServices,
    checks: () => localChecks,
    checksOfService: (id) => [...localChecks.values()].filter(({ ServiceID }) => ServiceID === id),
    servicesWithSameId: (id) => withSameId(localServices, id),
    checksWithSameId: (id) => withSameId(localChecks, id),
    isWrapperToken: () => false,
    registerService: record("registerService"),
    deregisterService: record("deregisterService"),
    registerCheck: record("registerCheck"),
    deregisterCheck: record("deregisterCheck"),
    updateTtl: record("updateTtl"),
    setNodeMaintenance: record("setNodeMaintenance"),
    setServiceMaintenance: record("setServiceMaintenance"),
    waitForServiceChange: record("waitForServiceChange"),
    fireEvent: async (event) => ({ ...event, ID: "", Version: 1, LTime: 0 }),
    events: () => [],
    waitForEventChange: record("waitForEventChange"),
    drainNotices: { index: 1, list: () => [], send() {}, waitForNotice: record("waitForNotice") },
    refusedServices: () => [],
    caRoots: () => Promise.reject(new RollcallError("dc/unknown")),
    leafCertificate: () => Promise.reject(new RollcallError("dc/unknown")),
    metrics: () => NO_METRICS,
    totalMetrics: () => NO_METRICS,
    join: record("join"),
    forceLeave: record("forceLeave"),
    members: () => [],
    datacenterMaps: async () => [],
    keyring: async () => [],
    serverFault: () => undefined,
    self: () => ({ Config: { NodeName: "node-a" }, Coord: null }),
    reload: record("reload"),
    setToken: record("setToken"),
    leave: record("leave"),
    ...overrides,
  };
}

export interface LoggedLine {
  readonly level: "debug" | "error";
  readonly message: string;
  readonly fields: LogFields;
}

export function recordingLogger(lines: LoggedLine[], isDebugging = false): Logger {
  const logger: Logger = {
    ...noLogger,
    debug: (message, fields = {}) => lines.push({ level: "debug", message, fields }),
    error: (message, fields = {}) => lines.push({ level: "error", message, fields }),
    isDebugging: () => isDebugging,
    named: () => logger,
  };
  return logger;
}

/** The configuration of a test server, unless a test overrides it. */
export const TEST_CONFIG: RuntimeConfig = {
  ...testConfig,
  devMode: false,
  bootstrap: true,
  nodeName: "node-a",
  taggedAddresses: {},
  dnsAddrs: [],
  ports: { ...testConfig.ports, dns: -1, http: 0 },
  logLevel: "INFO",
};

export interface TestServer extends AsyncDisposable {
  readonly address: IpAddress;
  readonly delegate: ReturnType<typeof fakeDelegate>;
  readonly agent: FakeAgent;
  readonly lines: LoggedLine[];
  /** Sends a request on a new connection. */
  send(request: WireRequest): Promise<WireResponse>;
  /**
   * Sends bytes, and returns what is received until the connection closes or `until` returns true.
   */
  exchange(bytes: string | Uint8Array, until?: (text: string) => boolean): Promise<string>;
  connect(): Promise<Duplex>;
}

export interface TestOptions {
  readonly platform: Platform;
  readonly handlers?: Handlers;
  readonly agent?: FakeAgent;
  readonly config?: Partial<RuntimeConfig>;
  readonly logs?: LogSource;
  readonly meter?: Meter;
  /** The server's logger. The default adds errors and debug messages to `lines`. */
  readonly logger?: Logger;
  readonly snapshots?: Snapshots;
  readonly permissions?: PermissionSource | undefined;
  readonly memory?: HttpContext["memory"];
  readonly readWebUi?: HttpContext["readWebUi"];
  /**
   * Performs the TLS handshake of a connection. The default selects HTTP/2, and encrypts nothing.
   */
  readonly acceptTls?: HttpContext["acceptTls"];
}
const noSnapshots: Snapshots = {
  save: () => Promise.reject(new RollcallError("raft/no-leader")),
  restore: () => Promise.reject(new RollcallError("raft/no-leader")),
};

export async function startTestServer(options: TestOptions): Promise<TestServer> {
  const { platform } = options;
  const config = { ...TEST_CONFIG, ...options.config };
  const lines: LoggedLine[] = [];
  const delegate = fakeDelegate(options.handlers ?? {});
  const agent = options.agent ?? fakeAgent();
  const { permissions, memory = testMemory() } = options;
  const cache = new AgentCache({
    memory,
    ...platform,
    config: () => config,
    delegate,
    permissions,
  });
  const context: HttpContext = {
    platform,
    logger: options.logger ?? recordingLogger(lines, config.logLevel === "DEBUG"),
    meter: options.meter ?? noMeter,
    memory,
    logs: options.logs ?? { subscribe: () => ({ [Symbol.dispose]: () => {} }) },
    config: () => config,
    delegate,
    cache,
    recorder: new CallRecorder(platform.clock),
    snapshots: options.snapshots ?? noSnapshots,
    acceptTls: options.acceptTls ?? (async (stream) => ({ stream, protocol: "h2" })),
    agent,
    permissions,
    audit: undefined,
    readWebUi: options.readWebUi ?? (async () => undefined),
    reportFailOpen: () => {},
    dnsSelection: ({ nodes, excluded }) => ({ included: nodes, excluded, limit: "all" }),
  };
  const server = await startHttpServer(context);
  const [address] = server.addresses;
  if (address === undefined || !("port" in address)) throw new Error("no address");
  const connect = (): Promise<Duplex> =>
    platform.network.connect(address, { signal: new AbortController().signal });
  const exchange = async (
    bytes: string | Uint8Array,
    until: (text: string) => boolean = () => false,
  ): Promise<string> => {
    const stream = await connect();
    stream.write(typeof bytes === "string" ? Buffer.from(bytes, "latin1") : bytes);
    return readStream(stream, until);
  };
  return {
    address,
    delegate,
    agent,
    lines,
    connect,
    exchange,
    send: async (request) => parseResponse(await exchange(requestText(request))),
    [Symbol.asyncDispose]: () => {
      cache[Symbol.dispose]();
      return server[Symbol.asyncDispose]();
    },
  };
}

export function readStream(
  stream: Duplex,
  until: (text: string) => boolean = () => false,
): Promise<string> {
  return new Promise((resolve) => {
    let text = "";
    stream.on("data", (chunk: Buffer) => {
      text += chunk.toString("latin1");
      if (until(text)) stream.destroy();
    });
    stream.on("error", () => {});
    stream.on("close", () => resolve(text));
  });
}

export interface WireRequest {
  readonly method?: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}
export interface WireResponse {
  readonly status: number;
  /** The headers, in the order and the letter case in which they were received. */
  readonly headers: ReadonlyArray<readonly [name: string, value: string]>;
  /** The decompressed body, with one character per byte. */
  readonly body: string;
}

export function requestText({ method = "GET", path, headers = {}, body }: WireRequest): string {
  const all = Object.entries({ Host: "test", Connection: "close", ...headers });
  const lines = all.map(([name, value]) => `${name}: ${value}\r\n`);
  const length = body === undefined ? "" : `Content-Length: ${Buffer.byteLength(body)}\r\n`;
  const head = `${method} ${path} HTTP/1.1\r\n`;
  const bytes = Buffer.from(body ?? "", "utf8").toString("latin1");
  return `${head}${lines.join("")}${length}\r\n${bytes}`;
}

/**
 * Sends a request such as `GET /v1/snapshot` to an agent with HTTP/1.0, which has no chunks. Both
 * bodies have one character per byte. The status is 0 without a response.
 */
export async function exchangeBytes(
  from: Platform["network"],
  host: string,
  request: string,
  sent = "",
) {
  const { signal } = new AbortController();
  const stream = await from.connect({ host, port: 8500 }, { signal });
  const head = `${request} HTTP/1.0\r\nContent-Length: ${sent.length}\r\n\r\n`;
  stream.write(Buffer.from(head + sent, "latin1"));
  const [, status = 0, body = ""] =
    /^\S+ (\d+) .*?\r\n\r\n(.*)$/s.exec(await readStream(stream)) ?? [];
  return { status: Number(status), body };
}

/** @throws {Error} if `text` is not a complete HTTP response */
export function parseResponse(text: string): WireResponse {
  const end = text.indexOf("\r\n\r\n");
  const [statusLine = "", ...fields] = text.slice(0, Math.max(end, 0)).split("\r\n");
  const status = /^HTTP\/1\.1 (\d{3}) [^\r\n]+$/.exec(statusLine)?.[1];
  if (end === -1 || status === undefined) throw new Error(`no HTTP response: ${text}`);
  const headers = fields.map((field) => {
    const colon = field.indexOf(": ");
    if (colon === -1) throw new Error(`no header: ${field}`);
    return [field.slice(0, colon), field.slice(colon + 2)] as const;
  });
  const body = text.slice(end + 4);
  const length = headerOf({ headers }, "content-length");
  if (length !== undefined && body.length > 0 && body.length !== Number(length)) {
    throw new Error(`${body.length} bytes of ${length}`);
  }
  const isGzip = headerOf({ headers }, "content-encoding") === "gzip";
  return {
    status: Number(status),
    headers,
    body: isGzip ? gunzipSync(Buffer.from(body, "latin1")).toString("latin1") : body,
  };
}

export function headerOf(
  { headers }: Pick<WireResponse, "headers">,
  name: string,
): string | undefined {
  return headers.find(([given]) => given.toLowerCase() === name.toLowerCase())?.[1];
}
