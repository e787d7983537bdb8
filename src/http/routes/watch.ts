/**
 * `/v1/watch`: streams the current state and then each change in one response. Consul has no such
 * endpoints; the data is that of its blocking queries.
 */
import { LIMITS, replyTooLarge } from "../../limits/index.ts";
import {
  entriesOf,
  CheckServiceNode,
  DirEntry,
  jsonEncoder,
  list,
  struct,
  text,
} from "../../model/index.ts";
import { clientOfToken, hashableKeyOf } from "../../platform/index.ts";
import type { MethodName, Methods, QueryOptions } from "../../rpc/index.ts";
import { hideCheckSecrets } from "../check-secrets.ts";
import {
  DATACENTERS_PARAMETERS,
  DC_PARAMETERS,
  FILTER_PARAMETERS,
  NODE_META_PARAMETERS,
  nodeMetaFilters,
  queryOptions,
  requireParameter,
  TAG_PARAMETERS,
} from "../query-options.ts";
import { FAILED_READ_HEADERS } from "../read.ts";
import { badRequest, type HttpRequest } from "../request.ts";
import {
  instanceWithNonNullLists,
  instanceWithWanAddress,
  translateAddresses,
} from "../response-records.ts";
import type { HttpResponse, Pause } from "../response.ts";
import { defineRoute, type Operation, type Parameters } from "../route.ts";
import { wantsPassing } from "./health.ts";
import { CONTENT_TYPES, type Items, type WatchFormat } from "./watch-event.ts";
import type { WatchResult } from "./watch-stream.ts";

const WatchedService = struct("WatchedService", { Name: text(), Tags: list(text()) });
const serviceJson = jsonEncoder(WatchedService, "compact");
const instanceJson = jsonEncoder(CheckServiceNode, "compact");
const entryJson = jsonEncoder(DirEntry, "compact");
const nameJson = jsonEncoder(struct("ServiceName", { Name: text() }), "compact");
const instanceIdJson = jsonEncoder(
  struct("InstanceID", { Node: text(), ServiceID: text() }),
  "compact",
);
const kvKeyJson = jsonEncoder(struct("Key", { Key: text() }), "compact");

type ListMethod = "Catalog.ListServices" | "Health.ServiceNodes" | "KVS.List";
type Value<M extends MethodName> = Methods[M]["reply"] extends { readonly value: infer V }
  ? V
  : never;

/** The entries of `Items`. Each is encoded when it is read. */
type LazyItems = Generator<readonly [key: string, item: string], undefined>;

function* servicesOf({ Services }: Value<"Catalog.ListServices">): LazyItems {
  for (const [Name, Tags] of entriesOf(Services)) {
    yield [nameJson({ Name }), serviceJson({ Name, Tags })];
  }
}
function* instancesOf({ Nodes }: Value<"Health.ServiceNodes">): LazyItems {
  for (const instance of Nodes) {
    yield [
      instanceIdJson({ Node: instance.Node.Node, ServiceID: instance.Service.ID }),
      instanceJson(instanceWithNonNullLists(instance)),
    ];
  }
}
function* keysOf({ Entries }: Value<"KVS.List">): LazyItems {
  for (const entry of Entries) yield [entry.Key, entryJson(entry)];
}

const AT_ONCE_MAX_CHARS = 1024 * 1024;

/**
 * Encodes a small result at once, and a large one in portions.
 *
 * @throws {LimitError}
 */
function encodeItems<V>(
  request: HttpRequest,
  value: V,
  itemsOf: (value: V) => LazyItems,
  signal: AbortSignal,
): Items | Promise<Items> {
  const items = new Map<string, string>();
  let sizeChars = 0;
  for (const [key, item] of itemsOf(value)) {
    sizeChars += item.length;
    // The result is large. Discard the items so far, and encode all again in portions, so that a
    // result that waits for its turn keeps no text in memory.
    if (sizeChars > AT_ONCE_MAX_CHARS) {
      return request.encodeLarge(
        (pause) => encodeLargeItems(itemsOf(value), pause),
        Object(value),
        signal,
      );
    }
    items.set(key, item);
  }
  return items;
}

async function encodeLargeItems(lazy: LazyItems, pause: Pause): Promise<Items> {
  const items = new Map<string, string>();
  let sizeChars = 0;
  for (const [key, item] of lazy) {
    sizeChars += item.length;
    // Limit the size, because the items of an event are later joined without yielding to the event
    // loop.
    if (sizeChars > LIMITS.reply_size.value / 2) throw replyTooLarge();
    items.set(key, item);
    await pause();
  }
  return items;
}

function watchServices(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...watchOptions(request), NodeMetaFilters: nodeMetaFilters(request) };
  return watch(request, "Catalog.ListServices", args, servicesOf);
}

function watchService(request: HttpRequest): Promise<HttpResponse> {
  const args = {
    ...watchOptions(request),
    ServiceName: requireParameter(request, "Missing service name"),
    ServiceTags: request.query.all("tag"),
    NodeMetaFilters: nodeMetaFilters(request),
    Status: wantsPassing(request) ? ("passing" as const) : ("any" as const),
  };
  return watch(request, "Health.ServiceNodes", args, (value) =>
    instancesOf(
      translateAddresses(request, args.Datacenter, value, ({ Nodes, ...rest }) => ({
        ...rest,
        Nodes: Nodes.map(instanceWithWanAddress),
      })),
    ),
  );
}

function watchKeys(request: HttpRequest): Promise<HttpResponse> {
  return watch(
    request,
    "KVS.List",
    // Filters have no effect on keys.
    { ...watchOptions(request), Key: request.pathParameter, Filter: "" },
    keysOf,
    (Key) => kvKeyJson({ Key }),
  );
}

/**
 * Returns options without index and wait time, because clients with the same options share a watch.
 */
function watchOptions(request: HttpRequest): QueryOptions {
  return { ...queryOptions(request), MinQueryIndex: 0, MaxQueryTimeMs: 0 };
}

async function watch<M extends ListMethod>(
  request: HttpRequest,
  method: M,
  args: Methods[M]["args"] & QueryOptions,
  itemsOf: (value: Value<M>) => LazyItems,
  keyJson?: WatchResult["keyJson"],
): Promise<HttpResponse> {
  const { delegate } = request.context;
  const knownIndex = knownIndexOf(request);
  const format = formatOf(request);
  const read = async (minIndex: number, signal: AbortSignal): Promise<WatchResult> => {
    const result = await delegate.call(method, { ...args, MinQueryIndex: minIndex }, { signal });
    const { value, meta } = (await hideCheckSecrets(request, method, result)) as unknown as {
      value: Value<M>;
      meta: { readonly Index: number };
    };
    const items = await encodeItems(request, value, itemsOf, signal);
    return { index: meta.Index, items, keyJson };
  };

  const key = hashableKeyOf(JSON.stringify([method, args]));
  request.errorHeaders = FAILED_READ_HEADERS;
  if (request.config.acl.enabled) {
    await request.watches.unshareIfForbidden(key, () => read(0, request.signal));
  }

  const shared = request.watches.get(key, read, clientOfToken(args.Token), request.peerHost);
  const subscriber = shared.subscribe();
  const unsubscribe = (): void => subscriber[Symbol.dispose]();
  if (request.signal.aborted) unsubscribe();
  else request.signal.addEventListener("abort", unsubscribe, { once: true });
  await shared.started;

  return {
    status: 200,
    headers: ["Content-Type", CONTENT_TYPES[format], "Cache-Control", "no-cache"],
    body: undefined,
    stream: (sink) => {
      shared.start(subscriber, sink, format, knownIndex);
      return subscriber;
    },
  };
}

/**
 * Returns the index that the client already has, from `?index` or from the `Last-Event-ID` header,
 * which browsers send when they reconnect.
 */
function knownIndexOf(request: HttpRequest): number {
  const text = request.header("last-event-id") || request.query.get("index");
  if (!/^\d*$/.test(text)) throw badRequest("Invalid index");
  return Number(text);
}

function formatOf(request: HttpRequest): WatchFormat {
  return /\b(x-)?(ndjson|jsonl)\b/.test(request.header("accept")) ? "lines" : "events";
}

const TAG = "Watch";
const COMMON: Parameters = {
  ...DC_PARAMETERS,
  ...DATACENTERS_PARAMETERS,
  index: {
    description:
      "The index of the last event you received, which you can also send in the `Last-Event-ID` header. If nothing has changed since then, the stream skips the initial full state.",
    type: "integer",
  },
};
const DESCRIPTION = [
  "The response is an event stream that starts with a `state` event listing all objects in `Set`.",
  "Each subsequent `change` event lists new and changed objects in `Set` and the keys of deleted objects in `Removed`.",
  "If the client reads too slowly or a snapshot is restored, a new `state` event replaces all earlier data.",
  "A `heartbeat` event is sent every 15 seconds and includes an `Error` if the servers are unreachable.",
  "The stream uses server-sent events, or newline-delimited JSON if you send `Accept: application/x-ndjson`.",
].join(" ");

const operation = (summary: string, query: Parameters, handle: Operation["handle"]): Operation => ({
  summary,
  description: DESCRIPTION,
  permission: "by-server",
  query,
  responses: { 200: { description: "Stream of events", contentType: "text/event-stream" } },
  handle,
});

export const watchRoutes = [
  defineRoute("/v1/watch/services", TAG, {
    returnsServices: "all",
    GET: operation(
      "Watch the names and tags of all services",
      { ...COMMON, ...FILTER_PARAMETERS, ...NODE_META_PARAMETERS },
      watchServices,
    ),
  }),
  defineRoute("/v1/watch/service/:service", TAG, {
    returnsServices: "named",
    GET: operation(
      "Watch a service's instances with their nodes and checks",
      {
        ...COMMON,
        ...FILTER_PARAMETERS,
        ...TAG_PARAMETERS,
        ...NODE_META_PARAMETERS,
        passing: {
          description:
            "Returns only instances whose service and node checks are all passing. `?passing` without a value means true. Default: all instances.",
          type: "text",
        },
      },
      watchService,
    ),
  }),
  defineRoute("/v1/watch/kv/:prefix", TAG, {
    GET: operation("Watch the keys and values under a prefix", COMMON, watchKeys),
  }),
];
