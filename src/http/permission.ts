/** The permissions that requests need, and the token of a request. */
import { MANAGE_ALL, requireAccess, type AclAccess, type ResolvedToken } from "../acl/index.ts";
import { RollcallError } from "../errors/index.ts";
import { every } from "../platform/index.ts";
import { tokenOf } from "./query-options.ts";
import type { HttpRequest } from "./request.ts";
import type { HttpResponse } from "./response.ts";
import type { Permission } from "./route.ts";

/** Requires access to this agent, or to its node. */
export const ownNode =
  (resource: "agent" | "node", access: AclAccess): Permission =>
  ({ config }) => ({ resource, name: config.nodeName, access });

export const operator =
  (access: AclAccess): Permission =>
  () => ({ resource: "operator", name: "", access });

/** The caller of every request without access control. */
const ANYONE: ResolvedToken = { accessor: "", authorizer: MANAGE_ALL };

/**
 * Returns the request's token, or else the agent's default token.
 *
 * @throws {RollcallError} `request/forbidden` if it is unknown
 */
export function callerOf(
  request: HttpRequest,
  token?: string,
): ResolvedToken | Promise<ResolvedToken> {
  const { permissions } = request.context;
  if (permissions === undefined) return ANYONE;
  return permissions.resolve(token ?? tokenOf(request));
}

/**
 * Checks that the request's token has the permission that its route declares.
 *
 * @throws {RollcallError} `request/forbidden`
 */
export async function requirePermission(
  request: HttpRequest,
  permission: Exclude<Permission, string>,
): Promise<void> {
  const { resource, name, access } = permission(request);
  requireAccess(await callerOf(request), resource, name, access);
}

const STREAM_CHECK_MS = 2000;

/** Extends a response so that its stream ends when the caller loses the permission. */
export function withPermissionChecks(
  request: HttpRequest,
  permission: Exclude<Permission, string>,
  response: HttpResponse,
): HttpResponse {
  const { stream } = response;
  if (stream === undefined) return response;
  return {
    ...response,
    stream: (sink) => {
      const check = async (): Promise<void> => {
        try {
          await requirePermission(request, permission);
        } catch (error) {
          // Without a server, the stream continues, unless `acl.down_policy` denies the token.
          if (error instanceof RollcallError && error.status === 403) sink.close();
        }
      };
      const source = stream(sink);
      const timer = every(request.context.platform.clock, STREAM_CHECK_MS, () => void check());
      return {
        [Symbol.dispose]: () => {
          timer[Symbol.dispose]();
          source[Symbol.dispose]();
        },
      };
    },
  };
}
