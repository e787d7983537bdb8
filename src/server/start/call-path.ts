/**
 * The path of a call through a server: the wrappers that it passes before its handler. Each can
 * answer, forward or refuse it. agent/calls/call-path.ts has the earlier part of the path.
 */
import { strict as assert } from "node:assert";
import { RollcallError } from "../../errors/index.ts";
import {
  callAsNewClient,
  chainWrappers,
  isForNewClients,
  type Delegate,
  type RpcPool,
} from "../../rpc/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import {
  localDelegate,
  TimerBuckets,
  type EndpointContext,
  type ServiceFeeds,
} from "../endpoints/index.ts";
import type { LeaderLoop } from "../leader/leader-loop.ts";
import { timeCalls } from "../monitoring/call-timer.ts";
import { ConditionGuard } from "../routing/condition-guard.ts";
import { datacenterForwardingDelegate } from "../routing/datacenter-router.ts";
import { forwardingDelegate } from "../routing/forwarding.ts";
import { withHeapGuard } from "../routing/heap-guard.ts";
import { LocalReads } from "../routing/local-reads.ts";
import { secondaryDelegate } from "../routing/primary-datacenter.ts";
import { remoteWatchDelegate } from "../routing/remote-watches.ts";
import type { RequestLimits } from "../routing/request-limits.ts";
import { noLeaderText } from "../routing/server-lookup.ts";
import { withAppliedPermissions, type TokenCatchUp } from "../routing/token-catch-up.ts";
import type { Wan } from "./connect-servers.ts";
import type { RaftParts } from "./create-raft.ts";
import type { ServerSetup } from "../server-setup.ts";

/**
 * The wrappers in the order in which a call passes them, grouped by the calls that they apply to.
 * Each wrapper needs a row in ARCHITECTURE.md, under "The path of a call".
 */
export const SERVER_CALL_PATH = {
  /** The calls of this server's own agent. They continue at `external`. */
  ownAgent: [limitRequests],
  /** The RPC calls that arrive on port 8300. They continue at `external`. */
  rpcPort: [countRequests, refuseWhileHeapIsFull],
  /** The calls from outside of the server. They continue at `all`. */
  external: [timeRequests],
  /** All calls, including those that the server makes itself. They continue at `local`. */
  all: [shareRemoteWatches, forwardToDatacenter, waitForAppliedPermissions, forwardToLeader],
  /** The calls that this server answers. They are then authorized and handled. */
  local: [guardCondition, countQueries, forwardToPrimary],
} as const;

interface CallPathOptions {
  readonly endpoints: EndpointContext;
  readonly raft: RaftParts;
  readonly rpc: RpcPool;
  readonly wan: Wan;
  readonly feeds: ServiceFeeds;
  readonly leaderLoop: LeaderLoop;
  readonly tokenCatchUp: TokenCatchUp;
  /** The delegate of all calls. Calls for the primary datacenter return to it. */
  readonly delegate: Delegate;
  readonly isLeaving: () => boolean;
}

interface LocalParts extends CallPathOptions {
  readonly setup: ServerSetup;
  readonly timeouts: TimerBuckets;
}

interface RoutingParts extends LocalParts {
  /** Undefined on a development agent, which is always the leader. */
  readonly localReads: LocalReads | undefined;
}

interface EntranceParts extends ServerSetup {
  readonly consensus: Pick<Consensus, "isLeader">;
  readonly requestLimits: RequestLimits;
}

export interface CallPath {
  /** Handles the calls for all datacenters. */
  readonly delegate: Delegate;
  /** Makes this server learn of commits without delay, until the result is disposed. */
  readonly requestCommits: () => Disposable | undefined;
}

/** Builds the groups `all` and `local` of `SERVER_CALL_PATH`. */
export function createCallPath(setup: ServerSetup, options: CallPathOptions): CallPath {
  const { platform, config, scope } = setup;
  const { endpoints, raft, rpc } = options;
  if (!config.devMode) scope.use(endCallsToPreviousLeader(raft, rpc));

  const timeouts = new TimerBuckets(platform.clock);
  const parts = { ...options, setup, timeouts };
  const local = chainWrappers(SERVER_CALL_PATH.local, parts, localDelegate(endpoints, timeouts));
  const localReads = config.devMode ? undefined : createLocalReads(parts, local);

  return {
    delegate: chainWrappers(SERVER_CALL_PATH.all, { ...parts, localReads }, local),
    requestCommits: () => localReads?.requestCommits(),
  };
}

/**
 * Builds the groups of `SERVER_CALL_PATH` through which calls enter the server, and returns the
 * delegate of each.
 *
 * @param all the delegate of `createCallPath`
 */
export function createEntrances(
  parts: EntranceParts,
  all: Delegate,
): Readonly<Record<"ownAgent" | "rpcPort" | "external", Delegate>> {
  const external = chainWrappers(SERVER_CALL_PATH.external, parts, all);
  return {
    ownAgent: chainWrappers(SERVER_CALL_PATH.ownAgent, parts, external),
    rpcPort: chainWrappers(SERVER_CALL_PATH.rpcPort, parts, external),
    external,
  };
}

function limitRequests({ requestLimits }: EntranceParts, next: Delegate): Delegate {
  return requestLimits.wrap(next);
}

function countRequests({ metrics }: EntranceParts, next: Delegate): Delegate {
  return metrics.countRequests(next);
}

function refuseWhileHeapIsFull({ memory }: EntranceParts, next: Delegate): Delegate {
  return withHeapGuard(next, memory);
}

function timeRequests(parts: EntranceParts, next: Delegate): Delegate {
  const { platform, meter, currentConfig: config, consensus } = parts;
  const isLeader = (): boolean => consensus.isLeader;
  return timeCalls({ clock: platform.clock, meter, config, isLeader }, next);
}

function shareRemoteWatches({ setup, wan }: RoutingParts, next: Delegate): Delegate {
  return setup.scope.use(remoteWatchDelegate({ ...setup, wan }, next));
}

function forwardToDatacenter({ setup, wan }: RoutingParts, next: Delegate): Delegate {
  const { logger, meter, config } = setup;
  const router = { logger, meter, datacenter: config.datacenter, datacenters: wan.datacenters };
  return datacenterForwardingDelegate({ ...router, callRemote: wan.call }, next);
}

function waitForAppliedPermissions(
  { setup, tokenCatchUp }: RoutingParts,
  next: Delegate,
): Delegate {
  return setup.config.devMode ? next : withAppliedPermissions(next, tokenCatchUp);
}

function forwardToLeader(parts: RoutingParts, next: Delegate): Delegate {
  const { setup, raft, rpc, leaderLoop, localReads, isLeaving } = parts;
  if (localReads === undefined) return next;
  // The guard's `call` has an extra parameter, through which a discarded read is routed again. A
  // wrapper between the two would drop it.
  assert(next instanceof ConditionGuard, "guardCondition must directly follow forwardToLeader");

  const { platform, config, rules, lookup } = setup;
  const { clock, scheduler, random } = platform;
  const { consensus } = raft;
  return forwardingDelegate({
    clock,
    scheduler,
    random,
    holdTimeoutMs: config.rpcHoldTimeoutMs,
    maxQueryTimeMs: config.maxQueryTimeMs,
    consensus,
    answersLocally: rules.answersLocally,
    local: next,
    localReads,
    leader: raft.remoteLeader,
    callRemote: createRemoteCall(setup, rpc),
    isReady: () => leaderLoop.isReady && consensus.condition.hasState,
    waitUntilReady: (signal) => leaderLoop.waitUntilReady(signal, config.rpcHoldTimeoutMs),
    isLeaving,
    noLeader: () =>
      new RollcallError("raft/no-leader", noLeaderText(consensus.members, lookup, clock.now())),
  });
}

function guardCondition({ setup, raft, feeds, timeouts }: LocalParts, next: Delegate): Delegate {
  const { platform, config, rules, scope } = setup;
  if (config.devMode) return next;

  const { consensus } = raft;
  return scope.use(
    new ConditionGuard({
      clock: platform.clock,
      consensus,
      raftMultiplier: config.raft.multiplier,
      local: next,
      wakeQueries: () => {
        const isCurrent = consensus.condition.kind === "current";
        if (isCurrent || rules.wakesQueries) feeds.setCurrent(isCurrent);
        if (rules.wakesQueries) timeouts.expireAll();
      },
    }),
  );
}

function countQueries({ setup }: LocalParts, next: Delegate): Delegate {
  return setup.metrics.countQueries(next);
}

function forwardToPrimary(parts: LocalParts, next: Delegate): Delegate {
  const { datacenter, primaryDatacenter, acl: config } = parts.setup.config;
  if (datacenter === primaryDatacenter) return next;

  const { store, acl } = parts.endpoints;
  const options = { primaryDatacenter, config, store, tokens: acl?.tokens };
  return secondaryDelegate({ ...options, primary: parts.delegate }, next);
}

function createLocalReads({ setup, raft, endpoints }: LocalParts, local: Delegate): LocalReads {
  const { store, acl } = endpoints;
  return new LocalReads({
    clock: setup.platform.clock,
    consensus: raft.consensus,
    store,
    local,
    queryTimes: setup.config,
    hasReadIndex: raft.hasReadIndex,
    hasTokens: () => acl?.tokens.hasTokens ?? true,
  });
}

/** Returns the function that sends a forwarded call to the leader. */
function createRemoteCall(
  { platform: { clock, scheduler }, memory, tls }: ServerSetup,
  rpc: RpcPool,
): RpcPool["call"] {
  return (server, method, args, options) => {
    if (!isForNewClients(method)) return rpc.call(server, method, args, options);
    // As in Consul, the leader accepts the call of a new client agent only on a connection for such
    // agents.
    const dial = (dialing: AbortSignal) => tls.connectAsNewClient(server.address, dialing);
    const signal = options?.signal ?? new AbortController().signal;
    return callAsNewClient({ clock, scheduler, memory, dial, signal }, method, args as never);
  };
}

/**
 * Ends the forwarded calls when the leader changes. Writes still get their replies from a previous
 * leader that responds.
 */
function endCallsToPreviousLeader(
  { consensus, remoteLeader }: RaftParts,
  rpc: RpcPool,
): Disposable {
  let previous = remoteLeader();
  return consensus.subscribe(() => {
    const { leader } = consensus;
    if (previous !== undefined && previous.address !== leader?.address) {
      rpc.interrupt(previous, "leadership lost while forwarding the call");
      if (leader !== undefined) {
        rpc.closeIfSilent(previous, "the previous leader is not responding");
      }
    }
    if (leader !== undefined) previous = remoteLeader();
  });
}
