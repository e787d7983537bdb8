export * from "./acl/acl-hash.ts";
export * from "./acl/acl.ts";
export * from "./agent-task.ts";
export * from "./mesh/api-gateway-entries.ts";
export * from "./auto-config.ts";
export * from "./autopilot.ts";
export * from "./reports/backup-status.ts";
export { CATALOG_OVERVIEW, CatalogOverview, overviewOf } from "./reports/catalog-overview.ts";
export * from "./reports/catalog-summary.ts";
export * from "./acl/blake2b.ts";
export * from "./catalog/catalog.ts";
export * from "./catalog/catalog-meanings.ts";
export * from "./catalog/check-meanings.ts";
export * from "./commands.ts";
export * from "./schema/common-meanings.ts";
export * from "./mesh/chain-entries.ts";
export * from "./mesh/config-entry.ts";
export * from "./mesh/jwt-provider.ts";
export * from "./catalog/proxy-settings.ts";
export * from "./mesh/config-entry-codec.ts";
export type { HeaderChanges, HeaderModifiers } from "./mesh/entry-fields.ts";
export * from "./mesh/gateway-entries.ts";
export * from "./mesh/struct-hash.ts";
export * from "./mesh/connect-ca.ts";
export * from "./catalog/coordinate.ts";
export * from "./catalog/definitions.ts";
export * from "./mesh/discovery-chain.ts";
export * from "./mesh/intention.ts";
export * from "./mesh/enforceable-intentions.ts";
export * from "./local-scope.ts";
export * from "./mesh/federation-state.ts";
export * from "./catalog/fold-case.ts";
export * from "./mesh/gateway-service.ts";
export * from "./json/decode.ts";
export * from "./json/encode.ts";
export * from "./json/pretty.ts";
export * from "./repeated-inputs.ts";
export * from "./record-types.ts";
export * from "./key-path.ts";
export * from "./index-of-text.ts";
export * from "./key-intervals.ts";
export * from "./kv.ts";
export * from "./catalog/metadata.ts";
export * from "./schema/msgpack-codec.ts";
export * from "./opaque-record.ts";
export * from "./catalog/prepared-query.ts";
export * from "./catalog/query-name.ts";
export * from "./public-key.ts";
export * from "./remote-exec.ts";
export * from "./catalog/same-record.ts";
export * from "./schema/schema.ts";
export * from "./reports/member-faults.ts";
export * from "./reports/notifications.ts";
export * from "./reports/server-report.ts";
export * from "./mesh/service-config.ts";
export * from "./mesh/transparent-proxy.ts";
export * from "./catalog/service-ports.ts";
export * from "./mesh/sidecar.ts";
export * from "./reports/purge-status.ts";
export * from "./reports/state-change.ts";
export * from "./cluster-epoch.ts";
export * from "./replication-source.ts";
export * from "./system-metadata.ts";
export * from "./mesh/virtual-ip.ts";
export * from "./mesh/peering.ts";
export * from "./mesh/peering-api.ts";
export * as proto from "./schema/protobuf.ts";
export type { MessageType } from "./schema/protobuf.ts";
export { readFields, writeFields } from "./schema/protobuf-wire.ts";
export * from "./catalog/tagged-address.ts";
export * from "./reports/troubleshooting.ts";
export * from "./txn.ts";
export * from "./reports/usage.ts";
export * from "./user-event.ts";
export * from "./uuid.ts";
export * from "./catalog/validate-definitions.ts";
export * from "./oldest-consul.ts";
export * from "./version.ts";
export * from "./schema/zero-value.ts";
export {
  entriesOf,
  HASHED_MAX_CHARS,
  hasTooManyIntegerKeys,
  mapFromEntries,
} from "../encoding/msgpack/index.ts";
export {
  reportingUnknownFields,
  unknownFieldsOf,
  withUnknownFieldsOf,
} from "./schema/unknown-fields.ts";
export * from "./reports/cluster-state.ts";
export * from "./reports/drain-notice.ts";
export {
  isProcessCheck,
  LISTENING_OUTPUT,
  LISTENING_PROBE,
  STARTING_OUTPUT,
} from "./reports/run-reports.ts";
export * from "./reports/top.ts";
export * from "./reports/usage-report.ts";
export * from "./reports/verification.ts";
export { hashCaSettings, providerIdOf, type CaKeySource } from "./mesh/ca-provider-id.ts";
