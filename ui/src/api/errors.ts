/** Questions about the errors of requests. The client has classified their texts. */
import { ApiError, type ErrorReason } from "@rollcall/client";

export const reasonOf = (error: unknown): ErrorReason | undefined =>
  error instanceof ApiError ? error.reason : undefined;

/**
 * Whether the agent has refused the user's request. An agent that cannot reach a server to look up
 * the token also responds with 403, but that is an outage.
 */
export const isForbidden = (error: unknown): boolean =>
  error instanceof ApiError && error.status === 403 && error.reason !== "token-unresolved";

/** Whether a token or another ACL record does not exist. */
export const isAclNotFound = (error: unknown): boolean =>
  reasonOf(error) === "token-unknown" || reasonOf(error) === "acl-record-missing";
