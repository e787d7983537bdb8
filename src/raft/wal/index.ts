/** A segmented write-ahead log for entries, terms and votes. */
export { decodeCheckedJson, encodeCheckedJson } from "./checked-json.ts";
export { crc32c } from "./crc32c.ts";
export { memoryWal } from "./memory-wal.ts";
export { openWal } from "./segmented-wal.ts";
export type { HardState, IndexRange, Wal, WalEntry, WalOptions, WalState } from "./wal.ts";
