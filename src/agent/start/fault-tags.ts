/**
 * Announces the faults of this agent in its gossip tags (model/reports/member-faults.ts). Gossip
 * needs neither a server, nor a certificate, nor a token, so it works when the updates of the
 * catalog do not.
 *
 * Each change of a tag reaches every member. So a change must last before it is announced, and its
 * time is random.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { Serf } from "../../gossip/serf/index.ts";
import {
  CLOCK_TAG,
  CONFLICT_TAG,
  DNS_TAG,
  formatClockTag,
  formatIndirectTag,
  INDIRECT_TAG,
  SYNC_ERROR_TAG,
  type SyncError,
} from "../../model/index.ts";
import { everyAligned } from "../../platform/index.ts";
import { isNoLeader, isOutage, isTlsFailure, outcomeOf, serverFaultOf } from "../../rpc/index.ts";
import { serverOf } from "../../rpc/wire/index.ts";
import type { Base } from "./base.ts";
import type { Cluster } from "./cluster.ts";
import type { DnsAccess } from "../identity/dns-access.ts";
import type { AntiEntropy } from "../local/anti-entropy.ts";

const POLL_MS = 5000;
/**
 * The time over which announcements are spread, for each member of the pool. If all agents have a
 * fault at once, the pool gets five announcements a second, which gossip carries even with
 * thousands of members.
 */
const SPREAD_MS_PER_MEMBER = 200;
/**
 * The time after a connection was refused by TLS during which that explains the failures of calls.
 */
const TLS_REFUSAL_MS = 120_000;
/** The length limit of the denied names. A server's other tags take most of the 512 bytes. */
const DENIED_NAMES_MAX_CHARS = { server: 50, client: 150 };

interface FaultTag {
  readonly name: string;
  /** Returns the current value: "" without a fault; undefined to keep the announced one. */
  readonly read: () => string | undefined;
  /**
   * Time for which a fault must last before it is announced, and be over before it is withdrawn.
   */
  readonly delayMs: Readonly<Record<"announce" | "withdraw", number>>;
  /** Whether a value can't be a passing fault, and so is announced without that delay. */
  readonly isCertain?: (value: string) => boolean;
}

export function announceFaults(
  base: Base,
  { pools, role }: Cluster,
  antiEntropy: Pick<AntiEntropy, "failure" | "deniedServices">,
  dnsAccess: Readonly<DnsAccess>,
): void {
  const { lan, wan } = pools;
  const { nameConflict } = pools.identity;
  // An incomplete list would show a denied service as healthy. So unless all names fit, the tag
  // has none, and stands for the whole node.
  const readDenied = (): string => {
    const names = antiEntropy.deniedServices;
    const maxChars = nameConflict.liveAddress === "" ? DENIED_NAMES_MAX_CHARS[role.kind] : 0;
    const fits = names.join().length <= maxChars && names.every((name) => /^[\w.-]+$/.test(name));
    return fits ? names.join() : "";
  };

  announceTag(base, lan, {
    name: SYNC_ERROR_TAG,
    read: () => {
      if (antiEntropy.failure === undefined) return "";
      const reason = syncErrorOf(base, antiEntropy.failure);
      if (isOutageOfAll(lan, reason)) return undefined;
      return readDenied() === "" ? reason : `${reason}:${readDenied()}`;
    },
    // The delay is longer than an election and the retry after it, which are no faults of this
    // agent.
    delayMs: { announce: 30_000, withdraw: 0 },
    isCertain: (value) => value.startsWith("token-denied:"),
  });

  announceTag(base, lan, {
    name: CONFLICT_TAG,
    read: () => nameConflict.liveAddress,
    delayMs: { announce: 0, withdraw: 0 },
  });
  announceTag(base, lan, {
    name: DNS_TAG,
    // The size of a server's tags is limited, and the DNS tag does not always fit beside the tag of
    // a name conflict. The conflict is more urgent, so it suppresses the DNS tag.
    read: () => (nameConflict.liveAddress === "" ? dnsAccess.fault : ""),
    delayMs: { announce: 0, withdraw: 0 },
  });

  const readClock = (): string =>
    role.kind === "server" ? formatClockTag(role.clockComparison.offsetMs) : "";
  if (role.kind === "server") {
    announceTag(base, lan, {
      name: CLOCK_TAG,
      read: readClock,
      // The delay is longer than one comparison of the clocks, because a server with the right time
      // may not have responded in a single comparison.
      delayMs: { announce: 35_000, withdraw: 0 },
    });
  }

  for (const pool of wan === undefined ? [lan] : [lan, wan]) {
    announceTag(base, pool, {
      name: INDIRECT_TAG,
      // All tags of a server share 512 bytes. The names of the members do not always fit beside the
      // tags for a name conflict, the clock, DNS and denied services, so only their number is
      // announced then.
      read: () =>
        pool === lan &&
        [nameConflict.liveAddress, readClock(), dnsAccess.fault, readDenied()].some(Boolean)
          ? formatIndirectTag([], pool.indirectMembers.length)
          : formatIndirectTag(pool.indirectMembers),
      // A single ack ends the fault, even on a link that loses most packets. So the tag is only
      // withdrawn after a delay.
      delayMs: { announce: 0, withdraw: 30_000 },
    });
  }
}

function announceTag({ scope, platform, logger }: Base, pool: Serf, tag: FaultTag): void {
  const { clock } = platform;
  const random = platform.random.fork(tag.name);
  let waiting: { readonly sinceMs: number; readonly spreadMs: number } | undefined;
  /** Makes an announcement that is due before the next poll. */
  let timer: Disposable | undefined;
  const update = (): void => {
    timer?.[Symbol.dispose]();
    if (pool.state !== "alive") return;
    const { [tag.name]: announced = "", ...others } = pool.local.tags;
    const value = tag.read() ?? announced;
    if (value === announced) return void (waiting = undefined);
    waiting ??= {
      sinceMs: clock.now(),
      spreadMs: random.float() * pool.stats().members * SPREAD_MS_PER_MEMBER,
    };
    const kind = value === "" ? "withdraw" : "announce";
    const delayMs = tag.isCertain?.(value) === true ? 0 : tag.delayMs[kind];
    const remainingMs = waiting.sinceMs + delayMs + waiting.spreadMs - clock.now();
    if (remainingMs > 0) {
      if (remainingMs < POLL_MS) timer = clock.after(Math.ceil(remainingMs), update);
      return;
    }
    waiting = undefined;
    // The local tags have changed even if the broadcast times out, so a failure is only logged.
    pool.setTags(value === "" ? others : { ...others, [tag.name]: value }).catch((error) => {
      logger.warn("Failed to announce a gossip tag", { tag: tag.name, error: messageOf(error) });
    });
  };
  scope.use(everyAligned(clock, POLL_MS, update));
  scope.defer(() => timer?.[Symbol.dispose]());
}

/**
 * Whether gossip already shows every member that no agent can write: all servers have failed, or
 * their majority.
 */
function isOutageOfAll(lan: Serf, reason: SyncError): boolean {
  const servers = lan.members().filter(({ tags }) => serverOf(tags) !== undefined);
  const count = (status: string): number => servers.filter((one) => one.status === status).length;
  return count("alive") <= (reason === "no-leader" ? count("failed") : 0);
}

const REASONS: Partial<Record<RollcallError["code"], SyncError>> = {
  "request/forbidden": "token-denied",
  "storage/full": "storage-full",
  "request/rate-limited": "rate-limited",
  "request/overloaded": "rate-limited",
};

/**
 * Returns the category of a failed sync for the gossip tag. It never contains a part of the error's
 * text, which can name tokens and records.
 */
function syncErrorOf({ tls, platform: { clock } }: Base, error: unknown): SyncError {
  const reason = error instanceof RollcallError ? REASONS[error.code] : undefined;
  if (reason !== undefined) return reason;
  if (!isOutage(error) && serverFaultOf(error, "own") === undefined) return "other";
  const { hasCertificate, certificates } = tls.current.rpc;
  const expiresAtWallMs = (hasCertificate && certificates[0]?.expiresAtWallMs) || Infinity;
  if (expiresAtWallMs <= clock.wallMs()) return "certificate-expired";
  // A server has replied, so the connection works, and the cluster lacks a leader.
  if (isNoLeader(error) || (!isOutage(error) && outcomeOf(error) === undefined)) return "no-leader";
  // With TLS 1.3, a server refuses a certificate after the handshake, by closing the connection.
  const isRefused = clock.now() - (tls.lastRefusal?.atMs ?? -Infinity) < TLS_REFUSAL_MS;
  return isRefused || isTlsFailure(error) ? "tls-failed" : "no-server";
}
