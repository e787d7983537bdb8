/**
 * The gossip tags with which an agent reports faults that the catalog cannot show. Consul ignores
 * them.
 */

/**
 * The tag that an agent has while it cannot update the catalog, so that its checks there may be
 * outdated. The value is a `SyncError`. If only the tokens of some services are denied, their
 * names follow, as in `token-denied:orders,web`, and the other services are up to date.
 */
export const SYNC_ERROR_TAG = "sync_error";
export const SYNC_ERRORS = [
  "certificate-expired",
  "tls-failed",
  "no-server",
  "no-leader",
  "token-denied",
  "storage-full",
  "rate-limited",
  "other",
] as const;
export type SyncError = (typeof SYNC_ERRORS)[number];

/** Splits a value of `SYNC_ERROR_TAG`. `services` is undefined if the whole node is affected. */
export function parseSyncErrorTag(value: string): {
  reason: string;
  services: string[] | undefined;
} {
  const [reason = "", names] = value.split(":");
  return { reason, services: names?.split(",").filter((name) => name !== "") };
}

/** Returns why the catalog may be outdated for one of these services on a member, or "". */
export function syncErrorFor(value: string | undefined, names: readonly string[]): string {
  const { reason, services } = parseSyncErrorTag(value ?? "");
  const folded = new Set(names.map((name) => name.toLowerCase()));
  return services?.some((name) => folded.has(name.toLowerCase())) === false ? "" : reason;
}

/** Returns a value of `SYNC_ERROR_TAG` without the names of hidden services. */
export function filterSyncErrorTag(value: string, isVisible: (name: string) => boolean): string {
  const { reason, services } = parseSyncErrorTag(value);
  return services === undefined ? value : `${reason}:${services.filter(isVisible).join()}`;
}

/**
 * The tag that an agent has while another running agent has its name. The value is the gossip
 * address of that other agent.
 */
export const CONFLICT_TAG = "conflict";

/**
 * The tag that a server has while its clock differs from those of most servers by more than a
 * minute: `+1h` is ahead, and `-5m` behind.
 */
export const CLOCK_TAG = "clock";

/** Returns the value of `CLOCK_TAG`, in whole minutes, hours or days; "" for 0. */
export function formatClockTag(offsetMs: number): string {
  if (offsetMs === 0) return "";
  const minutes = Math.round(Math.abs(offsetMs) / 60_000);
  const [unit, size] = minutes >= 2880 ? ["d", 1440] : minutes >= 60 ? ["h", 60] : ["m", 1];
  return `${offsetMs > 0 ? "+" : "-"}${Math.round(minutes / size)}${unit}`;
}

/** Returns the problem that a value of `CLOCK_TAG` stands for. */
export const describeClockTag = (value: string): string =>
  `clock is about ${value.slice(1)} ${value.startsWith("-") ? "behind" : "ahead of"} the other servers`;

/**
 * The tag that an agent has while the token of DNS may read no service or no node. The value is
 * `lost` if the token could earlier since the agent's start. Otherwise it is `none`, but only after
 * a query for a service, because many clusters do not use DNS.
 */
export const DNS_TAG = "dns";

/**
 * Lists the live members that do not answer the agent's pings: `app-1,app-2`. A last item such as
 * `+3` counts further ones.
 */
export const INDIRECT_TAG = "indirect";
/**
 * The length limit of the tag that lists indirect members, because all tags of a member share 512
 * bytes.
 */
const INDIRECT_TAG_MAX_CHARS = 70;

/**
 * Returns the value of `INDIRECT_TAG`. Names that do not fit, or that have unusual characters, are
 * only counted.
 */
export function formatIndirectTag(names: readonly string[], unnamedCount = 0): string {
  const listed: string[] = [];
  for (const name of names.toSorted()) {
    const fits = [...listed, name].join().length <= INDIRECT_TAG_MAX_CHARS;
    if (fits && /^[\w.-]+$/.test(name)) listed.push(name);
  }
  const restCount = names.length - listed.length + unnamedCount;
  return [...listed, ...(restCount > 0 ? [`+${restCount}`] : [])].join();
}

export function parseIndirectTag(value: string): { names: string[]; unnamedCount: number } {
  const [, list = "", rest = 0] = /^(.*?)(?:,?\+(\d{1,9}))?$/s.exec(value) ?? [];
  return { names: list.split(",").filter((name) => name !== ""), unnamedCount: Number(rest) };
}

/** Returns a value of `INDIRECT_TAG` in which the hidden members are only counted. */
export function filterIndirectTag(value: string, isVisible: (name: string) => boolean): string {
  const { names, unnamedCount } = parseIndirectTag(value);
  const visible = names.filter(isVisible);
  return formatIndirectTag(visible, unnamedCount + names.length - visible.length);
}
