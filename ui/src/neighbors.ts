/** The upstreams and downstreams of a service in the mesh: those that registrations list, and those that an intention allows by name. */
import type { Intention, Upstream } from "@rollcall/client";
import { ANY, decidingIntention } from "./intentions.ts";

export interface Neighbor {
  readonly name: string;
  /** "" for the datacenter of the service. */
  readonly datacenter: string;
  readonly isPreparedQuery: boolean;
  /** Whether the registration of the client's proxy lists the upstream. */
  readonly isRegistered: boolean;
  /** Undefined if none matches, or if the token may not read it. */
  readonly intention: Intention | undefined;
}

const isAllowing = ({ Action, Permissions }: Intention): boolean =>
  Action === "allow" || (Permissions?.length ?? 0) > 0;

/** @param intentions those with the service as their source, in the order of the servers */
export function upstreamsOf(
  { service, datacenter }: { readonly service: string; readonly datacenter: string },
  registered: readonly Upstream[],
  intentions: readonly Intention[],
): readonly Neighbor[] {
  const listed = registered.map(({ DestinationName, DestinationType, Datacenter }) => ({
    name: DestinationName,
    datacenter: Datacenter === datacenter ? "" : Datacenter,
    isPreparedQuery: DestinationType === "prepared_query",
    isRegistered: true,
  }));
  const allowed = intentions
    .filter((one) => one.SourceName !== ANY && isAllowing(one))
    .map(({ DestinationName }) => local(DestinationName, false));
  return withIntentions([...allowed, ...listed], (destination) =>
    decidingIntention(intentions, { source: service, destination }),
  );
}

/**
 * @param registered the services whose proxies list this one as an upstream
 * @param intentions those with the service as their destination, in the order of the servers
 */
export function downstreamsOf(
  service: string,
  registered: readonly string[],
  intentions: readonly Intention[],
): readonly Neighbor[] {
  const allowed = intentions
    .filter((one) => !one.SourcePeer && one.DestinationName !== ANY && isAllowing(one))
    .map(({ SourceName }) => local(SourceName, false));
  return withIntentions([...allowed, ...registered.map((name) => local(name, true))], (source) =>
    decidingIntention(intentions, { source, destination: service }),
  );
}

type Candidate = Omit<Neighbor, "intention">;

const local = (name: string, isRegistered: boolean): Candidate => ({
  name,
  datacenter: "",
  isPreparedQuery: false,
  isRegistered,
});

export const neighborKey = ({ name, datacenter, isPreparedQuery }: Candidate): string =>
  `${name.toLowerCase()} ${datacenter} ${isPreparedQuery}`;

/** Sorts by name. Of several candidates for the same service, the last one counts. */
function withIntentions(
  candidates: readonly Candidate[],
  findIntention: (name: string) => Intention | undefined,
): readonly Neighbor[] {
  const named = candidates.filter(({ name }) => name !== ANY);
  return [...new Map(named.map((one) => [neighborKey(one), one])).values()]
    .toSorted((a, b) => a.name.localeCompare(b.name))
    .map((one) => ({
      ...one,
      intention: one.isPreparedQuery ? undefined : findIntention(one.name),
    }));
}

/** Returns "" if no intention is known. */
export function decisionText({ intention }: Neighbor): string {
  if (intention === undefined) return "";
  const { SourceName, DestinationName, Action, Permissions } = intention;
  const rule = `${SourceName} → ${DestinationName}`;
  if (Permissions?.length) return `The intention ${rule} decides about each request`;
  return `${Action === "allow" ? "Allowed" : "Denied"} by the intention ${rule}`;
}
