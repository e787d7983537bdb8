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
  PurgeStatus,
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
const statusBody = jsonBody(PurgeStatus);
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

const purgeKeys =
  (method: "Internal.PurgeKeys" | "Internal.PurgeStatus") =>
  async (request: HttpRequest): Promise<HttpResponse> => {
    const { query, context } = request;
    const [Key, Recurse] = [query.get("key"), query.has("recurse")];
    if (!query.has("key") || (Key === "" && !Recurse)) throw badRequest("Missing key name");
    if (Recurse && !["", "1", "true"].includes(query.get("recurse"))) {
      throw badRequest("Invalid recurse: omit it to purge a single key");
    }
    const args = { Datacenter: query.get("dc"), Token: tokenOf(request), Key, Recurse };
    return respond(statusBody(await context.delegate.call(method, args)));
  };

const FILTERS = {
  kind: {
    description: `A comma-separated list of change kinds to return: ${CHANGE_KINDS.join(", ")}. Default: all kinds.`,
    type: "text",
  },
  prefix: {
    description: "Returns only changes to records whose names start with this prefix.",
    type: "text",
  },
  service: {
    description: "Returns only changes to this service, plus changes to nodes and node checks.",
    type: "text",
  },
  author: {
    description:
      "Returns only changes made by the token with this accessor ID. Requires `acl:read`.",
    type: "text",
  },
  since: {
    description:
      "Returns only changes since this time. Accepts a relative duration, such as `2h`, or an RFC 3339 timestamp.",
    type: "text",
  },
  until: {
    description:
      "Returns only changes up to this time. Accepts a relative duration, such as `2h`, or an RFC 3339 timestamp.",
    type: "text",
  },
  after: {
    description: "Returns only changes after this Raft index.",
    type: "integer",
  },
  request: {
    description: "Returns only changes made by the request at this Raft index.",
    type: "integer",
  },
  before: {
    description: "The pagination cursor. Pass the `Next` value from the previous response.",
    type: "text",
  },
} as const;

export const historyRoute = defineRoute("/v1/history", "History", {
  audit: auditKind("history"),
  GET: {
    summary: "List changes to keys, the catalog, config entries, intentions and ACL objects",
    description:
      "You need read access to a record to see its changes, and `acl:read` to see their authors. An empty page can still include `Next`. Not available in Consul; if a Consul server responds, `Server` is empty.",
    permission: "by-server",
    query: {
      ...READ_PARAMETERS,
      ...FILTERS,
      values: {
        description:
          "Includes each record's previous value if you have write access to the record. For ACL records, `acl:read` is enough.",
        type: "flag",
      },
      limit: {
        description: "The maximum number of changes to return. Default: 100; at most 1,000.",
        type: "integer",
      },
    },
    responseHeaders: "index",
    responses: { 200: { description: "One page", schema: HistoryPage } },
    handle: listChanges,
  },
  DELETE: {
    summary: "Delete the history on all servers in the datacenter",
    description: "Requires `acl:write`. Not available in Consul.",
    permission: "by-server",
    query: DC_PARAMETERS,
    responses: { 200: { description: "The servers", schema: HistoryPurge } },
    handle: purge,
  },
});

const PURGE_PARAMETERS = {
  ...DC_PARAMETERS,
  key: { description: "The key whose past values are erased. Required.", type: "text" },
  recurse: { description: "Treats `key` as a prefix, which can be empty.", type: "flag" },
} as const;

export const historyPurgeRoute = defineRoute("/v1/history/purge", "History", {
  audit: ({ query }) => [{ kind: "history", name: query.get("key") }],
  PUT: {
    summary: "Erase the past values of a key or prefix on all servers in the datacenter",
    description:
      "Erases the values from the history, the Raft log and the Raft snapshots. The response waits a few seconds for the servers, so check each one's `Status`. Requires `acl:write`. Not available in Consul.",
    permission: "by-server",
    query: PURGE_PARAMETERS,
    responses: { 200: { description: "The progress", schema: PurgeStatus } },
    handle: purgeKeys("Internal.PurgeKeys"),
  },
  GET: {
    summary: "Read the progress of the latest purge of a key or prefix",
    description:
      "Waits a few seconds for servers that are still working. Requires `acl:write`. Not available in Consul.",
    permission: "by-server",
    query: PURGE_PARAMETERS,
    responses: {
      200: { description: "The progress", schema: PurgeStatus },
      404: { description: "This key or prefix has no purge" },
    },
    handle: purgeKeys("Internal.PurgeStatus"),
  },
});
