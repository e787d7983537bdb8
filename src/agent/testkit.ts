/**
 * Test fixtures: an agent's registrations with the catalog of a real server, and complete agents.
 * All run with a simulated clock and network.
 */
import type { PermissionSource } from "../acl/index.ts";
import { loadConfig, type ReceivedSettings } from "../config/index.ts";
import { testConfig } from "../config/testkit.ts";
import {
  parseResponse,
  readStream,
  requestText,
  type WireRequest,
  type WireResponse,
} from "../http/testkit.ts";
import { testMemory } from "../limits/testkit.ts";
import {
  jsonDecoder,
  CheckDefinition as CheckSchema,
  ServiceDefinition as ServiceSchema,
  type CheckDefinition,
  type HealthCheck,
  type ServiceDefinition,
  type ServiceNode,
} from "../model/index.ts";
import {
  lineLogger,
  noLogger,
  parseLogLevel,
  withDiskDeadlines,
  type Logger,
} from "../platform/index.ts";
import { simPlatform, type SimPlatform } from "../platform/sim/index.ts";
import type { Delegate } from "../rpc/index.ts";
import { endpointsUnderTest, query } from "../server/endpoints/testkit.ts";
import type { ServerRules } from "../server/server-rules.ts";
import { startAgent, type Agent } from "./agent.ts";
import { openRegistrationStore } from "./local/disk-registration-store.ts";
import { restoreRegistrations, type ConfiguredRegistrations } from "./local/load-registrations.ts";
import { LocalState } from "./local/local-state.ts";
import { EMPTY_STORE, type RegistrationStore } from "./local/registration-store.ts";
import { createRegistrations } from "./local/registrations.ts";
import type { NodeInfo } from "./identity/node-info.ts";
import { NameConflict } from "./pools/name-conflict.ts";
import { loadServer } from "./role/role.ts";

// Before the simulated clock starts: loading takes real time.
await loadServer();

const blankService = jsonDecoder(ServiceSchema, { unknown: "refuse" })("{}");
const blankCheck = jsonDecoder(CheckSchema, { unknown: "refuse" })("{}");

export const service = (of: Partial<ServiceDefinition>): ServiceDefinition => ({
  ...blankService,
  ...of,
});
export const check = (of: Partial<CheckDefinition>): CheckDefinition => ({
  ...blankCheck,
  ...of,
});

export const CHECK_UPDATE_INTERVAL_MS = 300_000;

export interface LocalAgentOptions {
  readonly scripts?: boolean;
  /** The local state that `store` reads. Pass both or neither. */
  readonly state?: LocalState;
  readonly store?: RegistrationStore;
  readonly defaultToken?: string;
  /** Resolves tokens. By default, there is no access control. */
  readonly permissions?: PermissionSource;
}
export function localAgentUnderTest(options: LocalAgentOptions = {}) {
  const { scripts = false, store = EMPTY_STORE } = options;
  const server = endpointsUnderTest();
  const { platform } = server;
  const state = options.state ?? new LocalState(platform.clock);
  /** Methods called, in order. `faults.next` makes the calls fail. */
  const calls: string[] = [];
  const tokens: (string | undefined)[] = [];
  const faults: { next: Error | undefined } = { next: undefined };
  const delegate: Delegate = {
    async call(method, args, options) {
      calls.push(method);
      if ("Token" in args) tokens.push(args.Token);
      if (faults.next !== undefined) throw faults.next;
      return server.delegate.call(method, args, options);
    },
  };
  const node: NodeInfo = {
    id: "11111111-1111-4111-8111-111111111111",
    name: "n1",
    address: "127.0.0.1",
    datacenter: "dc1",
    taggedAddresses: { lan: "127.0.0.1" },
    meta: { rack: "r1" },
    locality: null,
  };
  const { services, runners, antiEntropy, proxySettings } = createRegistrations({
    memory: testMemory(),
    platform,
    logger: noLogger,
    state,
    store,
    config: () => ({
      tokens: {
        ...testConfig.tokens,
        default: options.defaultToken ?? "",
        configFileServiceRegistration: options.defaultToken ?? "",
        agent: "agent's",
      },
      checkOutputMaxSizeBytes: 4096,
      checkUpdateIntervalMs: CHECK_UPDATE_INTERVAL_MS,
      discardCheckOutput: false,
      enableLocalScriptChecks: scripts,
      enableRemoteScriptChecks: scripts,
      enableCentralServiceConfig: testConfig.enableCentralServiceConfig,
      ports: testConfig.ports,
    }),
    node: () => node,
    checkTls: () => ({}),
    memberCount: () => 1,
    nameConflict: new NameConflict(platform.clock, noLogger, node.name),
    permissions: options.permissions,
    delegate,
    tokenlessDelegate: delegate,
    describeToken: async (token) => ({ accessorID: `accessor of ${token}` }),
  });
  return {
    server,
    platform,
    state,
    services,
    runners,
    antiEntropy,
    calls,
    tokens,
    faults,
    /** Returns the service's instances in the catalog. */
    async catalog(ServiceName: string): Promise<readonly ServiceNode[]> {
      const args = query({ ServiceName, ServiceTags: [], NodeMetaFilters: {} });
      return (await server.delegate.call("Catalog.ServiceNodes", args)).value.ServiceNodes;
    },
    async catalogChecks(): Promise<readonly HealthCheck[]> {
      const args = query({ Node: node.name });
      return (await server.delegate.call("Health.NodeChecks", args)).value.HealthChecks;
    },
    close(): void {
      runners[Symbol.dispose]();
      antiEntropy[Symbol.dispose]();
      proxySettings[Symbol.dispose]();
      void server.history[Symbol.asyncDispose]();
    },
  };
}

export const DATA_DIR = "/data";
export const SERVICES = `${DATA_DIR}/services`;
export const CHECKS = `${DATA_DIR}/checks`;

/** Restores an agent's registrations from the data directory of `machine`. */
export async function startRegistrations(
  machine: SimPlatform,
  {
    configured = { services: [], checks: [] },
    scripts = false,
  }: {
    readonly configured?: ConfiguredRegistrations;
    readonly scripts?: boolean;
  } = {},
) {
  const errors: string[] = [];
  const recordError = (message: string, fields: object = {}): void =>
    void errors.push(`${message} ${JSON.stringify(fields)}`);
  const logger: Logger = { ...noLogger, error: recordError, named: () => logger };
  const state = new LocalState(machine.clock);
  const store = await openRegistrationStore({
    platform: machine,
    logger,
    state,
    dataDir: DATA_DIR,
  });
  const agent = localAgentUnderTest({ scripts, state, store });
  const { services } = agent;
  await restoreRegistrations({ services, state, store, configured });
  return {
    ...agent,
    errors,
    async stop(): Promise<void> {
      agent.close();
      await store[Symbol.asyncDispose]();
    },
  };
}

export async function listFiles(machine: SimPlatform, directory: string): Promise<string[]> {
  const entries = (await machine.disk.list(directory)) ?? [];
  return entries.filter(({ kind }) => kind === "file").map(({ name }) => name);
}
export const readText = async (machine: SimPlatform, path: string): Promise<string> =>
  new TextDecoder().decode(await machine.disk.read(path));
export async function writeFile(machine: SimPlatform, path: string, text: string): Promise<void> {
  await machine.disk.makeDirectory(path.slice(0, path.lastIndexOf("/")));
  await machine.disk.replace(path, new TextEncoder().encode(text));
}

/** A complete agent, with an HTTP client on its simulated network. */
export interface TestAgent extends AsyncDisposable {
  readonly agent: Agent;
  readonly platform: SimPlatform;
  /** The lines that the agent has logged. */
  readonly lines: readonly string[];
  send(request: WireRequest, host?: string): Promise<WireResponse>;
  /**
   * Sends a GET request to the agent, and returns the decoded body.
   *
   * @throws if the status is not 200
   */
  get(path: string): Promise<unknown>;
  put(path: string, body?: unknown): Promise<void>;
}

export async function startTestAgent(
  hcl: string,
  {
    platform = simPlatform({ seed: "agent", hostname: "n1" }),
    argv = ["-dev", "-bind=127.0.0.1"],
    serverRules,
  }: {
    readonly platform?: SimPlatform;
    readonly argv?: readonly string[];
    readonly serverRules?: Partial<ServerRules>;
  } = {},
): Promise<TestAgent> {
  const readConfig = (received?: ReceivedSettings) =>
    loadConfig({ argv: [...argv, `-hcl=${hcl}`], platform: withDiskDeadlines(platform), received });
  const loaded = await readConfig();
  const lines: string[] = [];
  const logger = lineLogger({
    level: parseLogLevel(loaded.config.logLevel) ?? "info",
    json: loaded.config.logJson,
    write: (line) => lines.push(line),
    clock: platform.clock,
  });
  const agent = await startAgent({
    platform,
    logger,
    loaded,
    readConfig,
    onLeave: () => {},
    onFailure: () => {},
    serverRules,
  });
  const send = async (request: WireRequest, host = "127.0.0.1"): Promise<WireResponse> => {
    const address = { host, port: agent.config.ports.http };
    const stream = await platform.network.connect(address, {
      signal: new AbortController().signal,
    });
    stream.write(Buffer.from(requestText(request), "latin1"));
    return parseResponse(await readStream(stream));
  };
  const expectOk = ({ status, body }: WireResponse): string => {
    if (status !== 200) throw new Error(`${status}: ${body}`);
    return body;
  };
  return {
    agent,
    platform,
    lines,
    send,
    get: async (path) => JSON.parse(expectOk(await send({ path }))) as unknown,
    put: async (path, body) => {
      const text = typeof body === "string" ? body : JSON.stringify(body ?? {});
      expectOk(await send({ method: "PUT", path, body: text }));
    },
    [Symbol.asyncDispose]: () => agent[Symbol.asyncDispose](),
  };
}

/** Servers `s1`, `s2`, … at 10.0.0.1, 10.0.0.2, …, which join each other. */
export interface AgentCluster extends AsyncDisposable {
  readonly world: SimPlatform;
  readonly agents: readonly ClusterAgent[];
  readonly clients: readonly ClusterAgent[];
  /** Advances the clock until all agents in `among` report the same leader. Default: all agents. */
  leader(among?: readonly ClusterAgent[]): Promise<ClusterAgent>;
  /** Stops an agent, and starts it again with the same disk. */
  restart(agent: ClusterAgent): Promise<ClusterAgent>;
  /** Starts the client agent `c1`, `c2`, … at 10.0.1.1, 10.0.1.2, …. It is not among `agents`. */
  addClient(hcl: string): Promise<ClusterAgent>;
}
export interface ClusterAgent extends TestAgent {
  readonly name: string;
  readonly host: string;
}

const POLL_MS = 100;
const ELECTION_TIMEOUT_MS = 120_000;

export async function startAgentCluster(count: number, hcl: string): Promise<AgentCluster> {
  const world = simPlatform({ seed: "cluster" });
  const hosts = Array.from({ length: count }, (_, i) => `10.0.0.${i + 1}`);
  const agents: ClusterAgent[] = [];
  type Machine = Pick<ClusterAgent, "name" | "host" | "platform">;
  const clients: ClusterAgent[] = [];
  const restarts = new Map<ClusterAgent, () => Promise<ClusterAgent>>();
  const server = ["-server", `-bootstrap-expect=${count}`];
  const start = async (machine: Machine, text = hcl, role = server): Promise<ClusterAgent> => {
    const { name, host, platform } = machine;
    const running = await startTestAgent(text, {
      platform,
      argv: [
        ...role,
        "-data-dir=/data",
        `-node=${name}`,
        `-bind=${host}`,
        `-client=${host}`,
        ...hosts.map((other) => `-retry-join=${other}`),
      ],
    });
    const agent = { ...running, name, host };
    restarts.set(agent, () => start(machine, text, role));
    return agent;
  };
  const createMachine = (name: string, host: string): Machine => {
    const own = simPlatform({ seed: name, hostname: name, beside: world });
    return { name, host, platform: { ...own, network: world.network.at(host) } };
  };
  for (const [i, host] of hosts.entries()) {
    agents.push(await start(createMachine(`s${i + 1}`, host)));
  }
  const joined = agents.map(({ agent }) => agent.joinConfigured("lan"));
  await world.clock.until(Promise.all(joined));
  const { clock } = world;
  return {
    world,
    agents,
    clients,
    leader: async (among = agents) => {
      const end = clock.now() + ELECTION_TIMEOUT_MS;
      while (clock.now() < end) {
        const reported = among.map(async (agent) => {
          const { body } = await agent.send({ path: "/v1/status/leader" }, agent.host);
          return JSON.parse(body) as string;
        });
        const [first = "", ...others] = await clock.until(Promise.all(reported));
        const leader = among.find(({ host }) => first === `${host}:8300`);
        if (leader !== undefined && others.every((other) => other === first)) return leader;
        await clock.run(POLL_MS);
      }
      throw new Error("there is no leader");
    },
    restart: async (agent) => {
      await clock.until(Promise.resolve(agent[Symbol.asyncDispose]()));
      const restarted = await (restarts.get(agent)?.() ?? start(agent));
      const list = clients.includes(agent) ? clients : agents;
      list.splice(list.indexOf(agent), 1, restarted);
      return restarted;
    },
    addClient: async (text) => {
      const number = clients.length + 1;
      const client = await start(createMachine(`c${number}`, `10.0.1.${number}`), text, []);
      clients.push(client);
      return client;
    },
    async [Symbol.asyncDispose]() {
      const ended = [...clients, ...agents].map((agent) => agent[Symbol.asyncDispose]());
      await clock.until(Promise.all(ended));
    },
  };
}
