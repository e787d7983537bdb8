/** Prepared queries (Consul HTTP API, "Prepared Queries"). */
import { COMMON_MEANINGS, RAFT_INDEXES } from "../schema/common-meanings.ts";
import {
  bool,
  described,
  extension,
  int,
  list,
  map,
  omitEmpty,
  stored,
  struct,
  text,
  type Static,
} from "../schema/schema.ts";
import { zeroValue } from "../schema/zero-value.ts";

const QueryTemplateOptions = struct("QueryTemplateOptions", {
  Type: text({
    description:
      "With `name_prefix_match`, the query is a template that answers for every name that starts with its `Name`. It is empty for an ordinary query.",
  }),
  Regexp: text({
    description:
      "A regular expression (RE2) that is applied to the requested name. The fields of `Service` can use its groups as `${match(1)}`, `${match(2)}` and so on.",
  }),
  RemoveEmptyTags: bool({
    description:
      "If true, tags that are empty after the variables were filled in are dropped, so that they do not exclude all instances. Default: false.",
  }),
});

/**
 * A datacenter or peer to which a prepared query fails over. Consul has had it since version 1.14.
 */
const FailoverTarget = struct("QueryFailoverTarget", {
  Peer: text({
    description:
      "The name of a peer (another cluster) whose exported instances are tried. Set either this field or `Datacenter`.",
  }),
  Datacenter: text({ description: "The name of a datacenter whose instances are tried." }),
  Partition: omitEmpty(text({ description: COMMON_MEANINGS.Partition })),
  Namespace: omitEmpty(text({ description: COMMON_MEANINGS.Namespace })),
});

const QueryDatacenterOptions = struct("QueryDatacenterOptions", {
  NearestN: int({
    description:
      "The number of other datacenters to try, in the order of their estimated round-trip time. Default: 0.",
  }),
  Datacenters: list(text(), {
    description:
      "The datacenters to try, in this order, after those of `NearestN`. Unknown datacenters are skipped.",
  }),
  Targets: extension(
    list(FailoverTarget, {
      description:
        "The datacenters and peers to try, in this order. It cannot be combined with `NearestN` or `Datacenters`.",
    }),
  ),
});

const ServiceQuery = struct("ServiceQuery", {
  Service: text({
    description: "The name of the service whose instances the query returns. Required.",
  }),
  Failover: described(
    "Where the query looks if this datacenter has no healthy instance. The first place that has one provides the result.",
    QueryDatacenterOptions,
  ),
  OnlyPassing: bool({
    description:
      "If true, instances with a warning are left out too. By default, only those with a critical check are left out.",
  }),
  IgnoreCheckIDs: list(text(), {
    description:
      "The IDs of checks whose status does not count when the query decides whether an instance is healthy.",
  }),
  Near: text({
    description:
      "Sorts the instances by their estimated round-trip time from the node with this name. `_agent` is the agent that got the request, and `_ip` is the node with the client's address. Default: a random order.",
  }),
  Tags: list(text(), {
    description:
      "The tags that an instance must all have. A tag that starts with `!` is one that the instance must not have.",
  }),
  NodeMeta: map(text(), {
    description:
      "The pairs of keys and values that the metadata of an instance's node must contain.",
  }),
  ServiceMeta: map(text(), {
    description: "The pairs of keys and values that the metadata of an instance must contain.",
  }),
  Connect: bool({
    description:
      "If true, the query returns what accepts mesh connections for the service: its proxies and its native instances. Default: false.",
  }),
  Peer: extension(
    text({
      description:
        "The name of the peer (another cluster) whose exported instances the query returns. Default: the instances of this cluster.",
    }),
  ),
  SamenessGroup: extension(text({ description: COMMON_MEANINGS.SamenessGroup })),
});

export const QueryDnsOptions = struct("QueryDNSOptions", {
  TTL: text({
    description:
      "How long resolvers may cache the DNS answers of the query, such as `10s`. Default: the `dns_config.service_ttl` of the service.",
  }),
});

export const PreparedQuery = stored(
  struct("PreparedQuery", {
    ID: text({ description: "The UUID of the query, which the servers choose." }),
    Name: text({
      description:
        "A unique name by which clients can run the query in place of its ID, also as `NAME.query.consul` in DNS. For a template, it is the prefix of the names that the template answers.",
    }),
    Session: text({
      description:
        "The ID of a session. The query is deleted when this session ends. Default: the query stays until it is deleted.",
    }),
    Token: text({
      description:
        "An ACL token with whose permissions the query runs, whoever calls it. Default: the token of the caller. Responses show `<hidden>` to callers without `acl:write`.",
    }),
    Template: described(
      "Makes the query a template, which answers for many names.",
      QueryTemplateOptions,
    ),
    Service: described(
      "Says which instances the query returns, and where it looks if there are none.",
      ServiceQuery,
    ),
    DNS: described("The settings for answers to this query over DNS.", QueryDnsOptions),
    ...RAFT_INDEXES,
  }),
);
export type PreparedQuery = Static<typeof PreparedQuery>;

/** Body of log command 7. "delete" has only the ID. */
export const PreparedQueryRequest = struct(
  "PreparedQueryRequest",
  { Datacenter: text(), Op: text<"create" | "update" | "delete">(), Query: PreparedQuery },
  { Token: text() },
);
export type PreparedQueryRequest = Static<typeof PreparedQueryRequest>;

export const ZERO_QUERY = zeroValue(PreparedQuery);
