/**
 * How many nodes, service instances and checks are healthy. A node or an instance counts with the
 * worst status of its own checks.
 */
import { groupBy } from "../../collections/index.ts";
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

/** A status by the name under which it counts. */
type NamedStatus = readonly [name: string, status: string];

export function overviewOf(nodes: readonly NodeInfo[]): CatalogOverview {
  const checks = nodes.flatMap(({ Checks }) => Checks ?? []);
  const worst = nodes.map(({ Services, Checks }) => ({ Services, of: worstByService(Checks) }));
  return {
    Nodes: countByName(worst.map(({ of }) => ["", of.get("") ?? "passing"])),
    Services: countByName(
      worst.flatMap(({ Services, of }) =>
        (Services ?? []).map(({ Service, ID }): NamedStatus => [Service, of.get(ID) ?? "passing"]),
      ),
    ),
    Checks: countByName(checks.map(({ Name, Status }) => [Name, Status])),
  };
}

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

function countByName(statuses: readonly NamedStatus[]): readonly HealthSummary[] {
  return [...groupBy(statuses, ([name]) => name)]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([Name, found]) => {
      const count = (status: string): number => found.filter(([, each]) => each === status).length;
      return {
        Name,
        Total: found.length,
        Passing: count("passing"),
        Warning: count("warning"),
        Critical: count("critical"),
      };
    });
}
