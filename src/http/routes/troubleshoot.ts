/** `/v1/connect/troubleshoot`: why one service cannot reach another. */
import { allowsConnectionsByDefault } from "../../config/index.ts";
import { Troubleshooting } from "../../model/index.ts";
import { ALIVE } from "../local-agent.ts";
import { callerOf } from "../permission.ts";
import { CONSISTENCY_PARAMETERS, DC_PARAMETERS, queryOptions } from "../query-options.ts";
import { badRequest, type HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const answerBody = jsonBody(Troubleshooting);

async function followRequest(request: HttpRequest): Promise<HttpResponse> {
  const { query, config, context } = request;
  const { authorizer } = await callerOf(request);
  const [source, destination] = [query.get("source"), query.get("destination")];
  if ([source, destination].some((name) => name === "" || name === "*")) {
    throw badRequest("The source and destination parameters must each specify one service");
  }
  const Datacenter = query.get("dc") || config.datacenter;
  const { troubleshoot } = await import("../../mesh/troubleshoot/index.ts");
  const members = context.agent
    .members("lan")
    .filter(({ Name, Status }) => Status === ALIVE && authorizer.allows("node", Name, "read"));
  const memberTags = new Map(members.map(({ Name, Tags }) => [Name, Tags]));
  const answer = await troubleshoot(
    { source, destination, peer: query.get("peer") },
    {
      delegate: context.delegate,
      options: { ...queryOptions(request), Datacenter, MinQueryIndex: 0, Filter: "" },
      authorizer,
      signal: request.disconnectSignal,
      nowMs: context.platform.clock.wallMs(),
      isAllowedByDefault: allowsConnectionsByDefault(config),
      memberTags: Datacenter === config.datacenter ? memberTags : undefined,
    },
  );
  return respond(answerBody(answer));
}

export const troubleshootRoute = defineRoute("/v1/connect/troubleshoot", "Service mesh", {
  GET: {
    summary: "Find the first step at which requests from one service to another fail",
    description:
      "Uses your token, and reports any step that the token can't read as `unknown`. Consul agents don't provide this endpoint, but it works with Consul servers.",
    permission: "by-server",
    query: {
      ...DC_PARAMETERS,
      ...CONSISTENCY_PARAMETERS,
      source: {
        description:
          "The name of the service, ingress gateway or API gateway that sends the requests. Required.",
        type: "text",
      },
      destination: {
        description:
          "The name of the service that the source tries to reach, or `NAME.query.consul` for a prepared query. Required.",
        type: "text",
      },
      peer: {
        description:
          "The name of the peer that exports the destination. Default: the peer specified in the source's upstream.",
        type: "text",
      },
    },
    responses: { 200: { description: "The steps", schema: Troubleshooting } },
    handle: followRequest,
  },
});
