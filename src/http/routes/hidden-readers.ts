/** Whether a service that the token can't see takes its settings from a folder. */
import { struct, text } from "../../model/index.ts";
import { queryOptions, READ_PARAMETERS } from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const HiddenReaders = struct("HiddenReaders", {
  Hidden: text<"yes" | "no" | "unknown">({
    description: "`yes` or `no`, or `unknown` if the server doesn't support this request.",
  }),
});
const body = jsonBody(HiddenReaders);

async function findHiddenReaders(request: HttpRequest): Promise<HttpResponse> {
  const { query } = request;
  const selection = { Prefix: query.get("prefix"), IncludesBelow: query.has("below") };
  const args = { ...queryOptions(request), ...selection };
  const { value, meta } = await read(request, "Internal.HiddenReaders", args);
  return respond(body(value), indexHeaders(meta));
}

export const hiddenReadersRoute = defineRoute("/v1/internal/hidden-readers", "Web interface", {
  GET: {
    summary: "Check whether a service that the token can't see reads a folder with `rollcall run`",
    description: "Requires `key:read` on the folder. Not available in Consul.",
    permission: "by-server",
    query: {
      ...READ_PARAMETERS,
      prefix: {
        description: "The folder, with a trailing slash. Readers of its parents count too.",
        type: "text",
      },
      below: { description: "Also counts the readers of subfolders.", type: "flag" },
    },
    responseHeaders: "index",
    responses: { 200: { description: "The answer", schema: HiddenReaders } },
    handle: findHiddenReaders,
  },
});
