export {
  ERRORS,
  RollcallError,
  formatErrorList,
  messageOf,
  refused,
  unreachable,
} from "./errors.ts";
export type { ErrorCode } from "./errors.ts";
