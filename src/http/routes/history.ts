/** `/v1/history`: who changed what, and when. Consul does not have these endpoints. */
import { RollcallError } from "../../errors/index.ts";
import {
  goQuote,
  MILLISECOND,
  parseDuration,
  parseTime,
  wallMsOf,
} from "../../encoding/go/index.ts";
import {
  CHANGE_KINDS,
  HISTORY_PAGE_ROWS_MAX,
  HistoryPage,
  HistoryPurge,
  type ChangeKind,
} from "../../model/index.ts";
import { auditKind } from "../audit.ts";
import { BLOCKED_TEXT, blockedChangeKinds } from "../blocked-endpoints.ts";
import { DC_PARAMETERS, queryOptions, READ_PARAMETERS, tokenOf } from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import { badRequest, type HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const DEFAULT_LIMIT = 100;

const pageBody = jsonBody(HistoryPage);
const purgeBody = jsonBody(HistoryPurge);

async function listChanges(request: HttpRequest): Promise<HttpResponse> {
  const { query } = request;
  const [Prefix, Author] = [query.get("prefix"), query.get("author")];
  const named = kindsOf(query.get("kind"));
  const blocked = blockedChangeKinds(request.config.http.blockEndpoints, Prefix);
  const hidesAuthors = blocked.includes("acl");
  if (named?.some((kind) => blocked.includes(kind)) || (hidesAuthors && Author !== "")) {
    throw new RollcallError("request/forbidden", BLOCKED_TEXT);
  }
  const Limit = numberOf(request, "limit") ?? DEFAULT_LIMIT;
  if (Limit < 1 || Limit > HISTORY_PAGE_ROWS_MAX) {
    throw badRequest(`Invalid limit: use 1 to ${HISTORY_PAGE_ROWS_MAX}`);
  }
  const Request = numberOf(request, "request");
  if (Request === 0) throw badRequest("Invalid request: indexes start at 1");
  const { value, meta } = await read(request, "Internal.RecentChanges", {
    ...queryOptions(request),
    Kinds: named ?? CHANGE_KINDS.filter((kind) => !blocked.includes(kind)),
    Prefix,
    Service: query.get("service"),
    Author,
    SinceMs: timeOf(request, "since"),
    UntilMs: timeOf(request, "until"),
    After: numberOf(request, "after") ?? 0,
    Request: Request ?? 0,
    HasValues: query.has("values"),
    Limit,
    Before: query.get("before"),
  });
  const Gaps = [...(value.Gaps ?? [])];
  if (named === undefined && blocked.length > 0) {
    const Reason = "blocked by this agent's http_config.block_endpoints";
    Gaps.push({ FromIndex: 0, ToIndex: meta.Index, From: null, To: null, Kinds: blocked, Reason });
  }
  const Changes = (value.Changes ?? []).map((one) =>
    hidesAuthors ? { ...one, Author: null } : one,
  );
  return respond(pageBody({ ...value, Gaps, Changes }), indexHeaders(meta));
}

function kindsOf(text: string): readonly ChangeKind[] | undefined {
  if (text === "") return undefined;
  return text.split(",").map((name) => {
    const kind = CHANGE_KINDS.find((known) => known === name);
    if (kind !== undefined) return kind;
    throw badRequest(`Invalid kind ${goQuote(name)}: use ${CHANGE_KINDS.join(", ")}`);
  });
}

function numberOf({ query }: HttpRequest, name: string): number | undefined {
  const text = query.get(name);
  if (!/^\d{0,15}$/.test(text)) throw badRequest(`Invalid ${name}`);
  return text === "" ? undefined : Number(text);
}

/** Returns milliseconds since 1970; 0 without the parameter. */
function timeOf({ query, context }: HttpRequest, name: string): number {
  const text = query.get(name);
  if (text === "") return 0;
  const [agoNs, time] = [parseDuration(text), parseTime(text)];
  if (time !== undefined) return Math.max(1, Math.floor(wallMsOf(time)));
  if (agoNs !== undefined && agoNs >= 0) {
    return Math.max(1, Math.floor(context.platform.clock.wallMs() - agoNs / MILLISECOND));
  }
  throw badRequest(`Invalid ${name}: use a duration such as 2h, or an RFC 3339 timestamp`);
}

async function purge(request: HttpRequest): Promise<HttpResponse> {
  const { query, context } = request;
  // Refuse filters, because a caller that names one would expect the other changes to remain.
  const filter = Object.keys(FILTERS).find((name) => query.has(name));
  if (filter !== undefined) throw badRequest(`Invalid ${filter}: a purge deletes all changes`);
  const args = { Datacenter: query.get("dc"), Token: tokenOf(request), Index: 0 };
  return respond(purgeBody(await context.delegate.call("Internal.PurgeHistory", args)));
}

const FILTERS = {
  kind: {
    description: `Returns only the changes of these kinds, separated by commas: ${CHANGE_KINDS.join(", ")}. Default: all kinds.`,
    type: "text",
  },
  prefix: {
    description: "Returns only the changes of records whose names start with this text.",
    type: "text",
  },
  service: {
    description:
      "Returns only the changes of the service with this name, and those of nodes and of their own checks.",
    type: "text",
  },
  author: {
    description:
      "Returns only the changes that the token with this accessor ID made. The caller needs `acl:read`.",
    type: "text",
  },
  since: {
    description:
      "Returns only the changes from this time on: a duration before now, such as `2h`, or a time in the format of RFC 3339.",
    type: "text",
  },
  until: {
    description:
      "Returns only the changes up to this time: a duration before now, such as `2h`, or a time in the format of RFC 3339.",
    type: "text",
  },
  after: {
    description: "Returns only the changes whose Raft index is higher than this number.",
    type: "integer",
  },
  request: {
    description: "Returns only the changes of the one request with this Raft index.",
    type: "integer",
  },
  before: {
    description:
      "Continues a list with its next page. Pass the field `Next` of the previous response.",
    type: "text",
  },
} as const;

export const historyRoute = defineRoute("/v1/history", "History", {
  audit: auditKind("history"),
  GET: {
    summary: "List the changes of keys, the catalog, config entries, intentions and ACL objects",
    description:
      "A change needs read permission for its record, and its author `acl:read`. A page can be empty and still have `Next`. Consul does not have this endpoint; if its servers respond, `Server` is empty.",
    permission: "by-server",
    query: {
      ...READ_PARAMETERS,
      ...FILTERS,
      values: {
        description:
          "Adds the value that each record had before its change, if the caller may write that record. For ACL records, `acl:read` is enough.",
        type: "flag",
      },
      limit: {
        description: "The largest number of changes in the response. Default: 100; at most 1,000.",
        type: "integer",
      },
    },
    responseHeaders: "index",
    responses: { 200: { description: "One page", schema: HistoryPage } },
    handle: listChanges,
  },
  DELETE: {
    summary: "Delete the history on all servers of the datacenter",
    description: "Needs `acl:write`. Consul does not have this endpoint.",
    permission: "by-server",
    query: DC_PARAMETERS,
    responses: { 200: { description: "The servers", schema: HistoryPurge } },
    handle: purge,
  },
});
