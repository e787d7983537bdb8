export { aclCommand } from "./acl-commands.ts";
export type { AclView } from "./acl-view.ts";
export { caCommand } from "./ca-commands.ts";
export {
  configEntryCommand,
  entryStatusCommand,
  federationStateCommand,
  intentionCommand,
} from "./config-entry-commands.ts";
export { nodeOf } from "./catalog-write.ts";
export { respellCheckCommands } from "./check-spelling.ts";
export { ChunkCollector, faultOfChunk, isChunk, splitCommand } from "./command-chunks.ts";
export type { CommandChunk } from "./command-chunks.ts";
export { addressOfMarked, markAddress, type CommandStamp } from "./command-stamp.ts";
export {
  describeChanges,
  eventOf,
  NAME_MAX_CHARS,
  NO_DETAILS,
  nodeAt,
  tokenDescriptionOf,
  type RecordedChange,
} from "./describe-changes.ts";
export { decodeEntryBytes, decodeRecordBytes } from "./record-decoder.ts";
export { commonLengthOf, escapeKeyPart, foldCase } from "./keys.ts";
export {
  finishMigrationCommand,
  legacyIntentionCommand,
  legacyIntentionsCommand,
} from "./legacy-intention-commands.ts";
export {
  entriesAfterConsul116,
  entriesAfterConsul18,
  keysWithTtl,
  queriesWithExpressions,
  recordsWithTemplatedPolicies,
  type RecordFinder,
} from "./later-records.ts";
export {
  COMMANDS,
  decodeCommand,
  decodeStamped,
  encodeCommand,
  encodeStamped,
  faultOfCommand,
  storageDemandsOf,
} from "./log-command.ts";
export { requireQuerySession } from "./prepared-query-write.ts";
export { compileQuery, hasExpressions, INVALID_TEMPLATE, isTemplate } from "./query-template.ts";
export { nodeInfo, nodeInfos } from "./node-info.ts";
export { IndexView, ReadView } from "./read-view.ts";
export type { CachedResult, ResultWaiter } from "./result-cache.ts";
export { decodeSnapshot, scanSnapshot } from "./snapshot-decode.ts";
export { encodeSnapshot } from "./snapshot-encode.ts";
export type { SnapshotContent } from "./snapshot-encode.ts";
export { snapshotRecords } from "./snapshot-records.ts";
export type { SnapshotRecord } from "./snapshot-records.ts";
export { Store } from "./store.ts";
export type { ApplyResult, StoreObserver } from "./store.ts";
export { indexRow, tablesOfPeer } from "./tables.ts";
export type { ServiceRecord, Tables } from "./tables.ts";
export { faultOfCheckKey, missingRecordText } from "./txn-write.ts";
export { indexOfDeletedKeys, readKeyPage, type ReadableKeys } from "./key-page.ts";
export type { ApplyEffects, RecordChange } from "./write-tx.ts";
export { systemMetadataCommand } from "./system-metadata-write.ts";
export { CopiedTags } from "./copied-tags.ts";
export { sizeOfCommand } from "./record-size.ts";
export type { StorageDemand } from "./storage-demand.ts";
export { withShortOutputs } from "./with-short-outputs.ts";
