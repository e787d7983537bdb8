/** Translates the `http-route` entries of a listener into Envoy's virtual hosts. */
import {
  oncePer,
  type HeaderChanges,
  type HttpRoute,
  type HttpRouteRule,
} from "../../model/index.ts";
import { hostnamesOf, type ApiListener } from "../api-gateway/index.ts";
import { headerFieldsInTurn } from "./header-changes.ts";
import type { Message } from "./messages.ts";
import type { UpstreamSnapshot } from "./proxy-snapshot.ts";
import { destinationOf, matchOf, settingsOf } from "./routes.ts";

export type FindUpstream = (service: string) => UpstreamSnapshot | undefined;

type Match = NonNullable<HttpRouteRule["Matches"]>[number];
type Service = NonNullable<HttpRouteRule["Services"]>[number];

const ANY: Match = {
  Headers: null,
  Method: "",
  Path: { Match: "prefix", Value: "/" },
  Query: null,
};
const MILLION = 1_000_000;

/** Returns one virtual host for each host name. It has the rules of all routes with that name. */
export function virtualHostsOf(
  listener: ApiListener,
  routes: readonly HttpRoute[],
  find: FindUpstream,
): readonly Message[] {
  const rulesOfHost = new Map<string, Set<HttpRouteRule>>();
  for (const route of routes) {
    // Envoy refuses hosts that differ only in case.
    for (const host of hostnamesOf(route, listener).map((name) => name.toLowerCase())) {
      const rules = rulesOfHost.get(host) ?? new Set();
      for (const rule of route.Rules ?? []) rules.add(rule);
      rulesOfHost.set(host, rules);
    }
  }
  const actionsOfRule = oncePer((rule: HttpRouteRule) => actionsOf(rule, find));
  return [...rulesOfHost].map(([host, rules]) => {
    // Clients name the port if it is not the default one.
    const withPort = `${host}:${listener.Port}`;
    const hasPort = /(^\*|:\d+)$/.test(host) || rulesOfHost.has(withPort);
    const matches = [...rules]
      .flatMap((rule) =>
        (rule.Matches?.length ? rule.Matches : [ANY]).map((match) => ({ match, rule })),
      )
      .toSorted((a, b) => comparePrecedence(a.match, b.match));
    return {
      name: host,
      domains: hasPort ? [host] : [host, withPort],
      routes: matches.flatMap(({ match, rule }) =>
        routesOf(translateMatch(match), actionsOfRule(rule)),
      ),
    };
  });
}

/**
 * Orders the matches of routes by precedence: the longest path first, then the most headers, then
 * the most query parameters.
 */
const comparePrecedence = (a: Match, b: Match): number =>
  b.Path.Value.length - a.Path.Value.length ||
  (b.Headers?.length ?? 0) - (a.Headers?.length ?? 0) ||
  (b.Query?.length ?? 0) - (a.Query?.length ?? 0);

function translateMatch({ Path, Headers, Query, Method }: Match): Message {
  const valueOf = ({ Match: type, Value }: Match["Path"], wanted: string): string =>
    type === wanted ? Value : "";
  const conditionOf = (one: Match["Path"] & { readonly Name: string }) => ({
    Name: one.Name,
    Present: one.Match === "present",
    Exact: valueOf(one, "exact"),
    // An empty `Exact` would stand for any value.
    Regex: one.Match === "exact" && one.Value === "" ? "^$" : valueOf(one, "regex"),
  });
  return matchOf({
    PathExact: valueOf(Path, "exact"),
    PathPrefix: valueOf(Path, "prefix"),
    PathRegex: valueOf(Path, "regex"),
    CaseInsensitive: false,
    Header: (Headers ?? []).map((one) => ({
      ...conditionOf(one),
      Prefix: valueOf(one, "prefix"),
      Suffix: valueOf(one, "suffix"),
      Invert: one.Invert,
    })),
    QueryParam: (Query ?? []).map(conditionOf),
    Methods: Method === "" ? null : [Method],
  });
}

/** The handling of a share of a rule's requests: its weight, and the fields of Envoy's route. */
interface Action {
  readonly weight: number;
  readonly fields: Message;
}

/**
 * Returns a route for each action. Weighted clusters could not have their own rewrites, retries and
 * timeouts. Envoy compares one random number of a request with the fractions of all routes, so each
 * fraction includes those before it.
 */
function routesOf(match: Message, actions: readonly Action[]): readonly Message[] {
  const total = actions.reduce((sum, { weight }) => sum + weight, 0);
  let reached = 0;
  return actions.map(({ weight, fields }, at) => {
    if (at === actions.length - 1) return { match, ...fields };
    reached += weight;
    const default_value = {
      numerator: Math.round((reached / total) * MILLION),
      denominator: "MILLION",
    };
    return { match: { ...match, runtime_fraction: { default_value } }, ...fields };
  });
}

/**
 * Returns the weighted actions of a rule. Requests without a known service get status 503, because
 * they must not reach the service of a less specific rule.
 */
function actionsOf(rule: HttpRouteRule, find: FindUpstream): readonly Action[] {
  const fail = (weight: number): Action => ({
    weight,
    fields: { direct_response: { status: 503 } },
  });
  const actions = (rule.Services ?? []).flatMap((service) => {
    const upstream = find(service.Name);
    return upstream === undefined
      ? [fail(service.Weight)]
      : serviceActions(rule, service, upstream);
  });
  const used = actions.filter(({ weight }) => weight > 0);
  return used.length > 0 ? used : [fail(1)];
}

/**
 * Returns the node for requests that match no route of a `service-router`. As in Consul, the rules
 * of the gateway replace those routes.
 */
export const lastNodeOf = ({ chain }: UpstreamSnapshot): string =>
  chain.Nodes?.[chain.StartNode]?.Routes?.at(-1)?.NextNode ?? chain.StartNode;

/**
 * Returns one action, or one for each split of the service. The filters of the service take
 * precedence over those of the rule. As in Consul, both change headers after the split.
 */
function serviceActions(
  rule: HttpRouteRule,
  service: Service,
  upstream: UpstreamSnapshot,
): readonly Action[] {
  const start = lastNodeOf(upstream);
  const splits = upstream.chain.Nodes?.[start]?.Splits;
  const retries = service.Filters.RetryFilter ?? rule.Filters.RetryFilter;
  const timeouts = service.Filters.TimeoutFilter ?? rule.Filters.TimeoutFilter;
  const PrefixRewrite = (service.Filters.URLRewrite ?? rule.Filters.URLRewrite)?.Path ?? "";
  const settings = settingsOf({ ...retries, ...timeouts, PrefixRewrite });
  const headers = mergeHeaders([rule, service]);
  return (splits?.length ? splits : [{ Weight: 100, NextNode: start, Definition: null }]).map(
    ({ Weight, NextNode, Definition }) => ({
      weight: service.Weight * (Weight / 100),
      fields: {
        route: { ...destinationOf(upstream, NextNode), ...settings },
        ...headerFieldsInTurn(Definition, headers),
      },
    }),
  );
}

/** Merges the header changes of filters. Of several changes of one header, the last one applies. */
function mergeHeaders(
  filtered: readonly Pick<HttpRouteRule, "Filters" | "ResponseFilters">[],
): HeaderChanges {
  const merge = (all: readonly HeaderChanges["RequestHeaders"][]) => ({
    Add: Object.fromEntries(all.flatMap((one) => Object.entries(one?.Add ?? {}))),
    Set: Object.fromEntries(all.flatMap((one) => Object.entries(one?.Set ?? {}))),
    Remove: all.flatMap((one) => one?.Remove ?? []),
  });
  const requests = filtered.flatMap(({ Filters }) => Filters.Headers ?? []);
  const responses = filtered.flatMap(({ ResponseFilters }) => ResponseFilters?.Headers ?? []);
  return {
    RequestHeaders: merge(requests),
    ResponseHeaders: merge(responses),
  };
}
