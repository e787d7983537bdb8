/** The options of an agent, and the components that the later phases of its start share. */
import type { PermissionSource } from "../../acl/index.ts";
import type {
  LoadedConfig,
  ReceivedSettings,
  RuntimeConfig,
  TokenSlots,
} from "../../config/index.ts";
import { cachingDelegate } from "../../dns/index.ts";
import type { HttpContext } from "../../http/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import {
  RepeatLimit,
  timeCall,
  type DisposableScope,
  type Metrics,
  type LineLogger,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import { AgentCache, type Delegate } from "../../rpc/index.ts";
import type { ServerRules } from "../../server/index.ts";
import { withMaxStale, withMetrics, withToken, withUsage } from "../delegate-decorators.ts";
import { CaRootsCache } from "../mesh/ca-roots.ts";
import { describeToken, type DescribeToken } from "../describe-token.ts";
import { LeafCertificates } from "../mesh/leaf-certificates.ts";
import { withRestrictionLog } from "../mesh/unsupported-restrictions.ts";
import { toNodeInfo, type NodeInfo } from "../node-info.ts";
import type { Pools } from "../pools/pools.ts";
import type { Role, ServerModule } from "../role.ts";
import type { RpcRate } from "../rpc-rate.ts";
import type { TlsConfigurator } from "../../tls/index.ts";
import type { CallRecorder } from "../../top/index.ts";
import { withRecoveryToken } from "../tokens.ts";

export interface StartAgentOptions {
  readonly platform: Platform;
  /**
   * The agent's logger. If it has `setLevel`, a reload sets its level. If it has `subscribe`,
   * `/v1/agent/monitor` returns its lines.
   */
  readonly logger: Logger & Partial<Pick<LineLogger, "setLevel" | "subscribe">>;
  readonly loaded: LoadedConfig;
  /**
   * Reads the configuration again for a reload.
   *
   * @param received settings from the servers, to be passed to `loadConfig`
   */
  readonly readConfig: (received?: ReceivedSettings) => Promise<LoadedConfig>;
  /** Called after the agent has left because of a request to its HTTP API. */
  readonly onLeave: () => void;
  /** Called when the agent cannot continue. The caller should dispose of it. */
  readonly onFailure: (message: string) => void;
  /** Called if the start has to wait until a server responds, possibly for long. */
  readonly onWaiting?: () => void;
  /** Reads the files of the web UI. Without this function, there is no web UI. */
  readonly readWebUi?: HttpContext["readWebUi"];
  /** Overrides rules of the server. Only for tests. */
  readonly serverRules?: Partial<ServerRules> | undefined;
}

/** The components that the later phases use. */
export interface Core {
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
  readonly memory: MemoryBudget;
  readonly pools: Pools;
  readonly role: Role;
  readonly rpcRate: RpcRate;
  readonly recorder: CallRecorder;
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
  readonly cache: AgentCache;
  /**
   * Resolves the tokens of requests that this agent answers; undefined if access control is
   * disabled.
   */
  readonly permissions: PermissionSource | undefined;
  readonly describeToken: DescribeToken;
}

export function replaceableConfig(initial: RuntimeConfig): Pick<Core, "config" | "replaceConfig"> {
  let config = initial;
  return { config: () => config, replaceConfig: (next) => void (config = next) };
}

/** The properties that `createCore` derives from the others. */
type DerivedKeys =
  | "node"
  | "cache"
  | "dnsDelegate"
  | "delegate"
  | "tokenlessDelegate"
  | "agentDelegate"
  | "permissions"
  | "describeToken";

export function createCore(parts: Omit<Core, DerivedKeys>): Core {
  const { role, platform, metrics, config } = parts;
  const measured = parts.rpcRate.limitDelegate(withMetrics(role.delegate, metrics));
  const tokenlessDelegate = withRestrictionLog(
    withMaxStale(measured),
    platform.clock,
    parts.logger,
  );
  const { server, acl } = config();
  // This agent's own server requires no token without access control.
  const withOwnToken = (slot: keyof TokenSlots, delegate = tokenlessDelegate): Delegate =>
    server && !acl.enabled ? delegate : withToken(delegate, () => config().tokens[slot]);
  const permissions =
    role.permissions && withRecoveryToken(timedPermissions(parts, role.permissions), config);
  const warnings = new RepeatLimit(platform.clock);
  const cache = parts.scope.use(
    new AgentCache({
      memory: parts.memory,
      clock: platform.clock,
      scheduler: platform.scheduler,
      config,
      delegate: tokenlessDelegate,
      permissions,
      onOutdated: (ageMs) => {
        metrics.count("agent.cache.outdated");
        if (warnings.admit() === undefined) return;
        const text = "Answering from the agent cache, because no server confirms the result";
        parts.logger.warn(text, { age_s: Math.floor(ageMs / 1000) });
      },
    }),
  );
  const recorded = withUsage(tokenlessDelegate, parts.recorder.usage);
  const caching = cachingDelegate(tokenlessDelegate, cache, () => config().dns);
  const dnsDelegate = role.kind === "client" ? role.withOutageDeadline(caching) : caching;
  return {
    ...parts,
    node: () => toNodeInfo(config(), parts.nodeId),
    delegate: withOwnToken("default"),
    tokenlessDelegate: recorded,
    agentDelegate: withOwnToken("agent", recorded),
    dnsDelegate: withOwnToken("dns", dnsDelegate),
    cache,
    permissions,
    describeToken: (secret) => describeToken(role.permissions, config().acl.tokens, secret),
  };
}

/** Neither does anything before its first use. */
export function createMeshCertificates({
  scope,
  platform,
  config,
  delegate,
  tokenlessDelegate,
}: Core) {
  const { clock } = platform;
  const { datacenter } = config();
  const roots = scope.use(new CaRootsCache({ clock, delegate }));
  const leaves = new LeafCertificates({ platform, delegate: tokenlessDelegate, datacenter, roots });
  return { roots, leaves: scope.use(leaves) };
}

export type MeshCertificates = ReturnType<typeof createMeshCertificates>;

/**
 * Adds the metric `acl.ResolveToken` to a client agent's source of permissions. A server's source
 * measures it already.
 */
function timedPermissions(
  { role, platform, metrics }: Pick<Core, "role" | "platform" | "metrics">,
  source: PermissionSource,
): PermissionSource {
  if (role.kind === "server") return source;
  return {
    recorder: source.recorder,
    resolve: (secret) =>
      timeCall(platform.clock, metrics, "acl.ResolveToken", () => source.resolve(secret)),
  };
}
