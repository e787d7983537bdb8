/**
 * How many nodes, service instances and checks are healthy. A node or an instance counts with the
 * worst status of its own checks.
 */
import { getOrCreate, sortInSteps, type Steps } from "../../collections/index.ts";
import type { HealthCheck, NodeInfo } from "../catalog/catalog.ts";
import { int, list, omitEmpty, struct, text, type Static } from "../schema/schema.ts";

const HealthSummary = struct("HealthSummary", {
  Name: omitEmpty(
    text({
      description: "The name of the service or check being counted. Omitted for nodes.",
    }),
  ),
  Total: int({ description: "The number of nodes, instances or checks that this item counts." }),
  Passing: int({
    description:
      "How many are passing. Each node or instance is counted under the worst status of its own checks.",
  }),
  Warning: int({ description: "How many are in the warning state." }),
  Critical: int({ description: "How many are in the critical state." }),
});
type HealthSummary = Static<typeof HealthSummary>;
export const CATALOG_OVERVIEW = {
  Nodes: list(HealthSummary, { description: "A single item with node counts by health." }),
  Services: list(HealthSummary, {
    description: "Instance counts by health, with one item per service name.",
  }),
  Checks: list(HealthSummary, {
    description: "Check counts by status, with one item per check name.",
  }),
};
export const CatalogOverview = struct("CatalogOverview", CATALOG_OVERVIEW);
export type CatalogOverview = Static<typeof CatalogOverview>;

type Counts = Map<string, { -readonly [K in keyof HealthSummary]: HealthSummary[K] }>;

/** Counts the nodes with their instances and checks. Each node is one step. */
export function* overviewOf(nodes: readonly NodeInfo[]): Steps<CatalogOverview> {
  const ofNodes: Counts = new Map();
  const ofServices: Counts = new Map();
  const ofChecks: Counts = new Map();
  for (const { Services, Checks } of nodes) {
    const worst = worstByService(Checks);
    count(ofNodes, "", worst.get(""));
    for (const { Service, ID } of Services ?? []) count(ofServices, Service, worst.get(ID));
    for (const { Name, Status } of Checks ?? []) count(ofChecks, Name, Status);
    yield;
  }
  return {
    Nodes: [...ofNodes.values()],
    Services: yield* sortInSteps(ofServices.values(), compareNames),
    Checks: yield* sortInSteps(ofChecks.values(), compareNames),
  };
}

const compareNames = (a: HealthSummary, b: HealthSummary): number => (a.Name < b.Name ? -1 : 1);

const WORST_LAST = ["passing", "warning", "critical"];

/** Returns the worst status by the ID of the service; "" for the node. */
function worstByService(checks: readonly HealthCheck[] | null): ReadonlyMap<string, string> {
  const worst = new Map<string, string>();
  for (const { ServiceID, Status } of checks ?? []) {
    const known = worst.get(ServiceID) ?? "passing";
    if (WORST_LAST.indexOf(Status) > WORST_LAST.indexOf(known)) worst.set(ServiceID, Status);
  }
  return worst;
}

function count(counts: Counts, name: string, status = "passing"): void {
  const summary = getOrCreate(counts, name, (Name) => ({
    Name,
    Total: 0,
    Passing: 0,
    Warning: 0,
    Critical: 0,
  }));
  summary.Total += 1;
  if (status === "passing") summary.Passing += 1;
  if (status === "warning") summary.Warning += 1;
  if (status === "critical") summary.Critical += 1;
}
