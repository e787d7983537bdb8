/** Endpoints of Consul that are not supported. They refuse every request: an empty result could be false. */
import { RollcallError } from "../../errors/index.ts";
import { defineRoute, type Route } from "../route.ts";

/** Summary of all operations in this file. */
export const UNSUPPORTED_SUMMARY = "Not supported; refuses every request";

function unsupportedRoute(path: string, error: () => RollcallError): Route {
  return defineRoute(path, "Service mesh", {
    GET: {
      summary: UNSUPPORTED_SUMMARY,
      permission: "none",
      query: {},
      responses: { [error().status]: { description: "Error text" } },
      handle: () => {
        throw error();
      },
    },
  });
}

const notSupported = (): RollcallError =>
  new RollcallError("request/bad", "This endpoint is not supported by Rollcall");

export const unsupportedRoutes: readonly Route[] = [
  unsupportedRoute(
    "/v1/internal/ui/metrics-proxy/:path",
    () => new RollcallError("request/not-found", "Metrics proxy is not enabled"),
  ),
  ...["federation-states", "federation-states/mesh-gateways", "federation-state/:datacenter"].map(
    (path) => unsupportedRoute(`/v1/internal/${path}`, notSupported),
  ),
  ...[
    "gateway-services-nodes/:gateway",
    "gateway-intentions/:gateway",
    "service-topology/:service",
    "exported-services",
  ].map((path) => unsupportedRoute(`/v1/internal/ui/${path}`, notSupported)),
];
