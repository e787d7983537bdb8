/**
 * Reports writes and denied requests to the audit log. Each route names the objects of its writes,
 * often with a function of this file.
 */
import { describeDenial } from "../acl/index.ts";
import { classifyError, messageOf, RollcallError } from "../errors/index.ts";
import { parseBool } from "../encoding/go/index.ts";
import type { AuditedRequest, AuditLog } from "./local-agent.ts";
import { callerOf } from "./permission.ts";
import type { HttpRequest } from "./request.ts";
import type { HttpResponse } from "./response.ts";
import type { Audit, Names, Route } from "./route.ts";

export interface AuditOptions {
  readonly audit: AuditLog;
  readonly request: HttpRequest;
  readonly route: Route;
  readonly isWrite: boolean;
  readonly described: Pick<AuditedRequest, "method" | "path" | "from">;
}

/** Runs the handler, and reports the request if it is a write or denied. */
export async function withAudit(
  { audit, request, route, isWrite, described }: AuditOptions,
  handle: () => HttpResponse | Promise<HttpResponse>,
): Promise<HttpResponse> {
  // Resolve the token before the handler runs, because a logout deletes it.
  const accessor = isWrite ? await accessorOf(request) : undefined;
  const report = async (status: number, error: unknown, result?: unknown): Promise<void> => {
    const { reason, missingPermission } = classifyError(request.denial || messageOf(error));
    const isDenied = status === 403 || request.denial !== "" || reason === "permission-denied";
    // The web UI reads values with transactions, so an open tab would flood the log.
    if ((!isWrite || request.isVisit) && !isDenied) return;
    const { query, pathParameter } = request;
    const body: Partial<Record<string, string>> = request.decodedBody ?? {};
    const parts = { method: described.method, query, pathParameter, body, result: result ?? {} };
    const objects = accessor === undefined ? [] : route.audit?.({ ...parts, accessor });
    audit.write({
      ...described,
      accessor: accessor ?? (await accessorOf(request)),
      userAgent: request.header("user-agent"),
      host: request.header("host"),
      status,
      isDenied,
      missing: missingPermission ? describeDenial(missingPermission).permission : "",
      objects: objects?.filter((object) => !!object) ?? [],
      datacenter: body["Datacenter"] || query.get("dc"),
    });
  };
  try {
    const response = await handle();
    await report(response.status, "", response.body?.value);
    return response;
  } catch (error) {
    await report(error instanceof RollcallError ? error.status : 500, error);
    throw error;
  }
}

/**
 * Describes a write by the kind of its object alone. That suits the only object of its kind, and
 * secrets, which have no name.
 */
export const auditKind =
  (kind: string): Audit =>
  () => [{ kind }];
export const auditName =
  (kind: string): Audit =>
  ({ pathParameter, body }) => [{ kind, name: pathParameter || body.Name }];
export const auditId =
  (kind: string): Audit =>
  ({ pathParameter, body, result }) => [{ kind, id: pathParameter || result.ID, name: body.Name }];

export const serviceObject = ({ Service: name, ID: id }: Partial<Names>) => ({
  kind: "service",
  name,
  id,
});
export const checkObject = ({ Name: name, CheckID: id }: Partial<Names>) => ({
  kind: "check",
  name,
  id,
});

export const maintenanceVerb = (query: HttpRequest["query"]): string =>
  parseBool(query.get("enable")).value ? "start-maintenance" : "end-maintenance";

async function accessorOf(request: HttpRequest): Promise<string> {
  try {
    return (await callerOf(request)).accessor;
  } catch (error) {
    if (error instanceof RollcallError) return "";
    throw error;
  }
}
