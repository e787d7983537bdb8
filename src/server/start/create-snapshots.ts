/**
 * Creates the parts of a server that work with its whole state: snapshots, scheduled backups, and
 * the verification of replicas.
 */
import { join } from "node:path";
import { requireAccess } from "../../acl/index.ts";
import { isBucketUnused } from "../../config/index.ts";
import { LimitLog } from "../../limits/index.ts";
import { CONNECTION_TYPE, dialServer, requestSnapshot, type RpcPool } from "../../rpc/index.ts";
import { useOfToken } from "../../rpc/top/index.ts";
import { ServerBackups } from "../backup/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { runsConsul } from "../gates/feature-gates.ts";
import type { LeaderLoop } from "../leader/leader-loop.ts";
import type { ServerPermissions } from "../routing/server-permissions.ts";
import {
  diskSpool,
  memorySpool,
  ServerSnapshots,
  spoolPathOf,
} from "../rpc-port/snapshot-endpoint.ts";
import { ReadView, type Store } from "../state/index.ts";
import type { StorageQuota } from "../quota/storage-quota.ts";
import { Verifier } from "../verify/index.ts";
import { serverDial, type Wan } from "./connect-servers.ts";
import type { RaftParts } from "./create-raft.ts";
import type { ServerSetup } from "../server-setup.ts";

interface SnapshotsOptions {
  readonly raft: RaftParts;
  readonly wan: Wan;
  readonly quota: StorageQuota;
  readonly leaderLoop: LeaderLoop;
  /** Resolves the tokens of requests. Undefined if access control is disabled. */
  readonly tokens: ServerPermissions | undefined;
}

export function createSnapshots(
  setup: ServerSetup,
  { raft, wan, leaderLoop, tokens, quota }: SnapshotsOptions,
): ServerSnapshots {
  const { platform, logger, meter, config } = setup;
  const { clock, scheduler, disk } = platform;
  const { datacenter } = config;
  const limitLog = new LimitLog({ clock, logger, meter });

  return new ServerSnapshots({
    clock,
    scheduler,
    authorize: async (token) => {
      setup.recorder.usage?.end(useOfToken(token));
      if (tokens) requireAccess(await tokens.resolve(token), "acl", "", "write");
    },
    tokenForOtherDatacenter: wan.tokenForOtherDatacenter,
    logger: logger.named("snapshot"),
    datacenter,
    consensus: raft.consensus,
    content: raft.fsm.content,
    skipsType: setup.skipsType,
    requireRestorable: ({ tables }) => raft.gates.requireRestorable(new ReadView(tables)),
    requireRoom: (sizeBytes) => {
      try {
        quota.requireRoomForState(sizeBytes);
      } catch (error) {
        // Log the exceeded limit here, because a restore that another agent has forwarded passes no
        // other code on this server that would log it.
        limitLog.report(error, "snapshot restore");
        throw error;
      }
    },
    install: raft.fsm.install,
    openSpool: async () =>
      config.devMode ? memorySpool() : diskSpool(disk, spoolPathOf(config.dataDir)),
    leader: raft.remoteLeader,
    forward: wan.forwardOnce,
    dial: (server) =>
      dialServer(
        { clock, dial: serverDial(setup) },
        server.address,
        server.datacenter ?? datacenter,
        { name: server.name, type: CONNECTION_TYPE.snapshot },
      ),
    waitUntilReady: () => leaderLoop.waitUntilReady(undefined, config.rpcHoldTimeoutMs),
    onRestored: () => leaderLoop.reestablish(),
  });
}

/**
 * Creates the schedule of backups.
 *
 * @returns undefined if no backups are configured
 */
export function createBackups(
  { platform, logger, config, nodeId, scope }: ServerSetup,
  { store, consensus }: { store: Store; consensus: Consensus },
  capture: ServerSnapshots["capture"],
): ServerBackups | undefined {
  const { path, s3, ...schedule } = config.backup;
  if (path === "" && s3 === "") return undefined;
  const isUnused = isBucketUnused(config.backup);

  // The log does not record a restore, and the leader can fail before it has saved a backup. So
  // every snapshot that a server loads counts as one, including that of a restart.
  let restoredIndex = 0;
  const backups = new ServerBackups({
    ...schedule,
    platform,
    logger: logger.named("backup"),
    datacenter: config.datacenter,
    location: isUnused ? join(config.dataDir, "backups") : path || s3,
    isBucketUnused: isUnused,
    ownId: nodeId,
    serverIds: () => consensus.members.map(({ id }) => id),
    restoredIndex: () => restoredIndex,
    appliedIndex: () => consensus.appliedIndex,
    dataDir: config.devMode ? "" : config.dataDir,
    isCurrent: () => consensus.condition.kind === "current",
    capture,
  });

  // The new state can be captured only after the current step of Raft has ended.
  let timer = platform.clock.after(0, () => backups.serverChanged());
  const onChange = (): void => {
    timer[Symbol.dispose]();
    timer = platform.clock.after(0, () => backups.serverChanged());
  };
  store.observe({
    restored() {
      restoredIndex = consensus.snapshot.index;
      onChange();
    },
  });
  scope.use(backups);
  scope.defer(() => timer[Symbol.dispose]());
  scope.use(consensus.subscribe(onChange));
  scope.use(consensus.onCondition(onChange));
  return backups;
}

export function createVerifier(
  {
    platform: { clock, scheduler, random },
    logger,
    config,
    self,
    lookup,
    tls,
    skipsType,
  }: ServerSetup,
  { store, consensus, rpc }: { store: Store; consensus: Consensus; rpc: RpcPool },
): Verifier {
  const { datacenter } = config;
  return new Verifier({
    clock,
    scheduler,
    random: random.fork("verify"),
    logger: logger.named("verify"),
    skipsType,
    store,
    appliedIndex: () => consensus.appliedIndex,
    condition: () => consensus.condition,
    markDamaged: (reason) => consensus.markDamaged(reason),
    self: () => ({
      ...self,
      name: config.nodeName,
      isVoter: consensus.members.some(({ id, isVoter }) => id === self.id && isVoter),
      runsConsul: false,
    }),
    otherServers: () =>
      consensus.members
        .filter(({ id }) => id !== self.id)
        .map(({ id, address, isVoter }) => {
          const known = lookup.byId(id);
          return {
            id,
            address: lookup.addressOf(id, address) ?? address,
            name: known?.name ?? id,
            isVoter,
            runsConsul: runsConsul(known),
          };
        }),
    call: (server, method, args, options) => rpc.call(server, method, args, options),
    staleSnapshotOf: async ({ address }, token) => {
      const stream = await dialServer({ clock, dial: tls.connect }, address, datacenter);
      return requestSnapshot(stream, { datacenter, consistency: "stale", token }, clock);
    },
  });
}
