/**
 * The types of watches: for each type its parameters, its request to the agent, and the conversion
 * of the response into the JSON that a handler receives (Consul docs: "Watches").
 * `watch-changes.ts` sends the requests.
 */
import { invalidConfig } from "../../errors/index.ts";
import {
  jsonDecoder,
  jsonEncoder,
  list,
  longestKeyPath,
  map,
  parseQueryName,
  struct,
  text,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import type { WATCH_PARAMETERS } from "./watch-fields.ts";
import {
  AgentService,
  KeyValue,
  ServiceEntry,
  UserEvent,
  WatchedCheck,
  WatchedNode,
} from "./watch-records.ts";

export type WatchParameter = keyof typeof WATCH_PARAMETERS;

/**
 * The parameters of a watch, such as `key` or `service`, with their values. Only `tag` can have
 * several values.
 */
export type WatchParameters = ReadonlyMap<WatchParameter, readonly string[]>;

/** Query parameters, not yet URL-encoded. */
type Query = readonly (readonly [key: string, value: string])[];

export interface WatchPlan {
  readonly path: string;
  readonly query: Query;
  /**
   * Whether requests block on the hash of the last response: the agent's own services have no
   * index.
   */
  readonly usesHash?: boolean;
  /** Whether the endpoint cannot block, so that the request is repeated at an interval. */
  readonly isPolled?: boolean;
  /**
   * Converts a response to the handler's input, as compact JSON. `body` is undefined for status
   * 404; `lastIndex` is the index of the previous response, or 0.
   */
  convert(body: string | undefined, lastIndex: bigint): string;
}

interface WatchType {
  readonly allowed: readonly WatchParameter[];
  /** The required parameter, if any. */
  readonly required?: WatchParameter;
  /** Plans the request of a watch. `valueOf` returns the first value of a parameter, or "". */
  plan(valueOf: (name: WatchParameter) => string, parameters: WatchParameters): WatchPlan;
}

function filterOf(valueOf: (name: "filter") => string): Query {
  const filter = valueOf("filter");
  return filter === "" ? [] : [["filter", filter]];
}

const TYPES: Readonly<Record<string, WatchType>> = {
  key: {
    allowed: ["key"],
    required: "key",
    plan: (valueOf) => keyPlan(valueOf("key")),
  },
  keyprefix: {
    allowed: ["prefix"],
    required: "prefix",
    plan: (valueOf) => keyPrefixPlan(valueOf("prefix")),
  },
  services: {
    allowed: ["filter"],
    plan: (valueOf) => jsonPlan("/v1/catalog/services", map(list(text())), filterOf(valueOf)),
  },
  nodes: {
    allowed: ["filter"],
    plan: (valueOf) => jsonPlan("/v1/catalog/nodes", list(WatchedNode), filterOf(valueOf)),
  },
  service: {
    allowed: ["service", "tag", "passingonly", "filter"],
    required: "service",
    plan: (valueOf, parameters) =>
      queryPlan(valueOf) ??
      jsonPlan(`/v1/health/service/${valueOf("service")}`, list(ServiceEntry), [
        ...(valueOf("passingonly") === "true" ? ([["passing", "1"]] as const) : []),
        ...(parameters.get("tag") ?? []).map((tag) => ["tag", tag] as const),
        ...filterOf(valueOf),
      ]),
  },
  checks: {
    allowed: ["service", "state", "filter"],
    plan(valueOf, parameters) {
      if (parameters.has("service") && parameters.has("state")) {
        throw invalidConfig("Cannot specify service and state");
      }
      return jsonPlan(
        parameters.has("service")
          ? `/v1/health/checks/${valueOf("service")}`
          : `/v1/health/state/${valueOf("state") || "any"}`,
        list(WatchedCheck),
        filterOf(valueOf),
      );
    },
  },
  agent_service: {
    allowed: ["service_id"],
    required: "service_id",
    plan: (valueOf) => ({
      ...jsonPlan(`/v1/agent/service/${valueOf("service_id")}`, AgentService),
      usesHash: true,
    }),
  },
  event: {
    allowed: ["name"],
    plan(valueOf) {
      const decode = jsonDecoder(list(UserEvent), { unknown: "ignore" });
      const encode = jsonEncoder(list(UserEvent));
      return {
        path: "/v1/event/list",
        query: valueOf("name") === "" ? [] : [["name", valueOf("name")]],
        convert(body, lastIndex) {
          const events = decode(body ?? "null") ?? [];
          const lastSeen = events.findIndex(({ ID }) => eventIndex(ID) === lastIndex);
          return encode(lastIndex === 0n ? events : events.slice(lastSeen + 1));
        },
      };
    },
  },
};

/**
 * Checks the parameters of a watch, and returns the plan of its request.
 *
 * @throws {RollcallError} `config/invalid`, with Consul's text
 */
export function planWatch(type: string, given: WatchParameters): WatchPlan {
  const row = Object.hasOwn(TYPES, type) ? TYPES[type] : undefined;
  if (row === undefined) throw invalidConfig(`Unsupported watch type: ${type}`);
  const { required, allowed } = row;
  if (required !== undefined && !given.has(required)) {
    throw invalidConfig(`Must specify a single ${required} to watch`);
  }
  const plan = row.plan((name) => given.get(name)?.[0] ?? "", given);
  const invalid = [...given.keys()].filter((name) => !allowed.includes(name));
  if (invalid.length > 0) throw invalidConfig(`Invalid parameters: [${invalid.join(" ")}]`);
  return plan;
}

function jsonConverter(schema: TSchema): (body: string) => string {
  const decode = jsonDecoder(schema, { unknown: "ignore" });
  const encode = jsonEncoder(schema);
  return (body) => encode(decode(body));
}

function jsonPlan(path: string, schema: TSchema, query: Query = []): WatchPlan {
  const convert = jsonConverter(schema);
  return { path, query, convert: (body) => (body === undefined ? "null" : convert(body)) };
}

/** Returns the plan for a service such as `web.query.consul`, or undefined for any other name. */
function queryPlan(valueOf: (name: WatchParameter) => string): WatchPlan | undefined {
  const query = parseQueryName(valueOf("service"));
  if (query === undefined) return undefined;
  if (valueOf("tag") || valueOf("filter") || valueOf("passingonly") === "true") {
    throw invalidConfig("A prepared query has its own filters. Remove tag, filter and passingonly");
  }

  const result = struct("QueryResult", { Nodes: list(ServiceEntry) });
  const decode = jsonDecoder(result, { unknown: "ignore" });
  const encode = jsonEncoder(ServiceEntry);
  return {
    path: `/v1/query/${query.name}/execute`,
    query: query.datacenter === "" ? [] : [["dc", query.datacenter]],
    isPolled: true,
    convert(body) {
      // The servers shuffle each result, which must not count as a change.
      const entries = (decode(body ?? "{}").Nodes ?? []).map((entry) => encode(entry));
      return `[${entries.toSorted().join()}]`;
    },
  };
}

type Entry = Static<typeof KeyValue>;
const decodeEntries = jsonDecoder(list(KeyValue), { unknown: "ignore" });
const encodeEntry = jsonEncoder(KeyValue);
const encodeEntries = jsonEncoder(list(KeyValue));

/**
 * Returns the plan for watching one key. A key that cannot be written as a URL path is watched
 * through the entries below its longest prefix that can (model/key-path.ts).
 */
function keyPlan(given: string): WatchPlan {
  const key = withoutLeadingSlash(given);
  const path = longestKeyPath(key);
  return {
    path: `/v1/kv/${path}`,
    query: path === key ? [] : [["recurse", ""]],
    convert(body) {
      const entry = entriesOf(body).find(({ Key }) => Key === key);
      return entry === undefined ? "null" : encodeEntry(entry);
    },
  };
}

function keyPrefixPlan(given: string): WatchPlan {
  const prefix = withoutLeadingSlash(given);
  return {
    path: `/v1/kv/${longestKeyPath(prefix)}`,
    query: [["recurse", ""]],
    convert(body) {
      const entries = entriesOf(body).filter(({ Key }) => Key.startsWith(prefix));
      return entries.length === 0 ? "null" : encodeEntries(entries);
    },
  };
}

const entriesOf = (body: string | undefined): readonly Entry[] =>
  body === undefined ? [] : (decodeEntries(body) ?? []);

/** Removes one slash from the start of a key, as Consul's client does. */
const withoutLeadingSlash = (key: string): string => (key.startsWith("/") ? key.slice(1) : key);

/**
 * Returns the X-Consul-Index of an event list that ends with this event: the XOR of the two halves
 * of its ID.
 */
export function eventIndex(id: string): bigint {
  const digits = id.replaceAll("-", "");
  if (!/^[0-9a-f]{32}$/i.test(digits)) return 0n;
  return BigInt(`0x${digits.slice(0, 16)}`) ^ BigInt(`0x${digits.slice(16)}`);
}
