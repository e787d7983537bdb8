/** Checks and completes tokens before they are written. Error texts are Consul's. */
import { refused } from "../../errors/index.ts";
import {
  formatDuration,
  goQuote,
  MILLISECOND,
  MINUTE,
  timeAt,
  wallMsOf,
} from "../../encoding/go/index.ts";
import {
  ANONYMOUS_ACCESSOR_ID,
  expirationMsOf,
  isExpired,
  RESERVED_ID_PREFIX,
  tokenHash,
  validateUuid,
  type AclToken,
} from "../../model/index.ts";
import type { AclView } from "../state/index.ts";
import { newId } from "./acl-id.ts";
import { withLowerCaseIdentities } from "./acl-datacenters.ts";
import { checkedIdentities, policyLookup, resolveLinks, roleLookup } from "./acl-links.ts";
import type { EndpointContext } from "./handler.ts";

const LIFETIME_MIN_MS = MINUTE / MILLISECOND;

/**
 * Returns the token to write for a request.
 *
 * @param isNew whether the accessor must be unused; an empty accessor always means a new token
 * @param cloned the token of which the request is a copy
 * @throws {RollcallError} `request/refused`
 */
export function tokenToWrite(
  context: EndpointContext,
  request: AclToken,
  isNew: boolean,
  cloned?: AclToken,
): AclToken {
  const given =
    expirationMsOf(request) === Infinity ? { ...request, ExpirationTime: null } : request;
  const { acl } = context.store.view();
  const token =
    isNew || given.AccessorID === "" ? newToken(context, given) : updatedToken(context, given);
  if (given.Rules !== "") throw refused("Rules cannot be specified for this token");
  const links = {
    Policies: resolveLinks(given.Policies, "policy", policyLookup(acl)),
    Roles: resolveLinks(given.Roles, "role", roleLookup(acl)),
  };
  const lowered = withLowerCaseIdentities(given, cloned ?? acl.token(token.AccessorID));
  const identities = checkedIdentities(context, lowered, given.Local ? "local token" : "token");
  const complete = { ...token, ...links, ...identities, Type: "" };
  return { ...complete, Hash: tokenHash(complete) };
}

function newToken(context: EndpointContext, given: AclToken): AclToken {
  const { acl } = context.store.view();
  if (given.AuthMethod !== "") throw refused("AuthMethod field is disallowed outside of login");
  const nowMs = context.platform.clock.wallMs();
  return {
    ...given,
    ...newTokenIds(context, acl, given),
    ...expirationOf(given, nowMs),
    CreateTime: timeAt(nowMs),
  };
}

type TokenIds = Pick<AclToken, "AccessorID" | "SecretID">;

/** Returns the given IDs, or random ones in place of empty ones. */
export function newTokenIds(context: EndpointContext, acl: AclView, given: TokenIds): TokenIds {
  const isUsed = (id: string): boolean =>
    acl.token(id) !== undefined || acl.tokenBySecret(id) !== undefined;
  for (const field of ["AccessorID", "SecretID"] as const) {
    const id = given[field];
    if (id === "") continue;
    const fault = (text: string): Error => refused(`Invalid Token: ${field} ${text}`);
    if (id.startsWith(RESERVED_ID_PREFIX)) {
      throw fault(`- UUIDs with the prefix ${goQuote(RESERVED_ID_PREFIX)} are reserved`);
    }
    if (validateUuid(id) !== undefined) throw fault("- not a valid UUID");
    if (isUsed(id)) throw fault("is already in use");
  }
  return {
    AccessorID: given.AccessorID || newId(context, isUsed),
    SecretID: given.SecretID || newId(context, isUsed),
  };
}

function expirationOf(
  { ExpirationTTL, ExpirationTime }: AclToken,
  nowMs: number,
): Pick<AclToken, "ExpirationTTL" | "ExpirationTime"> {
  if (ExpirationTTL < 0) {
    throw refused(`Token Expiration TTL '${formatDuration(ExpirationTTL)}' should be > 0`);
  }
  if (ExpirationTTL > 0 && ExpirationTime !== null) {
    throw refused("Token Expiration TTL and Expiration Time cannot both be set");
  }
  const expiration =
    ExpirationTTL > 0 ? timeAt(nowMs + ExpirationTTL / MILLISECOND) : ExpirationTime;
  if (expiration === null) return { ExpirationTTL: 0, ExpirationTime: null };
  const lifetimeMs = wallMsOf(expiration) - nowMs;
  if (lifetimeMs < 0) throw refused("ExpirationTime cannot be before CreateTime");
  if (lifetimeMs < LIFETIME_MIN_MS) {
    const lifetime = formatDuration(Math.round(lifetimeMs * MILLISECOND));
    throw refused(`ExpirationTime cannot be less than 1m0s in the future (was ${lifetime})`);
  }
  return { ExpirationTTL: 0, ExpirationTime: expiration };
}

/**
 * Checks the update of an existing token, and returns the token to store. Some fields, such as the
 * secret, cannot change after a token was created.
 */
function updatedToken({ store, platform }: EndpointContext, given: AclToken): AclToken {
  const known = store.view().acl.token(given.AccessorID);
  const { AccessorID } = given;
  if (validateUuid(AccessorID) !== undefined) throw refused("AccessorID is not a valid UUID");
  if (known === undefined || isExpired(known, platform.clock.wallMs())) {
    throw refused(`Cannot find token ${goQuote(AccessorID)}`);
  }
  if (given.SecretID !== "" && given.SecretID !== known.SecretID) {
    throw refused("Changing a token's SecretID is not permitted");
  }
  if (given.Local !== known.Local) throw refused(`Cannot toggle local mode of ${AccessorID}`);
  if (given.AuthMethod !== "" && given.AuthMethod !== known.AuthMethod) {
    throw refused(`Cannot change AuthMethod of ${AccessorID}`);
  }
  const { ExpirationTime } = given;
  const hasOtherExpiration =
    ExpirationTime !== null &&
    (known.ExpirationTime === null || wallMsOf(ExpirationTime) !== wallMsOf(known.ExpirationTime));
  if (given.ExpirationTTL !== 0 || hasOtherExpiration) {
    throw refused(`Cannot change expiration time of ${AccessorID}`);
  }
  return {
    ...given,
    AccessorID: known.AccessorID,
    SecretID: known.SecretID,
    AuthMethod: known.AuthMethod,
    ExpirationTime: known.ExpirationTime,
    CreateTime: known.CreateTime,
  };
}

/**
 * Checks that a token may be deleted.
 *
 * @throws {RollcallError} `request/refused` for the anonymous token, and the token of the request
 *   itself
 */
export function requireDeletable(accessor: string, caller: string): void {
  if (accessor === ANONYMOUS_ACCESSOR_ID) {
    throw refused("Delete operation not permitted on the anonymous token");
  }
  if (accessor === caller) {
    throw refused("Deletion of the request's authorization token is not permitted");
  }
}
