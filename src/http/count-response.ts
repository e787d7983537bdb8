/**
 * Describes the responses of the HTTP API for `rollcall top`, and its requests for `rollcall
 * usage`.
 */
import { unreachable } from "../errors/index.ts";
import type { TxnOp } from "../model/index.ts";
import {
  LISTING,
  listingOfNode,
  subjectOf,
  subjectOfKeys,
  subjectsOfOps,
  type CallRecorder,
  type UsageSink,
  type UsingCall,
} from "../rpc/top/index.ts";
import type { Exchange } from "./connection/exchange.ts";
import { tokenOf } from "./query-options.ts";
import type { HttpRequest } from "./request.ts";
import type { Route } from "./route.ts";

/** The kind of resource that a route's path parameter names, by the name of that parameter. */
const RESOURCES = { key: "key", prefix: "key", service: "service", node: "node" } as const;

/**
 * Returns a function that counts a response, or a piece of a streamed one. An invalid query string
 * has no `request`.
 */
export const responseCounter =
  (recorder: CallRecorder, route: Route, { peer, method }: Exchange, request?: HttpRequest) =>
  (status: number, sizeBytes: number, isPiece = false): void => {
    if (!recorder.isRecording) return;
    // The paths below `/v1/agent/` contain IDs instead of names. ACL rules apply only to names, so
    // these requests are counted without a subject.
    const hasName = (route.parameter ?? "") in RESOURCES && !route.prefix.startsWith("/v1/agent/");
    const resource = RESOURCES[route.parameter as keyof typeof RESOURCES];
    recorder.count({
      via: "api",
      source: peer.host,
      token: request === undefined ? "" : tokenOf(request),
      method: `${method} ${route.path}`,
      subject: hasName ? subjectOf(resource, request?.pathParameter) : "",
      isBlocking: isPiece || Number(request?.query.get("index")) > 0,
      hasFailed: status >= 400 && status !== 404,
      sizeBytes,
    });
  };

function subjectOfServices(
  returned: NonNullable<Route["returnsServices"]>,
  { pathParameter, query, context, config }: HttpRequest,
): string {
  switch (returned) {
    case "named":
      return query.get("peer") ? "" : subjectOf("service", pathParameter);
    case "all":
      return query.get("peer") ? "" : LISTING;
    case "of-node":
      return query.get("peer") ? "" : listingOfNode(pathParameter);
    case "of-query":
      return pathParameter.endsWith("/execute")
        ? `query ${pathParameter.slice(0, -"/execute".length)}`
        : "";
    case "local-named":
      for (const { service } of context.agent.services().values()) {
        if (service.Service === pathParameter) return subjectOf("service", pathParameter);
      }
      return "";
    case "local-by-id":
      return subjectOf("service", context.agent.services().get(pathParameter)?.service.Service);
    case "local-all":
      return listingOfNode(config.nodeName);
    // The subjects of a transaction are in its body, so its handler adds them.
    case "of-transaction":
    case "configured":
      return "";
    default:
      return unreachable(returned);
  }
}

function subjectOfRequest({ parameter, returnsServices }: Route, request: HttpRequest): string {
  if (returnsServices !== undefined) return subjectOfServices(returnsServices, request);
  const { pathParameter, query } = request;
  if (parameter === "prefix") return subjectOfKeys(pathParameter, "tree");
  if (parameter !== "key") return "";
  const isBrowsing = query.get("separator") || query.get("seperator") || query.get("search");
  if (query.has("count") || (query.has("keys") && isBrowsing)) {
    return subjectOfKeys(pathParameter, "names");
  }
  return subjectOfKeys(pathParameter, query.has("keys") || query.has("recurse") ? "tree" : "key");
}

const isLocal = ({ returnsServices }: Route): boolean =>
  returnsServices?.startsWith("local-") === true;

/**
 * Returns the place where this agent records the requests of a route. A client agent records only
 * those that it answers itself, because a server records the others.
 */
export const usageSinkOf = (route: Route, recorder: CallRecorder): UsageSink | undefined =>
  recorder.usage ?? (isLocal(route) ? recorder.localLookups : undefined);

export const useOfRequest = (route: Route, request: HttpRequest): UsingCall => ({
  source: request.peerHost,
  token: tokenOf(request),
  datacenter: isLocal(route) ? "" : request.query.get("dc"),
  subjects: [subjectOfRequest(route, request)],
  isDns: false,
  isVisit: request.isVisit,
  isWaiting: route.prefix.startsWith("/v1/watch/") || Number(request.query.get("index")) > 0,
});

/** Adds the subjects of a transaction to the use of its request, because they are in the body. */
export function noteKeysOfTransaction({ use }: HttpRequest, ops: readonly TxnOp[]): void {
  if (use !== undefined) use.subjects = subjectsOfOps(ops);
}
