/** Collects the report of each server of this datacenter, for `rollcall status`. It needs no leader. */
import { messageOf } from "../errors/index.ts";
import { ServerReport, zeroValue, type ReportsRequest } from "../model/index.ts";
import { waitAtMost } from "../platform/index.ts";
import type { RpcPool } from "../rpc/index.ts";
import type { Consensus } from "./consensus.ts";
import { runsConsul } from "./feature-gates.ts";
import { meshExpiries } from "./gauges.ts";
import type { ServerSetup } from "./start/server-setup.ts";
import type { Store } from "./state/index.ts";

/** A server whose disk hangs must still report its condition, so it waits less long for its disk than the others wait for it. */
const DISK_TIMEOUT_MS = 1000;
const SERVER_TIMEOUT_MS = 2000;

type ReportOptions = ServerSetup &
  Readonly<{ rpc: RpcPool; store: Store; consensus: Pick<Consensus, "condition"> }>;

/** Returns the reports, sorted by name; for a forwarded request only that of this server. */
export async function reportServers(
  options: ReportOptions,
  request: ReportsRequest,
): Promise<readonly ServerReport[]> {
  const { config, lookup, rpc } = options;
  const others = request.Forwarded ? [] : lookup.all.filter(({ name }) => name !== config.nodeName);
  const args = { ...request, Forwarded: true };
  const replies = others.map(async (server) => {
    try {
      if (runsConsul(server)) throw new Error("it runs Consul");
      const limits = { timeoutMs: SERVER_TIMEOUT_MS };
      return (await rpc.call(server, "Operator.Reports", args, limits)).Servers ?? [];
    } catch (error) {
      return { ...zeroValue(ServerReport), Name: server.name, Error: messageOf(error) };
    }
  });
  const reports = (await Promise.all([reportSelf(options), ...replies])).flat();
  return reports.toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
}

async function reportSelf(options: ReportOptions): Promise<ServerReport> {
  const { platform, config, store, consensus } = options;
  const DataDir = config.devMode ? "" : config.dataDir;
  let DiskFreeBytes = -1;
  if (DataDir !== "") {
    const measuring = platform.disk.freeBytes(DataDir).then(
      (bytes) => void (DiskFreeBytes = Math.min(bytes, Number.MAX_SAFE_INTEGER)),
      // The report says that the free space is unknown.
      () => {},
    );
    await waitAtMost(platform.clock, DISK_TIMEOUT_MS, measuring);
  }
  const wallMs = platform.clock.wallMs();
  const { hasCertificate, certificates } = options.tlsFiles();
  const mesh = meshExpiries(store, config, wallMs);
  return {
    Name: config.nodeName,
    Error: "",
    Condition: consensus.condition.kind,
    Reason: consensus.condition.reason,
    StateSizeBytes: store.sizeBytes,
    DiskFreeBytes,
    DataDir,
    Expiries: [
      ...certificates.map(({ subject, expiresAtWallMs }, at) => ({
        Kind: hasCertificate && at === 0 ? ("agent" as const) : ("agent-ca" as const),
        Subject: subject,
        SecondsLeft: Math.floor((expiresAtWallMs - wallMs) / 1000),
      })),
      ...(mesh === undefined
        ? []
        : ([
            { Kind: "mesh-root", Subject: "", SecondsLeft: mesh.rootS },
            { Kind: "mesh-signing", Subject: "", SecondsLeft: mesh.signingS },
          ] as const)),
    ],
  };
}
