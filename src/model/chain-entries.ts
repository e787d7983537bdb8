/** The config entries of discovery chains: `service-router`, `service-splitter` and `service-resolver`. */
import { ENTRY_HEAD, ENTRY_TAIL, HEADER_CHANGES, later, newest } from "./entry-fields.ts";
import {
  bool,
  duration,
  float32,
  int,
  list,
  map,
  omitEmpty,
  pointer,
  struct,
  text,
  uint32,
  type Static,
} from "./schema.ts";

const goDuration = omitEmpty(duration({ output: "string" }));

const RouteHeader = struct("ServiceRouteHTTPMatchHeader", {
  Name: text(),
  Present: omitEmpty(bool()),
  Exact: omitEmpty(text()),
  Prefix: omitEmpty(text()),
  Suffix: omitEmpty(text()),
  Regex: omitEmpty(text()),
  Invert: omitEmpty(bool()),
});

const RouteQueryParam = struct("ServiceRouteHTTPMatchQueryParam", {
  Name: text(),
  Present: omitEmpty(bool()),
  Exact: omitEmpty(text()),
  Regex: omitEmpty(text()),
});

/** A route for some requests: to which service they go, and how often they are retried. */
export const ServiceRoute = struct("ServiceRoute", {
  Match: omitEmpty(
    pointer(
      struct("ServiceRouteMatch", {
        HTTP: omitEmpty(
          pointer(
            struct("ServiceRouteHTTPMatch", {
              PathExact: omitEmpty(text()),
              PathPrefix: omitEmpty(text()),
              PathRegex: omitEmpty(text()),
              CaseInsensitive: newest(bool({ description: "Applies to PathExact and PathPrefix" })),
              Header: omitEmpty(list(RouteHeader)),
              QueryParam: omitEmpty(list(RouteQueryParam)),
              Methods: omitEmpty(list(text())),
            }),
          ),
        ),
      }),
    ),
  ),
  Destination: omitEmpty(
    pointer(
      struct("ServiceRouteDestination", {
        Service: omitEmpty(text()),
        ServiceSubset: omitEmpty(text()),
        Namespace: omitEmpty(text()),
        Partition: later(text()),
        PrefixRewrite: omitEmpty(text()),
        RequestTimeout: goDuration,
        NumRetries: omitEmpty(uint32(int())),
        RetryOnConnectFailure: omitEmpty(bool()),
        RetryOnStatusCodes: omitEmpty(list(uint32(int()))),
        RetryOn: later(list(text(), { description: "Conditions of Envoy, such as 5xx or reset" })),
        IdleTimeout: later(duration({ output: "string" })),
        ...HEADER_CHANGES,
      }),
    ),
  ),
});
export type ServiceRoute = Static<typeof ServiceRoute>;

export const ServiceRouter = struct("ServiceRouterConfigEntry", {
  ...ENTRY_HEAD,
  Routes: list(ServiceRoute),
  ...ENTRY_TAIL,
});
export type ServiceRouter = Static<typeof ServiceRouter>;

export const ServiceSplit = struct("ServiceSplit", {
  Weight: float32({ description: "Percentage, in steps of 0.01" }),
  Service: omitEmpty(text()),
  ServiceSubset: omitEmpty(text()),
  Namespace: omitEmpty(text()),
  Partition: later(text()),
  ...HEADER_CHANGES,
});
export const ServiceSplitter = struct("ServiceSplitterConfigEntry", {
  ...ENTRY_HEAD,
  Splits: list(ServiceSplit),
  ...ENTRY_TAIL,
});
export type ServiceSplitter = Static<typeof ServiceSplitter>;

export const ServiceResolverSubset = struct("ServiceResolverSubset", {
  Filter: omitEmpty(text()),
  OnlyPassing: omitEmpty(bool()),
});

/** How proxies distribute connections and requests over the instances of a service. */
export const LoadBalancer = struct("LoadBalancer", {
  Policy: omitEmpty(
    text({ description: "random, round_robin, least_request, ring_hash or maglev" }),
  ),
  RingHashConfig: omitEmpty(
    pointer(
      struct("RingHashConfig", {
        MinimumRingSize: omitEmpty(int()),
        MaximumRingSize: omitEmpty(int()),
      }),
    ),
  ),
  LeastRequestConfig: omitEmpty(
    pointer(struct("LeastRequestConfig", { ChoiceCount: omitEmpty(uint32(int())) })),
  ),
  HashPolicies: omitEmpty(
    list(
      struct("HashPolicy", {
        Field: omitEmpty(text({ description: "header, cookie or query_parameter" })),
        FieldValue: omitEmpty(text({ description: "Name of the header, cookie or parameter" })),
        CookieConfig: omitEmpty(
          pointer(
            struct("CookieConfig", {
              Session: omitEmpty(bool()),
              TTL: omitEmpty(duration()),
              Path: omitEmpty(text()),
            }),
          ),
        ),
        SourceIP: omitEmpty(bool()),
        Terminal: omitEmpty(bool()),
      }),
    ),
  ),
});
export type LoadBalancer = Static<typeof LoadBalancer>;

export const FailoverPolicy = struct("ServiceResolverFailoverPolicy", {
  Mode: omitEmpty(text()),
  Regions: omitEmpty(list(text())),
});

export const PrioritizeByLocality = struct("ServiceResolverPrioritizeByLocality", {
  Mode: omitEmpty(text()),
});

export const ServiceResolver = struct("ServiceResolverConfigEntry", {
  ...ENTRY_HEAD,
  DefaultSubset: omitEmpty(text()),
  Subsets: omitEmpty(map(ServiceResolverSubset)),
  Redirect: omitEmpty(
    pointer(
      struct("ServiceResolverRedirect", {
        Service: omitEmpty(text()),
        ServiceSubset: omitEmpty(text()),
        Namespace: omitEmpty(text()),
        Partition: later(text()),
        Datacenter: omitEmpty(text()),
        Peer: later(text()),
        SamenessGroup: later(text()),
      }),
    ),
  ),
  Failover: omitEmpty(
    map(
      struct("ServiceResolverFailover", {
        Service: omitEmpty(text()),
        ServiceSubset: omitEmpty(text()),
        Namespace: omitEmpty(text()),
        Datacenters: omitEmpty(list(text())),
        Targets: later(
          list(
            struct("ServiceResolverFailoverTarget", {
              Service: omitEmpty(text()),
              ServiceSubset: omitEmpty(text()),
              Partition: omitEmpty(text()),
              Namespace: omitEmpty(text()),
              Datacenter: omitEmpty(text()),
              Peer: omitEmpty(text()),
            }),
          ),
        ),
        Policy: later(pointer(FailoverPolicy)),
        SamenessGroup: later(text()),
      }),
      { description: "By subset; * applies to all others" },
    ),
  ),
  PrioritizeByLocality: later(pointer(PrioritizeByLocality)),
  ConnectTimeout: goDuration,
  RequestTimeout: later(duration({ output: "string" })),
  LoadBalancer: later(pointer(LoadBalancer)),
  ...ENTRY_TAIL,
});
export type ServiceResolver = Static<typeof ServiceResolver>;
