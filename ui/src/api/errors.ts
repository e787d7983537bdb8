/** The errors of requests: their meaning, and their wording for the user. */
import { ApiError, NoAnswerError, type ErrorReason } from "@rollcall/client";
import { UNKNOWN_EFFECT } from "../../../src/errors/index.ts";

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

/** Whether a write that has failed with this error may have taken effect all the same. */
export function isUncertain(error: unknown): boolean {
  if (error instanceof NoAnswerError) return true;
  if (!(error instanceof ApiError)) return false;
  // A proxy responds with a status above 501 if it has lost the agent's response.
  const isFromProxy = error.status > 501 && error.reason === undefined;
  const isLost = error.reason === "connection-lost" || error.reason === "leadership-lost";
  return error.mayHaveTakenEffect || isLost || isFromProxy;
}

const OVERLOADED = "the servers are limiting requests; try again in a moment";
const WORDING: Partial<Record<ErrorReason, string>> = {
  "permission-denied": "your token doesn't have permission",
  "token-unknown": "your token is not valid in this datacenter",
  "token-unresolved": "no server could check your token",
  "acl-record-missing": "it no longer exists",
  "no-leader": "the cluster has no leader",
  "no-servers": "the agent can't reach any server",
  "server-unreachable": "the agent can't reach a server",
  "connection-lost": "the connection to a server was lost",
  "leadership-lost": "the leader changed during the request",
  "server-not-ready": "the server is still starting",
  "datacenter-unknown": "the datacenter is unknown or unreachable",
  "datacenter-unreachable": "no server in that datacenter is responding",
  "rate-limited": OVERLOADED,
  "server-rate-limited": OVERLOADED,
  "leader-rate-limited": OVERLOADED,
  "method-unknown": "the servers don't support this feature",
  "mesh-disabled": "the service mesh is disabled",
  "peering-disabled": "peering is disabled",
  "query-missing": "the query no longer exists",
  "query-name-taken": "another query already has this name",
  "intention-missing": "the intention no longer exists",
  "index-stale": "someone else changed it",
};

/** Returns the cause of an error in the user's words, without a final period. */
export function describeError(error: unknown): string {
  if (error instanceof NoAnswerError) return "the agent did not respond";
  if (error instanceof ApiError) {
    const { missingPermission: missing, reason } = error;
    if (missing !== undefined) {
      const target = missing.target === undefined ? "" : ` on ${missing.target}`;
      return `your token needs ${missing.access}${target}`;
    }
    const wording = reason && WORDING[reason];
    if (wording !== undefined) return wording;
  }
  // Each agent that forwards a request puts this prefix before the error.
  const text = error instanceof Error ? error.message : String(error);
  return text
    .replaceAll("rpc error making call: ", "")
    .replace(UNKNOWN_EFFECT, "")
    .replace(/\.$/, "");
}
