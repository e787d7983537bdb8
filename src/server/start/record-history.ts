/** Connects the history of a server to Raft, and to the other servers. */
import { messageOf } from "../../errors/index.ts";
import type { HistoryPurge } from "../../model/index.ts";
import type { RpcPool } from "../../rpc/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { runsConsul } from "../gates/feature-gates.ts";
import { History, Purger } from "../history/index.ts";
import { spoolPathOf } from "../rpc-port/snapshot-endpoint.ts";
import type { Store } from "../state/index.ts";
import type { ServerSetup } from "../server-setup.ts";

/**
 * The greatest age of this server's state at which a command without a stamp gets the server's own
 * time. With an older state, the command may be from the past.
 */
const LIVE_AGE_MS = 1000;
/**
 * The time within which each server must purge its history. It is longer than a server waits for
 * its disk.
 */
const PURGE_TIMEOUT_MS = 6000;

/**
 * Creates the history of this server. Call it before `consensus` enters the scope, so that the
 * history stops after Raft.
 */
export function recordHistory(setup: ServerSetup, store: Store, consensus: Consensus): History {
  const { platform, logger, meter, config, scope, lookup } = setup;
  const history = new History({
    ...config.history,
    platform,
    logger: logger.named("history"),
    meter,
    server: config.nodeName,
    dataDir: config.devMode ? undefined : config.dataDir,
    maxVersions: config.limits.kvVersions,
    log: {
      appliedIndex: () => consensus.appliedIndex,
      snapshotIndex: () => consensus.snapshot.index,
      // A new leader of Consul can report a commit index that lacks entries of earlier terms.
      isLive: () =>
        consensus.appliedTerm === consensus.term &&
        (consensus.stateAgeMs ?? Infinity) < LIVE_AGE_MS &&
        consensus.condition.hasState,
    },
  });
  const noteLeader = (): void => {
    const id = consensus.leader?.id;
    if (id !== undefined) history.leaderChanged(lookup.byId(id)?.name ?? id);
  };
  const noteCondition = (): void => {
    const { kind, hasState } = consensus.condition;
    // Delete the history of a damaged server, because previous values from a wrong state are wrong
    // too.
    if (kind === "damaged" && !hasState) history.reset();
    if (kind === "stalled") history.flushSoon();
  };
  scope.use(history);
  scope.use(consensus.subscribe(noteLeader));
  scope.use(consensus.onCondition(noteCondition));
  store.observe(history, (error) =>
    logger.error("failed to record the history of a change", { error: messageOf(error) }),
  );
  return history;
}

export function createPurger(
  { platform, logger, config }: ServerSetup,
  store: Store,
  consensus: Consensus,
  history: History,
): Purger {
  const dataDir = config.devMode ? undefined : config.dataDir;
  return new Purger({
    platform,
    logger: logger.named("history"),
    store,
    history,
    dataDir,
    log: {
      oldestIndex: () => consensus.oldestIndex,
      eraseThrough: async (index) => {
        await consensus.eraseThrough(index);
        // A crash during a restore leaves this file. A running restore keeps it open.
        if (dataDir !== undefined) await platform.disk.remove(spoolPathOf(dataDir));
      },
    },
  });
}

/**
 * Deletes the history on all servers, up to the index that this leader has applied. Servers that
 * run Consul have no history.
 */
export async function purgeServers(
  { config, lookup, self }: ServerSetup,
  { consensus, history }: Readonly<{ consensus: Consensus; history: History }>,
  rpc: RpcPool,
  Token: string,
): Promise<HistoryPurge> {
  const args = { Datacenter: config.datacenter, Token, Index: consensus.appliedIndex };
  const isPurged = new Map<string, boolean>();
  for (const { id } of consensus.members) {
    if (lookup.byId(id) === undefined && id !== self.id) isPurged.set(id, false);
  }
  const others = lookup.all.filter((server) => server.id !== self.id && !runsConsul(server));
  await Promise.all([
    history.purge(args.Index).then((isDone) => isPurged.set(config.nodeName, isDone)),
    ...others.map(async (server) => {
      const limits = { timeoutMs: PURGE_TIMEOUT_MS };
      const reply = await rpc
        .call(server, "Internal.PurgeOwnHistory", args, limits)
        .catch(() => undefined);
      isPurged.set(server.name, reply?.Purged?.length === 1);
    }),
  ]);
  const names = [...isPurged.keys()].toSorted();
  return {
    Purged: names.filter((name) => isPurged.get(name)),
    Missing: names.filter((name) => !isPurged.get(name)),
  };
}
