/** `/v1/internal/ui/catalog-overview`: how many nodes, service instances and checks are healthy (Consul since version 1.11). */
import { CatalogOverview } from "../../model/index.ts";
import { queryOptions, READ_PARAMETERS } from "../query-options.ts";
import { read } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { cachedJsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const overviewBody = cachedJsonBody(CatalogOverview, (value: CatalogOverview) => value);

async function getOverview(request: HttpRequest): Promise<HttpResponse> {
  const { value } = await read(request, "Internal.CatalogOverview", queryOptions(request));
  return respond(overviewBody(value));
}

export const catalogOverviewRoutes = [
  defineRoute("/v1/internal/ui/catalog-overview", "Web interface", {
    GET: {
      summary: "Count the healthy and unhealthy nodes, service instances and checks",
      permission: "by-server",
      query: READ_PARAMETERS,
      responses: { 200: { description: "The numbers, by name", schema: CatalogOverview } },
      handle: getOverview,
    },
  }),
];
