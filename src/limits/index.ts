export { expandedSize, memoryUpTo, sizeUpTo, stringifyFreeForm } from "./expanded-size.ts";
export {
  codeOfLimitMessage,
  LimitError,
  LimitLog,
  replyTooLarge,
  withPrefix,
} from "./limit-log.ts";
export { LIMITS } from "./limits.ts";
export type { Limit, LimitName } from "./limits.ts";
