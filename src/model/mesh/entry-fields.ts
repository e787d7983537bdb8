/** The fields that several kinds of config entries have. */
import { MESH_MEANINGS } from "./mesh-meanings.ts";
import { RAFT_INDEXES } from "../schema/common-meanings.ts";
import {
  described,
  duration,
  extension,
  int,
  list,
  map,
  nullableDuration,
  nullableInt,
  omitEmpty,
  pointer,
  struct,
  text,
  uint32,
  uint64,
  type Static,
  type TSchema,
} from "../schema/schema.ts";

export const ENTRY_HEAD = {
  Kind: text({
    description:
      "The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required.",
  }),
  Name: text({
    description:
      "The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`.",
  }),
};

/** Marks a field that Consul 1.16 has, and Consul 1.8 does not. */
export const later = <T extends TSchema>(field: T): T => extension(omitEmpty(field));

/** Marks a field that only versions of Consul after 1.16 have. */
export const newest = <T extends TSchema>(field: T): T => ({ ...later(field), "x-newest": true });

export const ENTRY_TAIL = {
  Meta: omitEmpty(
    map(text(), {
      description:
        "Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one.",
    }),
  ),
  Hash: later(
    uint64({
      description:
        "A hash of the entry's content. The servers compute it at each write, and ignore a given value.",
    }),
  ),
  ...RAFT_INDEXES,
};

/** When proxies exclude instances that fail. */
export const PassiveHealthCheck = struct("PassiveHealthCheck", {
  Interval: omitEmpty(
    duration({
      description:
        "The time between two rounds in which the proxy reviews which instances are excluded. Default: Envoy's 10 seconds.",
    }),
  ),
  MaxFailures: omitEmpty(
    uint32(
      int({
        description:
          "The number of failures in a row (5xx responses or failed connections) after which the proxy excludes an instance. Default: Envoy's 5.",
      }),
    ),
  ),
  EnforcingConsecutive5xx: omitEmpty(
    uint32(
      nullableInt({
        description:
          "The probability, in percent, that an instance is really excluded when it reaches `MaxFailures`. Default: Envoy's 100.",
      }),
    ),
  ),
  EnforcingConsecutiveGatewayFailure: newest(
    uint32(
      nullableInt({
        description:
          "The probability, in percent, that an instance is really excluded when it reaches `ConsecutiveGatewayFailure`. Default: Envoy's 0.",
      }),
    ),
  ),
  Consecutive5xx: newest(
    uint32(
      nullableInt({
        description:
          "The number of 5xx responses in a row after which the proxy excludes an instance. If it is set, it replaces `MaxFailures`.",
      }),
    ),
  ),
  ConsecutiveGatewayFailure: newest(
    uint32(
      nullableInt({
        description:
          "The number of responses with status 502, 503 or 504 in a row after which the proxy can exclude an instance. Default: Envoy's 5.",
      }),
    ),
  ),
  MaxEjectionPercent: omitEmpty(
    uint32(
      nullableInt({
        description:
          "The largest share of the instances, in percent, that can be excluded at one time. Default: Envoy's 10. For the service of a peer, it is always 100.",
      }),
    ),
  ),
  BaseEjectionTime: described(
    "How long an instance is excluded, multiplied by the number of times that it was excluded. Default: Envoy's 30 seconds.",
    omitEmpty(nullableDuration()),
  ),
});

/**
 * The changes that a proxy makes to HTTP headers. Values can contain Envoy's variables, such as
 * `%DOWNSTREAM_REMOTE_ADDRESS%`.
 */
const HeaderModifiers = struct("HTTPHeaderModifiers", {
  Add: omitEmpty(map(text(), { description: MESH_MEANINGS.Add })),
  Set: omitEmpty(map(text(), { description: MESH_MEANINGS.Set })),
  Remove: omitEmpty(list(text(), { description: MESH_MEANINGS.Remove })),
});
export type HeaderModifiers = Static<typeof HeaderModifiers>;

export const HEADER_CHANGES = {
  RequestHeaders: described(
    "Changes to the headers of each request, before the proxy forwards it. Values can contain Envoy's variables, such as `%DOWNSTREAM_REMOTE_ADDRESS%`.",
    later(pointer(HeaderModifiers)),
  ),
  ResponseHeaders: described(
    "Changes to the headers of each response, before the proxy returns it to the caller.",
    later(pointer(HeaderModifiers)),
  ),
};
/** The fields of routes, splits and services of ingress gateways that change headers. */
export type HeaderChanges = Readonly<Record<keyof typeof HEADER_CHANGES, HeaderModifiers | null>>;
