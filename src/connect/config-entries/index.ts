/** Config entries: decoding, normalization, and validation against the other entries. */
export { decodeConfigEntry } from "./decode-entry.ts";
export { isKindOfConsul18, laterFieldOf } from "./later-fields.ts";
export { parseBootstrapEntries } from "./parse-bootstrap-entries.ts";
export {
  referencesOf,
  requireHttpForPermissions,
  validateConfigEntryChange,
  type ConfigEntries,
  type ConfigEntryChange,
} from "./validate-change.ts";
export { normalizeConfigEntry } from "./validate-entry.ts";
export { ENVOY_CIPHER_SUITES } from "./validate-mesh.ts";
export { listenerTls } from "./validate-gateway.ts";
