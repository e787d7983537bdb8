/** Describes the responses of the HTTP API for `rollcall top`. */
import { subjectOf, type CallRecorder } from "../top/index.ts";
import type { Exchange } from "./connection/exchange.ts";
import { tokenOf } from "./query-options.ts";
import type { HttpRequest } from "./request.ts";
import type { Route } from "./route.ts";

/** By the name of a route's parameter. */
const RESOURCES = { key: "key", prefix: "key", service: "service", node: "node" } as const;

/** Returns a function that counts a response, or a piece of a streamed one. An invalid query string has no `request`. */
export const responseCounter =
  (recorder: CallRecorder, route: Route, { peer, method }: Exchange, request?: HttpRequest) =>
  (status: number, sizeBytes: number, isPiece = false): void => {
    if (!recorder.isRecording) return;
    // The routes of an agent have IDs of services, to which no rule of a policy applies.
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
