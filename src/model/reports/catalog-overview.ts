/**
 * How many nodes, service instances and checks are healthy. A node or an instance counts with the
 * worst status of its own checks.
 */
import { forEachInSteps, getOrCreate, sortInSteps, type Steps } from "../../collections/index.ts";
import type { HealthCheck } from "../catalog/catalog.ts";
import { foldCase } from "../catalog/fold-case.ts";
import { int, list, omitEmpty, struct, text, type Static } from "../schema/schema.ts";
import type { InstanceGroup } from "./usage.ts";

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

interface Catalog {
  readonly nodeCount: number;
  readonly groups: readonly InstanceGroup[];
  readonly checks: readonly HealthCheck[];
  /** Returns the name of the service that has this instance. */
  readonly serviceOf: (node: string, id: string) => string | undefined;
}

/**
 * Counts the records of a catalog. All nodes and instances count as passing at first, so that only
 * those with a failing check must be read.
 */
export function* overviewOf(catalog: Catalog): Steps<CatalogOverview> {
  const ofNodes: Counts = new Map();
  const ofServices: Counts = new Map();
  const ofChecks: Counts = new Map();
  if (catalog.nodeCount > 0) add(ofNodes, "", "passing", catalog.nodeCount);
  yield* forEachInSteps(catalog.groups, ({ name, count }) =>
    add(ofServices, name, "passing", count),
  );

  /** The worst check of each failing node or instance. */
  const worst = new Map<string, HealthCheck>();
  yield* forEachInSteps(catalog.checks, (check) => {
    const { Node, ServiceID, Name, Status } = check;
    add(ofChecks, Name, Status, 1);
    if (Status !== "warning" && Status !== "critical") return;
    const owner = JSON.stringify([foldCase(Node), foldCase(ServiceID)]);
    if (Status === "critical" || !worst.has(owner)) worst.set(owner, check);
  });
  yield* forEachInSteps(worst.values(), ({ Node, ServiceID, Status }) => {
    const name = ServiceID === "" ? "" : catalog.serviceOf(Node, ServiceID);
    if (name === undefined) return;
    const counts = ServiceID === "" ? ofNodes : ofServices;
    add(counts, name, "passing", -1);
    add(counts, name, Status, 1);
  });

  return {
    Nodes: [...ofNodes.values()],
    Services: yield* sortInSteps(ofServices.values(), compareNames),
    Checks: yield* sortInSteps(ofChecks.values(), compareNames),
  };
}

const compareNames = (a: HealthSummary, b: HealthSummary): number => (a.Name < b.Name ? -1 : 1);

const emptySummary = (Name: string) => ({ Name, Total: 0, Passing: 0, Warning: 0, Critical: 0 });

function add(counts: Counts, name: string, status: string, count: number): void {
  const summary = getOrCreate(counts, name, emptySummary);
  summary.Total += count;
  if (status === "passing") summary.Passing += count;
  if (status === "warning") summary.Warning += count;
  if (status === "critical") summary.Critical += count;
}
