/**
 * Creates the replicated log of a server, with its transport and its state machine. Nothing runs
 * before `start`.
 */
import { runSteps } from "../../collections/index.ts";
import type { Command } from "../../model/index.ts";
import { pause, withoutDiskDeadlines } from "../../platform/index.ts";
import { StreamTransport } from "../../raft/index.ts";
import { outcomeOf, type RemoteServer, type RpcPool } from "../../rpc/index.ts";
import { Bootstrapper } from "../consensus/bootstrapper.ts";
import {
  HEARTBEAT_INTERVAL_MS,
  inMemoryConsensus,
  type Consensus,
} from "../consensus/consensus.ts";
import { FormerCluster } from "../consensus/former-cluster.ts";
import { monitorCpuStarvation } from "../monitoring/cpu-starvation.ts";
import { valueOf, type EndpointContext } from "../endpoints/index.ts";
import { FeatureGates, trackUnprovenServers, runsRollcall } from "../gates/feature-gates.ts";
import { createFsm, type Fsm } from "../consensus/fsm.ts";
import type { History, Purger } from "../history/index.ts";
import { RaftConsensus, type RaftConsensusOptions } from "../consensus/raft-consensus.ts";
import { openRecoveredRaftStorage } from "../consensus/raft-storage.ts";
import { timeCommands, timeTransport } from "../monitoring/server-metrics.ts";
import type { ApplyEffects } from "../state/index.ts";
import { createPurger, recordHistory } from "./record-history.ts";
import type { LocalState, ServerSetup } from "../server-setup.ts";

/** The time that another server has to name its Raft peers before a bootstrap. */
const PEERS_TIMEOUT_MS = 5000;

export interface RaftParts {
  readonly consensus: Consensus;
  readonly transport: StreamTransport;
  /** Undefined for a development server. */
  readonly formerCluster: FormerCluster | undefined;
  readonly fsm: Fsm;
  readonly history: History;
  readonly purger: Purger;
  readonly gates: FeatureGates;
  /** Returns the leader's RPC address; undefined if this server is the leader or knows none. */
  readonly remoteLeader: () => RemoteServer | undefined;
  /** Whether another server leads, and returns read indexes. */
  readonly hasReadIndex: () => boolean;
}

export type OnApplied = (index: number, effects: ApplyEffects) => void;

/**
 * Creates the replicated log of a server, with its transport and its state machine.
 *
 * @param onApplied called for each command that has taken effect
 */
export function createRaft(
  setup: ServerSetup,
  state: LocalState,
  rpc: RpcPool,
  onApplied: OnApplied,
): RaftParts {
  const { platform, logger, meter, config, scope, self, lookup, metrics, onFailure } = setup;
  const { store } = state;
  const fsm = createStoreFsm(setup, state, onApplied);
  const transport = createTransport(
    setup,
    () => consensus,
    (host) => formerCluster?.check(host),
  );
  const applyCommand = metrics.timeFsmApply(fsm.applyCommand);

  const consensus: Consensus = config.devMode
    ? inMemoryConsensus({ store, self, apply: (...command) => runSteps(applyCommand(...command)) })
    : new RaftConsensus({
        platform: withoutDiskDeadlines(platform),
        logger,
        self,
        transport: timeTransport(transport, { clock: platform.clock, meter }),
        entriesOf: fsm.entriesOf,
        stateMachine: {
          ...metrics.timeRestores(fsm.stateMachine),
          applyInSteps: metrics.timeFsmApply(fsm.stateMachine.applyInSteps),
          snapshot: () => {
            history.checkpoint();
            return fsm.stateMachine.snapshot();
          },
        },
        settings: config.raft,
        addressOf: (id, configured) => lookup.addressOf(id, configured),
        supportsPreVote: (id) => runsRollcall(lookup.byId(id)),
        requestReadIndex: createReadIndexRequest(setup, rpc),
        onFailure: (error) => onFailure(`raft has failed: ${error.message}`),
      });
  const formerCluster: FormerCluster | undefined =
    consensus instanceof RaftConsensus
      ? scope.use(new FormerCluster(setup, consensus, rpc))
      : undefined;
  const history: History = recordHistory(setup, store, consensus);
  setup.rules.observe?.(consensus);
  scope.use(metrics.countStateChanges(consensus));

  return {
    consensus,
    transport,
    formerCluster,
    fsm,
    history,
    purger: createPurger(setup, store, consensus, history),
    gates: new FeatureGates({
      store,
      ownId: self.id,
      servers: () => lookup.all,
      peerIds: () => consensus.members.map(({ id }) => id),
      isUnproven: trackUnprovenServers(consensus, scope),
    }),
    remoteLeader: () => remoteLeaderOf(setup, consensus),
    hasReadIndex: () => {
      const { leader } = consensus;
      return leader !== undefined && leader.id !== self.id && runsRollcall(lookup.byId(leader.id));
    },
  };
}

function remoteLeaderOf(
  { self, lookup }: ServerSetup,
  { leader }: Consensus,
): RemoteServer | undefined {
  if (leader === undefined || leader.id === self.id) return undefined;
  const known = lookup.byId(leader.id);
  return {
    name: known?.name ?? leader.id,
    address: leader.address,
    ...(known && { tags: known.tags }),
  };
}

/** Returns the function with which a follower asks the leader for its read index. */
function createReadIndexRequest(
  { currentConfig, lookup }: ServerSetup,
  rpc: RpcPool,
): RaftConsensusOptions["requestReadIndex"] {
  return ({ id, address }, { follower: ID, term: Term, safety }, limits) => {
    const args = { ID, Term, Consistent: safety === "round" };
    const { rpcClientTimeoutMs } = currentConfig().limits;
    const timeoutMs = Math.min(
      limits.timeoutMs,
      rpcClientTimeoutMs > 0 ? rpcClientTimeoutMs : Infinity,
    );
    const server = { name: lookup.byId(id)?.name ?? id, address };
    const replying = rpc.call(server, "Status.ReadIndex", args, { ...limits, timeoutMs });
    return replying.catch((error: unknown) => {
      // The reads are forwarded next, on the same connection. So close it if the server is silent.
      if (outcomeOf(error) === "unknown") rpc.closeIfSilent(server);
      throw error;
    });
  };
}

function createStoreFsm(
  { platform: { clock, scheduler, random }, logger, meter, rules, skipsType }: ServerSetup,
  { store, lockDelays }: LocalState,
  onApplied: OnApplied,
): Fsm {
  const apply: Fsm["applyCommand"] = function* (index, command, stamp) {
    const result = yield* store.applyInSteps(index, command, stamp);
    if (result.kind === "refused") return result;
    const { effects } = result;
    lockDelays.start(effects.lockDelays);
    onApplied(index, effects);
    return result;
  };
  return createFsm({
    store,
    random,
    scheduler,
    logger,
    rules,
    skipsType,
    apply: timeCommands(apply, { clock, meter }),
  });
}

function createTransport(
  { platform, logger, config, tls, scope, self, lookup }: ServerSetup,
  consensus: () => Consensus,
  onUnknown: (host: string) => void,
): StreamTransport {
  const members = (): Consensus["members"] => consensus().members;
  // No other server of this cluster can lead or campaign then. A request would come from another
  // cluster, whose entries Raft cannot tell from ours, because all logs begin with the same terms.
  const leadsAlone = (): boolean => consensus().isLeader && members().length === 1;
  const isMember = (id: string): boolean => members().some((member) => member.id === id);
  const transport = scope.use(
    new StreamTransport({
      clock: platform.clock,
      scheduler: platform.scheduler,
      logger: logger.named("raft"),
      self,
      shortTimeoutMs: 1000 * config.raft.multiplier,
      dial: (to, signal) => tls.connect(to.address, config.datacenter, signal),
      // Any host can join an open gossip pool as a new server.
      hasAddress: (id, host) => lookup.hasAddress(id, host) && isMember(id),
      isInCluster: (id, host) => lookup.hasAddress(id, host) && lookup.shareClusterId(id, self.id),
      isKnown: (id) => (lookup.isKnown(id) && !leadsAlone()) || isMember(id),
      onUnknown,
    }),
  );
  scope.use(tls.onChange("dialer", () => transport.replaceConnections()));
  return transport;
}

/**
 * Opens the log on disk, and starts Raft. From then on it applies commands.
 *
 * @throws {RollcallError} `disk/failed`, `config/invalid`
 */
export async function startRaft(
  setup: ServerSetup,
  consensus: RaftConsensus,
  history: History,
): Promise<void> {
  const { platform, logger, config, metrics, memory, scope } = setup;
  const reportHeap = (): void =>
    consensus.setStall(memory.isHeapFull ? "its memory is nearly full" : undefined);
  memory.heapListeners.add(reportHeap);
  reportHeap();
  const onChange = (isStarved: boolean): void => consensus.setStarved(isStarved);
  scope.use(monitorCpuStarvation({ ...platform, logger, onChange }));
  const storage = await openRecoveredRaftStorage(
    withoutDiskDeadlines(platform),
    logger,
    config.dataDir,
  );
  const isNew = storage.wal.lastIndex === 0 && storage.snapshots.newest === undefined;
  await history.open(isNew ? Infinity : setup.importedIndex);
  await consensus.start(metrics.timeLogWrites(storage));
}

/**
 * Starts to bootstrap a new cluster. Returns undefined if this server is not configured for that.
 */
export async function bootstrapCluster(
  { platform, logger, config, self, lookup, pool, scope }: ServerSetup,
  consensus: RaftConsensus,
  rpc: RpcPool,
  formerCluster: FormerCluster | undefined,
): Promise<Bootstrapper | undefined> {
  const expect = config.bootstrap ? 1 : config.bootstrapExpect;
  if (expect === 0 || (expect > 1 && config.isReadReplica)) return undefined;
  if (pool.hasSetDataAside()) {
    pool.withdrawBootstrap();
    return undefined;
  }

  const { startJoin, retryJoin } = config.gossip.lan;
  const hasJoinAddresses = startJoin.length + retryJoin.length > 0;
  // A first server's only join address can be its own. If it has lost its data, then the next
  // heartbeat of its leader is the only sign of its cluster.
  const waitMs =
    expect === 1 && hasJoinAddresses && consensus.isNew ? 2 * HEARTBEAT_INTERVAL_MS : 0;
  const heartbeatAt = platform.clock.now() + waitMs;
  const findServers = async (signal: AbortSignal) => {
    const reported = await pool.askJoinAddresses(signal);
    const restMs = heartbeatAt - platform.clock.now();
    if (restMs > 0) await pause(platform.clock, restMs, signal);
    return [...reported, ...((await formerCluster?.findLeader()) ?? [])];
  };

  const args = { Datacenter: config.datacenter };
  const bootstrapper = scope.use(
    new Bootstrapper({
      clock: platform.clock,
      logger,
      self: { ...self, name: config.nodeName },
      expect,
      consensus,
      servers: () => lookup.all,
      askJoinAddresses: findServers,
      peersOf: ({ name, address }) =>
        rpc.call({ name, address }, "Status.Peers", args, { timeoutMs: PEERS_TIMEOUT_MS }),
      onExistingCluster: () => pool.withdrawBootstrap(),
    }),
  );

  // The start of the agent does not wait for other machines.
  const checking = bootstrapper.check();
  if (!hasJoinAddresses) await checking;
  return bootstrapper;
}

export interface Writes {
  /** Applies a command without checking the storage quota. The leader's own writes use this. */
  readonly apply: EndpointContext["apply"];
  /** Applies a command unless it exceeds the storage quota. The writes of clients use this. */
  readonly applyWithinQuota: EndpointContext["apply"];
  /**
   * Applies a command, and throws if the state store refuses it.
   *
   * @throws {RollcallError} the store's error
   */
  readonly applyOrThrow: (command: Command) => Promise<void>;
}

/** Returns the ways of a command from a handler or a leader routine into the log. */
export function createWrites(
  { platform: { clock }, metrics }: ServerSetup,
  { invalidations, pendingOwners, quota }: LocalState,
  { consensus, gates }: RaftParts,
): Writes {
  const timed = invalidations.track(
    metrics.timeApply((command, stamp) => consensus.apply(command, stamp)),
  );
  const tracked = pendingOwners.track(timed);
  /**
   * Caches for one millisecond whether commands get stamps, because the feature gate examines all
   * servers.
   */
  let gate = { wallMs: NaN, isOpen: false };
  const apply: Writes["apply"] = (
    command,
    { accessorId = "", source = "", isCallerUnknown } = {},
  ) => {
    const wallMs = clock.wallMs();
    if (wallMs !== gate.wallMs) gate = { wallMs, isOpen: gates.isOpen("stamps") };
    if (!gate.isOpen) return tracked(command);
    const stamp = { wallMs, accessorId, source };
    return tracked(
      command,
      isCallerUnknown && accessorId !== "" ? { ...stamp, isCallerUnknown } : stamp,
    );
  };
  return {
    apply,
    applyWithinQuota: quota.enforce(apply),
    applyOrThrow: async (command) => void valueOf(await apply(command)),
  };
}
