/**
 * Validates the permissions of intentions, and the conditions of which HTTP requests they apply to.
 */
import { goQuote } from "../../encoding/go/index.ts";
import { LimitError, LIMITS, memoryUpTo } from "../../limits/index.ts";
import { validateEnvoyRegex } from "../../model/filter/index.ts";
import {
  oncePer,
  type Intention,
  type IntentionPermission,
  type ServiceRoute,
  type SourceIntention,
} from "../../model/index.ts";

type RouteMatch = NonNullable<NonNullable<ServiceRoute["Match"]>["HTTP"]>;
type Header = NonNullable<RouteMatch["Header"]>[number] & { readonly Contains?: string };
type HttpMatch = Omit<RouteMatch, "Header"> & { readonly Header: readonly Header[] | null };

export const isAction = (action: string): boolean => action === "allow" || action === "deny";

/** Returns the permissions with the names of methods in upper case. */
export function normalizePermissions(
  permissions: Intention["Permissions"],
): Intention["Permissions"] {
  if (!permissions?.some(hasLowerCaseMethod)) return permissions;
  return permissions.map(({ HTTP, ...permission }) => ({
    ...permission,
    HTTP: HTTP && { ...HTTP, Methods: HTTP.Methods?.map((name) => name.toUpperCase()) ?? null },
  }));
}

const hasLowerCaseMethod = ({ HTTP }: IntentionPermission): boolean =>
  HTTP?.Methods?.some((name) => name !== name.toUpperCase()) === true;

/** The methods that HTTP defines. */
export const HTTP_METHODS = new Set(
  "GET HEAD POST PUT PATCH DELETE CONNECT OPTIONS TRACE".split(" "),
);

export function validatePermissions(
  permissions: readonly IntentionPermission[],
): string | undefined {
  for (const [i, { Action, HTTP }] of permissions.entries()) {
    const name = `Permissions[${i}]`;
    if (!isAction(Action)) return `${name}.Action must be set to 'allow' or 'deny'`;
    if (HTTP === null) return `${name}.HTTP is required`;
    const { PathExact, PathPrefix, PathRegex, Header, Methods } = HTTP;
    const error = validateHttpMatch({ ...HTTP, QueryParam: null, CaseInsensitive: false });
    if (error !== undefined) {
      return `${name}.HTTP${error.startsWith("should") ? " " : "."}${error}`;
    }
    const at = Header?.findIndex((one) => one.IgnoreCase && (one.Present || one.Regex)) ?? -1;
    if (at >= 0) return `${name}.HTTP.Header[${at}] cannot have IgnoreCase with Present or Regex`;
    const isEmpty = `${PathExact}${PathPrefix}${PathRegex}` === "" && !Header?.length;
    if (isEmpty && !Methods?.length) return `${name}.HTTP should not be empty`;
  }
  return undefined;
}

/**
 * Returns Consul's text for the first error in a condition on HTTP requests. The routes of services
 * use it too.
 */
export function validateHttpMatch(match: HttpMatch): string | undefined {
  const { PathExact, PathPrefix, PathRegex, Header, QueryParam, Methods } = match;
  if (countSet(PathExact, PathPrefix, PathRegex) > 1) {
    return "should only contain at most one of PathExact, PathPrefix, or PathRegex";
  }
  for (const [name, path] of Object.entries({ PathExact, PathPrefix })) {
    if (path !== "" && !path.startsWith("/")) return `${name} doesn't start with '/': "${path}"`;
  }
  for (const [i, { Name, Present, Exact, Prefix, Suffix, Contains = "", Regex }] of (
    Header ?? []
  ).entries()) {
    if (Name === "") return `Header[${i}] missing required Name field`;
    if (countSet(Present, Exact, Prefix, Suffix, Contains, Regex) !== 1) {
      return `Header[${i}] should only contain one of Present, Exact, Prefix, Suffix, or Regex`;
    }
  }
  for (const [i, { Name, Present, Exact, Regex }] of (QueryParam ?? []).entries()) {
    if (Name === "") return `QueryParam[${i}] missing required Name field`;
    if (countSet(Present, Exact, Regex) !== 1) {
      return `QueryParam[${i}] should only contain one of Present, Exact, or Regex`;
    }
  }
  const methods = new Set<string>();
  for (const method of Methods ?? []) {
    if (!HTTP_METHODS.has(method)) return `Methods contains an invalid method "${method}"`;
    if (methods.has(method)) return `Methods contains "${method}" more than once`;
    methods.add(method);
  }
  return undefined;
}

interface Patterns {
  readonly PathRegex?: string;
  readonly Header?: readonly { readonly Regex?: string }[] | null;
  readonly QueryParam?: readonly { readonly Regex?: string }[] | null;
}

/**
 * Returns the first regular expression that Envoy refuses. The state machine accepts them, so
 * stored entries can have one.
 */
export const validatePatterns = oncePer((match: Patterns): string | undefined => {
  const patterns = [
    ["PathRegex", match.PathRegex] as const,
    ...(["Header", "QueryParam"] as const).flatMap((field) =>
      (match[field] ?? []).map(({ Regex }, at) => [`${field}[${at}].Regex`, Regex] as const),
    ),
  ];
  for (const [field, pattern] of patterns) {
    const error = pattern ? validateEnvoyRegex(field, pattern) : undefined;
    if (error !== undefined) return error;
  }
  return undefined;
});

export function validatePermissionPatterns(
  permissions: readonly { readonly HTTP: Patterns | null }[],
): string | undefined {
  for (const [i, { HTTP }] of permissions.entries()) {
    const error = HTTP === null ? undefined : validatePatterns(HTTP);
    if (error !== undefined) return `Permissions[${i}].HTTP.${error}`;
  }
  return undefined;
}

const countSet = (...values: readonly (string | boolean)[]): number =>
  values.filter((value) => value !== "" && value !== false).length;

/**
 * Returns the memory of permissions in the rules of Envoy, where each one that allows repeats all
 * before it.
 */
export function measurePermissions(permissions: readonly { readonly Action: string }[]): number {
  let [before, total] = [0, 0];
  for (const permission of permissions) {
    before += memoryUpTo(permission, Infinity);
    if (permission.Action === "allow") total += before;
  }
  return total + before;
}

/**
 * Checks the size of the HTTP permissions of one source of an intention.
 *
 * @throws {LimitError} if proxies would deny the source because of the size of its permissions
 */
export function requireFewPermissions({ Name, Permissions }: SourceIntention): void {
  if (measurePermissions(Permissions ?? []) <= LIMITS.intention_rules_size.value) return;
  const text = `The permissions for source ${goQuote(Name)} are too many or too long`;
  throw new LimitError("intention_rules_size", text);
}
