/**
 * Starts and stops an agent. `start` lists the phases in their order, and the files in start/
 * create the components of each phase. A phase gets the results of the earlier phases that it
 * needs.
 *
 * Each phase adds its components to one `DisposableScope`, which the later phases get as
 * `base.scope`. It disposes of them in reverse order. So an agent stops from the outside in: it
 * closes its ports for clients, stops its checks, stops its server or client, closes its gossip
 * pools, and releases its data directory last. A start that fails takes the same steps for the
 * components that exist by then.
 *
 * Disposal alone looks like a failure to the other members. For a graceful stop, the caller first
 * calls `leave`, or `handOver` if the agent will return.
 */
import type { RuntimeConfig } from "../config/index.ts";
import { DisposableScope, withDiskDeadlines } from "../platform/index.ts";
import { openAuditLog } from "./monitoring/audit-log.ts";
import { createDeparture } from "./start/departure.ts";
import { Notifications } from "./start/notifications.ts";
import type { PoolName } from "./pools/gossip-pool.ts";
import type { StartAgentOptions } from "./start/agent-options.ts";
import { startBase } from "./start/base.ts";
import { createCalls, restoreCache } from "./start/calls.ts";
import { startCluster } from "./start/cluster.ts";
import { createConfigChanges, startWatchers } from "./start/config-changes.ts";
import { createLocalAgent } from "./start/create-local-agent.ts";
import { openDataDir } from "./start/data-dir.ts";
import { startMembership } from "./start/membership.ts";
import { createMeshCertificates } from "./start/mesh-certificates.ts";
import { openDnsPorts, openGrpcPorts, openHttpPorts } from "./start/open-ports.ts";
import { prepareStart } from "./start/prepare-start.ts";
import { restoreLocalState } from "./start/restore-local-state.ts";
import { dumpMetrics } from "./telemetry/index.ts";
import { Watches } from "./watches/index.ts";

/** A running agent. Dispose of it to stop it. */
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
  /**
   * Reads the configuration again, and applies the settings that can change while the agent runs.
   *
   * @throws if the new configuration is invalid; the old one stays in use
   */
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
  /** Resolves when a server has answered a request. It needs no leader and no token. */
  pingServers(): Promise<unknown>;
}

/**
 * Starts an agent, and resolves when its ports are open. The cluster may have no leader yet.
 *
 * @throws {RollcallError} `config/invalid`, `net/bind`, `disk/failed`; all started parts are
 *   disposed then
 */
export async function startAgent(options: StartAgentOptions): Promise<Agent> {
  const scope = new DisposableScope();
  try {
    // With deadlines, a call to a hung disk fails instead of blocking the agent forever.
    return await start({ ...options, platform: withDiskDeadlines(options.platform) }, scope);
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
}

async function start(options: StartAgentOptions, scope: DisposableScope): Promise<Agent> {
  // 1. Check the configuration first, so that a refused start leaves no trace on the disk or in the
  // cluster. A server also loads its code, which client agents omit to save memory. Loading blocks
  // the event loop, so it must end before the agent has to answer gossip probes.
  const prepared = await prepareStart(options);

  // 2. Lock the data directory before anything writes to it, and import the data of Consul.
  const dataDir = await openDataDir(options, prepared, scope);

  // 3. Create what all later phases use: metrics, the memory budget, TLS, the node ID and the final
  // configuration. With `auto_config` or `auto_encrypt`, a client agent waits for a server here,
  // because it needs its certificate, and possibly the gossip key, in the next phase.
  // `config` is a function, because a reload or a new token replaces the configuration.
  const base = await startBase(options, scope);
  const { platform, logger, config, autoTls } = base;

  // 4. Start the gossip pools, and then the server or the client, which finds the servers among the
  // members of the pools. This opens the gossip ports, and the RPC port of a server.
  const cluster = await startCluster(base, prepared, dataDir);

  // 5. Wrap that server or client in the delegates through which the later phases call the servers.
  // The delegates add tokens, rate limits and the agent cache. From now on, `auto_config` and
  // `auto_encrypt` renew the certificate through a delegate. A client agent that saves its cache
  // to disk loads it here.
  const calls = createCalls(base, cluster);
  autoTls.renewThrough(cluster.pools, calls.agentDelegate);
  await restoreCache(base, calls);

  // 6. Restore the services and checks of this agent, and then start anti-entropy, which writes
  // them to the catalog. The ports are still closed, so no client sees only some of the services.
  const local = await restoreLocalState(base, cluster, calls);

  // 7. Prepare what the HTTP API needs: the audit log, and reloads. A reload updates the configured
  // `watches` and notifications, which are clients of that API, and so connect only after phase 9.
  // New settings from `auto_config` cause a reload too.
  const audit = await openAuditLog({ platform, logger, config: config() }, scope);
  const watches = new Watches({ platform, logger, connect: () => http.connect() });
  const notifications = new Notifications(base, cluster, () => http.connect());
  const changes = createConfigChanges(base, cluster, local, {
    watches,
    notifications,
    onNewJoinAddresses: () => membership.joiner.wake(),
  });
  autoTls.onNewSettings(changes.reload);

  // 8. Pass the events of the gossip pools to the server or client and to anti-entropy, which all
  // exist now. The server or client also gets the members that have joined since phase 4. Start to
  // send this agent's network coordinate, and to announce its faults, such as a failing catalog
  // sync, in gossip tags. `departure` does nothing until `leave` or `handOver` is called.
  const membership = startMembership(base, cluster, calls, local);
  const departure = createDeparture(base, cluster, local);

  // 9. Open the ports for clients, now that everything behind them exists. DNS comes before gRPC,
  // which also answers DNS queries. `mesh` caches the certificates of the service mesh for HTTP and
  // gRPC. `agent` is the interface through which the HTTP handlers use the components above.
  const mesh = createMeshCertificates(base, calls);
  const agent = createLocalAgent(base, cluster, local, { membership, mesh, changes, departure });
  const answerDns = await openDnsPorts(base, cluster, calls, membership.dnsAccess);
  const http = await openHttpPorts(base, cluster, calls, { agent, audit });
  await openGrpcPorts(base, cluster, calls, { local, mesh, answerDns });

  // 10. Start the background tasks that use the complete agent: the configured `watches` and
  // notifications, `auto_reload_config`, the registration of Docker or Podman containers as
  // services, and `retry_join`. The caller joins the addresses of `start_join`, with
  // `joinConfigured`.
  await startWatchers(base, local, { watches, notifications }, changes);
  membership.joiner.startRetrying();

  return {
    get config() {
      return config();
    },
    nodeId: base.nodeId,
    isGossipEncrypted: cluster.pools.lan.stats().encrypted && config().gossip.verifyOutgoing,
    dumpMetrics: () => dumpMetrics(base.metrics.measured()),
    reload: changes.reload,
    joinConfigured: (pool) => membership.joiner.joinOnce(pool),
    leave: departure.leaveIfSafe,
    handOver: departure.handOver,
    pingServers: () => calls.agentDelegate.call("Status.Leader", { Datacenter: "" }),
    [Symbol.asyncDispose]: () => scope[Symbol.asyncDispose](),
  };
}
