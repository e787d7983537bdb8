export { aclCommand } from "./acl/acl-commands.ts";
export type { AclView } from "./acl/acl-view.ts";
export { caCommand } from "./mesh/ca-commands.ts";
export {
  configEntryCommand,
  entryStatusCommand,
  federationStateCommand,
  intentionCommand,
} from "./mesh/config-entry-commands.ts";
export { nodeOf } from "./catalog/catalog-write.ts";
export { respellCheckCommands } from "./catalog/check-spelling.ts";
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
  expiryOf,
  isOmission,
} from "./describe-changes.ts";
export { decodeEntryBytes, decodeRecordBytes, decodeToken } from "./record-decoder.ts";
export { commonLengthOf, escapeKeyPart, foldCase } from "./keys.ts";
export { finishMigrationCommand, migratedEntriesOf } from "./legacy/intention-migration.ts";
export {
  entriesAfterConsul116,
  keysWithTtl,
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
export { requireQuerySession } from "./catalog/prepared-query-write.ts";
export { compileQuery, INVALID_TEMPLATE, isTemplate } from "./query-template/query-template.ts";
export { nodeInfo, nodeInfos } from "./catalog/node-info.ts";
export { IndexView } from "./index-view.ts";
export { ReadView } from "./read-view.ts";
export type { CachedResult, ResultWaiter } from "./result-cache.ts";
export { decodeSnapshot, scanSnapshot } from "./snapshot/snapshot-decode.ts";
export { encodeSnapshot } from "./snapshot/snapshot-encode.ts";
export type { SnapshotContent } from "./snapshot/snapshot-encode.ts";
export { snapshotRecords } from "./snapshot/snapshot-records.ts";
export type { SnapshotRecord } from "./snapshot/snapshot-records.ts";
export { Store } from "./store.ts";
export type { ApplyResult, PreparingObserver, StoreObserver } from "./store.ts";
export { indexRow, tablesOfPeer } from "./tables.ts";
export type { ServiceRecord, Tables } from "./tables.ts";
export { faultOfCheckKey, missingRecordText, unknownVerbOf } from "./txn-write.ts";
export { unknownOperationOf } from "./unknown-operations.ts";
export { indexOfDeletedKeys, readKeyPage, type ReadableKeys } from "./kv/key-page.ts";
export type { ApplyEffects, RecordChange } from "./write-tx.ts";
export { deleteSystemMetadataCommand, systemMetadataCommand } from "./system-metadata-write.ts";
export { boundOfCopiedTags, CopiedTags } from "./catalog/copied-tags.ts";
export { sizeOfCommand } from "./record-size.ts";
export type { StorageDemand } from "./storage-demand.ts";
export { withShortOutputs } from "./catalog/with-short-outputs.ts";
