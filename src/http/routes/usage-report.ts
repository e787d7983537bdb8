/**
 * `/v1/usage`: who uses a service, a key or a token (`rollcall usage`). Consul does not have these
 * endpoints.
 */
import { RollcallError } from "../../errors/index.ts";
import { goQuote, MILLISECOND, parseDuration } from "../../encoding/go/index.ts";
import { DAY_MS, USAGE_DAYS, UsageReport, type UsageRequest } from "../../model/index.ts";
import { BLOCKED_TEXT, blockedChangeKinds } from "../blocked-endpoints.ts";
import { DC_PARAMETERS, tokenOf } from "../query-options.ts";
import { badRequest, type HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Parameters, type Route } from "../route.ts";

type Question = UsageRequest["Question"];

const LISTED_KINDS = ["token", "service", "key"] as const;
/**
 * The kinds of records that any report can name. If the endpoints of one of these kinds are
 * blocked, reports are refused too.
 */
const NAMED_KINDS: ReadonlySet<string> = new Set(["key", "service", "node", "acl"]);

const reportBody = jsonBody(UsageReport);

function periodMsOf({ query }: HttpRequest): number {
  const text = query.get("since") || "30d";
  const periodMs = /^\d+d$/.test(text)
    ? Number.parseInt(text, 10) * DAY_MS
    : Math.ceil((parseDuration(text) ?? 0) / MILLISECOND);
  if (periodMs > 0 && periodMs <= USAGE_DAYS * DAY_MS) return periodMs;
  throw badRequest(`Invalid since: use a duration such as 12h or 30d, at most ${USAGE_DAYS}d`);
}

function kindsOf({ query }: HttpRequest): UsageRequest["Kinds"] {
  if (query.get("kind") === "") return null;
  const names = query.get("kind").split(",");
  const unknown = names.find((name) => !LISTED_KINDS.some((kind) => kind === name));
  if (unknown === undefined) return LISTED_KINDS.filter((kind) => names.includes(kind));
  throw badRequest(`Invalid kind ${goQuote(unknown)}: use ${LISTED_KINDS.join(", ")}`);
}

async function report(Question: Question, request: HttpRequest): Promise<HttpResponse> {
  const { config, context, query, pathParameter, signal } = request;
  if (blockedChangeKinds(config.http.blockEndpoints, "").some((kind) => NAMED_KINDS.has(kind))) {
    throw new RollcallError("request/forbidden", BLOCKED_TEXT);
  }
  if (pathParameter === "" && ["service", "token", "policy"].includes(Question)) {
    throw badRequest(`Missing ${Question}: add it to the path`);
  }
  const args = {
    Datacenter: query.get("dc"),
    Token: tokenOf(request),
    Question,
    Name: Question === "list" ? query.get("prefix") : pathParameter,
    Kinds: Question === "list" ? kindsOf(request) : null,
    PeriodMs: periodMsOf(request),
  };
  return respond(reportBody(await context.delegate.call("Internal.Usage", args, { signal })));
}

function usageRoute(path: string, summary: string, needs: string, more: Parameters = {}): Route {
  const question = path.replace(/\/.*/, "") as Question;
  return defineRoute(`/v1/usage/${path}`, "Usage", {
    GET: {
      summary,
      description: `${needs} The report identifies other tokens only if you have \`acl:read\`, and nodes only if you have \`node:read\` on them. Not available in Consul.`,
      permission: "by-server",
      query: {
        ...DC_PARAMETERS,
        since: {
          description:
            "How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`.",
          type: "text",
        },
        ...more,
      },
      responses: {
        200: {
          description: "The report, compiled from all servers that responded",
          schema: UsageReport,
        },
      },
      handle: (request) => report(question, request),
    },
  });
}

export const usageReportRoutes = [
  usageRoute(
    "service/:name",
    "List who has looked up a service",
    "Your token needs `service:read` for the service.",
  ),
  usageRoute(
    "key/:name",
    "List who has read or written keys under a prefix",
    "The servers track keys by their first two path segments, so a report on `app/config/db/` covers all of `app/config/`. Your token needs `key:read` for all those keys.",
  ),
  usageRoute("token/:id", "List a token's usage by accessor ID", "Your token needs `acl:read`."),
  usageRoute(
    "policy/:id",
    "List usage for tokens linked to a policy, directly or through a role",
    "Your token needs `acl:read`.",
  ),
  usageRoute(
    "list",
    "List tokens, services and keys with their last use, and flag unused ones",
    "The list includes only records that your token can read.",
    {
      kind: {
        description:
          "The kinds of records to list, separated by commas: `token`, `service` and `key`. Default: all three.",
        type: "text",
      },
      prefix: {
        description:
          "Lists only keys under this prefix. Only the first two path segments are used, and tokens and services aren't affected. Default: all keys.",
        type: "text",
      },
    },
  ),
  usageRoute(
    "graph",
    "List which services and nodes look up which services",
    "The graph includes only services that your token can read.",
  ),
];
