/** Error texts for tests, as agents of Rollcall and Consul send them. */
import { UNKNOWN_EFFECT, type ErrorReason } from "./classify-error.ts";

/** The texts of each reason. The compiler requires a row for each new reason. */
export const ERROR_TEXTS: Readonly<Record<ErrorReason, readonly string[]>> = {
  "permission-denied": ["Permission denied", "Reading keyring denied by ACLs"],
  "token-unknown": [
    "ACL not found",
    "no valid token ID provided: ACL not found",
    "ACL system must be bootstrapped before making any requests that require authorization: ACL not found",
  ],
  "token-unresolved": [
    "Permission denied: no server could resolve the token",
    "Permission denied: token with AccessorID 'primary-dc-down' lacks permission 'key:read'",
  ],
  "acl-record-missing": [
    "token does not exist: ACL not found",
    "token has expired: ACL not found",
    "Requested binding rule does not exist: ACL not found",
    "policy not found in namespace default: ACL not found",
    'ACL not found: auth method "ci" not found',
  ],
  "hostname-unknown": [
    'Rejected a request from a web page with an unknown name in the Host header: "a.example". To allow it, add the name to http_config.allowed_hosts',
  ],
  "acls-disabled": ["ACL support disabled"],
  "acls-bootstrapped": [
    "ACL bootstrap no longer allowed (reset index: 7)",
    "Permission denied: rpc error making call: ACL bootstrap no longer allowed (reset index: 7)",
  ],
  "reset-index-wrong": ["Invalid bootstrap reset index (specified 1, reset index: 7)"],
  "local-tokens-disabled": ["Local tokens are disabled"],
  "invalid-authorization": ['Invalid ACL resource requested: "x"'],
  "login-unavailable": ["The login could not be checked, try again later: no response"],
  "peering-secret-invalid": [
    "invalid peering establishment secret",
    "a new peering token must be generated: invalid peering establishment secret",
  ],
  "no-leader": ["No cluster leader", "node is not the leader", "leadership transfer in progress"],
  "no-servers": ["No known Consul servers"],
  "server-unreachable": ["rpc error getting client: failed to get conn: dial tcp: i/o timeout"],
  "connection-lost": [
    "rpc error making call: EOF",
    "rpc error making call: keepalive timeout",
    "rpc error making call: read ECONNRESET",
    "rpc error making call: read tcp 10.0.0.1:1->10.0.0.2:8300: read: connection reset by peer",
  ],
  "leadership-lost": ["leadership lost while committing log"],
  "server-not-ready": ["Not ready to serve consistent reads"],
  "tokens-not-replicated": ["This server has not replicated the latest tokens yet. Retry later."],
  "datacenter-unknown": ["No path to datacenter"],
  "datacenter-unreachable": ["Remote DC has no server currently reachable"],
  "rate-limited": ["Rate limit reached, try again later", "RPC rate limit exceeded"],
  "server-rate-limited": ["rate limit exceeded, try again later or against a different server"],
  "leader-rate-limited": [
    "rate limit exceeded for operation that can only be performed by the leader, try again later",
  ],
  "method-unknown": ["rpc: can't find method A.B", "rpc: can't find service A.B"],
  "config-kind-unknown": ["invalid config entry kind: mesh"],
  "mesh-disabled": ["Connect must be enabled in order to use this endpoint"],
  "peering-disabled": ["peering must be enabled to use this endpoint"],
  "ca-not-ready": ["CA has not finished initializing"],
  "ca-state-read-only": ["CA Provider State is read-only"],
  "protocol-mismatch": [
    'service "web" has protocol "tcp", which is incompatible with L7 intentions permissions',
  ],
  "snapshot-not-ready": [
    "cannot take snapshot now",
    "Raft error when taking snapshot: cannot take snapshot now",
  ],
  "query-missing": ["Query not found"],
  "query-name-taken": ["name 'shop' aliases an existing query name"],
  "intention-missing": ["Intention not found", "Cannot delete non-existent intention: '1'"],
  "intention-name-required": ["cannot use legacy intention API to edit intentions"],
  "node-missing": ["Missing node registration"],
  "service-missing": ["Unknown service 'web'", "Unknown service ID 'web'"],
  "check-missing": ["Unknown check 'web'", "Unknown check ID 'web'"],
  "session-invalid": ['invalid session "1"'],
  "session-check-failing": [
    "Check 'serfHealth' is in critical state",
    "Missing check 'serfHealth' registration",
  ],
  "index-stale": ['failed to set key "a", index is stale'],
  "key-condition-failed": ['failed to lock key "a", lock is already held', `key "a" doesn't exist`],
};

/** All texts that would mislead code that searches an error for them. */
export const MISLEADING_NAMES: readonly string[] = [
  ...Object.values(ERROR_TEXTS).flat(),
  "x while committing log",
  `x${UNKNOWN_EFFECT}`,
  "x (limit: reply_size)",
  "x: No cluster leader",
  "failed: No cluster leader",
  "lookup failed: No cluster leader",
  "does not exist: ACL not found",
  "x' lacks permission 'acl:write",
];
