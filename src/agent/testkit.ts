/**
 * Test fixtures: an agent's registrations with the catalog of a real server, and complete agents.
 * All run with a simulated clock and network.
 */
import type { PermissionSource } from "../acl/index.ts";
import { testConfig } from "../config/testkit.ts";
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
import { noLogger, type Logger } from "../platform/index.ts";
import { simPlatform, type SimPlatform } from "../platform/sim/index.ts";
import type { Delegate } from "../rpc/index.ts";
import { LocalLookups } from "../rpc/top/index.ts";
import { endpointsUnderTest, query } from "../server/endpoints/testkit.ts";
import type { ServerRules } from "../server/server-rules.ts";
import { openRegistrationStore } from "./local/disk-registration-store.ts";
import { restoreRegistrations, type ConfiguredRegistrations } from "./local/load-registrations.ts";
import { LocalState } from "./local/local-state.ts";
import { EMPTY_STORE, type RegistrationStore } from "./local/registration-store.ts";
import { createRegistrations } from "./local/registrations.ts";
import type { NodeInfo } from "./identity/node-info.ts";
import { NameConflict } from "./pools/name-conflict.ts";
import { simWorld, type SimAgent } from "./simulation/world.testkit.ts";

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
  const { services, runners, antiEntropy, proxySettings, tokenWatch } = createRegistrations({
    localLookups: new LocalLookups(),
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
      tokenWatch?.[Symbol.dispose]();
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

/** The disk of the machine on which `startTestAgent` has started an agent, by its simulation. */
const disks = new WeakMap<SimPlatform["clock"], SimPlatform["disk"]>();

/**
 * Starts a complete agent alone, with an HTTP client on its simulated network. The test owns its
 * whole command line and its machine.
 *
 * @throws if the simulation already has an agent on another machine: use `simWorld` for that
 */
export function startTestAgent(
  hcl: string,
  {
    platform = simPlatform({ seed: "agent", hostname: "n1" }),
    argv = ["-dev", "-bind=127.0.0.1"],
    serverRules = {},
  }: {
    readonly platform?: SimPlatform;
    readonly argv?: readonly string[];
    readonly serverRules?: Partial<ServerRules>;
  } = {},
): Promise<SimAgent> {
  if ((disks.get(platform.clock) ?? platform.disk) !== platform.disk) {
    throw new Error("start the agents of a cluster with simWorld");
  }
  disks.set(platform.clock, platform.disk);
  const world = simWorld("agent", { beside: platform, isBare: true, rulesOf: () => serverRules });
  const spec = { hcl, platform, host: "127.0.0.1", argvOf: () => argv };
  return world.add(platform.host.hostname, spec).startOrThrow();
}
