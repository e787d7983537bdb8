export {
  ERRORS,
  RollcallError,
  formatErrorList,
  invalidConfig,
  messageOf,
  reasonOf,
  refused,
  unreachable,
} from "./errors.ts";
export type { ErrorCode } from "./errors.ts";
export { classifyError, UNKNOWN_EFFECT } from "./classify-error.ts";
export type { ErrorMeaning, ErrorReason, MissingPermission } from "./classify-error.ts";
