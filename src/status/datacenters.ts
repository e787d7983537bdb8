/** The verdicts on other datacenters, on peers, and on the replication between datacenters. */
import { classifyError } from "../errors/index.ts";
import type {
  ACLReplicationStatus,
  KvReplicationState,
  Peering,
  ServiceNode,
} from "@rollcall/client";

/** A verdict on a connection or a replication, with the text that explains it. */
export interface LinkVerdict {
  readonly level: "ok" | "warning" | "critical" | "unknown";
  readonly text: string;
}

/**
 * Returns the verdict on a datacenter, from the result of `/v1/status/leader?dc=`. That request
 * takes the path of all other requests, so it also fails if only gossip reaches the datacenter.
 */
export function datacenterVerdict(
  name: string,
  leader: Readonly<{ value?: string | undefined; error?: string | undefined }>,
): LinkVerdict {
  if (leader.error !== undefined) {
    return { level: "warning", text: `${name} is unreachable: ${leader.error}` };
  }
  return leader.value
    ? { level: "ok", text: `${name} is reachable` }
    : { level: "warning", text: `${name} has no leader` };
}

/**
 * Returns the verdict on a peer, or undefined if no connection is expected, because one side has
 * deleted the peering, or the peer has not used its token yet.
 */
export function peerVerdict(peering: Peering): LinkVerdict | undefined {
  const { Name, State, StreamStatus, Remote } = peering;
  if (State === "ACTIVE") return { level: "ok", text: `${Name} is connected` };
  // After an election, a peer that was connected before is `PENDING` too. Such a peer has already
  // reported its datacenter.
  const isUnused = State === "PENDING" && !Remote.Datacenter;
  if (isUnused || State === "DELETING" || State === "TERMINATED") return undefined;

  const lastMs = Math.max(wallMsOf(StreamStatus.LastHeartbeat), wallMsOf(StreamStatus.LastReceive));
  const last = lastMs > 0 ? `. Last message: ${timeText(lastMs)}` : "";
  return { level: "warning", text: `${Name} is not connected (${State})${last}` };
}

/**
 * Returns the verdict on the ACL replication of a datacenter, or undefined if it copies no ACLs. A
 * failure is critical, because the datacenter can still accept tokens that were deleted.
 */
export function aclReplicationVerdict(
  datacenter: string,
  status: ACLReplicationStatus,
): LinkVerdict | undefined {
  if (!status.Enabled) return undefined;
  const subject = `ACLs from ${status.SourceDatacenter}`;
  const [successMs, errorMs] = [wallMsOf(status.LastSuccess), wallMsOf(status.LastError)];

  // Consul also reports a success if it has copied only the policies, and never a token.
  const lacksTokens = status.ReplicationType === "tokens" && status.ReplicatedTokenIndex === 0;
  // Consul rounds both times to seconds, and waits longer than a second after an error. So equal
  // times do not show a recovery.
  if (errorMs > 0 && (errorMs >= successMs || lacksTokens)) {
    // A datacenter with older servers reports no message.
    const reason = status.LastErrorMessage || "see its leader's log";
    const last =
      successMs > 0 && !lacksTokens
        ? `Last success: ${timeText(successMs)}`
        : "No success since its leader was elected";
    return {
      level: "critical",
      text: `${datacenter} cannot replicate ${subject}: ${reason}. ${last}`,
    };
  }
  return status.Running && successMs > 0
    ? { level: "ok", text: `${datacenter} replicates ${subject}` }
    : { level: "unknown", text: `${datacenter} has not replicated ${subject} yet` };
}

/**
 * Returns the verdict on a datacenter whose servers cannot copy intentions, or undefined if they
 * can. Servers before Consul 1.9 fail at the first intention that has no ID.
 */
export function oldServersVerdict(
  datacenter: string,
  servers: readonly ServiceNode[],
): LinkVerdict | undefined {
  const old = servers.filter(({ ServiceMeta }) =>
    /^1\.[0-8]\./.test(ServiceMeta?.["version"] ?? ""),
  );
  if (old.length === 0) return undefined;
  const names = old.map(({ Node }) => Node).join(", ");
  return {
    level: "warning",
    text: `${datacenter} has servers that cannot replicate intentions, so a new deny from another datacenter may have no effect there. Upgrade them to Consul 1.16: ${names}`,
  };
}

/** The lag from which a replication counts as behind. */
const LAG_MAX_MS = 30_000;

/**
 * Returns the verdict on the replication of keys, config entries or intentions into a datacenter,
 * or undefined if the source has nothing to copy because its service mesh is disabled.
 */
export function replicationVerdict(
  datacenter: string,
  { Type, Prefix, From, Index, Lag, LastError }: KvReplicationState,
  nowWallMs: number,
): LinkVerdict | undefined {
  if (isMeshDisabledAtSource({ LastError })) return undefined;
  const subject = `${Type === "keys" ? `keys under "${Prefix}"` : Type} from ${From}`;
  const lagMs = durationMsOf(Lag);
  // An election in the source datacenter interrupts a working replication for a few seconds.
  if (lagMs < LAG_MAX_MS && (LastError === "" || Index > 0)) {
    return { level: "ok", text: `${datacenter} replicates ${subject}` };
  }

  // Without an index, the lag can count from the election of the leader instead of a success.
  const last = `${Index > 0 ? "Last success:" : "No success since"} ${timeText(nowWallMs - lagMs)}`;
  const failure =
    LastError === ""
      ? `is behind on replicating ${subject}`
      : `cannot replicate ${subject}: ${LastError}`;
  return { level: "warning", text: `${datacenter} ${failure}. ${last}` };
}

/** Returns 0 for a missing time, and for the year 1, with which the API says "never". */
const wallMsOf = (time: string | null | undefined): number =>
  // oxlint-disable-next-line no-restricted-globals -- Parsing reads no clock.
  time ? Math.max(0, Date.parse(time)) : 0;

const timeText = (wallMs: number): string =>
  // oxlint-disable-next-line no-restricted-globals -- This converts a time, and reads no clock.
  new Date(wallMs).toISOString().replace(/\.\d+/, "");

const UNIT_MS: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1000, ms: 1 };

/**
 * Parses a Go duration such as `1h2m3.4s`. Units below a millisecond count as 0, and so does the
 * lag of a few negative nanoseconds that Rollcall 3.0 reports for a complete copy.
 */
export const durationMsOf = (duration: string): number =>
  [...duration.matchAll(/([\d.]+)([^\d.]+)/g)].reduce(
    (sum, [, count, unit = ""]) => sum + Number(count) * (UNIT_MS[unit] ?? 0),
    0,
  );

/** Whether a replication has nothing to copy, because its source datacenter has no service mesh. */
export const isMeshDisabledAtSource = ({
  LastError,
}: Pick<KvReplicationState, "LastError">): boolean =>
  classifyError(LastError).reason === "mesh-disabled";
