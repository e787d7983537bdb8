/**
 * The composition root: starts the components of an agent from its configuration, and disposes of
 * them.
 *
 * `start` runs the phases in order, and contains every await. The functions that it calls are
 * synchronous; each creates the components of one phase.
 */
import { recordDataFormat, type RuntimeConfig } from "../config/index.ts";
import { dnsSelection, startDnsServer } from "../dns/index.ts";
import { startHttpServer, type LocalAgent } from "../http/index.ts";
import { messageOf } from "../errors/index.ts";
import { LimitLog, LIMITS, MemoryBudget, monitorHeap, BUDGET_SHARE } from "../limits/index.ts";
import { consulVersionOf } from "../model/index.ts";
import {
  KeyedQueue,
  DISK_DEADLINE_MS,
  DisposableScope,
  Metrics,
  waitAtMost,
  withDiskDeadlines,
  type Gauge,
  type Logger,
  type Platform,
  type TlsOptions,
} from "../platform/index.ts";
import { createFailOpenReporter, withFailOpen, type Delegate } from "../rpc/index.ts";
import { openAuditLog } from "./audit-log.ts";
import type { AutoConfig, CertificateRenewal, NewClientOptions } from "./auto-config/index.ts";
import type { CaRootsCache } from "./mesh/ca-roots.ts";
import { checkDnsAccess, type DnsAccess } from "./dns-access.ts";
import { startGrpcListeners } from "./mesh/grpc-listeners.ts";
import { CollectorMetrics, DiskGauge, readGauges } from "./gauges.ts";
import type { PoolName } from "./pools/gossip-pool.ts";
import { recordLastSeen, requireRecentlySeen } from "./start/last-seen.ts";
import { restoreRegistrations } from "./local/load-registrations.ts";
import { LocalState } from "./local/local-state.ts";
import { FILE_FORMATS } from "./local/registration-codec.ts";
import { openRegistrationStore } from "./local/disk-registration-store.ts";
import { createRegistrations } from "./local/registrations.ts";
import { serverAddresses } from "./pools/members.ts";
import { loadNodeId } from "./node-info.ts";
import { announceFaults } from "./pools/fault-tags.ts";
import type { GatewayTunnel } from "./pools/gateway-tunnel.ts";
import { PoolJoiner } from "./pools/pool-joiner.ts";
import { Pools } from "./pools/pools.ts";
import { loadServer, startRole } from "./role.ts";
import { RpcRate } from "./rpc-rate.ts";
import { watchConfig } from "./config-watcher.ts";
import { sendCoordinates } from "./send-coordinates.ts";
import { CertificateMonitor, loadTls, TlsConfigurator, tlsWarnings } from "../tls/index.ts";
import { CallRecorder } from "../top/index.ts";
import { dumpMetrics, keyMetrics, metricsNaming, sendMetrics } from "./telemetry/index.ts";
import { withNewToken, withPersistedTokens } from "./tokens.ts";
import { requireStartable } from "./start/validate-start.ts";
import { Watches } from "./watches/index.ts";
import {
  createCore,
  createMeshCertificates,
  replaceableConfig,
  type Core,
  type StartAgentOptions,
} from "./start/core.ts";
import { createDeparture } from "./departure.ts";
import { createLocalAgent } from "./start/create-local-agent.ts";
import { createUserEvents, handlePoolEvents } from "./pools/pool-events.ts";
import { reloadConfig } from "./reload-config.ts";

export interface Agent extends AsyncDisposable {
  readonly config: RuntimeConfig;
  readonly nodeId: string;
  /**
   * Whether the agent encrypts its LAN gossip, with the configured key or with those of a keyring
   * file.
   */
  readonly isGossipEncrypted: boolean;
  /** Returns the metrics of the last interval as lines of text. */
  dumpMetrics(): string;
  /** @throws if the new configuration is invalid; the old one stays in use */
  reload(): Promise<void>;
  /**
   * Joins the addresses of `start_join` or `start_join_wan`.
   *
   * @returns the number of joined members; undefined if no addresses are configured
   * @throws {RollcallError} if no member could be joined
   */
  joinConfigured(pool: PoolName): Promise<number | undefined>;
  /**
   * Leaves the pools, and resolves when the leave has been propagated. Dispose of the agent
   * afterwards. A server whose leave would cost the quorum logs that, and stays a member.
   */
  leave(): Promise<void>;
  /** Transfers leadership and clients to other servers. Call it before a stop without a leave. */
  handOver(): Promise<void>;
}

/**
 * @throws {RollcallError} `config/invalid`, `net/bind`, `disk/failed`; all started parts are
 *   disposed then
 */
export async function startAgent(options: StartAgentOptions): Promise<Agent> {
  const scope = new DisposableScope();
  try {
    return await start({ ...options, platform: withDiskDeadlines(options.platform) }, scope);
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
}

async function start(given: StartAgentOptions, scope: DisposableScope): Promise<Agent> {
  const { platform, onFailure, serverRules } = given;
  const logger = given.logger.named("agent");
  for (const warning of await requireStartable(platform, given.loaded.config)) logger.warn(warning);
  warnAboutOpenFiles(platform, logger, given.loaded.config.limits.httpMaxConnsPerClient);
  const { devMode, dataDir, server: isServer } = given.loaded.config;
  // Loaded before the agent joins a pool: loading blocks the event loop, and members must answer
  // probes in time.
  const serverModule = isServer ? await loadServer() : undefined;
  const { config: loadedConfig } = given.loaded;
  const isDurableServer = isServer && !devMode;
  if (isDurableServer) await requireRecentlySeen(platform, logger, loadedConfig);
  const importConsulData = devMode
    ? undefined
    : await serverModule?.prepareImport({ ...given, logger, config: loadedConfig });
  const later: LaterParts = {};
  // First, so that it is released last.
  if (!devMode) scope.defer(await lockDataDir(given, later));
  const importedIndex = await importConsulData?.();
  if (!devMode) await recordDataFormat(platform.disk, dataDir);
  const { metrics, setGauges } = startMetrics(given, scope, logger);
  const memory = startMemoryBudget(given, { logger, metrics, scope });
  const tls = await startTls(given, logger, memory);
  scope.use(new CertificateMonitor({ platform, logger: logger.named("tls"), tls }));
  scope.use(reportConnectionLimit(platform, logger.named("connections"), metrics));
  const autoConfig = await autoConfigure(given, { logger, memory, tls, later });
  const options = { ...given, ...autoConfig };
  const { loaded } = options;
  const config = await withPersistedTokens({ disk: platform.disk, logger }, loaded.config);
  const current = replaceableConfig(config);
  const nodeId = await loadNodeId(platform, logger, config);
  for (const warning of loaded.warnings) logger.warn(warning);

  let certificates = autoConfig?.certificates;
  if (config.tls.autoCertificate.isEnabled && certificates === undefined) {
    const { startAutoEncrypt } = await import("./auto-config/index.ts");
    const client = newClientOptions(given, { logger, memory, tls, later });
    certificates = await startAutoEncrypt({ ...client, config: current.config });
  }
  if (certificates !== undefined) scope.use(certificates);
  const currentConfig = current.config;
  let gateways: GatewayTunnel | undefined;
  if (config.gatewayFederation.isEnabled) {
    const { GatewayTunnel } = await import("./pools/gateway-tunnel.ts");
    gateways = scope.use(new GatewayTunnel({ platform, logger, memory, config, tls }));
  }
  const pools = scope.use(
    await Pools.start({ platform, logger, metrics, config, currentConfig, nodeId, gateways }),
  );
  later.pools = pools;
  tls.pool = {
    host: config.advertiseAddr,
    keys: () => pools.lan.encryptionKeys,
    serverAddresses: () => serverAddresses(pools.lan.members()),
  };
  const rpcRate = new RpcRate(platform.clock, metrics, currentConfig);
  const shared = { platform, logger, memory, config, nodeId, pools, serverModule, rpcRate };
  const recorder = new CallRecorder(platform.clock);
  const role = await startRole({
    ...shared,
    recorder,
    tls: tls.rpc,
    tlsFiles: () => tls.current.rpc,
    gateways,
    currentConfig,
    meter: metrics,
    onFailure,
    serverRules,
    importedIndex,
  });
  scope.defer(() => {
    later.roleClosed = role[Symbol.asyncDispose]();
    return waitAtMost(platform.clock, DISK_DEADLINE_MS, later.roleClosed);
  });
  if (isDurableServer) scope.use(recordLastSeen(platform, logger, config));
  if (role.kind === "server" && !devMode) {
    scope.use(pools.identity.cluster.follow(pools.lan, role.consensus));
  }
  const core = createCore({ ...shared, ...current, options, scope, metrics, role, tls, recorder });
  later.delegate = core.agentDelegate;
  const savesCache = config.cache.persistMs > 0 && config.acl.downPolicy !== "deny";
  if (savesCache && !isServer && dataDir !== "") {
    const { CacheFile } = await import("./cache-file.ts");
    scope.use(await CacheFile.open(core));
  }

  const state = new LocalState(platform.clock);
  const store = scope.use(
    await openRegistrationStore({
      platform,
      logger,
      state,
      dataDir: devMode ? "" : dataDir,
      format: FILE_FORMATS[given.loaded.config.http.apiCompatibility],
    }),
  );
  const memberCount = (): number => pools.lan.members().length;
  const checkTls = (): TlsOptions => tls.checkOptions();
  const { nameConflict } = pools.identity;
  const local = { state, store, memberCount, checkTls, nameConflict };
  const registrations = createRegistrations({ ...core, ...local });
  const diskGauge = isDurableServer ? scope.use(new DiskGauge(platform, dataDir)) : undefined;
  setGauges(() => [
    ...readGauges(platform, pools, role, config, consulVersionOf(config.http.apiCompatibility)),
    ...memory.gauges(),
    ...expiryGauges(platform, tls),
    ...(diskGauge?.read() ?? []),
    { name: "agent.sync.refused", value: registrations.antiEntropy.refusedCount },
  ]);
  scope.use(registrations.antiEntropy);
  scope.use(registrations.proxySettings);
  scope.use(registrations.runners);
  {
    // Paused: without a leader each registration would delay the start, and a sync would deregister
    // services that are not restored yet.
    using _paused = registrations.antiEntropy.pause();
    await restoreRegistrations({ ...registrations, store, configured: config });
  }
  const ready = role.kind === "server" ? role.leaderEstablished : Promise.resolve();
  const synced = ready.then(() => registrations.antiEntropy.start());
  // Without `-dev`, the agent answers requests while it waits for a leader.
  if (devMode) await synced;

  const audit = await openAuditLog({ platform, logger, config }, scope);
  const watches = new Watches({ platform, logger, connect: () => http.connect() });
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
  const dnsAccess: DnsAccess = { isLost: false };
  announceFaults(core, registrations.antiEntropy, dnsAccess);
  if (!config.disableCoordinates) {
    scope.use(sendCoordinates({ ...core, delegate: core.agentDelegate }));
  }
  const markAsJoining = () => (role.kind === "client" ? role.markAsJoining() : undefined);
  const joiner = scope.use(new PoolJoiner({ ...shared, onExhausted: onFailure, markAsJoining }));
  const { leave, leaveIfSafe, handOver } = createDeparture(core, registrations);

  const { delegate } = core;
  const serverOptions = { platform, logger, meter: metrics, memory, config: core.config, delegate };
  const mesh = createMeshCertificates(core);
  followMeshRoots(core, mesh.roots, certificates);
  const actions = { ...mesh, reload, setToken, leave };
  const agent = createLocalAgent(core, registrations, userEvents, actions);
  const reportFailOpen = createFailOpenReporter(platform.clock, metrics, logger);
  const dnsDelegate = withFailOpen(core.dnsDelegate, reportFailOpen);
  const dns = scope.use(
    await startDnsServer({ ...serverOptions, recorder, delegate: dnsDelegate }),
  );
  if (config.dnsAddrs.length > 0) watchDnsAccess(core, dnsAccess);
  const http = scope.use(
    await startHttpServer({
      ...serverOptions,
      recorder,
      cache: core.cache,
      snapshots: rpcRate.limitSnapshots(role.snapshots),
      acceptTls: (stream, peer) => tls.acceptHttps(stream, peer),
      permissions: core.permissions,
      audit,
      logs: { subscribe: (sink) => options.logger.subscribe?.(sink) ?? NO_SUBSCRIPTION },
      agent,
      readWebUi: options.readWebUi ?? (() => Promise.resolve(undefined)),
      reportFailOpen,
      dnsSelection: (instances) => dnsSelection({ ...instances, config: core.config() }),
    }),
  );
  const { roots, leaves } = mesh;
  const { clock } = platform;
  await startGrpcListeners(
    { ...core, meter: core.metrics, clock, roots, leaves, state, answerDns: dns.handle },
    scope,
  );
  scope.use(watches).update(core.config());
  if (config.autoReload) {
    scope.use(watchConfig({ ...options, clock: platform.clock, logger, reload }));
  }
  if (config.containers.isEnabled) {
    const { watchContainers } = await import("./containers/watch-containers.ts");
    const { nodeName, containers } = config;
    const token = (): string => core.config().tokens.configFileServiceRegistration;
    scope.use(
      watchContainers({ platform, logger, nodeName, token, ...containers, ...registrations }),
    );
  }
  joiner.startRetrying();
  return {
    get config() {
      return core.config();
    },
    nodeId,
    isGossipEncrypted: pools.lan.stats().encrypted && config.gossip.verifyOutgoing,
    dumpMetrics: () => dumpMetrics(metrics.measured()),
    reload,
    joinConfigured: (pool) => joiner.joinOnce(pool),
    leave: leaveIfSafe,
    handOver,
    [Symbol.asyncDispose]: () => scope[Symbol.asyncDispose](),
  };
}

/**
 * @returns a function that releases the directory. If the disk hangs, it gives up waiting, and the
 *   directory stays reserved until Raft has closed its files
 * @throws {RollcallError} `disk/failed` if another agent uses the directory
 */
async function lockDataDir(
  { platform: { clock, disk }, loaded: { config }, onFailure }: StartAgentOptions,
  later: LaterParts,
): Promise<() => Promise<void>> {
  await disk.makeDirectory(config.dataDir);
  const lock = await disk.lock(config.dataDir, onFailure);
  const release = (): PromiseLike<void> => lock[Symbol.asyncDispose]();
  return () =>
    waitAtMost(clock, DISK_DEADLINE_MS, later.roleClosed?.then(release, release) ?? release());
}

/**
 * This is not part of `requireStartable`, which can run on another machine. Consul refuses to start
 * instead.
 */
function warnAboutOpenFiles({ host }: Platform, logger: Logger, maxPerClient: number): void {
  const openFilesMax = host.processResources()?.openFilesMax ?? Infinity;
  if (maxPerClient < openFilesMax) return;
  logger.warn(
    "limits.http_max_conns_per_client allows more connections than this process can open; raise the limit of open files (ulimit -n), or lower the setting",
    { http_max_conns_per_client: maxPerClient, open_files_max: openFilesMax },
  );
}

function reportConnectionLimit(
  { clock, network }: Platform,
  logger: Logger,
  meter: Metrics,
): Disposable {
  const limitLog = new LimitLog({ clock, logger, meter });
  return network.onConnectionLimit(({ host, limit }) =>
    limitLog.exceeded(
      "open_files",
      host,
      `Closed one of ${limit} connections. Raise the limit of open files.`,
    ),
  );
}

async function startTls(
  { platform, loaded: { config } }: StartAgentOptions,
  logger: Logger,
  memory: MemoryBudget,
): Promise<TlsConfigurator> {
  const loaded = await loadTls(platform.disk, config.tls);
  // Peers get a certificate of the mesh.
  const ports = { ...config.ports, ...(config.server && config.peeringEnabled && { grpcTls: -1 }) };
  for (const warning of tlsWarnings(loaded, ports)) logger.warn(warning);
  return new TlsConfigurator({ platform, logger, memory, config, loaded });
}

/** Parts that do not exist yet when the agent locks its directory, and requests its certificate. */
interface LaterParts {
  roleClosed?: PromiseLike<void>;
  pools?: Pools;
  delegate?: Delegate;
  reload?: () => Promise<void>;
}

interface NewClientParts {
  readonly memory: MemoryBudget;
  readonly logger: Logger;
  readonly tls: TlsConfigurator;
  readonly later: LaterParts;
}

const newClientOptions = (
  { platform, loaded, onWaiting }: StartAgentOptions,
  { logger, memory, tls, later }: NewClientParts,
): NewClientOptions => ({
  platform,
  logger,
  memory,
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
  // There are no gauges until the pools and the role have started, which can take longer than the
  // first interval.
  let readGauges = (): readonly Gauge[] => [];
  const metrics: Metrics = new Metrics({
    clock: platform.clock,
    readGauges: () => [...readGauges(), ...collector.readGauges()],
    declared: keyMetrics(loaded.config.server),
    naming: metricsNaming(telemetry, platform.host.hostname),
    retentionMs: telemetry.prometheusRetentionMs,
    labelLimit: {
      value: LIMITS.metric_labels.value,
      onExceeded: (metric) => void limitLog.exceeded("metric_labels", metric),
    },
  });
  const limitLog = new LimitLog({ clock: platform.clock, logger, meter: metrics });
  const collector = scope.use(new CollectorMetrics(platform, metrics));
  scope.use(platform.scheduler.reportTo(metrics));
  scope.use(sendMetrics({ platform, logger, metrics, config: telemetry }));
  return { metrics, setGauges: (read) => void (readGauges = read) };
}

function startMemoryBudget(
  { platform: { clock, host }, loaded: { config } }: StartAgentOptions,
  { logger, metrics: meter, scope }: Pick<Core, "logger" | "metrics" | "scope">,
): MemoryBudget {
  const totalBytes = config.limits.memoryMaxBytes || BUDGET_SHARE * host.memoryLimitBytes;
  const memory = new MemoryBudget(totalBytes, new LimitLog({ clock, logger, meter }));
  scope.use(monitorHeap({ clock, host, logger, memory }));
  return memory;
}

function watchDnsAccess({ scope, platform, permissions, ...core }: Core, access: DnsAccess): void {
  if (permissions === undefined) return;
  const stopped = new AbortController();
  scope.use({ [Symbol.dispose]: () => stopped.abort() });
  const options = { ...core, clock: platform.clock, permissions, delegate: core.tokenlessDelegate };
  void checkDnsAccess({ ...options, access }, stopped.signal);
}

/**
 * Returns the gauge of the seconds until the agent's certificate expires, with the name that it has
 * in Consul 1.10.
 */
function expiryGauges({ clock }: Platform, { current }: TlsConfigurator): readonly Gauge[] {
  const { hasCertificate, certificates } = current.rpc;
  const [own] = certificates;
  if (!hasCertificate || own === undefined) return [];
  const leftS = Math.max(0, Math.floor((own.expiresAtWallMs - clock.wallMs()) / 1000));
  return [{ name: "agent.tls.cert.expiry", value: leftS }];
}

/**
 * Passes the roots of the service mesh on: they sign the certificates that servers issue to client
 * agents.
 */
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
