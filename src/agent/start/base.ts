/** Creates the components that all later phases of an agent's start use. */
import type { RuntimeConfig } from "../../config/index.ts";
import {
  BUDGET_SHARE,
  LimitLog,
  LIMITS,
  MemoryBudget,
  monitorHeap,
  sweepRegularly,
} from "../../limits/index.ts";
import {
  Metrics,
  type DisposableScope,
  type Gauge,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import {
  CertificateMonitor,
  loadTls,
  logCertificateFaults,
  TlsConfigurator,
  tlsWarnings,
  tryCertificates,
} from "../../tls/index.ts";
import { CollectorMetrics } from "../monitoring/gauges.ts";
import { loadNodeId } from "../identity/node-info.ts";
import { keyMetrics, metricsNaming, sendMetrics } from "../telemetry/index.ts";
import { withPersistedTokens } from "../identity/tokens.ts";
import type { StartAgentOptions } from "./agent-options.ts";
import { AutoTls } from "./auto-tls.ts";

/** The components of an agent that need no gossip pool. */
export interface Base {
  /** The options of the start. With `auto_config`, they include the settings from the servers. */
  readonly options: StartAgentOptions;
  /** Disposes of the components in reverse order when the agent stops. */
  readonly scope: DisposableScope;
  readonly platform: Platform;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Sets the function that `metrics` calls for the gauges of each interval. */
  readonly setGauges: (read: () => readonly Gauge[]) => void;
  readonly memory: MemoryBudget;
  readonly tls: TlsConfigurator;
  readonly autoTls: AutoTls;
  readonly nodeId: string;
  /** Returns the current configuration. A reload or a new token replaces it. */
  readonly config: () => RuntimeConfig;
  readonly replaceConfig: (config: RuntimeConfig) => void;
}

/** Starts the metrics, the memory budget and TLS, and completes the configuration. */
export async function startBase(given: StartAgentOptions, scope: DisposableScope): Promise<Base> {
  const { platform } = given;
  const logger = given.logger.named("agent");

  const { metrics, setGauges } = startMetrics(given, scope, logger);
  const memory = startMemoryBudget(given, scope, logger, metrics);
  const tls = await startTls(given, logger, memory);
  const tlsLogger = logger.named("tls");
  const checkCertificates = async (): Promise<void> =>
    logCertificateFaults(
      tlsLogger,
      await tryCertificates(platform, given.loaded.config, tls.loaded),
    );
  await checkCertificates();
  scope.use(
    new CertificateMonitor({ platform, logger: tlsLogger, tls, onChange: checkCertificates }),
  );
  scope.use(reportConnectionLimit(platform, logger.named("connections"), metrics));

  // The configuration consists of the files, the settings from the servers, and the stored tokens.
  const autoTls = new AutoTls(given, { scope, logger, memory, tls });
  const options = await autoTls.requestSettings();
  let current = await withPersistedTokens({ disk: platform.disk, logger }, options.loaded.config);
  const config = (): RuntimeConfig => current;
  const nodeId = await loadNodeId(platform, logger, current);
  for (const warning of options.loaded.warnings) logger.warn(warning);

  // The request of `auto_encrypt` needs the agent's token, which can be a stored one.
  await autoTls.requestCertificate(config);

  return {
    options,
    scope,
    platform,
    logger,
    metrics,
    setGauges,
    memory,
    tls,
    autoTls,
    nodeId,
    config,
    replaceConfig: (next) => void (current = next),
  };
}

function startMetrics(
  { platform, loaded }: StartAgentOptions,
  scope: DisposableScope,
  logger: Logger,
): Pick<Base, "metrics" | "setGauges"> {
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
  { platform: { clock, host, scheduler }, loaded: { config } }: StartAgentOptions,
  scope: DisposableScope,
  logger: Logger,
  meter: Metrics,
): MemoryBudget {
  const totalBytes = config.limits.memoryMaxBytes || BUDGET_SHARE * host.memoryLimitBytes;
  const memory = new MemoryBudget(totalBytes, new LimitLog({ clock, logger, meter }));
  scope.use(monitorHeap({ clock, host, logger, memory }));
  scope.use(sweepRegularly({ clock, scheduler, logger, sweeps: memory.sweeps }));
  return memory;
}

async function startTls(
  { platform, loaded: { config } }: StartAgentOptions,
  logger: Logger,
  memory: MemoryBudget,
): Promise<TlsConfigurator> {
  const loaded = await loadTls(platform.disk, config.tls);
  // Peers get a certificate of the mesh, so their port needs no warning about the configured one.
  const ports = { ...config.ports, ...(config.server && config.peeringEnabled && { grpcTls: -1 }) };
  for (const warning of tlsWarnings(loaded, ports)) logger.warn(warning);
  return new TlsConfigurator({ platform, logger, memory, config, loaded });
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
      `Closed one of ${limit} connections. Raise the open file limit.`,
    ),
  );
}
