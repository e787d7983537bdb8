/** Connects the record of usage to the calls that a server receives, and to the other servers. */
import { SYSTEM_METADATA } from "../../model/index.ts";
import type { RpcPool } from "../../rpc/index.ts";
import type { AclContext } from "../endpoints/index.ts";
import type { Store } from "../state/index.ts";
import { ServerUsage } from "../usage/index.ts";
import type { Wan } from "./connect-servers.ts";
import type { RaftParts } from "./create-raft.ts";
import { readRemoteQueries } from "./read-remote-queries.ts";
import type { ServerSetup } from "../server-setup.ts";

interface UsageOptions {
  readonly store: Store;
  readonly raft: RaftParts;
  readonly rpc: RpcPool;
  readonly wan: Wan;
  readonly acl: AclContext | undefined;
}

/**
 * Creates this server's record of usage. Call it after the RPC pool and before the port enter the
 * scope, because at a stop the record hands over its rows after the last call.
 */
export function recordUsage(setup: ServerSetup, options: UsageOptions): ServerUsage {
  const { config, logger, lookup, pool, recorder, scope } = setup;
  const { store, raft, rpc, wan, acl } = options;
  const usage = new ServerUsage({
    ...setup,
    logger: logger.named("usage"),
    store,
    rpc,
    tokens: acl?.tokens,
    serverToken: () => store.view().systemMetadata(SYSTEM_METADATA.managementToken) ?? "",
    servers: () => lookup.all,
    raftIds: () => raft.consensus.members.map(({ id }) => id),
    hasState: () => raft.consensus.condition.hasState,
    hasLeft: () =>
      pool.members().some(({ name, status }) => name === config.nodeName && status !== "alive"),
    hasOtherDatacenters: () =>
      wan.datacenters.names.length > 1 || config.datacenter !== config.primaryDatacenter,
    readRemoteQueries: (token, caller) => readRemoteQueries(wan, config.datacenter, token, caller),
  });
  for (const member of pool.members()) usage.memberChanged(member);
  scope.use(raft.consensus.subscribe(() => usage.announce()));
  scope.use(raft.consensus.onCondition(() => usage.announce()));
  if (config.usage.isEnabled) {
    recorder.usage = usage.recorder;
    scope.use(store.observe(usage.recorder.lostServices));
    scope.use(store.observe(usage.recorder.expiringTokens));
    scope.use(store.observe(usage.deletedTokens));
  }
  return scope.use(usage);
}
