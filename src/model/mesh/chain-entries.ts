/**
 * The config entries of discovery chains: `service-router`, `service-splitter` and
 * `service-resolver`.
 */
import { MESH_MEANINGS } from "../catalog/mesh-meanings.ts";
import { COMMON_MEANINGS } from "../schema/common-meanings.ts";
import { ENTRY_HEAD, ENTRY_TAIL, HEADER_CHANGES, later, newest } from "./entry-fields.ts";
import {
  bool,
  described,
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
} from "../schema/schema.ts";

/** The fields that say where requests go. */
const MEANINGS = {
  Service:
    "The name of the service that receives the requests. Default: the service that this entry is named after.",
  ServiceSubset:
    "The name of a subset defined in the destination's `service-resolver`. Default: its `DefaultSubset`, or all instances.",
  Datacenter: "The datacenter to send requests to. Default: the caller's datacenter.",
  Peer: "The peer to send requests to. Can't be combined with `Datacenter` or `ServiceSubset`.",
};

const goDuration = omitEmpty(duration({ output: "string" }));

const RouteHeader = struct("ServiceRouteHTTPMatchHeader", {
  Name: text({ description: MESH_MEANINGS.HeaderName }),
  Present: omitEmpty(bool({ description: MESH_MEANINGS.Present })),
  Exact: omitEmpty(text({ description: MESH_MEANINGS.Exact })),
  Prefix: omitEmpty(text({ description: MESH_MEANINGS.Prefix })),
  Suffix: omitEmpty(text({ description: MESH_MEANINGS.Suffix })),
  Regex: omitEmpty(text({ description: MESH_MEANINGS.Regex })),
  Invert: omitEmpty(bool({ description: MESH_MEANINGS.Invert })),
});

const RouteQueryParam = struct("ServiceRouteHTTPMatchQueryParam", {
  Name: text({ description: "The name of the query parameter to test." }),
  Present: omitEmpty(bool({ description: MESH_MEANINGS.Present })),
  Exact: omitEmpty(text({ description: MESH_MEANINGS.Exact })),
  Regex: omitEmpty(text({ description: MESH_MEANINGS.Regex })),
});

/** A route for some requests: to which service they go, and how often they are retried. */
export const ServiceRoute = struct("ServiceRoute", {
  Match: described(
    "Which requests take this route. If omitted, all requests do.",
    omitEmpty(
      pointer(
        struct("ServiceRouteMatch", {
          HTTP: described(
            "Path, header, query and method conditions, all of which must match.",
            omitEmpty(
              pointer(
                struct("ServiceRouteHTTPMatch", {
                  PathExact: omitEmpty(text({ description: MESH_MEANINGS.PathExact })),
                  PathPrefix: omitEmpty(text({ description: MESH_MEANINGS.PathPrefix })),
                  PathRegex: omitEmpty(text({ description: MESH_MEANINGS.PathRegex })),
                  CaseInsensitive: newest(
                    bool({
                      description:
                        "If true, `PathExact` and `PathPrefix` are case-insensitive. Default: false.",
                    }),
                  ),
                  Header: omitEmpty(list(RouteHeader, { description: MESH_MEANINGS.Header })),
                  QueryParam: omitEmpty(
                    list(RouteQueryParam, {
                      description: "Query parameter conditions, all of which must match.",
                    }),
                  ),
                  Methods: omitEmpty(list(text(), { description: MESH_MEANINGS.Methods })),
                }),
              ),
            ),
          ),
        }),
      ),
    ),
  ),
  Destination: described(
    "Where to send matching requests, and which timeouts and retries to use. Default: the service that this entry is named after.",
    omitEmpty(
      pointer(
        struct("ServiceRouteDestination", {
          Service: omitEmpty(text({ description: MEANINGS.Service })),
          ServiceSubset: omitEmpty(text({ description: MEANINGS.ServiceSubset })),
          Namespace: omitEmpty(text({ description: COMMON_MEANINGS.Namespace })),
          Partition: later(text({ description: COMMON_MEANINGS.Partition })),
          PrefixRewrite: omitEmpty(
            text({
              description:
                "Replaces the part of the path matched by `PathPrefix` or `PathExact` before forwarding the request.",
            }),
          ),
          RequestTimeout: described(MESH_MEANINGS.RequestTimeout, goDuration),
          NumRetries: omitEmpty(uint32(int({ description: MESH_MEANINGS.NumRetries }))),
          RetryOnConnectFailure: omitEmpty(
            bool({ description: MESH_MEANINGS.RetryOnConnectFailure }),
          ),
          RetryOnStatusCodes: omitEmpty(
            list(uint32(int()), { description: MESH_MEANINGS.RetryOnStatusCodes }),
          ),
          RetryOn: later(list(text(), { description: MESH_MEANINGS.RetryOn })),
          IdleTimeout: later(
            duration({ output: "string", description: MESH_MEANINGS.IdleTimeout }),
          ),
          ...HEADER_CHANGES,
        }),
      ),
    ),
  ),
});
export type ServiceRoute = Static<typeof ServiceRoute>;

export const ServiceRouter = struct("ServiceRouterConfigEntry", {
  ...ENTRY_HEAD,
  Routes: list(ServiceRoute, {
    description:
      "The routes for requests to the service. The first matching route wins. Unmatched requests go to the service itself.",
  }),
  ...ENTRY_TAIL,
});
export type ServiceRouter = Static<typeof ServiceRouter>;

export const ServiceSplit = struct("ServiceSplit", {
  Weight: float32({
    description:
      "The percentage of requests to send to this split, in increments of 0.01. The weights of all splits must add up to 100.",
  }),
  Service: omitEmpty(text({ description: MEANINGS.Service })),
  ServiceSubset: omitEmpty(text({ description: MEANINGS.ServiceSubset })),
  Namespace: omitEmpty(text({ description: COMMON_MEANINGS.Namespace })),
  Partition: later(text({ description: COMMON_MEANINGS.Partition })),
  ...HEADER_CHANGES,
});
export const ServiceSplitter = struct("ServiceSplitterConfigEntry", {
  ...ENTRY_HEAD,
  Splits: list(ServiceSplit, {
    description:
      "The destinations to split the service's traffic across. At least one is required.",
  }),
  ...ENTRY_TAIL,
});
export type ServiceSplitter = Static<typeof ServiceSplitter>;

export const ServiceResolverSubset = struct("ServiceResolverSubset", {
  Filter: omitEmpty(
    text({
      description:
        "A filter expression that selects the subset's instances, such as `Service.Meta.version == v2`. If empty, all instances belong to the subset.",
    }),
  ),
  OnlyPassing: omitEmpty(
    bool({
      description:
        "If true, also excludes instances in the warning state. By default, only critical instances are excluded.",
    }),
  ),
});

/** How proxies distribute connections and requests over the instances of a service. */
export const LoadBalancer = struct("LoadBalancer", {
  Policy: omitEmpty(
    text({
      description:
        "The load balancing policy: `round_robin` (the default), `random`, `least_request`, or the hash-based `ring_hash` and `maglev`.",
    }),
  ),
  RingHashConfig: described(
    "Settings for the `ring_hash` policy. Not allowed with other policies.",
    omitEmpty(
      pointer(
        struct("RingHashConfig", {
          MinimumRingSize: omitEmpty(
            int({
              description:
                "The minimum number of entries in the hash ring. A larger ring distributes requests more evenly. Default: 1024.",
            }),
          ),
          MaximumRingSize: omitEmpty(
            int({
              description:
                "The maximum number of entries in the hash ring. Defaults to 8,388,608, the highest allowed value.",
            }),
          ),
        }),
      ),
    ),
  ),
  LeastRequestConfig: described(
    "Settings for the `least_request` policy. Not allowed with other policies.",
    omitEmpty(
      pointer(
        struct("LeastRequestConfig", {
          ChoiceCount: omitEmpty(
            uint32(
              int({
                description:
                  "The number of random instances to compare when picking the one with the fewest active requests. The default and minimum is 2.",
              }),
            ),
          ),
        }),
      ),
    ),
  ),
  HashPolicies: omitEmpty(
    list(
      struct("HashPolicy", {
        Field: omitEmpty(
          text({
            description:
              "The kind of value to hash: `header`, `cookie` or `query_parameter`. Can't be combined with `SourceIP`.",
          }),
        ),
        FieldValue: omitEmpty(
          text({
            description:
              "The name of the header, cookie or query parameter whose value is hashed. Required with `Field`.",
          }),
        ),
        CookieConfig: described(
          "Makes the proxy generate the cookie if it's missing from a request. Valid only when `Field` is `cookie`.",
          omitEmpty(
            pointer(
              struct("CookieConfig", {
                Session: omitEmpty(
                  bool({
                    description:
                      "If true, the proxy creates a cookie that lasts until the browser closes. Can't be combined with `TTL`.",
                  }),
                ),
                TTL: omitEmpty(
                  duration({
                    description:
                      "The lifetime of the cookie that the proxy creates. Without this field or `Session`, the proxy doesn't create one.",
                  }),
                ),
                Path: omitEmpty(
                  text({
                    description: "The `Path` attribute of the cookie that the proxy creates.",
                  }),
                ),
              }),
            ),
          ),
        ),
        SourceIP: omitEmpty(
          bool({ description: "If true, hashes the caller's IP address. Default: false." }),
        ),
        Terminal: omitEmpty(
          bool({
            description:
              "If true, skips the remaining hash policies once this one produces a hash. Default: false.",
          }),
        ),
      }),
      {
        description:
          "The request attributes that `ring_hash` and `maglev` hash on. Requests with the same hash go to the same instance.",
      },
    ),
  ),
});
export type LoadBalancer = Static<typeof LoadBalancer>;

export const FailoverPolicy = struct("ServiceResolverFailoverPolicy", {
  Mode: omitEmpty(
    text({
      description:
        "Has no effect: targets are always tried in their listed order. `proxy-defaults` accepts `sequential` and `order-by-locality`; in a `service-resolver`, it must be empty.",
    }),
  ),
  Regions: omitEmpty(
    list(text(), {
      description: "Stored but unused, because Rollcall does not order failover targets by region.",
    }),
  ),
});

export const PrioritizeByLocality = struct("ServiceResolverPrioritizeByLocality", {
  Mode: omitEmpty(text({ description: MESH_MEANINGS.LocalityMode })),
});

export const ServiceResolver = struct("ServiceResolverConfigEntry", {
  ...ENTRY_HEAD,
  DefaultSubset: omitEmpty(
    text({
      description:
        "The subset to use when a request doesn't specify one. Default: all instances of the service.",
    }),
  ),
  Subsets: omitEmpty(
    map(ServiceResolverSubset, {
      description:
        "Named groups of the service's instances, such as `v1` and `v2`, to which routes and splits can send requests. Names can contain up to 63 lowercase letters, digits and hyphens.",
    }),
  ),
  Redirect: described(
    "Sends all requests for this service to another service, subset, datacenter or peer. Can't be combined with `Failover`.",
    omitEmpty(
      pointer(
        struct("ServiceResolverRedirect", {
          Service: omitEmpty(text({ description: MEANINGS.Service })),
          ServiceSubset: omitEmpty(text({ description: MEANINGS.ServiceSubset })),
          Namespace: omitEmpty(text({ description: COMMON_MEANINGS.Namespace })),
          Partition: later(text({ description: COMMON_MEANINGS.Partition })),
          Datacenter: omitEmpty(text({ description: MEANINGS.Datacenter })),
          Peer: later(text({ description: MEANINGS.Peer })),
          SamenessGroup: later(text({ description: COMMON_MEANINGS.SamenessGroup })),
        }),
      ),
    ),
  ),
  Failover: omitEmpty(
    map(
      struct("ServiceResolverFailover", {
        Service: omitEmpty(text({ description: MEANINGS.Service })),
        ServiceSubset: omitEmpty(text({ description: MEANINGS.ServiceSubset })),
        Namespace: omitEmpty(text({ description: COMMON_MEANINGS.Namespace })),
        Datacenters: omitEmpty(
          list(text(), {
            description: "The datacenters to try, in order. Default: the caller's datacenter.",
          }),
        ),
        Targets: later(
          list(
            struct("ServiceResolverFailoverTarget", {
              Service: omitEmpty(text({ description: MEANINGS.Service })),
              ServiceSubset: omitEmpty(text({ description: MEANINGS.ServiceSubset })),
              Partition: omitEmpty(text({ description: COMMON_MEANINGS.Partition })),
              Namespace: omitEmpty(text({ description: COMMON_MEANINGS.Namespace })),
              Datacenter: omitEmpty(text({ description: MEANINGS.Datacenter })),
              Peer: omitEmpty(text({ description: MEANINGS.Peer })),
            }),
            {
              description:
                "The services, subsets, datacenters or peers to try, in order. Can't be combined with `Service`, `ServiceSubset` or `Datacenters`.",
            },
          ),
        ),
        Policy: described(
          "Reordering targets isn't supported, so `Mode` must be empty.",
          later(pointer(FailoverPolicy)),
        ),
        SamenessGroup: later(text({ description: COMMON_MEANINGS.SamenessGroup })),
      }),
      {
        description:
          "Where to send requests when no healthy instances remain. Keyed by subset name, with `*` matching all other subsets.",
      },
    ),
  ),
  PrioritizeByLocality: described(
    MESH_MEANINGS.PrioritizeByLocality,
    later(pointer(PrioritizeByLocality)),
  ),
  ConnectTimeout: described(
    "The timeout for connecting to an instance of the service. Default: 5 seconds.",
    goDuration,
  ),
  RequestTimeout: later(
    duration({
      output: "string",
      description:
        "The timeout for an HTTP request to the service, including the full response. Routes can override it. Default: 15 seconds (set by Envoy).",
    }),
  ),
  LoadBalancer: described(MESH_MEANINGS.LoadBalancer, later(pointer(LoadBalancer))),
  ...ENTRY_TAIL,
});
export type ServiceResolver = Static<typeof ServiceResolver>;
