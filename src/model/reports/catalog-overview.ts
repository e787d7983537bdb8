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
      description:
        "The name of the service or check that is counted. It is absent in the item for nodes.",
    }),
  ),
  Total: int({ description: "The number of nodes, instances or checks that this item counts." }),
  Passing: int({
    description:
      "How many of them are passing. A node or an instance counts with the worst status of its own checks.",
  }),
  Warning: int({ description: "How many of them have a warning as their worst status." }),
  Critical: int({ description: "How many of them have a critical status." }),
});
type HealthSummary = Static<typeof HealthSummary>;
export const CATALOG_OVERVIEW = {
  Nodes: list(HealthSummary, { description: "One item that counts all nodes by their health." }),
  Services: list(HealthSummary, {
    description: "One item for each service name, which counts its instances by their health.",
  }),
  Checks: list(HealthSummary, {
    description:
      "One item for each check name, which counts the checks with that name by their status.",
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
