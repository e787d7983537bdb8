/** The fields of a prepared query that the forms edit. Saving keeps all other fields. */
import type { PreparedQuery, PreparedQueryInput } from "@rollcall/client";
import type { Instance } from "../../../src/status/index.ts";

export const PEER_PREFIX = "peer:";

export interface QueryDraft {
  readonly name: string;
  readonly service: string;
  /** The required tags, separated by commas. */
  readonly tags: string;
  readonly isOnlyPassing: boolean;
  readonly near: string;
  readonly ttl: string;
  /** The failover targets in order: datacenters, and peers as `peer:NAME`. */
  readonly targets: readonly string[];
  readonly nearestCount: number;
}

export const isTemplate = ({ Template }: PreparedQuery): boolean => Template.Type !== "";

/** Returns the name to show. A template matches all names that start with its own. */
export const labelOf = (query: PreparedQuery): string =>
  isTemplate(query) ? `${query.Name}*` : query.Name || query.ID;

/** Returns the fields of a stored query, or of a new one for a service. */
export function draftOf(stored: PreparedQuery | undefined, service = ""): QueryDraft {
  const failover = stored?.Service.Failover;
  const targets = (failover?.Targets ?? []).map(({ Peer, Datacenter }) =>
    Peer ? PEER_PREFIX + Peer : Datacenter,
  );
  return {
    name: stored?.Name ?? service,
    service: stored?.Service.Service ?? service,
    tags: stored?.Service.Tags?.join(", ") ?? "",
    isOnlyPassing: stored?.Service.OnlyPassing ?? false,
    near: stored?.Service.Near ?? "",
    ttl: stored?.DNS.TTL ?? "",
    targets: [...(failover?.Datacenters ?? []), ...targets],
    nearestCount: failover?.NearestN ?? 0,
  };
}

const isPeer = (target: string): boolean => target.startsWith(PEER_PREFIX);

const DNS_NAME = /^[\w.-]*$/;
const DURATION = /^(0|((\d+\.?\d*|\.\d+)(ns|us|µs|ms|s|m|h))*)$/;

/** Returns why a query cannot work, or undefined. A name or a TTL that is stored already passes. */
export function validateDraft(
  stored: PreparedQuery | undefined,
  { name, service, ttl, targets, nearestCount }: QueryDraft,
): string | undefined {
  if (name.trim() === "" && stored?.Name !== "") return "enter a name";
  if (name !== stored?.Name && !DNS_NAME.test(name.trim())) {
    return "the name can contain only letters, digits, dots, hyphens and underscores, because callers look it up in DNS";
  }
  if (service.trim() === "") return "enter a service";
  if (ttl !== stored?.DNS.TTL && !DURATION.test(ttl.trim())) {
    return "the DNS TTL must be a duration such as 10s or 1m, and can't be negative";
  }
  if (!Number.isSafeInteger(nearestCount) || nearestCount < 0) {
    return "the number of nearest datacenters must be 0 or more";
  }
  return targets.some(isPeer) && nearestCount > 0
    ? "peers cannot be combined with nearest datacenters. Add each datacenter as a target instead"
    : undefined;
}

/** Returns the query to write. */
export function applyDraft(
  stored: PreparedQuery | undefined,
  draft: QueryDraft,
): PreparedQueryInput {
  const { targets, nearestCount: NearestN } = draft;
  const hasPeers = targets.some(isPeer);
  const Targets = targets.map((name) =>
    isPeer(name) ? { Peer: name.slice(PEER_PREFIX.length) } : { Datacenter: name },
  );

  // The API accepts the nulls of its own responses.
  const kept = stored as PreparedQueryInput | undefined;
  const Service = {
    ...kept?.Service,
    Service: draft.service.trim(),
    OnlyPassing: draft.isOnlyPassing,
    Near: draft.near.trim(),
    Failover: hasPeers ? { Targets } : { NearestN, Datacenters: targets },
    // A stored tag can contain a comma, so the list is only parsed after an edit.
    ...(draft.tags !== draftOf(stored).tags && {
      Tags: draft.tags.split(",").flatMap((tag) => tag.trim() || []),
    }),
  };
  return { ...kept, Name: draft.name.trim(), Service, DNS: { TTL: draft.ttl.trim() } };
}

/** Returns a text such as "nearest 2 → dc3", or "None". */
export function describeTargets(query: PreparedQuery): string {
  const { nearestCount, targets } = draftOf(query);
  return (
    [...(nearestCount > 0 ? [`nearest ${nearestCount}`] : []), ...targets].join(" → ") || "None"
  );
}

type Meta = Readonly<Record<string, string>> | null;
const hasMeta = (own: Meta, wanted: Meta): boolean =>
  Object.entries(wanted ?? {}).every(([key, value]) => own?.[key] === value);

/** Returns what a query requires of a healthy instance, such as "has the v2 tag". */
export function requirementsOf({ Service }: PreparedQuery): readonly string[] {
  const pairs = (meta: Meta): string[] => Object.entries(meta ?? {}).map((pair) => pair.join("="));
  return [
    ...(Service.OnlyPassing ? ["has no warning"] : []),
    ...(Service.Tags ?? []).map((tag) =>
      tag.startsWith("!") ? `lacks the ${tag.slice(1)} tag` : `has the ${tag} tag`,
    ),
    ...pairs(Service.ServiceMeta).map((pair) => `has the metadata ${pair}`),
    ...pairs(Service.NodeMeta).map((pair) => `is on a node with ${pair}`),
    ...(Service.Connect ? ["is in the mesh"] : []),
  ];
}

/** Reports whether an instance is healthy, and has the tags and metadata that a query requires. */
export function selects(
  { Service: wanted }: PreparedQuery,
  { status, record: { Node, Service } }: Instance,
): boolean {
  const tags = new Set(Service.Tags?.map((tag) => tag.toLowerCase()));
  const fitsTag = (tag: string): boolean =>
    tags.has(tag.replace(/^!/, "").toLowerCase()) !== tag.startsWith("!");
  return (
    (status === "passing" || status === "none" || (status === "warning" && !wanted.OnlyPassing)) &&
    (wanted.Tags ?? []).every(fitsTag) &&
    hasMeta(Node.Meta, wanted.NodeMeta) &&
    hasMeta(Service.Meta, wanted.ServiceMeta)
  );
}
