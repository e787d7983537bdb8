/** Creates the delegates through which the components of an agent call the servers. */
import type { PermissionSource } from "../../acl/index.ts";
import { onThreads, RepeatLimit, timeCall } from "../../platform/index.ts";
import {
  AgentCache,
  chainWrappers,
  createFailOpenReporter,
  type AgentCacheOptions,
  type Delegate,
  type ReportFailOpen,
} from "../../rpc/index.ts";
import { AGENT_CALL_PATH } from "../calls/call-path.ts";
import { LookupCounter } from "../calls/delegate-decorators.ts";
import { describeToken, type DescribeToken } from "../identity/describe-token.ts";
import type { Role } from "../role/role.ts";
import { withRecoveryToken } from "../identity/tokens.ts";
import type { Base } from "./base.ts";
import type { Cluster } from "./cluster.ts";

/** The ways to call the servers, which differ in their token, and the cache of their results. */
export interface Calls {
  /** Calls the servers. Adds `acl.tokens.default` to calls without a token. */
  readonly delegate: Delegate;
  /** Calls the servers with the caller's token only. */
  readonly tokenlessDelegate: Delegate;
  /** Calls the servers for the agent itself, with `acl.tokens.agent`. */
  readonly agentDelegate: Delegate;
  /** Calls the servers for DNS queries, with `acl.tokens.dns`. */
  readonly dnsDelegate: Delegate;
  /** Like `delegate`, but fails before `rollcall status` gives up if no server responds. */
  readonly statusDelegate: Delegate;
  readonly cache: AgentCache;
  /** Counts and logs a response that contains unhealthy instances, because no others are left. */
  readonly reportFailOpen: ReportFailOpen;
  /**
   * Resolves the tokens of requests that this agent answers; undefined if access control is
   * disabled.
   */
  readonly permissions: PermissionSource | undefined;
  readonly describeToken: DescribeToken;
}

/** The web UI waits four seconds for the name of the leader, and `rollcall status` five. */
const STATUS_DEADLINE_MS = 3500;

/** Wraps the delegate of the server or client, as `AGENT_CALL_PATH` lists. */
export function createCalls(base: Base, { role, rpcRate, recorder }: Cluster): Calls {
  const { platform, logger, metrics, config } = base;
  const lookupCounter = new LookupCounter(metrics);
  const parts = {
    platform,
    logger,
    metrics,
    config,
    rpcRate,
    lookupCounter,
    usage: recorder.usage,
  };

  const common = chainWrappers(AGENT_CALL_PATH.all, parts, role.delegate);
  const internal = chainWrappers(AGENT_CALL_PATH.internal, parts, common);
  const permissions =
    role.permissions && withRecoveryToken(timedPermissions(base, role, role.permissions), config);
  const client = role.kind === "client" ? role : undefined;
  const cache = startCache(base, { delegate: common, permissions, outageMs: client?.outageMs });

  const reportFailOpen = createFailOpenReporter(platform.clock, metrics, logger);
  const dnsParts = { ...parts, cache, reportFailOpen, client };

  const delegate = chainWrappers(AGENT_CALL_PATH.api, parts, common);
  return {
    delegate,
    statusDelegate: client?.withOutageDeadline(delegate, STATUS_DEADLINE_MS) ?? delegate,
    tokenlessDelegate: internal,
    agentDelegate: chainWrappers(AGENT_CALL_PATH.agent, parts, internal),
    dnsDelegate: chainWrappers(AGENT_CALL_PATH.dns, dnsParts, common),
    cache,
    reportFailOpen,
    permissions,
    describeToken: (secret) => describeToken(role.permissions, config().acl.tokens, secret),
  };
}

/** Loads the saved cache of a client agent, and keeps its file current, if that is enabled. */
export async function restoreCache(
  { scope, platform, logger, config }: Base,
  { cache }: Calls,
): Promise<void> {
  const { server, dataDir, acl } = config();
  const savesCache = config().cache.persistMs > 0 && acl.downPolicy !== "deny";
  if (!savesCache || server || dataDir === "") return;

  const { CacheFile } = await onThreads(platform.clock, import("../calls/cache-file.ts"));
  scope.use(await CacheFile.open({ platform, logger, config, cache }));
}

function startCache(
  { scope, platform: { clock, scheduler }, logger, metrics, memory, config }: Base,
  sources: Pick<AgentCacheOptions, "delegate" | "permissions" | "outageMs">,
): AgentCache {
  const warnings = new RepeatLimit(clock);
  const onOutdated = (ageMs: number): void => {
    metrics.count("agent.cache.outdated");
    if (warnings.admit() === undefined) return;
    const text = "Answering from the agent cache, because no server confirms the result";
    logger.warn(text, { age_s: Math.floor(ageMs / 1000) });
  };
  return scope.use(new AgentCache({ ...sources, memory, clock, scheduler, config, onOutdated }));
}

/** Measures how long a client agent takes to resolve a token. A server measures that itself. */
function timedPermissions(
  { platform, metrics }: Base,
  role: Role,
  source: PermissionSource,
): PermissionSource {
  if (role.kind === "server") return source;
  return {
    recorder: source.recorder,
    resolve: (secret) =>
      timeCall(platform.clock, metrics, "acl.ResolveToken", () => source.resolve(secret)),
  };
}
