/** Creates the duties of a leader. They run only while this server leads. */
import { messageOf } from "../../errors/index.ts";
import type { Delegate, RpcPool } from "../../rpc/index.ts";
import type { ServerBackups } from "../backup/index.ts";
import { createBootstrapEntries, migrateIntentions, valueOf } from "../endpoints/index.ts";
import { OldServers } from "../gates/old-servers.ts";
import { LeaderLoop, type LeaderLoopOptions } from "../leader/leader-loop.ts";
import type { MaintainedCa } from "../leader/leader-context.ts";
import { initialAutopilot, LeaderRoutines } from "../leader/leader-routines.ts";
import { enableVirtualIps } from "../leader/virtual-ips.ts";
import type { Store } from "../state/index.ts";
import type { StorageQuota } from "../quota/storage-quota.ts";
import type { Verifier } from "../verify/index.ts";
import type { Wan } from "./connect-servers.ts";
import type { RaftParts, Writes } from "./create-raft.ts";
import type { PeeringParts } from "./peering-context.ts";
import type { ServerSetup } from "../server-setup.ts";

interface LeaderOptions {
  readonly store: Store;
  readonly quota: StorageQuota;
  readonly raft: RaftParts;
  readonly writes: Writes;
  readonly rpc: RpcPool;
  /** Handles calls for all datacenters. */
  readonly delegate: Delegate;
  readonly onServerAlive: Wan["datacenters"]["onServerAlive"];
  readonly routeTo: (datacenter: string) => string;
  readonly ca: MaintainedCa | undefined;
  readonly peering: Pick<PeeringParts, "lead"> | undefined;
  readonly verifier: Verifier;
  readonly backups: ServerBackups | undefined;
}

export interface Leader {
  readonly loop: LeaderLoop;
  readonly routines: LeaderRoutines;
  /** Resolves once there is a leader; on the leader, once the catalog contains the LAN members. */
  readonly established: Promise<void>;
  /**
   * Creates the missing entries of `config_entries.bootstrap`. Secondary datacenters replicate
   * theirs from the primary one.
   */
  readonly bootstrapConfigEntries: () => Promise<void>;
}

/** Creates the leader loop and its duties. The caller starts the loop, and disposes of it. */
export function createLeader(setup: ServerSetup, options: LeaderOptions): Leader {
  const { platform, logger, meter, config, currentConfig, pool } = setup;
  const { store, quota, raft, writes, ca } = options;
  const { consensus, gates } = raft;
  const { applyOrThrow: apply } = writes;
  const { clock } = platform;
  const { datacenter } = config;

  const isPrimary = datacenter === config.primaryDatacenter;
  const writing = { platform, logger, store, gates, apply: writes.apply };
  const migrate = async (): Promise<void> => {
    const isUsed = config.connect.isEnabled || store.view().intentions.legacyRecords().length > 0;
    if (!isPrimary || !isUsed) return;
    // A failure must not leave the datacenter without a leader. The table stays in effect then.
    await migrateIntentions(writing).catch((error: unknown) =>
      logger.error(
        "Cannot migrate the intentions to config entries; their next write tries again",
        {
          error: messageOf(error),
        },
      ),
    );
  };
  const bootstrapConfigEntries = async (): Promise<void> => {
    if (isPrimary) await createBootstrapEntries(writing, currentConfig().bootstrapEntries);
  };
  const routines = createRoutines(setup, options);
  const oldServers = setup.scope.use(new OldServers({ ...setup, clock, store, consensus }));

  let onEstablished = (): void => {};
  const established = new Promise<void>((resolve) => (onEstablished = resolve));
  setup.scope.use(
    consensus.subscribe(() => {
      if (!consensus.isLeader && consensus.leader !== undefined) onEstablished();
    }),
  );

  const loop = new LeaderLoop({
    clock,
    scheduler: setup.platform.scheduler,
    logger,
    meter,
    store,
    consensus,
    datacenter,
    initialAutopilot: initialAutopilot(config),
    awaitSupportedPeers: () => oldServers.awaitNone(),
    createInitialAcls: () => routines.createInitialAcls(),
    bootstrapMesh: async () => {
      await migrate();
      if (ca !== undefined) await enableVirtualIps({ store, apply });
      await bootstrapConfigEntries();
    },
    apply,
    hasTooManyTombstones: () => quota.hasTooManyTombstones,
    onElected: () => pool.announceLeader(),
    startRoutines: async (termScope) => {
      await routines.start(termScope);
      onEstablished();
    },
    ...(!setup.rules.runsLeaderTasks && withoutTasks(onEstablished)),
  });
  return { loop, routines, established, bootstrapConfigEntries };
}

/** Returns the steps of a leader that only answers reads. */
const withoutTasks = (onEstablished: () => void): Partial<LeaderLoopOptions> => ({
  awaitSupportedPeers: async () => {},
  createInitialAcls: async () => {},
  bootstrapMesh: async () => {},
  apply: async () => {},
  hasTooManyTombstones: () => false,
  startRoutines: async () => onEstablished(),
});

/** Creates the background tasks of a leader, such as autopilot and the replicators. */
function createRoutines(setup: ServerSetup, options: LeaderOptions): LeaderRoutines {
  const { raft, writes } = options;
  return new LeaderRoutines({
    ...setup,
    ...options,
    consensus: raft.consensus,
    gates: raft.gates,
    tokens: () => setup.currentConfig().tokens,
    temporaryMarksMax: setup.rules.temporaryMarksMax,
    apply: writes.applyOrThrow,
    applyWithinQuota: async (command) => void valueOf(await writes.applyWithinQuota(command)),
    onContact: (lastContactMs) => setup.metrics.sampleLastContact(lastContactMs),
  });
}
