/**
 * Starts purges, and reports their progress. `history/purger.ts` has the fault model.
 *
 * The leader commits the record of a purge, and then only asks the servers for their progress.
 */
import { join } from "node:path";
import { parseBackupLocation } from "../../config/index.ts";
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import {
  createUuid,
  SET_ASIDE_PREFIX,
  type PurgeStatus,
  type ServerPurge,
} from "../../model/index.ts";
import { deadlineSignal } from "../../platform/index.ts";
import { knownServer, type KnownServer, type RpcPool } from "../../rpc/index.ts";
import { openBackupStorage, parseBackupName, type BackupName } from "../backup/index.ts";
import type { Purges } from "../endpoints/index.ts";
import { findPurge, purgeCommand, type PurgeRecord, type PurgeTarget } from "../history/index.ts";
import { BACKUP_NAME } from "../import/consul-data-dir.ts";
import type { ServerSetup } from "../server-setup.ts";
import type { Store } from "../state/index.ts";
import type { Wan } from "./connect-servers.ts";
import type { RaftParts, Writes } from "./create-raft.ts";

/** The time for which a server waits for its purge, and then for the list of its backups. */
const WAIT_MS = 3000;
const CALL_TIMEOUT_MS = 3 * WAIT_MS;

type PurgeId = Parameters<Purges["reportOwn"]>[0];

interface PurgeParts {
  readonly store: Store;
  readonly raft: RaftParts;
  readonly writes: Writes;
  readonly rpc: RpcPool;
  readonly wan: Wan;
}

export function createPurges(setup: ServerSetup, parts: PurgeParts): Purges {
  const { clock, random } = setup.platform;
  return {
    start: async ({ Key, Recurse }) => {
      const blocker = parts.raft.gates.blockerOf("purges");
      if (blocker !== undefined) {
        throw refused(
          `Server ${blocker} doesn't support purging keys, or its version is unknown. Upgrade, start or remove that server first`,
        );
      }
      const [ID, WallMs] = [createUuid(random.bytes(16)), Math.floor(clock.wallMs())];
      await parts.writes.applyOrThrow(purgeCommand({ Key, Recurse, ID, WallMs }));
    },
    report: (target, token) => reportPurge(setup, parts, target, token),
    reportOwn: (purge) => reportOwnPurge(setup, parts.raft, purge),
  };
}

async function reportPurge(
  setup: ServerSetup,
  { store, raft, rpc, wan }: PurgeParts,
  target: PurgeTarget,
  Token: string,
): Promise<PurgeStatus> {
  const { config, lookup, pool, self } = setup;
  const purge = findPurge(store.view(), target);
  if (purge === undefined) {
    throw new RollcallError("request/not-found", "There is no purge of this key or prefix");
  }

  const id = { ID: purge.ID, Index: purge.index, WallMs: purge.WallMs };
  const ask = (server: KnownServer): Promise<ServerPurge> => {
    const args = { ...id, Datacenter: config.datacenter, Token };
    return rpc
      .call(server, "Internal.OwnPurgeStatus", args, { timeoutMs: CALL_TIMEOUT_MS })
      .catch((error: unknown) => failure(server.name, messageOf(error)));
  };
  const unknown = raft.consensus.members.filter(
    (one) => one.id !== self.id && !lookup.byId(one.id),
  );
  const Servers = await Promise.all([
    reportOwnPurge(setup, raft, id),
    ...lookup.all.filter((server) => server.id !== self.id).map(ask),
    ...unknown.map(async (member) => failure(member.id, "it is not in the member list")),
  ]);

  // A server that has left still has its files, until the operator says that it is gone for good.
  for (const member of pool.members()) {
    if (member.status !== "left" || knownServer(member)?.datacenter !== config.datacenter) continue;
    const reason = `it has left the cluster. If it won't return, delete its data directory and backups, and run: rollcall force-leave -prune ${member.name}`;
    Servers.push(failure(member.name, reason));
  }
  return {
    Index: purge.index,
    Servers: Servers.toSorted((a, b) => (a.Name < b.Name ? -1 : 1)),
    CurrentKeyCount: countKeys(store, purge),
    OtherDatacenters: wan.datacenters.names.filter((name) => name !== config.datacenter),
  };
}

function countKeys({ tables }: Store, { Key, Recurse }: PurgeRecord): number {
  if (!Recurse) return Number(tables.kv.get(Key) !== undefined);
  let count = 0;
  for (const _ of tables.kv.rows.values(Key)) count += 1;
  return count;
}

const failure = (Name: string, reason: string): ServerPurge => ({
  Name,
  Status: "failed",
  Error: reason,
  Copies: [],
});

async function reportOwnPurge(
  setup: ServerSetup,
  { purger, consensus }: RaftParts,
  purge: PurgeId,
): Promise<ServerPurge> {
  const Name = setup.config.nodeName;
  if (await purger.waitFor({ ID: purge.ID, index: purge.Index }, WAIT_MS)) {
    return { Name, Status: "purged", Error: "", Copies: await listCopies(setup, purge) };
  }
  const { kind, reason } = consensus.condition;
  const error = purger.error || (kind === "stalled" || kind === "damaged" ? reason : "");
  return error === "" ? { Name, Status: "purging", Error: "", Copies: [] } : failure(Name, error);
}

/** Returns the files of this server that a purge leaves alone, and that may have its values. */
async function listCopies({ platform, config }: ServerSetup, purge: PurgeId): Promise<string[]> {
  // The time finds the backups of a lost cluster, whose indexes can be higher than this one's.
  const isEarlier = (backup: BackupName | undefined): boolean =>
    backup?.datacenter === config.datacenter &&
    (backup.index < purge.Index || backup.wallMs <= purge.WallMs);
  const namesIn = async (path: string): Promise<string[]> =>
    ((await platform.disk.list(path)) ?? []).map(({ name }) => name);
  /** Lists the files of a place. If that fails, the whole place may have the values. */
  const listIn = async (place: string, list: () => Promise<string[]>): Promise<string[]> =>
    list().then(
      (names) => names.map((name) => `${place.replace(/\?.*|\/$/, "")}/${name}`),
      () => [place],
    );

  const { path, s3 } = config.backup;
  // `secure init` puts the backups there, and they stay when the operator chooses another place.
  const usual = config.devMode ? [] : [join(config.dataDir, "backups")];
  const directories = new Set([...usual, ...(path === "" ? [] : [join(path, ".")])]);
  const listDirectory = async (directory: string): Promise<string[]> =>
    // A backup that is being written, or that a crash has interrupted, has a longer name.
    (await namesIn(directory)).filter((name) =>
      isEarlier(parseBackupName(name.replace(/\.[^.]*\.tmp$/, ""))),
    );
  const listBucket = async (): Promise<string[]> => {
    using deadline = deadlineSignal(platform.clock, WAIT_MS);
    const storage = await openBackupStorage(platform, parseBackupLocation(s3), deadline.signal);
    return (await storage.list()).filter(isEarlier).map(({ text }) => text);
  };
  const raftDir = join(config.dataDir, "raft");
  const listImported = async (): Promise<string[]> =>
    (await namesIn(raftDir)).filter((name) => name === BACKUP_NAME);
  const listSetAside = async (): Promise<string[]> =>
    (await namesIn(config.dataDir)).filter((name) => name.startsWith(SET_ASIDE_PREFIX));

  const lists = await Promise.all([
    ...[...directories].map((directory) => listIn(directory, () => listDirectory(directory))),
    s3 === "" ? [] : listIn(s3, listBucket),
    config.devMode ? [] : listIn(raftDir, listImported),
    config.devMode ? [] : listIn(config.dataDir, listSetAside),
  ]);
  return lists.flat();
}
