/**
 * `raft/cluster-id`: the ID of a server's cluster, and what gossip last said about its Raft peers.
 * A server needs both before Raft has started, because it rejoins the LAN pool first.
 */
import { join } from "node:path";
import { SET_ASIDE_PREFIX } from "../../model/index.ts";
import type { SerfMember } from "../../gossip/serf/index.ts";
import {
  readReplaceable,
  secondsTimestamp,
  verifiedText,
  withChecksum,
  type Platform,
} from "../../platform/index.ts";

/** A member of the LAN pool, in a form that JSON can hold. */
export type StoredMember = Omit<SerfMember, "addr" | "status"> & {
  readonly addr: readonly number[];
};

export interface StoredCluster {
  /** The cluster ID; "" on a client agent, and on a server that has none yet. */
  readonly id: string;
  /** The node IDs of the Raft configuration. */
  readonly peers: readonly string[];
  /** The last gossip entry of each other Raft peer. A stored file can lack this list. */
  readonly members: readonly StoredMember[];
  /** See model/cluster-epoch.ts. It is missing instead of empty. */
  readonly epoch?: string | undefined;
  /** A host of the cluster that the next start joins, after it has set the Raft data aside. */
  readonly rejoin?: string | undefined;
}

export const NO_CLUSTER: StoredCluster = { id: "", peers: [], members: [] };

const pathOf = (dataDir: string): string => join(dataDir, "raft", "cluster-id");

/**
 * Reads the file. Returns `NO_CLUSTER` if it is missing or damaged, and the server then gets the ID
 * from its peers.
 *
 * @throws {RollcallError} `disk/failed`
 */
export async function readClusterFile({ disk }: Platform, dataDir: string): Promise<StoredCluster> {
  const bytes = await readReplaceable(disk, pathOf(dataDir));
  try {
    const stored = JSON.parse(verifiedText(bytes ?? new Uint8Array(0))) as Partial<StoredCluster>;
    const { id, peers, members = [], epoch, rejoin } = stored;
    const isValid = typeof id === "string" && Array.isArray(peers) && Array.isArray(members);
    return isValid ? { id, peers, members, epoch, rejoin } : NO_CLUSTER;
  } catch {
    return NO_CLUSTER;
  }
}

/**
 * Saves the ID of the cluster and its Raft peers, with a checksum.
 *
 * @throws {RollcallError} `disk/failed`
 */
export function writeClusterFile(
  { disk }: Platform,
  dataDir: string,
  cluster: StoredCluster,
): Promise<void> {
  return disk.replace(pathOf(dataDir), withChecksum(JSON.stringify(cluster)));
}

/**
 * Moves the Raft data, and this file with it, into a new directory, and returns that directory.
 *
 * @throws {RollcallError} `disk/failed`
 */
export async function setRaftAside(
  platform: Platform,
  dataDir: string,
  cluster: StoredCluster,
): Promise<string> {
  const { disk, clock } = platform;
  const time = secondsTimestamp(clock.wallMs()).replaceAll(/[-:]/g, "");
  const [raft, aside] = [join(dataDir, "raft"), join(dataDir, SET_ASIDE_PREFIX + time)];
  await disk.makeDirectory(aside);
  await disk.rename(raft, join(aside, "raft"), { isDurable: true });
  // Without this file, the next start would find that the server has lost its directory.
  await disk.makeDirectory(raft);
  await disk.link(join(aside, "raft", "node-id"), join(raft, "node-id"));
  // An operator can start a server on the directory to read it.
  await writeClusterFile(platform, aside, { ...cluster, rejoin: undefined });
  return aside;
}

export function toStoredMember({ status: _status, ...member }: SerfMember): StoredMember {
  return { ...member, addr: [...member.addr] };
}
