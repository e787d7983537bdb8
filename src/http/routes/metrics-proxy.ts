/**
 * `/v1/internal/ui/metrics-proxy/`: forwards the queries of the web UI to a metrics backend, which
 * browsers need not reach.
 */
import { requireReadOfAll } from "../../acl/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { callerOf } from "../permission.ts";
import { headerTokenOf } from "../query-options.ts";
import { badRequest, type HttpRequest } from "../request.ts";
import { bytesBody, respond, respondEmpty, textBody, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const FETCH_LIMITS = { timeoutMs: 120_000, bodyMaxBytes: 16 * 1024 * 1024 };
/**
 * The header that keeps browsers from guessing a content type. Each response is sent as JSON,
 * because a page of the backend must not run with the origin of the web UI, which has the user's
 * token.
 */
const NO_SNIFFING = ["X-Content-Type-Options", "nosniff"];

async function forward(request: HttpRequest): Promise<HttpResponse> {
  const { ui, tokens } = request.config;
  const { baseUrl, headers, allowedPaths } = ui.metricsProxy;
  if (!ui.isEnabled && ui.directory === "") {
    throw new RollcallError("request/not-found", "UI is not enabled");
  }
  if (baseUrl === "") throw new RollcallError("request/not-found", "Metrics proxy is not enabled");
  // As in Consul, the parameter `token` belongs to the backend.
  const caller = await callerOf(request, headerTokenOf(request) || tokens.default);
  requireReadOfAll(caller, "node");
  requireReadOfAll(caller, "service");

  const { logger, platform } = request.context;
  const url = targetOf(baseUrl, request);
  if (allowedPaths.length > 0 && !allowedPaths.some((path) => encodeURI(path) === url.pathname)) {
    logger.error("The path is not in ui_config.metrics_proxy.path_allowlist", {
      path: url.pathname,
    });
    return respondEmpty(403);
  }
  const { fetchBytes } = await import("../../http-client/index.ts");
  const added = Object.fromEntries(headers.map(({ name, value }) => [name.toLowerCase(), [value]]));
  const signal = request.disconnectSignal;
  const response = await fetchBytes(
    platform,
    { method: "GET", url: url.href, headers: added, signal },
    FETCH_LIMITS,
  ).catch((error: unknown) => {
    signal.throwIfAborted();
    // Remove the URL from the start of the error, because its parameters can be secret.
    logger.error("The metrics backend did not respond", {
      error: messageOf(error).replace(/^Get "[^"]*": /, ""),
    });
  });
  if (response === undefined) {
    return respond(textBody("The metrics backend did not respond: see the agent's log"), [], 502);
  }
  return respond(bytesBody(response.body, "application/json"), NO_SNIFFING, response.statusCode);
}

/**
 * Returns the URL at the metrics backend to which a request is forwarded.
 *
 * @throws {RollcallError} `request/bad` if the path leaves that of the base URL
 */
function targetOf(baseUrl: string, { pathParameter, query }: HttpRequest): URL {
  const segments = pathParameter
    .toWellFormed()
    .split("/")
    .filter((one) => one !== "" && one !== ".");
  if (segments.includes("..")) throw badRequest("Invalid path.");
  const url = new URL(baseUrl);
  url.pathname = [url.pathname.replace(/\/+$/, ""), ...segments.map(encodeURI)].join("/");
  url.search = query.encode();
  return url;
}

export const metricsProxyRoute = defineRoute(
  "/v1/internal/ui/metrics-proxy/:path",
  "Web interface",
  {
    scope: "partition",
    isVital: true,
    GET: {
      summary: "Forward a request to the metrics backend configured in `ui_config.metrics_proxy`",
      description:
        "Requires `node:read` and `service:read` on all names, and the token must be sent in a header. The backend receives the path, all parameters and the configured headers, but none of the original request's headers.",
      permission: "by-handler",
      query: {
        query: {
          description:
            "Forwarded to the metrics backend, like all other parameters. For Prometheus, this is a PromQL expression.",
          type: "text",
        },
      },
      responses: {
        200: {
          description: "The backend's response body and status",
          contentType: "application/json",
        },
        403: {
          description: "The token is missing a permission, or the path is not in `path_allowlist`",
        },
        404: { description: "The web UI or the proxy is not enabled" },
        502: {
          description:
            "The backend didn't respond within two minutes, or its response exceeded 16 MiB",
        },
      },
      handle: forward,
    },
  },
);
