/**
 * Keeps a server that was stopped for long from rejoining (`server_rejoin_age_max`): its cluster
 * may have been replaced in the meantime. The file has the name and format of Consul's.
 *
 * The only server of a cluster starts after any time if it joins no other agent, because it is the
 * cluster.
 */
import { join } from "node:path";
import { isAnyAddress, isLoopbackIp, type RuntimeConfig } from "../../config/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { formatDuration, MILLISECOND } from "../../encoding/go/index.ts";
import { parseJoinAddress } from "../../gossip/index.ts";
import {
  every,
  SerialQueue,
  verifiedText,
  withChecksum,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import { loadServer } from "../role/role.ts";

const INTERVAL_MS = 3_600_000;
const FILE_MODE = 0o600;

type Machine = Pick<Platform, "clock" | "disk">;

const pathOf = ({ dataDir }: RuntimeConfig): string => join(dataDir, "server_metadata.json");

/**
 * Refuses the start of a server that was last running longer ago than `server_rejoin_age_max`.
 *
 * @throws {RollcallError} `config/invalid` if the server was stopped for too long; `disk/failed`
 */
export async function requireRecentlySeen(
  platform: Platform,
  logger: Logger,
  config: RuntimeConfig,
): Promise<void> {
  const path = pathOf(config);
  const bytes = await platform.disk.read(path);
  if (bytes === undefined) return;
  const seconds = parseSeconds(bytes);
  if (seconds === undefined) {
    logger.warn("A file is damaged; server_rejoin_age_max does not apply to this start", { path });
    return;
  }
  if (platform.clock.wallMs() - seconds * 1000 <= config.serverRejoinAgeMaxMs) return;

  const isAlone = await isOnlyServer(platform, config.dataDir);
  if (isAlone && (await joinsOnlyItself(platform, config))) return;

  const advice = isAlone
    ? `It was the only server, so it has the only copy of its data. If its join addresses do not point to a new cluster, delete ${path}`
    : `If its data still belongs to the cluster, delete ${path}. Only if other servers have newer data, start it with an empty data directory`;
  const age = formatDuration(config.serverRejoinAgeMaxMs * MILLISECOND);
  throw new RollcallError(
    "config/invalid",
    `refusing to rejoin cluster because server has been offline for more than the configured server_rejoin_age_max (${age}). ${advice}`,
  );
}

/** Returns whether the stored Raft configuration has no other server. Changes no file. */
async function isOnlyServer(platform: Platform, dataDir: string): Promise<boolean> {
  const { inspectDataDir } = await loadServer();
  await using inspection = await inspectDataDir(platform, dataDir);
  const servers = inspection.content?.configuration.servers ?? [];
  return servers.length === 1 && servers[0]?.id === inspection.nodeId;
}

/** Returns whether each address to join leads only to this agent, as with `secure init`. */
async function joinsOnlyItself({ network }: Platform, config: RuntimeConfig): Promise<boolean> {
  const { gossip, ports } = config;
  const pools = [
    { ...gossip.lan, advertised: config.advertiseAddr, ownPort: ports.serfLan },
    { ...gossip.wan, advertised: config.advertiseAddrWan, ownPort: ports.serfWan },
  ];
  const isLocal = (ip: string): boolean =>
    isLoopbackIp(ip) || network.interfaces().some(({ address }) => address === ip);

  for (const { startJoin, retryJoin, bindAddr, advertised, ownPort } of pools) {
    const isOwn = (ip: string): boolean =>
      ip === advertised || ip === bindAddr || (isAnyAddress(bindAddr) && isLocal(ip));
    for (const address of [...startJoin, ...retryJoin]) {
      try {
        const { host, port } = parseJoinAddress(address, ownPort);
        if (port !== ownPort || !(await network.resolve(host)).every(isOwn)) return false;
      } catch {
        // A name that is unknown now, or the query of a cloud provider, can later lead anywhere.
        return false;
      }
    }
  }
  return true;
}

function parseSeconds(bytes: Uint8Array): number | undefined {
  try {
    const { last_seen_unix: seconds } = JSON.parse(verifiedText(bytes)) as Record<string, unknown>;
    return typeof seconds === "number" ? seconds : undefined;
  } catch {
    return undefined;
  }
}

/** Writes the time now and each hour, until the result is disposed. */
export function recordLastSeen(
  { clock, disk }: Machine,
  logger: Logger,
  config: RuntimeConfig,
): AsyncDisposable {
  const write = (): Promise<void> => {
    const json = JSON.stringify({ last_seen_unix: Math.floor(clock.wallMs() / 1000) });
    return disk
      .replace(pathOf(config), withChecksum(json), { mode: FILE_MODE })
      .catch((error: unknown) => {
        logger.error("failed to write server metadata", { error: messageOf(error) });
      });
  };
  const writes = new SerialQueue();
  void writes.run(write);
  const timer = every(clock, INTERVAL_MS, () => void writes.run(write));
  return {
    [Symbol.asyncDispose]: () => {
      timer[Symbol.dispose]();
      return writes.idle;
    },
  };
}
