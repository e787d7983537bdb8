export { agentFlags } from "./agent-flags.ts";
export {
  isBucketUnused,
  parseBackupLocation,
  UNUSED_BUCKET_TEXT,
  type BackupLocation,
} from "./backup-location.ts";
export { recordDataFormat, requireSupportedDataFormat } from "./data-format.ts";
export { Flags, parseFlags, type FlagSpec } from "./flags.ts";
export type { BlockFields } from "./keys/block-fields.ts";
export { keyRow, KEYS } from "./keys/table.ts";
export {
  loadConfig,
  loadConfigFiles,
  loadDefinitions,
  type ReceivedSettings,
} from "./load-config.ts";
export { readRaftNodeId, writeRaftNodeId } from "./raft-node-id.ts";
export { keysNeedingRestart, withReloadableKeys } from "./reloadable-keys.ts";
export { withTokens } from "./runtime-config.ts";
export type * from "./runtime-config.ts";
export { syslogFacility } from "./syslog-facility.ts";
export { hideSecrets, withoutSecretParts, withoutSecrets } from "./hide-secrets.ts";
export { allowsConnectionsByDefault } from "./runtime-config.ts";
export { isAnyAddress, isLoopbackIp } from "./ip.ts";
