export {
  checkJsonKeys,
  checkJsonValues,
  checkRequest,
  ELEMENTS_PER_LIST,
  nameTooLong,
  requestTooLarge,
  tooManyValues,
} from "./check-request.ts";
export { memoryUpTo, stringifyFreeForm } from "./memory-size.ts";
export {
  codeOfLimitMessage,
  LimitError,
  LimitLog,
  replyTooLarge,
  requireReplyFits,
  withPrefix,
} from "./limit-log.ts";
export { DNS_FEED_LIMITS, LIMITS, TOOL_LIMITS } from "./limits.ts";
export type { Limit, LimitName } from "./limits.ts";
export { sweepRegularly, SWEEP_INTERVAL_MS } from "./cache-sweeps.ts";
export { heapFull, monitorHeap } from "./heap-monitor.ts";
export { BUDGET_SHARE, MemoryBudget } from "./memory-budget.ts";
export type { Account } from "./memory-budget.ts";
export { FairBucket, type Caller } from "./fair-bucket.ts";
export {
  archiveMaxBytes,
  decodeUserText,
  inputTooLarge,
  PEM_TEXT,
  readOptionalBytes,
  readOptionalText,
  readUserBytes,
  readUserText,
} from "./user-files.ts";
export { TokenBucket } from "./token-bucket.ts";
export { CONNECTION_BYTES, StreamMemory } from "./stream-memory.ts";
