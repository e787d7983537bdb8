/** Which service calls which, as far as their recorded lookups show it. */
import type { ServiceState, UsageReport } from "@rollcall/client";
import { parseTimeMs } from "../browser.ts";
import { agoText } from "../usage/usage.ts";

/** Stands for all callers that are known only by their node. No service has an empty name. */
export const OTHER_CALLERS = "";
/** The service under which the servers register themselves. */
export const SERVERS_SERVICE = "consul";

export interface Call {
  readonly from: string;
  readonly to: string;
  readonly isWatching: boolean;
  /** Whether all of the lookups were DNS queries. */
  readonly isDns: boolean;
  /** The time of the last lookup, such as `3 min ago`. */
  readonly lastUse: string;
}

export interface CallGraph {
  /** One call for each pair of services, sorted by their names. */
  readonly calls: readonly Call[];
  callersOf(service: string): readonly Call[];
  dependenciesOf(service: string): readonly Call[];
}

/** How long the map shows calls to a service that has left the catalog. */
const REMOVED_MS = 300_000;

/**
 * Builds the graph. A sidecar counts as its service. The servers are left out, and so are the
 * services that were removed and are no longer looked up.
 *
 * @param isPartial whether `services` may lack registered services
 */
export function callGraphOf(
  report: Pick<UsageReport, "Edges" | "Now">,
  services: readonly ServiceState[],
  { isPartial = false } = {},
): CallGraph {
  const edges = (report.Edges ?? []).toSorted((a, b) => (a.LastUse < b.LastUse ? -1 : 1));
  // Lookups ignore the case of names.
  const names = new Map(
    services.map(({ Name, ProxyFor }) => [Name.toLowerCase(), ProxyFor?.[0] ?? Name]),
  );
  const nameOf = (name: string): string => names.get(name.toLowerCase()) ?? name;

  const pairs = new Map<string, Call>();
  for (const { FromKind, From, To, Via, IsWatching, LastUse } of edges) {
    const isIdle = !IsWatching && parseTimeMs(report.Now) - parseTimeMs(LastUse) > REMOVED_MS;
    if (isIdle && !isPartial && !names.has(To.toLowerCase())) continue;
    const [from, to] = [FromKind === "service" ? nameOf(From) : OTHER_CALLERS, nameOf(To)];
    if (from === to || from === SERVERS_SERVICE || to === SERVERS_SERVICE) continue;
    const pair = `${from}\0${to}`;
    const isWatching = IsWatching || pairs.get(pair)?.isWatching === true;
    const isDns = Via === "DNS" && pairs.get(pair)?.isDns !== false;
    pairs.set(pair, { from, to, isWatching, isDns, lastUse: agoText(LastUse, report) });
  }

  const calls = [...pairs].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, call]) => call);
  return {
    calls,
    callersOf: (service) => calls.filter(({ to }) => to === service),
    dependenciesOf: (service) => calls.filter(({ from }) => from === service),
  };
}

/** Returns the service with the most callers, or undefined if no call is known. */
export function mostCalled({ calls }: CallGraph): string | undefined {
  const counts = new Map<string, number>();
  for (const { to } of calls) counts.set(to, (counts.get(to) ?? 0) + 1);
  return [...counts].toSorted((a, b) => b[1] - a[1])[0]?.[0];
}
