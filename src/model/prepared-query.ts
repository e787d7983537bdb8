/** Prepared queries (Consul HTTP API, "Prepared Queries"). */
import {
  bool,
  extension,
  int,
  list,
  map,
  omitEmpty,
  stored,
  struct,
  text,
  type Static,
} from "./schema.ts";
import { zeroValue } from "./zero-value.ts";

const QueryTemplateOptions = struct("QueryTemplateOptions", {
  Type: text({ description: "name_prefix_match; empty if the query is not a template" }),
  Regexp: text({ description: "Matched against the whole name; match(n) returns a group" }),
  RemoveEmptyTags: bool(),
});

/** In Consul since version 1.14. */
const FailoverTarget = struct("QueryFailoverTarget", {
  Peer: text(),
  Datacenter: text(),
  Partition: omitEmpty(text()),
  Namespace: omitEmpty(text()),
});

const QueryDatacenterOptions = struct("QueryDatacenterOptions", {
  NearestN: int({ description: "Number of other datacenters to try, nearest first" }),
  Datacenters: list(text(), { description: "Datacenters to try after the nearest ones" }),
  Targets: extension(
    list(FailoverTarget, {
      description: "Datacenters and peers to try, instead of the other two fields",
    }),
  ),
});

const ServiceQuery = struct("ServiceQuery", {
  Service: text(),
  Failover: QueryDatacenterOptions,
  OnlyPassing: bool(),
  IgnoreCheckIDs: list(text()),
  Near: text({ description: "Node to sort by distance from; _agent, _ip" }),
  Tags: list(text(), { description: "Required tags; ! excludes a tag" }),
  NodeMeta: map(text()),
  ServiceMeta: map(text()),
  Connect: bool(),
  Peer: extension(text({ description: "Peer to find the instances in; empty for local ones" })),
  SamenessGroup: extension(text({ description: "Must be empty" })),
});

export const QueryDnsOptions = struct("QueryDNSOptions", {
  TTL: text({ description: "Go duration; empty: the TTL of the service" }),
});

export const PreparedQuery = stored(
  struct("PreparedQuery", {
    ID: text(),
    Name: text(),
    Session: text({ description: "The query is deleted when this session ends" }),
    Token: text(),
    Template: QueryTemplateOptions,
    Service: ServiceQuery,
    DNS: QueryDnsOptions,
    CreateIndex: int(),
    ModifyIndex: int(),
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
