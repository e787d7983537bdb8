/**
 * The composition root: starts the components of an agent from its configuration, and disposes of them.
 *
 * `start` runs the phases in order, and contains every await. The functions that it calls are synchronous; each creates
 * the components of one phase.
 */
import type { PermissionSource } from "../acl/index.ts";
import type { LoadedConfig, ReceivedSettings, RuntimeConfig, TokenSlots } from "../config/index.ts";
import { withReloadableKeys } from "../config/index.ts";
import { dnsSelection, startDnsServer } from "../dns/index.ts";
import { startHttpServer, type HttpContext, type LocalAgent } from "../http/index.ts";
import { messageOf, RollcallError } from "../errors/index.ts";
import {
  KeyedQueue,
  DisposableScope,
  Metrics,
  parseLogLevel,
  type Gauge,
  type LineLogger,
  type Logger,
  type Platform,
  type TlsOptions,
} from "../platform/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../rpc/index.ts";
import { NEW_LEADER_EVENT, serfNameOfEvent, serverOf } from "../rpc/wire/index.ts";
import type { ServerRules } from "../server/index.ts";
import { AgentTasks } from "./agent-tasks.ts";
import { openAuditLog } from "./audit-log.ts";
import type { AutoConfig, CertificateRenewal, NewClientOptions } from "./auto-config/index.ts";
import { withMetrics, withToken } from "./delegate-decorators.ts";
import { CaRootsCache } from "./ca-roots.ts";
import { LeafCertificates } from "./leaf-certificates.ts";
import { checkDnsAccess } from "./dns-access.ts";
import { FloodJoin } from "./flood-join.ts";
import { startGrpcListeners } from "./mesh/grpc-listeners.ts";
import { readGauges } from "./gauges.ts";
import type { PoolName } from "./gossip-pool.ts";
import { registerConfigured, restoreRegistrations } from "./local/load-registrations.ts";
import { LocalState, waitForServiceChange } from "./local/local-state.ts";
import { openRegistrationStore } from "./local/registration-store.ts";
import { createRegistrations, type Registrations } from "./local/registrations.ts";
import { externalNodeServers, serverAddresses, toPoolMember } from "./members.ts";
import { loadNodeId, toNodeInfo, type NodeInfo } from "./node-info.ts";
import { PoolJoiner } from "./pool-joiner.ts";
import { Pools } from "./pools.ts";
import { RemoteExec } from "./remote-exec.ts";
import { loadServer, startRole, type Role, type ServerModule } from "./role.ts";
import { describeSelf } from "./self.ts";
import { watchConfig } from "./config-watcher.ts";
import { sendCoordinates } from "./send-coordinates.ts";
import {
  certificatesOf,
  CertificateMonitor,
  loadTls,
  type LoadedTls,
  TlsConfigurator,
  tlsWarnings,
} from "../tls/index.ts";
import { metricsNaming, sendMetrics } from "./telemetry/index.ts";
import { withNewToken, withPersistedTokens, withRecoveryToken } from "./tokens.ts";
import { UserEvents } from "./user-events.ts";
import { validateReload, validateStart } from "./validate-start.ts";
import { Watches } from "./watches/index.ts";

export interface StartAgentOptions {
  readonly platform: Platform;
  /** If the logger supports it, a reload sets its level, and `/v1/agent/monitor` returns its lines. */
  readonly logger: Logger & Partial<Pick<LineLogger, "setLevel" | "subscribe">>;
  readonly loaded: LoadedConfig;
  /**
   * Reads the configuration again for a reload.
   * @param received settings from the servers, to be passed to `loadConfig`
   */
  readonly readConfig: (received?: ReceivedSettings) => Promise<LoadedConfig>;
  /** Called after the agent has left because of a request to its HTTP API. */
  readonly onLeave: () => void;
  /** Called when the agent cannot continue. The caller should dispose of it. */
  readonly onFailure: (message: string) => void;
  /** Called if the start has to wait until a server responds, possibly for long. */
  readonly onWaiting?: () => void;
  /** Default: there is no web UI. */
  readonly readWebUi?: HttpContext["readWebUi"];
  /** Overrides rules of the server. Only for tests. */
  readonly serverRules?: Partial<ServerRules> | undefined;
}

export interface Agent extends AsyncDisposable {
  readonly config: RuntimeConfig;
  readonly nodeId: string;
  /** Whether the agent encrypts its LAN gossip, with the configured key or with those of a keyring file. */
  readonly isGossipEncrypted: boolean;
  /** @throws if the new configuration is invalid; the old one stays in use */
  reload(): Promise<void>;
  /**
   * Joins the addresses of `start_join` or `start_join_wan`.
   * @returns the number of joined members; undefined if no addresses are configured
   * @throws {RollcallError} if no member could be joined
   */
  joinConfigured(pool: PoolName): Promise<number | undefined>;
  /** Leaves the pools, and resolves when the leave has been propagated. Dispose of the agent afterwards. */
  leave(): Promise<void>;
  /** Transfers leadership and clients to other servers. Call it before a stop without a leave. */
  handOver(): Promise<void>;
}

/** @throws {RollcallError} `config/invalid`, `net/bind`, `disk/failed`; all started parts are disposed then */
export async function startAgent(options: StartAgentOptions): Promise<Agent> {
  const scope = new DisposableScope();
  try {
    return await start(options, scope);
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
}

async function start(given: StartAgentOptions, scope: DisposableScope): Promise<Agent> {
  const { platform, onFailure, serverRules } = given;
  const logger = given.logger.named("agent");
  await validateStart(platform, given.loaded.config);
  // First, so that it is released last.
  const { devMode, dataDir } = given.loaded.config;
  if (!devMode) scope.use(await lockDataDir(platform, dataDir, onFailure));
  const tls = await startTls(given, logger);
  scope.use(new CertificateMonitor({ platform, logger: logger.named("tls"), tls }));
  scope.use(logConnectionLimit(platform, logger.named("connections")));
  const later: LaterParts = {};
  const autoConfig = await autoConfigure(given, { logger, tls, later });
  const options = { ...given, ...autoConfig };
  const { loaded } = options;
  const config = await withPersistedTokens({ disk: platform.disk, logger }, loaded.config);
  const current = replaceableConfig(config);
  const nodeId = await loadNodeId(platform, config);
  for (const warning of loaded.warnings) logger.warn(warning);

  let certificates = autoConfig?.certificates;
  if (config.tls.autoCertificate.isEnabled && certificates === undefined) {
    const { startAutoEncrypt } = await import("./auto-config/index.ts");
    const client = newClientOptions(given, { logger, tls, later });
    certificates = await startAutoEncrypt({ ...client, config: current.config });
  }
  if (certificates !== undefined) scope.use(certificates);
  const { metrics, setGauges } = startMetrics(options, scope, logger);
  // Loaded before the agent joins a pool: loading blocks the event loop, and members must answer probes in time.
  const serverModule = config.server ? await loadServer() : undefined;
  const currentConfig = current.config;
  const pools = scope.use(
    await Pools.start({ platform, logger, metrics, config, currentConfig, nodeId }),
  );
  later.pools = pools;
  const shared = { platform, logger, config, nodeId, pools, serverModule };
  const role = scope.use(
    await startRole({
      ...shared,
      tls: tls.rpc,
      currentConfig,
      meter: metrics,
      onFailure,
      serverRules,
    }),
  );
  setGauges(() => [...readGauges(platform.host, pools, role), ...expiryGauges(platform, tls)]);
  const core = createCore({ ...shared, ...current, options, scope, metrics, role, tls });
  later.delegate = core.agentDelegate;

  const state = new LocalState(platform.clock);
  const store = scope.use(
    await openRegistrationStore({ platform, logger, state, dataDir: devMode ? "" : dataDir }),
  );
  const memberCount = (): number => pools.lan.members().length;
  const checkTls = (): TlsOptions => tls.checkOptions();
  const registrations = createRegistrations({ ...core, state, store, memberCount, checkTls });
  scope.use(registrations.antiEntropy);
  scope.use(registrations.proxySettings);
  scope.use(registrations.runners);
  {
    // Paused: without a leader each registration would delay the start, and a sync would deregister services that
    // are not restored yet.
    using _paused = registrations.antiEntropy.pause();
    await restoreRegistrations({ ...registrations, store, configured: config });
  }
  const ready = role.kind === "server" ? role.leaderEstablished : Promise.resolve();
  const synced = ready.then(() => registrations.antiEntropy.start());
  // Without `-dev`, the agent answers requests while it waits for a leader.
  if (devMode) await synced;

  const audit = await openAuditLog({ platform, logger, config }, scope);
  const watches = new Watches({ platform, logger, config: core.config });
  // One at a time: two concurrent reloads would mix their registrations.
  const queue = scope.use(new KeyedQueue());
  let lastChange = Promise.resolve();
  const inOrder = (change: () => Promise<void>): Promise<void> => {
    const next = lastChange.then(change);
    lastChange = next.catch(() => {});
    return next;
  };
  // Callers that wait share one reload. Each new token is a change of its own.
  const reload = (): Promise<void> =>
    queue.run("reload", () => inOrder(() => reloadConfig(core, registrations, watches)));
  later.reload = reload;
  const setToken: LocalAgent["setToken"] = (slot, token) =>
    inOrder(async () => {
      const { disk } = platform;
      core.replaceConfig(await withNewToken({ disk, logger }, core.config(), slot, token));
      // The new token may allow writes that were refused before.
      registrations.antiEntropy.serversChanged();
    });
  const userEvents = createUserEvents(core, state);
  handlePoolEvents(core, registrations, userEvents);
  if (!config.disableCoordinates) {
    scope.use(sendCoordinates({ ...core, delegate: core.agentDelegate }));
  }
  const markAsJoining = () => (role.kind === "client" ? role.markAsJoining() : undefined);
  const joiner = scope.use(new PoolJoiner({ ...shared, onExhausted: onFailure, markAsJoining }));
  let leaving: Promise<void> | undefined;
  const leave = (): Promise<void> =>
    (leaving ??= registrations.endSync().then(() => leavePools(role, pools)));

  const { delegate } = core;
  const serverOptions = { platform, logger, meter: metrics, config: core.config, delegate };
  const mesh = createMeshCertificates(core);
  followMeshRoots(core, mesh.roots, certificates);
  const actions = { ...mesh, reload, setToken, leave };
  const agent = createLocalAgent(core, registrations, userEvents, actions);
  scope.use(await startDnsServer({ ...serverOptions, delegate: core.dnsDelegate }));
  if (config.dnsAddrs.length > 0) watchDnsAccess(core);
  scope.use(
    await startHttpServer({
      ...serverOptions,
      snapshots: role.snapshots,
      pauseLargeReplies: () => role.pauseLargeReplies(),
      acceptTls: (stream, peer) => tls.acceptHttps(stream, peer),
      permissions: core.permissions,
      audit,
      logs: { subscribe: (sink) => options.logger.subscribe?.(sink) ?? NO_SUBSCRIPTION },
      agent,
      readWebUi: options.readWebUi ?? (() => Promise.resolve(undefined)),
      dnsSelection: (instances) => dnsSelection({ ...instances, config: core.config() }),
    }),
  );
  const { roots, leaves } = mesh;
  const { clock } = platform;
  await startGrpcListeners({ ...core, clock, roots, leaves, state, delegate }, scope);
  scope.use(watches).update(core.config());
  if (config.autoReload) {
    scope.use(watchConfig({ ...options, clock: platform.clock, logger, reload }));
  }
  if (config.containers.isEnabled) {
    const { watchContainers } = await import("./containers/watch-containers.ts");
    const { nodeName, containers } = config;
    scope.use(watchContainers({ platform, logger, nodeName, ...containers, ...registrations }));
  }
  joiner.startRetrying();
  return {
    get config() {
      return core.config();
    },
    nodeId,
    isGossipEncrypted: pools.lan.stats().encrypted && config.gossip.verifyOutgoing,
    reload,
    joinConfigured: (pool) => joiner.joinOnce(pool),
    leave,
    handOver: async () => {
      await role.transferLeadership();
      await role.drain();
    },
    [Symbol.asyncDispose]: () => scope[Symbol.asyncDispose](),
  };
}

/** @throws {RollcallError} `disk/failed` if another agent uses the directory */
async function lockDataDir(
  { disk }: Platform,
  dataDir: string,
  onFailure: (message: string) => void,
): Promise<AsyncDisposable> {
  await disk.makeDirectory(dataDir);
  return disk.lock(dataDir, onFailure);
}

const logConnectionLimit = ({ network }: Platform, logger: Logger): Disposable =>
  network.onConnectionLimit(({ host, limit }) =>
    logger.warn("Too many connections; closed one. Raise the limit of open files", {
      from: host,
      limit,
    }),
  );

async function startTls(
  { platform, loaded: { config } }: StartAgentOptions,
  logger: Logger,
): Promise<TlsConfigurator> {
  const loaded = await loadTls(platform.disk, config.tls);
  for (const warning of tlsWarnings(loaded, config.ports.https)) logger.warn(warning);
  return new TlsConfigurator({ platform, logger, config, loaded });
}

/** Parts that do not exist yet when the agent requests its certificate. */
interface LaterParts {
  pools?: Pools;
  delegate?: Delegate;
  reload?: () => Promise<void>;
}

interface NewClientParts {
  readonly logger: Logger;
  readonly tls: TlsConfigurator;
  readonly later: LaterParts;
}

const newClientOptions = (
  { platform, loaded, onWaiting }: StartAgentOptions,
  { logger, tls, later }: NewClientParts,
): NewClientOptions => ({
  platform,
  logger,
  tls,
  config: () => loaded.config,
  knownServers: () => serverAddresses(later.pools?.lan.members() ?? []),
  onWaiting: () => onWaiting?.(),
});

/** Gets the configuration from the servers; undefined if `auto_config` is disabled. */
async function autoConfigure(
  options: StartAgentOptions,
  parts: NewClientParts,
): Promise<AutoConfig | undefined> {
  if (!options.loaded.config.autoConfig.isEnabled) return undefined;
  const { startAutoConfig } = await import("./auto-config/index.ts");
  const { later, logger } = parts;
  return startAutoConfig({
    ...newClientOptions(options, parts),
    readConfig: options.readConfig,
    delegate: () => later.delegate,
    onChange: () =>
      void later.reload?.().catch((error: unknown) => {
        logger.error("Reload config failed", { error: messageOf(error) });
      }),
  });
}

const NO_SUBSCRIPTION: Disposable = { [Symbol.dispose]: () => {} };

function startMetrics(
  { platform, loaded }: StartAgentOptions,
  scope: DisposableScope,
  logger: Logger,
): { readonly metrics: Metrics; readonly setGauges: (read: () => readonly Gauge[]) => void } {
  const { telemetry } = loaded.config;
  // There are no gauges until the pools and the role have started, which can take longer than the first interval.
  let readGauges = (): readonly Gauge[] => [];
  const metrics = new Metrics({
    clock: platform.clock,
    readGauges: () => readGauges(),
    naming: metricsNaming(telemetry, platform.host.hostname),
  });
  scope.use(sendMetrics({ platform, logger, metrics, config: telemetry }));
  return { metrics, setGauges: (read) => void (readGauges = read) };
}

/** The components that the later phases use. */
interface Core {
  readonly options: StartAgentOptions;
  readonly scope: DisposableScope;
  readonly platform: Platform;
  readonly logger: Logger;
  readonly nodeId: string;
  readonly node: () => NodeInfo;
  /** Returns the current configuration. A reload replaces it. */
  readonly config: () => RuntimeConfig;
  readonly replaceConfig: (config: RuntimeConfig) => void;
  readonly metrics: Metrics;
  readonly pools: Pools;
  readonly role: Role;
  readonly tls: TlsConfigurator;
  readonly serverModule: ServerModule | undefined;
  /** Calls the servers. Adds `acl.tokens.default` to calls without a token. */
  readonly delegate: Delegate;
  /** Calls the servers with the caller's token only. */
  readonly tokenlessDelegate: Delegate;
  /** Calls the servers for the agent itself, with `acl.tokens.agent`. */
  readonly agentDelegate: Delegate;
  /** Calls the servers for DNS queries, with `acl.tokens.dns`. */
  readonly dnsDelegate: Delegate;
  /** Resolves the tokens of requests that this agent answers; undefined if access control is disabled. */
  readonly permissions: PermissionSource | undefined;
  /** Returns the public ID of a token, for the log; "" if it cannot be resolved. */
  readonly accessorOf: (token: string) => Promise<string>;
}

function replaceableConfig(initial: RuntimeConfig): Pick<Core, "config" | "replaceConfig"> {
  let config = initial;
  return { config: () => config, replaceConfig: (next) => void (config = next) };
}

/** The properties that `createCore` derives from the others. */
type DerivedKeys =
  | "node"
  | "dnsDelegate"
  | "delegate"
  | "tokenlessDelegate"
  | "agentDelegate"
  | "permissions"
  | "accessorOf";

function createCore(parts: Omit<Core, DerivedKeys>): Core {
  const { role, platform, metrics, config } = parts;
  const tokenlessDelegate = withMetrics(role.delegate, platform.clock, metrics);
  const { server, acl } = config();
  // This agent's own server requires no token without access control.
  const withOwnToken = (slot: keyof TokenSlots): Delegate =>
    server && !acl.enabled
      ? tokenlessDelegate
      : withToken(tokenlessDelegate, () => config().tokens[slot]);
  return {
    ...parts,
    node: () => toNodeInfo(config(), parts.nodeId),
    delegate: withOwnToken("default"),
    tokenlessDelegate,
    agentDelegate: withOwnToken("agent"),
    dnsDelegate: withOwnToken("dns"),
    permissions: role.permissions && withRecoveryToken(role.permissions, config),
    accessorOf: async (token) => {
      try {
        return (await role.permissions?.resolve(token))?.accessor ?? "";
      } catch (error) {
        if (error instanceof RollcallError) return "";
        throw error;
      }
    },
  };
}

function watchDnsAccess({ scope, platform, permissions, ...core }: Core): void {
  if (permissions === undefined) return;
  const stopped = new AbortController();
  scope.use({ [Symbol.dispose]: () => stopped.abort() });
  const options = { ...core, clock: platform.clock, permissions, delegate: core.tokenlessDelegate };
  void checkDnsAccess(options, stopped.signal);
}

async function reloadConfig(
  core: Core,
  registrations: Registrations,
  watches: Watches,
): Promise<void> {
  const { options, platform, logger, metrics } = core;
  const { services, state, antiEntropy, sync } = registrations;
  const next = await options.readConfig();
  const config = await withPersistedTokens(
    { disk: platform.disk, logger },
    withReloadableKeys(core.config(), next.config),
  );
  await validateReload(platform, config, async () =>
    [...state.services.values()].filter(({ origin }) => origin === "api"),
  );
  const loadedTls = await reloadTls(platform, config);
  for (const warning of next.warnings) logger.warn(warning);
  core.replaceConfig(config);
  core.tls.replace(loadedTls);
  options.logger.setLevel?.(parseLogLevel(config.logLevel) ?? "info");
  metrics.rename(metricsNaming(config.telemetry, platform.host.hostname));
  antiEntropy.nodeChanged();
  try {
    using _paused = antiEntropy.pause();
    await registerConfigured(services, state, config);
    watches.update(config);
  } finally {
    await sync();
  }
  if (core.role.kind === "server") await core.role.bootstrapConfigEntries();
}

/** The name and unit of Consul 1.10. */
function expiryGauges({ clock }: Platform, { current }: TlsConfigurator): readonly Gauge[] {
  const { hasCertificate, certificates } = current.rpc;
  const [own] = certificates;
  if (!hasCertificate || own === undefined) return [];
  const leftS = Math.max(0, Math.floor((own.expiresAtWallMs - clock.wallMs()) / 1000));
  return [{ name: "agent.tls.cert.expiry", value: leftS }];
}

async function reloadTls({ disk }: Platform, { tls }: RuntimeConfig): Promise<LoadedTls> {
  try {
    return await loadTls(disk, tls);
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    throw new RollcallError(
      "config/invalid",
      `Failed reloading tls configuration: ${error.message}`,
    );
  }
}

function createUserEvents(core: Core, state: LocalState) {
  const { scope, platform, logger, config, pools, role } = core;
  const { nodeName, datacenter, disableRemoteExec } = config();
  const remoteExec = disableRemoteExec
    ? undefined
    : scope.use(
        new RemoteExec({ platform, logger, nodeName, datacenter, delegate: core.agentDelegate }),
      );
  return new UserEvents({
    clock: platform.clock,
    random: platform.random,
    logger,
    nodeName,
    services: () => [...state.services.values()].map(({ service }) => service),
    send: async (Name, Payload, { datacenter: Datacenter, token: Token }) => {
      if (Datacenter === "" || Datacenter === datacenter) {
        pools.lan.fireEvent(serfNameOfEvent(Name), Payload);
      } else await role.fireEvent({ ...DEFAULT_QUERY, Datacenter, Name, Payload, Token });
    },
    startRemoteExec: remoteExec && ((event) => remoteExec.start(event)),
  });
}

/** Passes the events of the LAN pool to the components that depend on its members. */
function handlePoolEvents(core: Core, registrations: Registrations, userEvents: UserEvents): void {
  const { scope, platform, logger, pools, role, agentDelegate: delegate } = core;
  const { antiEntropy } = registrations;
  const tasks = scope.use(new AgentTasks({ ...core, ...registrations, delegate }));
  const { datacenter } = core.config();
  const external = startExternalNodes(core);
  const floodJoin = scope.use(new FloodJoin({ clock: platform.clock, logger, datacenter, pools }));
  scope.use(
    pools.lan.subscribe((event) => {
      if (event.kind === "query") return tasks.notify(event.query);
      if (event.kind !== "user") {
        for (const member of event.members) role.memberChanged(toPoolMember(member, event.kind));
        const hasServers = event.members.some(({ tags }) => serverOf(tags));
        if (hasServers && event.kind === "join") antiEntropy.serversChanged();
        if (!hasServers) return;
        floodJoin.update();
        external?.rebalance();
      } else if (event.name === NEW_LEADER_EVENT) {
        logger.info("New leader elected", { payload: new TextDecoder().decode(event.payload) });
        antiEntropy.serversChanged();
      } else userEvents.receive(event);
    }),
  );
  // Members that rejoined from the Serf snapshot may have joined before the subscription.
  for (const member of pools.lan.members()) role.memberChanged(toPoolMember(member));
}

/** Starts the monitoring of external nodes, on servers only. */
function startExternalNodes({
  scope,
  platform,
  logger,
  config,
  pools,
  serverModule,
  agentDelegate: delegate,
}: Core) {
  if (serverModule === undefined) return undefined;
  const {
    datacenter,
    nodeName: ownName,
    checkOutputMaxSizeBytes,
    checkUpdateIntervalMs,
    ports,
  } = config();
  return scope.use(
    new serverModule.ExternalNodes({
      platform,
      logger,
      delegate,
      datacenter,
      ownName,
      servers: () => externalNodeServers(pools.lan.members(), { datacenter, ownName }),
      outputMaxBytes: checkOutputMaxSizeBytes,
      apiPort: ports.http,
      checkUpdateIntervalMs,
    }),
  );
}

/** Neither does anything before its first use. */
function createMeshCertificates({ scope, platform, config, delegate, tokenlessDelegate }: Core) {
  const { clock } = platform;
  const { datacenter } = config();
  const roots = scope.use(new CaRootsCache({ clock, delegate }));
  const leaves = new LeafCertificates({ platform, delegate: tokenlessDelegate, datacenter, roots });
  return { roots, leaves: scope.use(leaves) };
}

type MeshCertificates = ReturnType<typeof createMeshCertificates>;

/** Passes the roots of the service mesh on: they sign the certificates that servers issue to client agents. */
function followMeshRoots(
  { scope, config, tls }: Core,
  roots: CaRootsCache,
  certificates: CertificateRenewal | undefined,
): void {
  if (certificates !== undefined) {
    scope.use(roots.follow(({ ActiveRootID }) => certificates.rootChanged(ActiveRootID)));
  }
  if (config().connect.signsClientAgents || config().autoConfig.authorization !== undefined) {
    scope.use(
      roots.follow(({ TrustDomain: trustDomain, Roots }) => {
        const authorities = (Roots ?? []).map(({ RootCert }) => RootCert).join("\n");
        tls.trustClientAgents({ trustDomain, authorities });
      }),
    );
  }
}

/** Creates the interface through which the HTTP API uses the agent. */
function createLocalAgent(
  core: Core,
  { state, services, runners }: Registrations,
  userEvents: UserEvents,
  {
    roots,
    leaves,
    reload,
    setToken,
    leave,
  }: Pick<LocalAgent, "reload" | "setToken" | "leave"> & MeshCertificates,
): LocalAgent {
  const { options, platform, config, nodeId, metrics, pools, role, tls } = core;
  return {
    services: () => state.services,
    checks: () => new Map([...state.checks].map(([id, { check }]) => [id, check])),
    checksOfService: (id) => state.checksOfService(id).map(({ check }) => check),
    servicesWithSameId: (id) => state.servicesWithSameId(id),
    checksWithSameId: (id) => state.checksWithSameId(id).map(({ check }) => check),
    registerService: (definition, { replaceExistingChecks, source }) =>
      services.registerService(definition, { replaceExistingChecks, origin: originOf(source) }),
    deregisterService: (id) => services.deregisterService(id),
    registerCheck: (definition, { source }) => services.registerCheck(definition, originOf(source)),
    deregisterCheck: (id) => services.deregisterCheck(id),
    updateTtl: (id, status, output) => services.updateTtl(id, status, output),
    setNodeMaintenance: (options) => services.setNodeMaintenance(options),
    setServiceMaintenance: (id, options) => services.setServiceMaintenance(id, options),
    waitForServiceChange: (id, hash, waitMs, signal) =>
      waitForServiceChange(state, platform.clock, { id, hash, waitMs, signal }),
    fireEvent: (event, target) => userEvents.fire(event, target),
    events: () => userEvents.events,
    waitForEventChange: (seen, waitMs, signal) => userEvents.waitForChange(seen, waitMs, signal),
    caRoots: (blocking, signal) => roots.wait(blocking, signal),
    leafCertificate: (request, signal) => leaves.get(request, signal),
    metrics: () => metrics.measured(),
    totalMetrics: () => metrics.total(),
    join: async (address, pool, signal) => void (await pools.join([address], pool, signal)),
    forceLeave: (member, leaveOptions) => pools.forceLeave(member, leaveOptions),
    members: (pool) => pools.members(pool),
    datacenterMaps: () => role.datacenterMaps(),
    keyring: ({ operation, key, relayFactor, localOnly, token }) =>
      role.keyring({
        ...DEFAULT_QUERY,
        Operation: operation,
        Key: key,
        RelayFactor: relayFactor,
        LocalOnly: localOnly,
        Forwarded: false,
        Token: token,
      }),
    self: () =>
      describeSelf({
        platform,
        config: config(),
        debugConfig: options.loaded.debugConfig,
        nodeId,
        certificates: certificatesOf(tls.current),
        counts: { services: state.services.size, ...runners.counts },
        role,
        pools,
      }),
    reload,
    setToken,
    leave: async () => {
      await leave();
      options.onLeave();
    },
  };
}

const originOf = (source: "local" | "remote"): "config" | "api" =>
  source === "local" ? "config" : "api";

async function leavePools(role: Role, pools: Pools): Promise<void> {
  await role.transferLeadership();
  await pools.leave();
  await role.waitForRemoval();
}
