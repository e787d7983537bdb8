/** The fields that several kinds of config entries have. */
import { MESH_MEANINGS } from "../catalog/mesh-meanings.ts";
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
      "The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required.",
  }),
  Name: text({
    description:
      "The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`.",
  }),
};

/** Marks a field that stored entries can lack, and that is omitted while it is zero. */
export const later = <T extends TSchema>(field: T): T => extension(omitEmpty(field));

/** Marks a field that only versions of Consul after 1.16 have. */
export const newest = <T extends TSchema>(field: T): T => ({ ...later(field), "x-newest": true });

export const ENTRY_TAIL = {
  Meta: omitEmpty(
    map(text(), {
      description:
        "Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy.",
    }),
  ),
  Hash: later(
    uint64({
      description:
        "A hash of the entry's content. The servers compute it on every write and ignore any value you provide.",
    }),
  ),
  ...RAFT_INDEXES,
};

/** When proxies exclude instances that fail. */
export const PassiveHealthCheck = struct("PassiveHealthCheck", {
  Interval: omitEmpty(
    duration({
      description:
        "How often the proxy reevaluates which instances to eject. Default: 10 seconds (set by Envoy).",
    }),
  ),
  MaxFailures: omitEmpty(
    uint32(
      int({
        description:
          "The number of consecutive failures (5xx responses or failed connections) before the proxy ejects an instance. Default: 5 (set by Envoy).",
      }),
    ),
  ),
  EnforcingConsecutive5xx: omitEmpty(
    uint32(
      nullableInt({
        description:
          "The percentage chance that an instance is ejected when it reaches `MaxFailures`. Default: 100 (set by Envoy).",
      }),
    ),
  ),
  EnforcingConsecutiveGatewayFailure: newest(
    uint32(
      nullableInt({
        description:
          "The percentage chance that an instance is ejected when it reaches `ConsecutiveGatewayFailure`. Default: 0 (set by Envoy).",
      }),
    ),
  ),
  Consecutive5xx: newest(
    uint32(
      nullableInt({
        description:
          "The number of consecutive 5xx responses before the proxy ejects an instance. Overrides `MaxFailures`.",
      }),
    ),
  ),
  ConsecutiveGatewayFailure: newest(
    uint32(
      nullableInt({
        description:
          "The number of consecutive 502, 503 or 504 responses before the proxy can eject an instance. Default: 5 (set by Envoy).",
      }),
    ),
  ),
  MaxEjectionPercent: omitEmpty(
    uint32(
      nullableInt({
        description:
          "The maximum percentage of instances that can be ejected at a time. Default: 10 (set by Envoy). Always 100 for a peer's service.",
      }),
    ),
  ),
  BaseEjectionTime: described(
    "How long an instance stays ejected, multiplied by the number of times it's been ejected. Default: 30 seconds (set by Envoy).",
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
    "Header modifications to apply before the proxy forwards a request. Values can contain Envoy's variables, such as `%DOWNSTREAM_REMOTE_ADDRESS%`.",
    later(pointer(HeaderModifiers)),
  ),
  ResponseHeaders: described(
    "Header modifications to apply before the proxy returns a response to the caller.",
    later(pointer(HeaderModifiers)),
  ),
};
/** The fields of routes, splits and services of ingress gateways that change headers. */
export type HeaderChanges = Readonly<Record<keyof typeof HEADER_CHANGES, HeaderModifiers | null>>;
