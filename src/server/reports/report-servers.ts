/**
 * Collects the report of each server of this datacenter, for `rollcall status`. It needs no leader.
 */
import { join } from "node:path";
import { messageOf } from "../../errors/index.ts";
import {
  NO_BACKUPS,
  ServerReport,
  SET_ASIDE_PREFIX,
  zeroValue,
  type ReportsRequest,
} from "../../model/index.ts";
import { waitAtMost } from "../../platform/index.ts";
import { knownServer, type KnownServer, type RpcPool } from "../../rpc/index.ts";
import type { ServerBackups } from "../backup/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { runsConsul } from "../gates/feature-gates.ts";
import { meshExpiries } from "../monitoring/gauges.ts";
import { listCutPolicies } from "./cut-policies.ts";
import type { ServerNotifications } from "./notifications.ts";
import type { ServerSetup } from "../server-setup.ts";
import type { Store } from "../state/index.ts";
import type { ServerUsage } from "../usage/index.ts";

/**
 * The time for which a server waits for its disk while it prepares its report. It is shorter than
 * the others wait for that report, because a server whose disk hangs must still report its
 * condition.
 */
const PREPARE_TIMEOUT_MS = 1000;
const LIMITS = { timeoutMs: 2000 };
const OTHER_CLUSTER = "it belongs to another cluster";
const NO_ROLE = { IsSender: false, BlindReason: "", IsNotifierStarting: false };

type ReportOptions = ServerSetup &
  Readonly<{
    rpc: RpcPool;
    store: Store;
    consensus: Pick<Consensus, "condition" | "leader">;
    usage: Pick<ServerUsage, "findRisks">;
    notifications: ServerNotifications;
    backups: ServerBackups | undefined;
  }>;

/** Returns the reports, sorted by name; for a forwarded request only that of this server. */
export async function reportServers(
  options: ReportOptions,
  request: ReportsRequest,
): Promise<readonly ServerReport[]> {
  const { config, lookup, pool } = options;
  if (request.Forwarded) return [await reportSelf(options)];

  const foreign = pool
    .members()
    .flatMap((member) => (member.status === "foreign" ? (knownServer(member) ?? []) : []));
  const replies = [...lookup.all, ...foreign]
    .filter(({ name }) => name !== config.nodeName)
    .map((server) => reportOther(options, request, server));
  const outside = pool.otherClusters().map((server) => reportOutside(options, server));
  const reports = (await Promise.all([reportSelf(options), ...replies, ...outside])).flat();
  return reports.toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
}

async function reportOther(
  options: ReportOptions,
  request: ReportsRequest,
  server: KnownServer,
): Promise<readonly ServerReport[]> {
  const empty = { ...zeroValue(ServerReport), Name: server.name, Address: server.address };
  try {
    const OtherLeader = await findOtherLeader(options, server);
    if (OtherLeader !== "" || server.status === "foreign") {
      return [{ ...empty, OtherLeader, Error: OTHER_CLUSTER }];
    }
    if (runsConsul(server)) return [{ ...empty, Error: "it runs Consul" }];

    const args = { ...request, Forwarded: true };
    return (await options.rpc.call(server, "Operator.Reports", args, LIMITS)).Servers ?? [];
  } catch (error) {
    return [{ ...empty, Error: messageOf(error) }];
  }
}

/** Reports a server outside the gossip pool, but only while it follows another leader. */
async function reportOutside(
  options: ReportOptions,
  server: KnownServer,
): Promise<readonly ServerReport[]> {
  const { leader } = options.consensus;
  const foreign = { ...server, status: "foreign" } as const;
  const OtherLeader = await findOtherLeader(options, foreign).catch(() => "");
  if (OtherLeader === "" || OtherLeader === leader?.address) return [];
  // A server of this cluster can have the same name.
  const Name = `${server.name} at ${server.address}`;
  return [
    {
      ...zeroValue(ServerReport),
      Name,
      Address: server.address,
      OtherLeader,
      Error: OTHER_CLUSTER,
    },
  ];
}

/**
 * Returns the address of a server's leader, if that is the leader of another cluster; otherwise "".
 * These calls need no token, which another cluster would not know, and Consul answers them too.
 */
async function findOtherLeader(
  { rpc, consensus, config, self }: ReportOptions,
  server: KnownServer,
): Promise<string> {
  const args = { Datacenter: config.datacenter };
  const leader = await rpc.call(server, "Status.Leader", args, LIMITS);
  if (leader === "" || server.status === "foreign") return leader;

  // A server without a leader may only be waiting to be added.
  const ownLeader = consensus.leader?.address;
  if (ownLeader === undefined || ownLeader === leader) return "";

  // During an election, the servers of one cluster name different leaders too, but are peers.
  const peers = await rpc.call(server, "Status.Peers", args, LIMITS);
  return peers.includes(ownLeader) || peers.includes(self.address) ? "" : leader;
}

async function reportSelf(options: ReportOptions): Promise<ServerReport> {
  const { platform, config, store, consensus, notifications } = options;
  const DataDir = config.devMode ? "" : config.dataDir;

  const backup = options.backups?.readStatus(PREPARE_TIMEOUT_MS);
  let DiskFreeBytes = -1;
  let SetAside: readonly string[] = [];
  if (DataDir !== "") {
    const listing = platform.disk.list(DataDir).then(
      (entries = []) => {
        const names = entries.map(({ name }) => name);
        SetAside = names
          .filter((name) => name.startsWith(SET_ASIDE_PREFIX))
          .map((name) => join(DataDir, name));
      },
      () => {},
    );
    const measuring = platform.disk.freeBytes(DataDir).then(
      (bytes) => void (DiskFreeBytes = Math.min(bytes, Number.MAX_SAFE_INTEGER)),
      // After an error, the report says that the free space is unknown.
      () => {},
    );
    await waitAtMost(platform.clock, PREPARE_TIMEOUT_MS, Promise.all([measuring, listing]));
  }

  const Backup = (await backup) ?? NO_BACKUPS;

  const wallMs = platform.clock.wallMs();
  const { hasCertificate, certificates } = options.tlsFiles();
  const mesh = meshExpiries(store, config, wallMs);
  return {
    Name: config.nodeName,
    Address: options.self.address,
    Error: "",
    OtherLeader: "",
    Condition: consensus.condition.kind,
    Reason: consensus.condition.reason,
    StateSizeBytes: store.sizeBytes,
    DiskFreeBytes,
    DataDir,
    SetAside,
    Backup,
    ...options.usage.findRisks(),
    CutPolicies: listCutPolicies(store),
    Receivers: notifications.receivers?.states() ?? [],
    ...(notifications.receivers?.role ?? NO_ROLE),
    Expiries: [
      ...certificates.map(({ subject, expiresAtWallMs, lifetimeMs }, at) => ({
        Kind: hasCertificate && at === 0 ? ("agent" as const) : ("agent-ca" as const),
        Subject: subject,
        SecondsLeft: Math.floor((expiresAtWallMs - wallMs) / 1000),
        LifetimeSeconds: Math.floor(lifetimeMs / 1000),
      })),
      ...(mesh === undefined
        ? []
        : ([
            { Kind: "mesh-root", Subject: "", SecondsLeft: mesh.rootS, LifetimeSeconds: 0 },
            { Kind: "mesh-signing", Subject: "", SecondsLeft: mesh.signingS, LifetimeSeconds: 0 },
          ] as const)),
    ],
  };
}
