/** The fields that several kinds of config entries have. */
import {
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
} from "./schema.ts";

export const ENTRY_HEAD = { Kind: text(), Name: text() };

/** Marks a field that Consul 1.16 has, and Consul 1.8 does not. */
export const later = <T extends TSchema>(field: T): T => extension(omitEmpty(field));

/** Marks a field that only versions of Consul after 1.16 have. */
export const newest = <T extends TSchema>(field: T): T => ({ ...later(field), "x-newest": true });

export const ENTRY_TAIL = {
  Meta: omitEmpty(map(text())),
  Hash: later(uint64({ description: "Computed from the content" })),
  CreateIndex: int(),
  ModifyIndex: int(),
};

/** When proxies exclude instances that fail. */
export const PassiveHealthCheck = struct("PassiveHealthCheck", {
  Interval: omitEmpty(duration()),
  MaxFailures: omitEmpty(uint32(int())),
  EnforcingConsecutive5xx: omitEmpty(uint32(nullableInt())),
  EnforcingConsecutiveGatewayFailure: newest(uint32(nullableInt())),
  Consecutive5xx: newest(uint32(nullableInt({ description: "Replaces MaxFailures" }))),
  ConsecutiveGatewayFailure: newest(uint32(nullableInt())),
  MaxEjectionPercent: omitEmpty(uint32(nullableInt())),
  BaseEjectionTime: omitEmpty(nullableDuration()),
});

/** Values can contain Envoy's variables, such as `%DOWNSTREAM_REMOTE_ADDRESS%`. */
const HeaderModifiers = struct("HTTPHeaderModifiers", {
  Add: omitEmpty(map(text(), { description: "Appended to the values that a header has" })),
  Set: omitEmpty(map(text(), { description: "Replace the values that a header has" })),
  Remove: omitEmpty(list(text())),
});
export type HeaderModifiers = Static<typeof HeaderModifiers>;

export const HEADER_CHANGES = {
  RequestHeaders: later(pointer(HeaderModifiers)),
  ResponseHeaders: later(pointer(HeaderModifiers)),
};
/** The fields of routes, splits and services of ingress gateways that change headers. */
export type HeaderChanges = Readonly<Record<keyof typeof HEADER_CHANGES, HeaderModifiers | null>>;
