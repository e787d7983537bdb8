/** RPC between servers and agents: the method table, connections, and snapshots. */
export { UNKNOWN_HEALTH } from "./methods/operator.ts";
export {
  CURRENT_AGE_MAX_MS,
  DEFAULT_QUERY,
  isOutdated,
  isWatch,
  outdatedMetaOf,
  toPeer,
} from "./methods/query.ts";
export type { Answer, NodeQuery, PeerQuery, QueryMeta, QueryOptions } from "./methods/query.ts";
export type { AclRecordQuery, TokenListQuery, TokenQuery } from "./methods/acl.ts";
export type { NodeMetaQuery, ServiceQuery } from "./methods/catalog.ts";
export type { ExcludedInstance, HealthServiceQuery, Instances, Reason } from "./methods/health.ts";
export type { NodeDump, ServiceDump } from "./methods/internal.ts";
export type { LockReply } from "./methods/kv.ts";
export type {
  PreparedQueryExecution,
  PreparedQueryRemoteExecution,
  PreparedQueryResult,
} from "./methods/prepared-query.ts";
export type {
  DatacenterMap,
  EventFire,
  KeyringRequest,
  KeyringResponse,
  RaftStats,
  SignArgs,
} from "./methods/server-hooks.ts";
export { PEERING, type GrpcCounterpart } from "./methods/peering.ts";
export type { Sessions } from "./methods/session.ts";
export {
  callerOf,
  changesPermissions,
  consulNameOf,
  isRepeatable,
  servicesReturnedBy,
  METHODS,
  priorityOf,
  routingOf,
} from "./methods/table.ts";
export type {
  RpcHandlers,
  Delegate,
  MethodName,
  Methods,
  CallLimits,
  LimitedCall,
  RemoteMethods,
} from "./methods/table.ts";
export { AclClient, type AclClientOptions } from "./acl-client.ts";
export { digestOfLinks } from "./links-digest.ts";
export {
  agentRateLimited,
  interruptionOf,
  isLeaderRateLimited,
  isSilence,
  serverFaultOf,
  tokensNotReplicated,
  serverRateLimited,
  isNoLeader,
  unknownOutcome,
  isOutage,
  isTlsFailure,
  isUnknownMethod,
  noServers,
  notSent,
  outcomeOf,
  plainErrorOfText,
} from "./call-failure.ts";
export type { CallOptions } from "./connections/client-connection.ts";
export { chainWrappers } from "./wrappers.ts";
export { clientDelegate, failedServerOf } from "./client-delegate.ts";
export { LeaderRoute } from "./leader-route.ts";
export { ServerList } from "./server-list.ts";
export { isForNewClients, type NewClientMethod } from "./methods/new-client.ts";
export {
  CONNECTION_TYPE,
  ConnectionDispatcher,
  GOSSIP_PROTOCOLS,
  negotiateType,
  TOKEN_METADATA,
} from "./connections/connection-dispatcher.ts";
export { TRANSFER_LEADER } from "./operator-proto.ts";
export { callAsNewClient, newClientErrorText } from "./connections/new-client-call.ts";
export { ipAddress, isConsul, knownServer, serverLogName } from "./known-server.ts";
export {
  dialServer,
  plaintextRpc,
  type DialServer,
  type RpcTls,
  type SecuredConnection,
} from "./connections/rpc-tls.ts";
export type { KnownServer, PoolMember, RemoteServer } from "./known-server.ts";
export { callWithLeaderRetry, returningEarly } from "./leader-retry.ts";
export type { LeaderRetryOptions } from "./leader-retry.ts";
export {
  AgentCache,
  ANY_AGE,
  type AgentCacheOptions,
  type CacheControl,
} from "./cache/agent-cache.ts";
export type { CachedQuery, CachedResult, SavedResults } from "./cache/agent-cache.ts";
export { decodeReply, type Conditional, type Encoding } from "./methods/method.ts";
export { withOutageDeadline } from "./outage-deadline.ts";
export * from "./feeds/fail-open.ts";
export { LastReply } from "./cache/last-reply.ts";
export { filterByStatus, hasFeed } from "./methods/health.ts";
export { FeedDelegate, type FeedDelegateOptions } from "./feeds/feed-delegate.ts";
export { FeedLookups } from "./feeds/feed-lookups.ts";
export { localFeedServers } from "./feeds/feed-subscriptions.ts";
export { FEED_PAUSE_MAX_MS, FeedEncoder, type ServiceState } from "./feeds/feed-events.ts";
export {
  missingMeta,
  missingTag,
  selectInstancesInSteps,
  selectsByContent,
} from "./feeds/select-instances.ts";
export { deflateMessage } from "./feeds/deflated-events.ts";
export { DeltaEncoder } from "./deltas/reply-deltas.ts";
export { requireResponse, RpcPool } from "./connections/rpc-pool.ts";
export { RpcServer } from "./connections/rpc-server.ts";
export { sharingDelegate } from "./cache/shared-queries.ts";
export { requestRestore, requestSnapshot, serveSnapshot } from "./connections/snapshot-stream.ts";
export type { SavedSnapshot, SnapshotOptions, Snapshots } from "./connections/snapshot-stream.ts";
export type { FeedArgs, PushStream, ReplicaHooks } from "./methods/server-hooks.ts";
export type { Rate } from "./methods/traits.ts";
export { isTokenCheckDue, isTokenDeleted } from "./unused-tokens.ts";
