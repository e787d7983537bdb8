/**
 * The token of a request, and the errors for permissions that it lacks, on servers and on client
 * agents.
 */
import { RollcallError, type MissingPermission } from "../errors/index.ts";
import { goQuote } from "../encoding/go/index.ts";
import { ANONYMOUS_ACCESSOR_ID, REDACTED_SECRET } from "../model/index.ts";
import type { AccessRecorder } from "./access-recorder.ts";
import type { ResolvedToken } from "./authorizer.ts";
import { CLUSTER_RESOURCES, type AclAccess, type AclResource } from "./policy-rules.ts";

/**
 * Finds the permissions of tokens: servers in their state store, client agents by asking a server.
 */
export interface PermissionSource {
  /**
   * Looks up the token with this secret, and its permissions.
   *
   * @param secret of a request; "": the anonymous token
   * @throws {RollcallError} `request/forbidden`: `ACL not found`
   */
  resolve(secret: string): ResolvedToken | Promise<ResolvedToken>;
  /** Records which permissions the resolved tokens use. */
  readonly recorder: AccessRecorder;
}

const WITHOUT_NAMES: ReadonlySet<AclResource> = new Set(CLUSTER_RESOURCES);

/**
 * Checks that the caller's token grants this access to the resource with this name.
 *
 * @throws {RollcallError} `request/forbidden` that names the missing permission
 */
export function requireAccess(
  caller: ResolvedToken,
  resource: AclResource,
  name: string,
  access: AclAccess,
): void {
  if (!caller.authorizer.allows(resource, name, access)) {
    throw deniedError(caller, resource, name, access);
  }
}

/**
 * Requires access to a record that the request does not name. The error contains its name only if
 * the caller may read it.
 *
 * @throws {RollcallError} `request/forbidden`
 */
export function requireAccessToStored(
  caller: ResolvedToken,
  resource: AclResource,
  name: string,
  access: AclAccess,
): void {
  if (caller.authorizer.allows(resource, name, access)) return;
  const isReadable = caller.authorizer.explain(resource, name, "read").isAllowed;
  throw deniedError(caller, resource, isReadable ? name : REDACTED_SECRET, access);
}

/**
 * Requires `write` on a resource without names.
 *
 * @throws {RollcallError} `request/forbidden` that also names the setting
 */
export function requireAccessForSetting(
  caller: ResolvedToken,
  resource: AclResource,
  setting: string,
): void {
  if (!caller.authorizer.allows(resource, "", "write")) {
    throw lacksPermission(caller, `'${resource}:write' on ${goQuote(setting)}`);
  }
}

/**
 * Checks that the caller may read all resources of a kind, such as all nodes.
 *
 * @throws {RollcallError} `request/forbidden` unless the caller may read the resource with every
 *   name
 */
export function requireReadOfAll(caller: ResolvedToken, resource: AclResource): void {
  if (!caller.authorizer.allowsAll(resource, "read")) {
    throw deniedError(caller, resource, "", "read");
  }
}

/**
 * Returns the error for a missing permission, with the text of Consul 1.16. Clients match on its
 * first two words.
 */
function deniedError(
  caller: ResolvedToken,
  resource: AclResource,
  name: string,
  access: AclAccess,
): RollcallError {
  const on = WITHOUT_NAMES.has(resource) || name === "" ? "" : ` on ${quoteStart(name)}`;
  return lacksPermission(caller, `'${resource}:${access}'${on}`);
}

/**
 * Returns the error for an access to all keys under a prefix, of which the caller may access only
 * some.
 */
export const partlyDeniedError = (
  caller: ResolvedToken,
  prefix: string,
  access: AclAccess,
): RollcallError =>
  lacksPermission(caller, `'key:${access}' on all keys under ${quoteStart(prefix)}`);

/**
 * The maximum number of characters of a name that an error quotes. A transaction can have a
 * thousand errors.
 */
const QUOTED_MAX_CHARS = 256;
const quoteStart = (name: string): string =>
  goQuote(name.length > QUOTED_MAX_CHARS ? `${name.slice(0, QUOTED_MAX_CHARS)}…` : name);

/** Returns the error for a token with `isUnresolved`. */
export const unresolvedError = (): RollcallError =>
  new RollcallError(
    "token/unresolved",
    "Permission denied: no server could resolve the token, because this agent cannot reach the servers or the primary datacenter: check its log. In the meantime, use this agent's acl.tokens.agent_recovery token",
  );

function lacksPermission(
  { accessor, isUnresolved }: ResolvedToken,
  permission: string,
): RollcallError {
  if (isUnresolved) return unresolvedError();
  const text =
    accessor === ANONYMOUS_ACCESSOR_ID
      ? `anonymous token lacks permission ${permission}${ANONYMOUS_HINT}`
      : `token with AccessorID '${accessor}' lacks permission ${permission}`;
  return new RollcallError("request/forbidden", `Permission denied: ${text}`);
}

const ANONYMOUS_HINT =
  ". The anonymous token is used implicitly when a request does not specify a token.";

/** Returns the fields with which logs name a token and the permission that it lacks. */
export function describeDenial({
  accessor = ANONYMOUS_ACCESSOR_ID,
  access,
  target,
}: MissingPermission): { readonly accessor: string; readonly permission: string } {
  return { accessor, permission: target === undefined ? access : `${access} on ${target}` };
}

/** Returns the error for an unknown or expired token. */
export const tokenNotFound = (): RollcallError =>
  new RollcallError("request/forbidden", "ACL not found");

const RESOURCES = [
  "acl",
  "agent",
  "event",
  "intention",
  "key",
  "keyring",
  "mesh",
  "node",
  "operator",
  "peering",
  "query",
  "service",
  "session",
] as const satisfies readonly AclResource[];
const ACCESS = ["read", "write"] as const;

/**
 * Parses the names that clients send.
 *
 * @throws {RollcallError} `request/bad` with Consul's text
 */
export function parseAccess(
  resourceName: string,
  accessName: string,
): { readonly resource: AclResource; readonly access: AclAccess } {
  const resource = RESOURCES.find((known) => known === resourceName);
  if (resource === undefined) {
    const text = `Invalid ACL resource requested: ${goQuote(resourceName)}`;
    throw new RollcallError("request/bad", text);
  }
  const given = accessName.toLowerCase();
  const access =
    resource === "key" && given === "list" ? "list" : ACCESS.find((known) => known === given);
  if (access !== undefined) return { resource, access };
  const text = `Invalid access level for ${resource} resource: ${accessName}`;
  throw new RollcallError("request/bad", text);
}
