/**
 * `serf/restored-cluster`: the last restored cluster of a client agent. After a power cut, an old
 * server can start before that cluster does, and contact its former members.
 */
import { join } from "node:path";
import type { RuntimeConfig } from "../../config/index.ts";
import {
  readReplaceable,
  verifiedText,
  withChecksum,
  type Platform,
} from "../../platform/index.ts";

interface RestoredCluster {
  readonly id: string;
  readonly epoch: string;
}

const pathOf = ({ server, devMode, dataDir }: RuntimeConfig): string | undefined =>
  server || devMode || dataDir === "" ? undefined : join(dataDir, "serf", "restored-cluster");

const joinsOf = ({ gossip: { lan } }: RuntimeConfig): string =>
  [...lan.startJoin, ...lan.retryJoin].toSorted().join(" ");

/**
 * Returns undefined if the file is missing or damaged, or if the join addresses have changed. So an
 * operator can point the agent at an older cluster.
 */
export async function readRestoredCluster(
  { disk }: Platform,
  config: RuntimeConfig,
): Promise<RestoredCluster | undefined> {
  const path = pathOf(config);
  try {
    const bytes = path === undefined ? undefined : await readReplaceable(disk, path);
    if (bytes === undefined) return undefined;
    const { joins, ...cluster } = JSON.parse(verifiedText(bytes)) as RestoredCluster & {
      joins: string;
    };
    return joins === joinsOf(config) ? cluster : undefined;
  } catch {
    return undefined;
  }
}

/** @throws {RollcallError} `disk/failed` */
export async function writeRestoredCluster(
  { disk }: Platform,
  config: RuntimeConfig,
  cluster: RestoredCluster,
): Promise<void> {
  const path = pathOf(config);
  if (path === undefined) return;
  await disk.replace(path, withChecksum(JSON.stringify({ ...cluster, joins: joinsOf(config) })));
}
