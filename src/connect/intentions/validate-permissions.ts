/** Validates the permissions of intentions, and the conditions of which HTTP requests they apply to. */
import {
  PERMISSIONS_SIZE_MAX,
  permissionsSize,
  type Intention,
  type IntentionPermission,
  type ServiceRoute,
} from "../../model/index.ts";

type HttpMatch = NonNullable<NonNullable<ServiceRoute["Match"]>["HTTP"]>;

export const isAction = (action: string): boolean => action === "allow" || action === "deny";

/** Returns the permissions with the names of methods in upper case. */
export const normalizePermissions = (
  permissions: Intention["Permissions"],
): Intention["Permissions"] =>
  permissions?.map(({ HTTP, ...permission }) => ({
    ...permission,
    HTTP: HTTP && { ...HTTP, Methods: HTTP.Methods?.map((name) => name.toUpperCase()) ?? null },
  })) ?? null;

/** The methods that HTTP defines. A router accepts any. */
const METHODS = new Set("GET HEAD POST PUT PATCH DELETE CONNECT OPTIONS TRACE".split(" "));

export function validatePermissions(
  permissions: readonly IntentionPermission[],
): string | undefined {
  if (permissionsSize(permissions) > PERMISSIONS_SIZE_MAX)
    return "Permissions are too many or too long";
  for (const [i, { Action, HTTP }] of permissions.entries()) {
    const name = `Permissions[${i}]`;
    if (!isAction(Action)) return `${name}.Action must be set to 'allow' or 'deny'`;
    if (HTTP === null) return `${name}.HTTP is required`;
    const { PathExact, PathPrefix, PathRegex, Header, Methods } = HTTP;
    const invalid = Methods?.find((method) => !METHODS.has(method));
    if (invalid !== undefined)
      return `${name}.HTTP.Methods contains an invalid method "${invalid}"`;
    const error = validateHttpMatch({ ...HTTP, QueryParam: null, CaseInsensitive: false });
    if (error !== undefined) {
      return `${name}.HTTP${error.startsWith("should") ? " " : "."}${error}`;
    }
    const isEmpty = `${PathExact}${PathPrefix}${PathRegex}` === "" && !Header?.length;
    if (isEmpty && !Methods?.length) return `${name}.HTTP should not be empty`;
  }
  return undefined;
}

/** Also used for the routes of services. Returns Consul's text for the first error. */
export function validateHttpMatch(match: HttpMatch): string | undefined {
  const { PathExact, PathPrefix, PathRegex, Header, QueryParam, Methods } = match;
  if (countSet(PathExact, PathPrefix, PathRegex) > 1) {
    return "should only contain at most one of PathExact, PathPrefix, or PathRegex";
  }
  for (const [name, path] of Object.entries({ PathExact, PathPrefix })) {
    if (path !== "" && !path.startsWith("/")) return `${name} doesn't start with '/': "${path}"`;
  }
  for (const [i, { Name, Present, Exact, Prefix, Suffix, Regex }] of (Header ?? []).entries()) {
    if (Name === "") return `Header[${i}] missing required Name field`;
    if (countSet(Present, Exact, Prefix, Suffix, Regex) !== 1) {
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
    if (methods.has(method)) return `Methods contains "${method}" more than once`;
    methods.add(method);
  }
  return undefined;
}

const countSet = (...values: readonly (string | boolean)[]): number =>
  values.filter((value) => value !== "" && value !== false).length;
