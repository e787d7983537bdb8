/**
 * The path of a call through a server: the wrappers that it passes before its handler. Each can
 * answer, forward or refuse it. `limits.request_limits` comes before them, where a call enters the
 * server, because the server's own calls are exempt.
 */
import { RollcallError } from "../../errors/index.ts";
import { callAsNewClient, isForNewClients, type Delegate, type RpcPool } from "../../rpc/index.ts";
import {
  localDelegate,
  TimerBuckets,
  type EndpointContext,
  type ServiceFeeds,
} from "../endpoints/index.ts";
import type { LeaderLoop } from "../leader/leader-loop.ts";
import { ConditionGuard } from "../routing/condition-guard.ts";
import { datacenterForwardingDelegate } from "../routing/datacenter-router.ts";
import { forwardingDelegate } from "../routing/forwarding.ts";
import { LocalReads } from "../routing/local-reads.ts";
import { secondaryDelegate } from "../routing/primary-datacenter.ts";
import { remoteWatchDelegate } from "../routing/remote-watches.ts";
import { noLeaderText } from "../routing/server-lookup.ts";
import { withAppliedPermissions, type TokenCatchUp } from "../token-catch-up.ts";
import type { Wan } from "./connect-servers.ts";
import type { RaftParts } from "./create-raft.ts";
import type { ServerSetup } from "./server-setup.ts";

interface CallPathOptions {
  readonly endpoints: EndpointContext;
  readonly raft: RaftParts;
  readonly rpc: RpcPool;
  readonly wan: Wan;
  readonly feeds: ServiceFeeds;
  readonly leaderLoop: LeaderLoop;
  readonly tokenCatchUp: TokenCatchUp;
  /** The start of this path. Calls for the primary datacenter return to it. */
  readonly delegate: Delegate;
  readonly isLeaving: () => boolean;
}

type Wrapper = (next: Delegate) => Delegate;

/**
 * Returns the delegate that handles the calls for all datacenters. Calls from outside of the server
 * pass `RequestLimits` before it.
 */
export function createCallPath(setup: ServerSetup, options: CallPathOptions): Delegate {
  const { platform, metrics } = setup;
  const timeouts = new TimerBuckets(platform.clock);
  const wrappers: readonly Wrapper[] = [
    toRemoteFeeds(setup, options),
    toDatacenter(setup, options),
    toLeader(setup, options, timeouts),
    (next) => metrics.countQueries(next),
    toPrimaryDatacenter(setup, options),
  ];
  const authorizeAndHandle = localDelegate(options.endpoints, timeouts);
  return wrappers.reduceRight((next, wrap) => wrap(next), authorizeAndHandle);
}

function toRemoteFeeds(setup: ServerSetup, { wan }: CallPathOptions): Wrapper {
  return (next) => setup.scope.use(remoteWatchDelegate({ ...setup, wan }, next));
}

function toDatacenter({ logger, meter, config }: ServerSetup, { wan }: CallPathOptions): Wrapper {
  const router = { logger, meter, datacenter: config.datacenter, datacenters: wan.datacenters };
  return (next) => datacenterForwardingDelegate({ ...router, callRemote: wan.call }, next);
}

function toLeader(setup: ServerSetup, options: CallPathOptions, timeouts: TimerBuckets): Wrapper {
  const { platform, config, rules, lookup, scope } = setup;
  const { endpoints, raft, rpc, leaderLoop, tokenCatchUp, feeds, isLeaving } = options;
  const { clock, scheduler, random } = platform;
  const { store, acl } = endpoints;
  const { consensus } = raft;
  feeds.setCurrent(consensus.condition.kind === "current");
  // A development agent is always the leader.
  if (config.devMode) return (next) => next;
  scope.use(endCallsToPreviousLeader(raft, rpc));

  return (next) => {
    const local = scope.use(
      new ConditionGuard({
        clock,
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
    const localReads = new LocalReads({
      clock,
      consensus,
      store,
      local,
      queryTimes: config,
      hasReadIndex: raft.hasReadIndex,
      hasTokens: () => acl?.tokens.hasTokens ?? true,
    });
    feeds.requestCommits = () => localReads.requestCommits();

    const forwarding = forwardingDelegate({
      clock,
      scheduler,
      random,
      holdTimeoutMs: config.rpcHoldTimeoutMs,
      maxQueryTimeMs: config.maxQueryTimeMs,
      consensus,
      answersLocally: rules.answersLocally,
      local,
      localReads,
      leader: raft.remoteLeader,
      callRemote: createRemoteCall(setup, rpc),
      isReady: () => leaderLoop.isReady && consensus.condition.hasState,
      waitUntilReady: (signal) => leaderLoop.waitUntilReady(signal, config.rpcHoldTimeoutMs),
      isLeaving,
      noLeader: () =>
        new RollcallError("raft/no-leader", noLeaderText(consensus.members, lookup, clock.now())),
    });
    return withAppliedPermissions(forwarding, tokenCatchUp);
  };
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
      if (leader !== undefined) rpc.closeIfSilent(previous, "the previous leader does not respond");
    }
    if (leader !== undefined) previous = remoteLeader();
  });
}

function toPrimaryDatacenter(
  { config: { datacenter, primaryDatacenter, acl: config } }: ServerSetup,
  { endpoints: { store, acl }, delegate: primary }: CallPathOptions,
): Wrapper {
  if (datacenter === primaryDatacenter) return (next) => next;
  const options = { primaryDatacenter, config, store, tokens: acl?.tokens, primary };
  return (next) => secondaryDelegate(options, next);
}
