/** Endpoints of Consul that are not supported. They refuse every request: an empty result could be false. */
import { RollcallError } from "../../errors/index.ts";
import { defineRoute, type Method, type Operation, type Route } from "../route.ts";

/** Summary of all operations in this file. */
export const UNSUPPORTED_SUMMARY = "Not supported; refuses every request";

function unsupportedRoute(
  path: string,
  error: () => RollcallError,
  methods: readonly Method[] = ["GET"],
): Route {
  const operation: Operation = {
    summary: UNSUPPORTED_SUMMARY,
    permission: "none",
    query: {},
    responses: { [error().status]: { description: "Error text" } },
    handle: () => {
      throw error();
    },
  };
  return defineRoute(
    path,
    "Service mesh",
    Object.fromEntries(methods.map((one) => [one, operation])),
  );
}

const notSupported = (): RollcallError =>
  new RollcallError("request/bad", "This endpoint is not supported by Rollcall");

export const unsupportedRoutes: readonly Route[] = [
  unsupportedRoute(
    "/v1/internal/ui/metrics-proxy/:path",
    () => new RollcallError("request/not-found", "Metrics proxy is not enabled"),
  ),
  ...[
    "gateway-services-nodes/:gateway",
    "gateway-intentions/:gateway",
    "service-topology/:service",
  ].map((path) => unsupportedRoute(`/v1/internal/ui/${path}`, notSupported)),
];
