/**
 * `/v1/internal/ui/catalog-overview`: how many nodes, service instances and checks are healthy (Consul since version 1.11). A
 * node or an instance counts with the worst status of its own checks.
 */
import {
  int,
  list,
  omitEmpty,
  struct,
  text,
  type HealthCheck,
  type NodeInfo,
  type Static,
} from "../../model/index.ts";
import { operator } from "../permission.ts";
import { queryOptions, READ_PARAMETERS } from "../query-options.ts";
import { read } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { cachedJsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const HealthSummary = struct("HealthSummary", {
  Name: omitEmpty(text()),
  Total: int(),
  Passing: int(),
  Warning: int(),
  Critical: int(),
});
type HealthSummary = Static<typeof HealthSummary>;
const CatalogOverview = struct("CatalogOverview", {
  Nodes: list(HealthSummary, { description: "One item for all nodes" }),
  Services: list(HealthSummary),
  Checks: list(HealthSummary),
});

type Dump = { readonly Dump: readonly NodeInfo[] };
const overviewBody = cachedJsonBody(CatalogOverview, ({ Dump }: Dump) => summarize(Dump));

async function getOverview(request: HttpRequest): Promise<HttpResponse> {
  const { value } = await read(request, "Internal.NodeDump", {
    ...queryOptions(request),
    Filter: "",
  });
  return respond(overviewBody(value));
}

/** A status by the name under which it counts. */
type NamedStatus = readonly [name: string, status: string];

function summarize(nodes: readonly NodeInfo[]): Static<typeof CatalogOverview> {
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
  const byName = new Map<string, string[]>();
  for (const [name, status] of statuses) {
    const known = byName.get(name);
    if (known === undefined) byName.set(name, [status]);
    else known.push(status);
  }
  return [...byName]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([Name, found]) => {
      const count = (status: string): number => found.filter((each) => each === status).length;
      return {
        Name,
        Total: found.length,
        Passing: count("passing"),
        Warning: count("warning"),
        Critical: count("critical"),
      };
    });
}

export const catalogOverviewRoutes = [
  defineRoute("/v1/internal/ui/catalog-overview", "Web interface", {
    GET: {
      summary: "Count the healthy and unhealthy nodes, service instances and checks",
      permission: operator("read"),
      query: READ_PARAMETERS,
      responses: { 200: { description: "The numbers, by name", schema: CatalogOverview } },
      handle: getOverview,
    },
  }),
];
