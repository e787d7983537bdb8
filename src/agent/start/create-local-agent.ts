/** Connects the HTTP API to the components of an agent. */
import { messageOf, refused } from "../../errors/index.ts";
import type { LocalAgent } from "../../http/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { waitForServiceChange } from "../local/local-state.ts";
import type { Registrations } from "../local/registrations.ts";
import { describeSelf } from "../self.ts";
import { certificatesOf } from "../../tls/index.ts";
import type { UserEvents } from "../user-events.ts";
import type { Core, MeshCertificates } from "./core.ts";

/** Creates the interface through which the HTTP API uses the agent. */
export function createLocalAgent(
  core: Core,
  { state, services, runners }: Registrations,
  userEvents: UserEvents,
  {
    roots,
    leaves,
    reload,
    setToken,
    leave,
  }: Pick<LocalAgent, "reload" | "setToken" | "leave"> & MeshCertificates,
): LocalAgent {
  const { options, platform, config, nodeId, metrics, pools, role, tls } = core;
  /**
   * Staggers the responses of blocking queries: one change can end thousands, and each encodes its
   * own.
   */
  const staggerAfter = async (
    kind: string,
    wait: Promise<void>,
    signal: AbortSignal,
  ): Promise<void> => {
    await wait;
    await platform.scheduler.wait("watch", kind, signal);
  };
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
        "service",
        waitForServiceChange(state, platform.clock, { id, hash, waitMs, signal }),
        signal,
      ),
    fireEvent: (event, target) => userEvents.fire(event, target),
    events: () => userEvents.events,
    waitForEventChange: (seen, waitMs, signal) =>
      staggerAfter("events", userEvents.waitForChange(seen, waitMs, signal), signal),
    caRoots: (blocking, signal) => roots.wait(blocking, signal),
    leafCertificate: (request, signal) => leaves.get(request, signal),
    metrics: () => metrics.measured(),
    totalMetrics: () => metrics.total(),
    join: async (address, pool, signal) => {
      if (pool === "wan" && core.config().gatewayFederation.isEnabled) {
        throw refused("WAN join is disabled when wan federation via mesh gateways is enabled");
      }
      await pools.join([address], pool, signal);
    },
    forceLeave: (member, leaveOptions) => pools.forceLeave(member, leaveOptions),
    members: (pool) => pools.members(pool),
    datacenterMaps: () => core.rpcRate.run(() => role.datacenterMaps()),
    keyring: ({ operation, key, relayFactor, localOnly, token }) =>
      core.rpcRate.run(() =>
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
    serverFault: () => {
      if (role.kind !== "server") return undefined;
      const { condition, isLeader, isStarved = false, leader, members } = role.consensus;
      // A stalled server leads only if no other one can. A starved leader still answers, and as
      // unready would block a rolling update.
      const isUsable =
        condition.kind === "current" || isStarved || (condition.kind === "stalled" && isLeader);
      if (!isUsable) return `This server is ${condition.kind}: ${condition.reason}`;
      // Nobody gets a vote without a leader, and the caller reports that cause.
      if (leader === undefined || config().isReadReplica) return undefined;
      // A rolling update stops the next server once this one is ready. The quorum then needs this
      // vote.
      const isVoter = members.some((member) => member.id === nodeId && member.isVoter);
      return isVoter ? undefined : "This server has no vote yet";
    },
    self: () =>
      describeSelf({
        platform,
        config: config(),
        debugConfig: options.loaded.debugConfig,
        nodeId,
        certificates: certificatesOf(tls.current),
        counts: { services: state.services.size, ...runners.counts },
        role,
        pools,
      }),
    reload,
    setToken,
    leave: async () => {
      await leave();
      options.onLeave();
    },
  };
}

const originOf = (source: "local" | "remote"): "config" | "api" =>
  source === "local" ? "config" : "api";
