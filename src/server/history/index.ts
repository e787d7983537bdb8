/**
 * The history of changes, which each server records for itself. The history never affects the
 * replicated state.
 */
export { History } from "./history.ts";
export type { ChangeAuthor, JournalEntry } from "./journal-format.ts";
export { SUMMARIZED } from "./reduce-entries.ts";
export type { Journal } from "./journal.ts";
export {
  findPurge,
  isPurgeCommand,
  keepOwnPurges,
  purgeCommand,
  type PurgeRecord,
  type PurgeTarget,
} from "./purge-record.ts";
export { Purger } from "./purger.ts";
