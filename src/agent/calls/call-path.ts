/**
 * The path of a call through an agent: the wrappers that it passes before it reaches a server.
 * server/start/call-path.ts continues the path.
 */
import type { RuntimeConfig, TokenSlots } from "../../config/index.ts";
import { cachingDelegate } from "../../dns/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import type { DisposableScope, Logger, Meter, Platform } from "../../platform/index.ts";
import {
  FeedDelegate,
  localFeedServers,
  sharingDelegate,
  withFailOpen,
  type AgentCache,
  type Delegate,
  type FeedLookups,
  type ReportFailOpen,
  type RpcPool,
  type ServerList,
} from "../../rpc/index.ts";
import type { UsageSink } from "../../rpc/top/index.ts";
import {
  withMaxStale,
  withMetrics,
  withToken,
  withUsage,
  type LookupCounter,
} from "./delegate-decorators.ts";
import { withRestrictionLog } from "./unsupported-restrictions.ts";
import type { RpcRate } from "./rpc-rate.ts";

/**
 * The wrappers in the order in which a call passes them, grouped by the calls that they apply to.
 * Each wrapper needs a row in ARCHITECTURE.md, under "The path of a call".
 */
export const AGENT_CALL_PATH = {
  /** The calls for DNS queries. They continue at `all`. */
  dns: [applyFailOpen, addDnsToken, answerLookupsFromFeed, failDuringOutage, answerFromCache],
  /** The calls that use the default token, as the HTTP API does. They continue at `all`. */
  api: [addDefaultToken],
  /** The calls that the agent makes for itself. They continue at `internal`. */
  agent: [addAgentToken],
  /** The calls that no API has recorded, such as those for proxies. They continue at `all`. */
  internal: [recordUsage],
  /** All calls. They continue at `client`, or enter this agent's own server. */
  all: [logRestrictions, enforceMaxStale, limitRpcRate, countCalls],
  /** All calls of a client agent. They are then sent to a server. */
  client: [answerWatchesFromFeed, mergeWatches],
} as const;

/** The components that the wrappers of every agent use. */
interface AgentParts {
  readonly platform: Pick<Platform, "clock">;
  readonly logger: Logger;
  readonly metrics: Meter;
  /** Returns the configuration since the last reload. */
  readonly config: () => RuntimeConfig;
  readonly rpcRate: RpcRate;
  readonly lookupCounter: LookupCounter;
  readonly usage: UsageSink | undefined;
}

interface DnsParts extends AgentParts {
  readonly cache: AgentCache;
  readonly reportFailOpen: ReportFailOpen;
  /** Undefined on a server. */
  readonly client:
    | Readonly<{ lookups: FeedLookups; withOutageDeadline: (next: Delegate) => Delegate }>
    | undefined;
}

interface ClientParts {
  readonly platform: Pick<Platform, "clock" | "scheduler" | "random">;
  readonly scope: DisposableScope;
  readonly memory: MemoryBudget;
  readonly config: RuntimeConfig;
  readonly servers: ServerList;
  readonly pool: RpcPool;
}

function applyFailOpen({ reportFailOpen }: DnsParts, next: Delegate): Delegate {
  return withFailOpen(next, reportFailOpen);
}

function addDnsToken(parts: AgentParts, next: Delegate): Delegate {
  return withOwnToken(parts, "dns", next);
}

/** With `use_cache`, no feed answers, because the agent cache needs the results in an outage. */
function answerLookupsFromFeed(
  { client, config, lookupCounter }: DnsParts,
  next: Delegate,
): Delegate {
  if (client === undefined) return next;

  const feeds = client.lookups.before(next, (method, query, { Nodes }) =>
    lookupCounter.count(method, query, Nodes.length),
  );
  return {
    call: (method, args, options) =>
      (config().dns.useCache ? next : feeds).call(method, args, options),
  };
}

function failDuringOutage({ client }: DnsParts, next: Delegate): Delegate {
  return client?.withOutageDeadline(next) ?? next;
}

function answerFromCache({ cache, config }: DnsParts, next: Delegate): Delegate {
  return cachingDelegate(next, cache, () => config().dns);
}

function addDefaultToken(parts: AgentParts, next: Delegate): Delegate {
  return withOwnToken(parts, "default", next);
}

function addAgentToken(parts: AgentParts, next: Delegate): Delegate {
  return withOwnToken(parts, "agent", next);
}

function withOwnToken({ config }: AgentParts, slot: keyof TokenSlots, next: Delegate): Delegate {
  // Without access control, this agent's own server requires no token, so none is added.
  const needsToken = !config().server || config().acl.enabled;
  return needsToken ? withToken(next, () => config().tokens[slot]) : next;
}

function recordUsage({ usage }: AgentParts, next: Delegate): Delegate {
  return withUsage(next, usage);
}

function logRestrictions({ platform, logger }: AgentParts, next: Delegate): Delegate {
  return withRestrictionLog(next, platform.clock, logger);
}

function enforceMaxStale(_parts: AgentParts, next: Delegate): Delegate {
  return withMaxStale(next);
}

function limitRpcRate({ rpcRate }: AgentParts, next: Delegate): Delegate {
  return rpcRate.limitDelegate(next);
}

function countCalls({ metrics, lookupCounter }: AgentParts, next: Delegate): Delegate {
  return withMetrics(next, metrics, lookupCounter);
}

function answerWatchesFromFeed(parts: ClientParts, next: Delegate): Delegate {
  const { platform, scope, memory, config, pool } = parts;
  const { clock, scheduler } = platform;
  const random = platform.random.fork("feeds");
  const servers = localFeedServers(config.datacenter, parts.servers);
  return scope.use(
    new FeedDelegate({ clock, scheduler, random, memory, config, pool, servers, next }),
  );
}

function mergeWatches({ platform, config }: ClientParts, next: Delegate): Delegate {
  const { clock, scheduler } = platform;
  const random = platform.random.fork("shared queries");
  return sharingDelegate(next, { clock, scheduler, random, maxQueryTimeMs: config.maxQueryTimeMs });
}
