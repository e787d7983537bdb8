/**
 * `/v1/operator/usage`: how many nodes, services and instances datacenters have. In Consul since
 * version 1.14.
 */
import { map, ServiceUsage, struct } from "../../model/index.ts";
import { queryOptions, READ_PARAMETERS } from "../query-options.ts";
import { discoveryHeaders, META_FIELDS, metaFields, read } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const USAGE = struct("Usage", {
  Usage: map(ServiceUsage, {
    description: "Node, service and instance counts, keyed by datacenter.",
  }),
  ...META_FIELDS,
});
const usageBody = jsonBody(USAGE);

async function getUsage(request: HttpRequest): Promise<HttpResponse> {
  const { config, context, query } = request;
  const options = queryOptions(request);
  const own = await read(request, "Operator.Usage", options);
  const ownName = options.Datacenter === "" ? config.datacenter : options.Datacenter;
  const names = query.has("global")
    ? await context.delegate.call("Catalog.ListDatacenters", {})
    : [];
  const others = names.filter((name) => name !== ownName);
  const usages = await Promise.all(
    others.map(async (Datacenter) => {
      const args = { ...options, Datacenter, MinQueryIndex: 0 };
      const { value } = await read(request, "Operator.Usage", args);
      return [Datacenter, value.Usage] as const;
    }),
  );
  const body = usageBody({
    Usage: Object.fromEntries([[ownName, own.value.Usage], ...usages]),
    ...metaFields(own.meta, options),
  });
  return respond(body, discoveryHeaders(own.meta, options));
}

export const usageRoutes = [
  defineRoute("/v1/operator/usage", "Operator", {
    scope: "namespace",
    priority: "liveness",
    GET: {
      summary: "Count the nodes, services and instances",
      description:
        "With `global`, a blocking query still waits for changes in only one datacenter.",
      permission: "by-server",
      query: {
        ...READ_PARAMETERS,
        global: {
          description: "Includes counts for all datacenters instead of just one.",
          type: "flag",
        },
      },
      responseHeaders: "index and consistency",
      responses: { 200: { description: "The counts for each datacenter", schema: USAGE } },
      handle: getUsage,
    },
  }),
];
