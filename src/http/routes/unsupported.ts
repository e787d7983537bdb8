/**
 * Endpoints of Consul that are not supported. They refuse every request: an empty result could be
 * false.
 */
import { RollcallError } from "../../errors/index.ts";
import { defineRoute, type Operation, type Route } from "../route.ts";

/** Summary of all operations in this file. */
export const UNSUPPORTED_SUMMARY = "Not supported; refuses every request";

const refusal: Operation = {
  summary: UNSUPPORTED_SUMMARY,
  permission: "none",
  query: {},
  responses: { 400: { description: "Error text" } },
  handle: () => {
    throw new RollcallError("request/bad", "This endpoint is not supported by Rollcall");
  },
};

export const unsupportedRoutes: readonly Route[] = [
  "gateway-services-nodes/:gateway",
  "gateway-intentions/:gateway",
  "service-topology/:service",
].map((path) => defineRoute(`/v1/internal/ui/${path}`, "Service mesh", { GET: refusal }));
