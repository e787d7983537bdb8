/** Config entries: decoding, normalization, and validation against the other entries. */
export { decodeConfigEntry, decodeRecord, hasDurationWithoutUnit } from "./decode-entry.ts";
export {
  extensionsOfEntry,
  newestFieldOf,
  unsupportedFeatureOf,
  unsupportedPartOf,
} from "./later-fields.ts";
export {
  compileChain,
  namedServicesOf,
  type ConfigEntries,
  type ConfigEntryChange,
} from "./entry-change.ts";
export { requireValidEntryChange, requireValidForConsul } from "./validate-change.ts";
export { hasNewestFields, normalizeConfigEntry, parseBootstrapEntries } from "./validate-entry.ts";
export { REQUEST_HEADERS_MAX_KB } from "./validate-defaults.ts";
export { HEADER_NAME, validateHeaderChanges } from "./validate-headers.ts";
export { ENVOY_CIPHER_SUITES } from "./validate-mesh.ts";
export { listenerTls, serviceTls } from "./validate-gateway.ts";
export { apiListenerTls } from "./validate-api-gateway.ts";
export { validatePatternsOfEntry } from "./regular-expressions.ts";
