/** `/v1/internal/service-virtual-ip`, with which Kubernetes gives services the addresses that they have in its cluster. */
import { ManualVirtualIps, ManualVirtualIpsResult } from "../../model/index.ts";
import { TOKEN_PARAMETERS, tokenOf } from "../query-options.ts";
import { jsonBodyReader, type HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const readRequest = jsonBodyReader(ManualVirtualIps, { unknown: "refuse" });
const resultBody = jsonBody(ManualVirtualIpsResult);

async function assignVirtualIps(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...(await readRequest(request)), Token: tokenOf(request) };
  const { delegate } = request.context;
  return respond(resultBody(await delegate.call("Internal.AssignManualServiceVIPs", args)));
}

export const virtualIpRoutes = [
  defineRoute("/v1/internal/service-virtual-ip", "Catalog", {
    PUT: {
      summary: "Set further addresses at which transparent proxies reach a service",
      description:
        "Replaces the previous ones, and takes them from other services. Needs `mesh:write`.",
      permission: "by-server",
      query: TOKEN_PARAMETERS,
      requestBody: { description: "The service and its addresses", schema: ManualVirtualIps },
      responses: {
        200: {
          description: "`Found` is false for a service without a virtual IP",
          schema: ManualVirtualIpsResult,
        },
      },
      handle: assignVirtualIps,
    },
  }),
];
