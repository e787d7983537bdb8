/** Starts the components that depend on the members and events of the LAN pool. */
import {
  DEFAULT_QUERY,
  knownServer,
  serverLogName,
  type Delegate,
  type PoolMember,
} from "../../rpc/index.ts";
import { NEW_LEADER_EVENT, serfNameOfEvent, serverOf } from "../../rpc/wire/index.ts";
import { AgentTasks } from "../events/agent-tasks.ts";
import { FloodJoin } from "../pools/flood-join.ts";
import type { LocalState } from "../local/local-state.ts";
import type { Registrations } from "../local/registrations.ts";
import { externalNodeServers } from "../pools/members.ts";
import { RemoteExec } from "../events/remote-exec.ts";
import { UserEvents } from "../events/user-events.ts";
import type { Base } from "./base.ts";
import type { Cluster } from "./cluster.ts";

/**
 * Creates the component that fires and receives user events (`consul event`).
 *
 * @param delegate calls the servers with the agent's own token
 */
export function createUserEvents(
  { scope, platform, logger, config }: Base,
  { pools, role, rpcRate }: Cluster,
  delegate: Delegate,
  state: LocalState,
): UserEvents {
  const { nodeName, datacenter, disableRemoteExec } = config();
  const remoteExec = disableRemoteExec
    ? undefined
    : scope.use(new RemoteExec({ platform, logger, nodeName, datacenter, delegate }));
  return new UserEvents({
    clock: platform.clock,
    scheduler: platform.scheduler,
    random: platform.random,
    logger,
    nodeName,
    services: () => [...state.services.values()].map(({ service }) => service),
    send: async (Name, Payload, { datacenter: Datacenter, token: Token }) => {
      if (Datacenter === "" || Datacenter === datacenter) {
        pools.lan.fireEvent(serfNameOfEvent(Name), Payload);
      } else {
        const event = { ...DEFAULT_QUERY, Datacenter, Name, Payload, Token };
        await rpcRate.run(() => role.fireEvent(event));
      }
    },
    startRemoteExec: remoteExec && ((event) => remoteExec.start(event)),
  });
}

/**
 * Passes the events of the LAN pool to the components that depend on its members.
 *
 * @param delegate calls the servers with the agent's own token
 */
export function handlePoolEvents(
  base: Base,
  cluster: Cluster,
  delegate: Delegate,
  { state, services, antiEntropy }: Registrations,
  userEvents: UserEvents,
): void {
  const { scope, platform, logger, config } = base;
  const { pools, role } = cluster;
  const tasks = scope.use(new AgentTasks({ logger, config, state, services, delegate }));
  const { datacenter } = config();
  const external = startExternalNodes(base, cluster, delegate);

  const roleLogger = logger.named(role.kind);
  const logAndApply = (member: PoolMember): void => {
    const server = role.kind === "server" ? knownServer(member) : undefined;
    if (server !== undefined) {
      const message = server.status === "alive" ? "Adding LAN server" : "Removing LAN server";
      roleLogger.info(message, { server: serverLogName(server) });
    }
    role.memberChanged(member);
  };

  // Thousands of servers can be reaped together, so their events share one rebalancing.
  let rebalancing: Disposable | undefined;
  const rebalance = (): void => {
    rebalancing = undefined;
    external?.rebalance();
  };
  scope.use({ [Symbol.dispose]: () => rebalancing?.[Symbol.dispose]() });

  const floodJoin = scope.use(new FloodJoin({ clock: platform.clock, logger, datacenter, pools }));
  scope.use(
    pools.lan.subscribe((event) => {
      if (event.kind === "query") return tasks.notify(event.query);
      if (event.kind !== "user") {
        for (const member of event.members) {
          const changed = pools.toLanMember(member, event.kind);
          if (event.kind === "update") role.memberChanged(changed);
          else logAndApply(changed);
        }
        const hasServers = event.members.some(({ tags }) => serverOf(tags));
        if (hasServers && event.kind === "join") antiEntropy.serversChanged();
        if (!hasServers) return;
        floodJoin.update();
        if (external !== undefined) rebalancing ??= platform.clock.after(0, rebalance);
      } else if (event.name === NEW_LEADER_EVENT) {
        roleLogger.info("New leader elected", { payload: new TextDecoder().decode(event.payload) });
        antiEntropy.serversChanged();
      } else userEvents.receive(event);
    }),
  );

  // Members that rejoined from the Serf snapshot may have joined before the subscription.
  for (const member of pools.lan.members()) logAndApply(pools.toLanMember(member));
  pools.identity.cluster.onClusterChange = () => {
    const servers = pools.lan.members().filter(({ tags }) => serverOf(tags) !== undefined);
    for (const server of servers) role.memberChanged(pools.toLanMember(server));
    antiEntropy.serversChanged();
  };
}

/** Starts the monitoring of external nodes, on servers only. */
function startExternalNodes(
  { scope, platform, logger, config }: Base,
  { pools, role, serverModule }: Cluster,
  delegate: Delegate,
) {
  if (serverModule === undefined || config().disableExternalChecks) return undefined;
  const {
    datacenter,
    nodeName: ownName,
    checkOutputMaxSizeBytes,
    checkUpdateIntervalMs,
    discardCheckOutput,
    ports,
  } = config();
  return scope.use(
    new serverModule.ExternalNodes({
      platform,
      logger,
      delegate,
      serverToken: role.kind === "server" && config().acl.enabled ? role.serverToken : undefined,
      datacenter,
      ownName,
      servers: () => externalNodeServers(pools.lan.members(), { datacenter, ownName }),
      outputMaxBytes: checkOutputMaxSizeBytes,
      targets: () => config().externalCheckTargets,
      apiPorts: [ports.http, ports.https],
      checkUpdateIntervalMs,
      discardCheckOutput,
    }),
  );
}
