export * from "./acl-hash.ts";
export * from "./acl.ts";
export * from "./agent-task.ts";
export * from "./auto-config.ts";
export * from "./autopilot.ts";
export * from "./backup-status.ts";
export { CATALOG_OVERVIEW, CatalogOverview, overviewOf } from "./catalog-overview.ts";
export * from "./catalog-summary.ts";
export * from "./blake2b.ts";
export * from "./catalog.ts";
export * from "./repeated-records.ts";
export * from "./commands.ts";
export * from "./chain-entries.ts";
export * from "./config-entry.ts";
export * from "./proxy-settings.ts";
export * from "./config-entry-codec.ts";
export type { HeaderChanges, HeaderModifiers } from "./entry-fields.ts";
export * from "./gateway-entries.ts";
export * from "./struct-hash.ts";
export * from "./connect-ca.ts";
export * from "./coordinate.ts";
export * from "./definitions.ts";
export * from "./discovery-chain.ts";
export * from "./distinct-tags.ts";
export * from "./intention.ts";
export * from "./enforceable-intentions.ts";
export * from "./legacy-intention.ts";
export * from "./local-scope.ts";
export * from "./fold-case.ts";
export * from "./gateway-service.ts";
export * from "./json/decode.ts";
export * from "./json/encode.ts";
export * from "./json/parse.ts";
export * from "./json/pretty.ts";
export * from "./large-collections.ts";
export * from "./long-names.ts";
export * from "./repeated-inputs.ts";
export * from "./key-path.ts";
export * from "./index-of-text.ts";
export * from "./key-intervals.ts";
export * from "./kv.ts";
export * from "./metadata.ts";
export * from "./msgpack-codec.ts";
export * from "./opaque-record.ts";
export * from "./prepared-query.ts";
export * from "./public-key.ts";
export * from "./remote-exec.ts";
export * from "./same-record.ts";
export * from "./schema.ts";
export * from "./service-config.ts";
export * from "./transparent-proxy.ts";
export * from "./service-ports.ts";
export * from "./sidecar.ts";
export * from "./state-change.ts";
export * from "./system-metadata.ts";
export * from "./virtual-ip.ts";
export * from "./peering.ts";
export type { MessageType } from "./protobuf.ts";
export { readFields, writeFields } from "./protobuf-wire.ts";
export * from "./tagged-address.ts";
export * from "./txn.ts";
export * from "./usage.ts";
export * from "./user-event.ts";
export * from "./uuid.ts";
export * from "./validate-definitions.ts";
export * from "./version.ts";
export * from "./zero-value.ts";
export {
  entriesOf,
  HASHED_CHARS_MAX,
  hasLongKey,
  hasTooManyIntegerKeys,
  INTEGER_KEYS_MAX,
  mapFromEntries,
} from "../msgpack/index.ts";
export { reportingUnknownFields, unknownFieldsOf, withUnknownFieldsOf } from "./unknown-fields.ts";
export * from "./verification.ts";
export { legacyProviderIdOf, providerIdOf } from "./ca-provider-id.ts";
