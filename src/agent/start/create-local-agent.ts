/** Connects the HTTP API to the components of an agent. */
import { messageOf, refused } from "../../errors/index.ts";
import type { LocalAgent } from "../../http/index.ts";
import type { Platform } from "../../platform/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { certificatesOf } from "../../tls/index.ts";
import type { Departure } from "./departure.ts";
import { waitForServiceChange } from "../local/local-state.ts";
import type { Registrations } from "../local/registrations.ts";
import { isWrapperToken } from "../local/wrapper-tokens.ts";
import { describeSelf } from "../monitoring/self.ts";
import type { Base } from "./base.ts";
import type { Cluster } from "./cluster.ts";
import type { ConfigChanges } from "./config-changes.ts";
import type { Membership } from "./membership.ts";
import type { MeshCertificates } from "./mesh-certificates.ts";

interface LocalAgentParts {
  readonly membership: Membership;
  readonly mesh: MeshCertificates;
  readonly changes: ConfigChanges;
  readonly departure: Departure;
}

/** Creates the interface through which the HTTP API uses the agent. */
export function createLocalAgent(
  base: Base,
  cluster: Cluster,
  local: Registrations,
  { membership: { userEvents, drainNotices }, mesh, changes, departure }: LocalAgentParts,
): LocalAgent {
  const { options, platform, config, nodeId, metrics, tls } = base;
  return {
    ...registrationMethods(base, local),
    ...poolMethods(base, cluster),

    fireEvent: (event, target) => userEvents.fire(event, target),
    events: () => userEvents.events,
    waitForEventChange: (seen, waitMs, signal) =>
      staggerAfter(platform, "events", userEvents.waitForChange(seen, waitMs, signal), signal),
    drainNotices,

    caRoots: (blocking, signal) => mesh.roots.wait(blocking, signal),
    leafCertificate: (request, signal) => mesh.leaves.get(request, signal),

    metrics: () => metrics.measured(),
    totalMetrics: () => metrics.total(),
    serverFault: () => findServerFault(base, cluster),
    self: () =>
      describeSelf({
        platform,
        config: config(),
        debugConfig: options.loaded.debugConfig,
        nodeId,
        certificates: certificatesOf(tls.current),
        counts: { services: local.state.services.size, ...local.runners.counts },
        role: cluster.role,
        pools: cluster.pools,
      }),

    reload: changes.reload,
    setToken: changes.setToken,
    leave: async () => {
      await departure.leave();
      options.onLeave();
    },
  };
}

/** Returns the methods that read and change the services and checks of the agent. */
function registrationMethods({ platform }: Base, { state, services }: Registrations) {
  return {
    services: () => state.services,
    refusedServices: () =>
      [...state.refusedServices].flatMap(([id, refusal]) => {
        const service = state.services.get(id)?.service;
        return service === undefined ? [] : [{ service, error: messageOf(refusal) }];
      }),
    checks: () => new Map([...state.checks].map(([id, { check }]) => [id, check])),
    checksOfService: (id) => state.checksOfService(id).map(({ check }) => check),
    servicesWithSameId: (id) => state.servicesWithSameId(id),
    checksWithSameId: (id) => state.checksWithSameId(id).map(({ check }) => check),
    isWrapperToken: (id, token) => isWrapperToken(state.checks.get(id), token),

    registerService: (definition, { source, ...options }) =>
      services.registerService(definition, { ...options, origin: originOf(source) }),
    deregisterService: (id, token) => services.deregisterService(id, token),
    registerCheck: (definition, { source, ...options }) =>
      services.registerCheck(definition, originOf(source), options),
    deregisterCheck: (id, token) => services.deregisterCheck(id, token),
    updateTtl: (...update) => services.updateTtl(...update),
    setNodeMaintenance: (options) => services.setNodeMaintenance(options),
    setServiceMaintenance: (id, options) => services.setServiceMaintenance(id, options),

    waitForServiceChange: (id, hash, waitMs, signal) =>
      staggerAfter(
        platform,
        "service",
        waitForServiceChange(state, platform.clock, { id, hash, waitMs, signal }),
        signal,
      ),
  } satisfies Partial<LocalAgent>;
}

/** Returns the methods that read and change the members and the keys of the gossip pools. */
function poolMethods({ config }: Base, { pools, role, rpcRate }: Cluster) {
  return {
    join: async (address, pool, signal) => {
      if (pool === "wan" && config().gatewayFederation.isEnabled) {
        throw refused("WAN join is disabled when wan federation via mesh gateways is enabled");
      }
      await pools.join([address], pool, signal);
    },
    forceLeave: (member, leaveOptions) => pools.forceLeave(member, leaveOptions),
    members: (pool) => pools.members(pool),
    datacenterMaps: () => rpcRate.run(() => role.datacenterMaps()),
    keyring: ({ operation, key, relayFactor, localOnly, token }) =>
      rpcRate.run(() =>
        role.keyring({
          ...DEFAULT_QUERY,
          Operation: operation,
          Key: key,
          RelayFactor: relayFactor,
          LocalOnly: localOnly,
          Forwarded: false,
          Token: token,
        }),
      ),
  } satisfies Partial<LocalAgent>;
}

/** Returns why this server is not ready; undefined if it is ready, and on a client agent. */
function findServerFault({ config, nodeId }: Base, { role }: Cluster): string | undefined {
  if (role.kind !== "server") return undefined;

  const { condition, isLeader, isStarved = false, leader, members } = role.consensus;
  // A stalled server leads only if no other server can, so it counts as ready. So does a leader
  // that gets too little processor time (`isStarved`): it still responds, and reporting it as not
  // ready would block a rolling update.
  const isUsable =
    condition.kind === "current" || isStarved || (condition.kind === "stalled" && isLeader);
  if (!isUsable) return `This server is ${condition.kind}: ${condition.reason}`;

  // Without a leader, no server can become a voter. The caller reports the missing leader.
  if (leader === undefined || config().isReadReplica) return undefined;
  // A rolling update stops the next server once this one is ready. The quorum then needs this
  // vote.
  const isVoter = members.some((member) => member.id === nodeId && member.isVoter);
  if (!isVoter) return "This server has no vote yet";

  const replaced = role.replacedVoterAddress();
  if (replaced === undefined) return undefined;
  return `The leader has not yet removed the failed server ${replaced}`;
}

/**
 * Staggers the responses of blocking queries: one change can end thousands, and each encodes its
 * own.
 */
async function staggerAfter(
  { scheduler }: Platform,
  kind: string,
  wait: Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  await wait;
  await scheduler.wait("watch", kind, signal);
}

const originOf = (source: "local" | "remote"): "config" | "api" =>
  source === "local" ? "config" : "api";
