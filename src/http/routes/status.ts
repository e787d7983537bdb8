/** `/v1/status` (Consul HTTP API, "Status"). */
import { list, text } from "../../model/index.ts";
import { queryOptions, READ_PARAMETERS } from "../query-options.ts";
import type { HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const ADDRESS = text({ description: "host:port of the server's RPC" });
const ADDRESSES = list(text());
const leaderBody = jsonBody(ADDRESS);
const peersBody = jsonBody(ADDRESSES);

async function getLeader(request: HttpRequest): Promise<HttpResponse> {
  const { Datacenter } = queryOptions(request);
  // Until gossip marks dead servers as failed, a call waits for seconds for one of them to return.
  // A person who checks the cluster would get a timeout instead of the reason.
  const { delegate, statusDelegate = delegate } = request.context;
  const chosen = request.isVisit ? statusDelegate : delegate;
  return respond(leaderBody(await chosen.call("Status.Leader", { Datacenter })));
}

async function listPeers(request: HttpRequest): Promise<HttpResponse> {
  const { Datacenter } = queryOptions(request);
  return respond(peersBody(await request.context.delegate.call("Status.Peers", { Datacenter })));
}

export const statusRoutes = [
  defineRoute("/v1/status/leader", "Status", {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Get the Raft leader's address",
      permission: "none",
      query: READ_PARAMETERS,
      responses: {
        200: {
          description: "The address as `host:port`, or empty if there's no leader",
          schema: ADDRESS,
        },
      },
      handle: getLeader,
    },
  }),
  defineRoute("/v1/status/peers", "Status", {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "List Raft peer addresses",
      permission: "none",
      query: READ_PARAMETERS,
      responses: { 200: { description: "The addresses as `host:port`", schema: ADDRESSES } },
      handle: listPeers,
    },
  }),
];
