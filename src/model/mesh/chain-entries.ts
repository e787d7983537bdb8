/**
 * The config entries of discovery chains: `service-router`, `service-splitter` and
 * `service-resolver`.
 */
import { MESH_MEANINGS } from "./mesh-meanings.ts";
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
    "The name of the service that gets the requests. Default: the service that this entry is named after.",
  ServiceSubset:
    "The name of a subset that the `service-resolver` of the receiving service defines. Default: its `DefaultSubset`, or all instances.",
  Datacenter:
    "The datacenter whose instances get the requests. Default: the datacenter of the caller.",
  Peer: "The name of the peer whose exported service gets the requests. It cannot be combined with `Datacenter` or `ServiceSubset`.",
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
  Name: text({ description: "The name of the query parameter that this condition tests." }),
  Present: omitEmpty(bool({ description: MESH_MEANINGS.Present })),
  Exact: omitEmpty(text({ description: MESH_MEANINGS.Exact })),
  Regex: omitEmpty(text({ description: MESH_MEANINGS.Regex })),
});

/** A route for some requests: to which service they go, and how often they are retried. */
export const ServiceRoute = struct("ServiceRoute", {
  Match: described(
    "Says which requests take this route. Without it, all requests do.",
    omitEmpty(
      pointer(
        struct("ServiceRouteMatch", {
          HTTP: described(
            "The conditions for the path, headers, query and method. A request must meet all of them.",
            omitEmpty(
              pointer(
                struct("ServiceRouteHTTPMatch", {
                  PathExact: omitEmpty(text({ description: MESH_MEANINGS.PathExact })),
                  PathPrefix: omitEmpty(text({ description: MESH_MEANINGS.PathPrefix })),
                  PathRegex: omitEmpty(text({ description: MESH_MEANINGS.PathRegex })),
                  CaseInsensitive: newest(
                    bool({
                      description:
                        "If true, `PathExact` and `PathPrefix` ignore the difference between upper and lower case. Default: false.",
                    }),
                  ),
                  Header: omitEmpty(list(RouteHeader, { description: MESH_MEANINGS.Header })),
                  QueryParam: omitEmpty(
                    list(RouteQueryParam, {
                      description:
                        "Conditions for the query parameters of a request. A request must meet all of them.",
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
    "Says where the matching requests go, with which timeouts and retries. Default: the service that this entry is named after.",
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
                "Replaces the part of the path that `PathPrefix` or `PathExact` has matched, before the request is forwarded.",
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
      "The routes for requests to the service. The first route that matches decides. A request that matches none goes to the service itself.",
  }),
  ...ENTRY_TAIL,
});
export type ServiceRouter = Static<typeof ServiceRouter>;

export const ServiceSplit = struct("ServiceSplit", {
  Weight: float32({
    description:
      "The share of the requests that this split gets, in percent, in steps of 0.01. The weights of all splits must add up to 100.",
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
      "The destinations among which the requests to the service are divided. At least one is required.",
  }),
  ...ENTRY_TAIL,
});
export type ServiceSplitter = Static<typeof ServiceSplitter>;

export const ServiceResolverSubset = struct("ServiceResolverSubset", {
  Filter: omitEmpty(
    text({
      description:
        "A filter expression that selects the instances of the subset, such as `Service.Meta.version == v2`. If it is empty, all instances belong to the subset.",
    }),
  ),
  OnlyPassing: omitEmpty(
    bool({
      description:
        "If true, instances with a warning get no requests. By default, only those with a critical check get none.",
    }),
  ),
});

/** How proxies distribute connections and requests over the instances of a service. */
export const LoadBalancer = struct("LoadBalancer", {
  Policy: omitEmpty(
    text({
      description:
        "How a proxy picks an instance: `round_robin` (the default), `random`, `least_request`, or by a hash of the request with `ring_hash` or `maglev`.",
    }),
  ),
  RingHashConfig: described(
    "The settings of the policy `ring_hash`. Other policies must not have them.",
    omitEmpty(
      pointer(
        struct("RingHashConfig", {
          MinimumRingSize: omitEmpty(
            int({
              description:
                "The smallest number of entries in the hash ring. A larger ring distributes requests more evenly. Default: 1024.",
            }),
          ),
          MaximumRingSize: omitEmpty(
            int({
              description:
                "The largest number of entries in the hash ring. The default is also the maximum: 8,388,608.",
            }),
          ),
        }),
      ),
    ),
  ),
  LeastRequestConfig: described(
    "The settings of the policy `least_request`. Other policies must not have them.",
    omitEmpty(
      pointer(
        struct("LeastRequestConfig", {
          ChoiceCount: omitEmpty(
            uint32(
              int({
                description:
                  "The number of random instances among which the proxy picks the one with the fewest active requests. The default is also the minimum: 2.",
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
              "The kind of value that is hashed: `header`, `cookie` or `query_parameter`. It cannot be combined with `SourceIP`.",
          }),
        ),
        FieldValue: omitEmpty(
          text({
            description:
              "The name of the header, cookie or query parameter whose value is hashed. Required with `Field`.",
          }),
        ),
        CookieConfig: described(
          "Makes the proxy create the cookie if a request lacks it. Only for the `Field` `cookie`.",
          omitEmpty(
            pointer(
              struct("CookieConfig", {
                Session: omitEmpty(
                  bool({
                    description:
                      "If true, the proxy creates a cookie that lasts until the browser closes. It cannot be combined with `TTL`.",
                  }),
                ),
                TTL: omitEmpty(
                  duration({
                    description:
                      "The lifetime of the cookie that the proxy creates. Without this field or `Session`, the proxy creates no cookie.",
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
          bool({ description: "If true, the IP address of the caller is hashed. Default: false." }),
        ),
        Terminal: omitEmpty(
          bool({
            description:
              "If true, the later hash policies are skipped when this one has produced a hash. Default: false.",
          }),
        ),
      }),
      {
        description:
          "The parts of a request from which `ring_hash` and `maglev` compute the hash. Requests with the same hash go to the same instance.",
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
      description: "Only stored, because Rollcall does not order failover targets by region.",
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
        "The subset that gets the requests that name no subset. Default: all instances of the service.",
    }),
  ),
  Subsets: omitEmpty(
    map(ServiceResolverSubset, {
      description:
        "Named groups of the service's instances, such as `v1` and `v2`, to which routes and splits can send requests. A name has up to 63 lower-case letters, digits and `-`.",
    }),
  ),
  Redirect: described(
    "Sends all requests for this service to another service, subset, datacenter or peer. It cannot be combined with `Failover`.",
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
            description:
              "The datacenters to try, in this order. Default: the datacenter of the caller.",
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
                "The services, subsets, datacenters or peers to try, in this order. It cannot be combined with `Service`, `ServiceSubset` or `Datacenters`.",
            },
          ),
        ),
        Policy: described(
          "Choosing the order of the targets is not supported, so the `Mode` in this block must be empty.",
          later(pointer(FailoverPolicy)),
        ),
        SamenessGroup: later(text({ description: COMMON_MEANINGS.SamenessGroup })),
      }),
      {
        description:
          "Says where requests go when no healthy instance is left. The key is the name of a subset, or `*` for all others.",
      },
    ),
  ),
  PrioritizeByLocality: described(
    MESH_MEANINGS.PrioritizeByLocality,
    later(pointer(PrioritizeByLocality)),
  ),
  ConnectTimeout: described(
    "The longest time for a proxy to open a connection to an instance of the service. Default: 5 seconds.",
    goDuration,
  ),
  RequestTimeout: later(
    duration({
      output: "string",
      description:
        "The longest time for an HTTP request to the service and its whole response. A route can set its own. Default: Envoy's 15 seconds.",
    }),
  ),
  LoadBalancer: described(MESH_MEANINGS.LoadBalancer, later(pointer(LoadBalancer))),
  ...ENTRY_TAIL,
});
export type ServiceResolver = Static<typeof ServiceResolver>;
