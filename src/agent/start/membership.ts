/** Starts the tasks that an agent has as a member of its gossip pools. */
import type { DnsAccess } from "../identity/dns-access.ts";
import type { Registrations } from "../local/registrations.ts";
import { DrainNotices } from "../pools/drain-notices.ts";
import { announceFaults } from "./fault-tags.ts";
import { createUserEvents, handlePoolEvents } from "./pool-events.ts";
import { PoolJoiner } from "../pools/pool-joiner.ts";
import { sendCoordinates } from "../pools/send-coordinates.ts";
import type { UserEvents } from "../events/user-events.ts";
import type { Base } from "./base.ts";
import type { Calls } from "./calls.ts";
import type { Cluster } from "./cluster.ts";

/** The parts of an agent's membership that the later phases use. */
export interface Membership {
  readonly userEvents: UserEvents;
  readonly drainNotices: DrainNotices;
  /** The result of the check of the DNS token, which a gossip tag announces. */
  readonly dnsAccess: DnsAccess;
  /** Joins the configured addresses. It makes no attempt before one of its methods is called. */
  readonly joiner: PoolJoiner;
}

/** Handles the events of the LAN pool, and announces the faults and the coordinate of the agent. */
export function startMembership(
  base: Base,
  cluster: Cluster,
  calls: Calls,
  local: Registrations,
): Membership {
  const { options, scope, platform, logger, config } = base;
  const { pools, role } = cluster;
  const { agentDelegate: delegate, describeToken } = calls;

  const userEvents = createUserEvents(base, cluster, delegate, local.state);
  handlePoolEvents(base, cluster, delegate, local, userEvents);
  const drainNotices = scope.use(
    new DrainNotices({
      clock: platform.clock,
      logger,
      nodeName: config().nodeName,
      pool: pools.lan,
    }),
  );

  const dnsAccess: DnsAccess = { fault: "" };
  announceFaults(base, cluster, local.antiEntropy, dnsAccess);
  if (!config().disableCoordinates) {
    scope.use(sendCoordinates({ platform, logger, config, pools, delegate, describeToken }));
  }

  const joiner = scope.use(
    new PoolJoiner({
      platform,
      logger,
      config,
      pools,
      onExhausted: options.onFailure,
      markAsJoining: () => (role.kind === "client" ? role.markAsJoining() : undefined),
    }),
  );
  return { userEvents, drainNotices, dnsAccess, joiner };
}
