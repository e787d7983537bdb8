/**
 * Turns the text of an agent's error into a reason and fields. Consul's protocols carry only texts,
 * so this is the one place that knows their wording.
 *
 * Errors quote names that callers choose, such as a key named "ACL not found". So each pattern
 * matches only at the start of a text, after the prefixes that agents add when they pass it on.
 *
 * `npm run generate` copies this file from `src/errors/` into `@rollcall/client`, which has no
 * dependencies. It must not import anything.
 */

/** The known causes of an agent's errors. Add one only if a caller reacts to it. */
export type ErrorReason =
  /** The token is valid, but lacks a permission. */
  | "permission-denied"
  /** The request's token does not exist, or has expired. */
  | "token-unknown"
  /** No server could look up the request's token. This is an outage: the token may be valid. */
  | "token-unresolved"
  /** The token, policy, role, binding rule or auth method that the request names does not exist. */
  | "acl-record-missing"
  /** A browser without a secret token has used a hostname that the agent does not know. */
  | "hostname-unknown"
  | "acls-disabled"
  | "acls-bootstrapped"
  | "reset-index-wrong"
  | "local-tokens-disabled"
  | "invalid-authorization"
  /** A login could not be checked, because the identity provider has failed. Try again later. */
  | "login-unavailable"
  | "peering-secret-invalid"
  /** The cluster has no leader. The request had no effect. */
  | "no-leader"
  /** The agent knows no server. The request had no effect. */
  | "no-servers"
  /** An agent could not connect to the next server. The request had no effect. */
  | "server-unreachable"
  /** The connection to a server failed during the request. */
  | "connection-lost"
  /** The leader changed during the request. */
  | "leadership-lost"
  /** The server has just started or been elected. The request had no effect. */
  | "server-not-ready"
  | "tokens-not-replicated"
  | "datacenter-unknown"
  | "datacenter-unreachable"
  /** A limit of the agent, or of the certificate authority. */
  | "rate-limited"
  /** A limit of one server. Another server may accept the request. */
  | "server-rate-limited"
  /** A limit of the leader. No other server could handle the request. */
  | "leader-rate-limited"
  /** The server is older than the request, or is not a Rollcall server. */
  | "method-unknown"
  | "config-kind-unknown"
  | "mesh-disabled"
  | "peering-disabled"
  | "ca-not-ready"
  | "ca-state-read-only"
  /** A config entry needs another protocol than the one of its service. */
  | "protocol-mismatch"
  | "snapshot-not-ready"
  | "query-missing"
  | "query-name-taken"
  | "intention-missing"
  /** The intention is part of a config entry, so it has no ID. */
  | "intention-name-required"
  | "node-missing"
  | "service-missing"
  | "check-missing"
  | "session-invalid"
  /** A check of a new session is critical, or the node's own check is not registered yet. */
  | "session-check-failing"
  /** The index of a check-and-set write is not the current one. */
  | "index-stale"
  /** Another condition on a key in a transaction is not met, or the key does not exist. */
  | "key-condition-failed";

/** A permission that a token lacks. */
export interface MissingPermission {
  /** The token's accessor ID. Undefined for the anonymous token. */
  readonly accessor: string | undefined;
  /** The resource and the access, such as `key:write`. */
  readonly access: string;
  /** The records that were denied, as the error quotes them, such as `"app/color"`. */
  readonly target: string | undefined;
}

/** The facts that the text of an error states. */
export interface ErrorMeaning {
  /** The cause, or undefined if no caller tells it from other errors. */
  readonly reason: ErrorReason | undefined;
  /** Whether the error says that a write may have been executed, or may still be. */
  readonly mayHaveTakenEffect: boolean;
  /** The permission that a `permission-denied` error names, if it names one. */
  readonly missingPermission: MissingPermission | undefined;
  /** The index that allows another bootstrap, if the error refuses a bootstrap of the ACLs. */
  readonly resetIndex: string | undefined;
  /** The line and the problem, if the error refuses the syntax of a policy's rules. */
  readonly ruleFault: { readonly line: number; readonly text: string } | undefined;
  /** The datacenter in which to read and write again, if a secondary one refuses check-and-set. */
  readonly primaryDatacenter: string | undefined;
}

/** The warning that agents append to the error of a write whose outcome is unknown. */
export const UNKNOWN_EFFECT =
  " (the write may have taken effect: read the data before you repeat it)";

/**
 * The prefixes of forwarding agents, and those that name a failed step. None contains a name. A
 * step that failed "while committing log" is itself the cause.
 */
const PREFIX_PATTERNS = [
  /rpc(?: |insecure: )error making call: /,
  /rpc error: code = \w+ desc = /,
  /[Ff]ailed (?!to write while)[A-Za-z ]{1,60}: /,
  /(?:(?:raft )?apply|Intention lookup) failed: /,
  /Raft error when \w+ snapshot: /,
  /error executing [a-z ]{1,30} blocking query: /,
  /Error communicating with the ACL Datacenter: /,
];
const PREFIXES = new RegExp(`^(?:${PREFIX_PATTERNS.map(({ source }) => source).join("|")}){0,16}`);

const RECORD_MISSING =
  /^(?:Requested )?(?:token|policy|role|binding rule|auth method) (?:does not exist|(?:has|is) expired|not found in namespace [\w-]+): ACL not found/;

const NEEDS_PRIMARY = /^Check-and-set needs the primary datacenter "([^"]*)"/;

/** The first matching row applies. */
const REASONS: readonly (readonly [start: RegExp, reason: ErrorReason])[] = [
  [/^Permission denied: no server could resolve the token/, "token-unresolved"],
  // Consul gives this accessor to a token that it could not resolve.
  [/^Permission denied: token with AccessorID 'primary-dc-down'/, "token-unresolved"],
  [/^(?:Permission denied: )*(?:rpc error making call: )*ACL bootstrap no/, "acls-bootstrapped"],
  [/^Invalid bootstrap reset index/, "reset-index-wrong"],
  [/^(?:Permission denied|(?:Reading|Modifying) keyring denied)/, "permission-denied"],
  [/^ACL not found: auth method /, "acl-record-missing"],
  [RECORD_MISSING, "acl-record-missing"],
  [/^(?:no valid token ID provided: |ACL system must be [a-z ]+: )?ACL not found/, "token-unknown"],
  [/^Rejected a request from a web page with an unknown name/, "hostname-unknown"],
  [/^ACL support disabled/, "acls-disabled"],
  [/^Local tokens are disabled/, "local-tokens-disabled"],
  [/^Invalid (?:ACL resource|access level)/, "invalid-authorization"],
  [/^The login could not be checked/, "login-unavailable"],
  [/^(?:a new peering token [a-z ]+: )?invalid peering establishment/, "peering-secret-invalid"],

  // A former leader, and one that is transferring its leadership, have not accepted the command.
  [/^(?:No cluster leader|node is not the leader|leadership transfer in progress)/, "no-leader"],
  [/^No known Consul servers/, "no-servers"],
  [/^rpc error getting client: /, "server-unreachable"],
  [/^leadership lost while /, "leadership-lost"],
  [/^Not ready to serve consistent reads/, "server-not-ready"],
  [/^This server has not replicated the latest tokens/, "tokens-not-replicated"],
  [/^No path to datacenter/, "datacenter-unknown"],
  [/^Remote DC has no server currently reachable/, "datacenter-unreachable"],
  [/^(?:Rate limit reached, try again later|RPC rate limit exceeded)/, "rate-limited"],
  [/^rate limit exceeded, try again later or against a different/, "server-rate-limited"],
  [/^rate limit exceeded for operation that can only be performed by/, "leader-rate-limited"],

  [/^rpc: can't find (?:method|service) /, "method-unknown"],
  [/^invalid config entry kind/, "config-kind-unknown"],
  [/^(?:Connect must be enabled|no cluster ca config)/, "mesh-disabled"],
  [/^peering must be enabled/, "peering-disabled"],
  [/^CA has not finished initializing/, "ca-not-ready"],
  [/^CA Provider State is read-only/, "ca-state-read-only"],
  [/^service ".*" has protocol "\w*", which is incompatible with L7/s, "protocol-mismatch"],
  [/^cannot take snapshot now/, "snapshot-not-ready"],

  [/^Query not found/, "query-missing"],
  [/^name '.*' aliases an existing query name$/s, "query-name-taken"],
  [/^(?:Intention not found|Cannot \w+ non-existent intention)/, "intention-missing"],
  [/^cannot use legacy intention API/, "intention-name-required"],
  [/^Missing node registration/, "node-missing"],
  [/^Unknown service (?:ID )?'/, "service-missing"],
  [/^Unknown check (?:ID )?'/, "check-missing"],
  [/^invalid session "/, "session-invalid"],
  [/^(?:Check '.*' is in critical state$|Missing check 'serfHealth' r)/s, "session-check-failing"],
  [/^failed to (?:set|delete) .*, index is stale$/s, "index-stale"],
  [NEEDS_PRIMARY, "index-stale"],
  [/^failed (?:to (?:un)?lock key |to check index, |index check for )/, "key-condition-failed"],
  [/^key ".*" doesn't exist$/s, "key-condition-failed"],
];

/** The start of an error that refuses a name. Such an error can end with that name, unquoted. */
const REFUSED_NAME = /^(?:[Ii]nvalid |[Uu]nknown |[A-Za-z ]{1,30} not found: )/;

/**
 * The errors of connections, from Go or from Node. They have no common start, so the pattern
 * searches the text up to its first quote.
 */
const CONNECTION_ERROR =
  /^[^"']*(?:EOF|reset|refused|timed? ?out|deadline reached|closed|shutdown|broken pipe|no route to host|unreach|\bE(?:PIPE|CONN[A-Z]+|TIMEDOUT|[A-Z]+UNREACH)\b)/;

/** The errors of Raft for a command that is in the log. */
const IN_LOG =
  /^(?:leadership lost|snapshot restored|server stopped|failed to write) while committing log/;

const DENIAL =
  /^Permission denied: (?:anonymous token|token with AccessorID '(?<accessor>[^']*)') lacks permission '(?<access>[^']*)'(?: on (?<target>.*?))?(?:\. The anonymous token is used implicitly[a-z ]*\.)?$/s;

const RULE_FAULT = /^[^"']{0,400}?ACL rules: [^"']{0,100}?At (\d+):\d+: (.*)/s;

/** Returns the meaning of an error text from an RPC reply or from the body of an HTTP response. */
export function classifyError(text: string): ErrorMeaning {
  const whole = text.trim();
  const cause = whole.replace(PREFIXES, "");
  const known = REASONS.find(([start]) => start.test(cause))?.[1];
  const refusesName = REFUSED_NAME.test(cause);
  // The errors of connections do not start with a capitalized word, as those about a request do.
  const mayBeLost = whole.startsWith("rpc error making call: ") && !/^[A-Z][a-z]/.test(cause);
  const isLost = mayBeLost && !refusesName && CONNECTION_ERROR.test(cause);
  const reason = known ?? (isLost ? "connection-lost" : undefined);
  const refusesBootstrap = reason === "acls-bootstrapped" || reason === "reset-index-wrong";

  return {
    reason,
    mayHaveTakenEffect: IN_LOG.test(cause) || (whole.endsWith(UNKNOWN_EFFECT) && !refusesName),
    missingPermission: reason === "permission-denied" ? missingPermissionOf(cause) : undefined,
    resetIndex: refusesBootstrap ? / (\d+)\)$/.exec(cause)?.[1] : undefined,
    ruleFault: ruleFaultOf(whole),
    primaryDatacenter: NEEDS_PRIMARY.exec(cause)?.[1],
  };
}

function missingPermissionOf(denial: string): MissingPermission | undefined {
  const { accessor, access, target } = DENIAL.exec(denial)?.groups ?? {};
  return access === undefined ? undefined : { accessor, access, target };
}

function ruleFaultOf(error: string): ErrorMeaning["ruleFault"] {
  const [, line, text = ""] = RULE_FAULT.exec(error) ?? [];
  return line === undefined ? undefined : { line: Number(line), text };
}
