/** Reads what the instances of a service have published. */
import type { CheckServiceNode } from "../../model/index.ts";
import { isMaintenanceCheck, isUnreachable, runMetadataOf } from "../../status/index.ts";
import { parseResponse, type AgentApi } from "../agent-api.ts";
import type { RunOptions } from "../run-options.ts";
import type { CatalogView, Peer } from "./rules.ts";

/** Longer than the 7 s for which an agent holds a request while the cluster has no leader. */
const READ_TIMEOUT_MS = 10_000;

/** Returns a text such as "orders-8080 on web-1". */
export const instanceNameOf = (id: string, node: string): string => `${id} on ${node}`;

/**
 * Reads the instances consistently.
 *
 * @param node this instance's node. It is "" until the agent has responded
 * @throws {RunError}
 */
export async function readCatalog(
  api: AgentApi,
  node: string,
  { service, signal }: RunOptions,
): Promise<CatalogView> {
  const response = await api
    .within({ needs: `service:read on ${service.Name}`, timeoutMs: READ_TIMEOUT_MS, signal })
    .request("GET /v1/health/service/:service", {
      path: service.Name,
      query: { consistent: true },
      isVisit: true,
    });

  const records = parseResponse(response) ?? [];
  const ownRecord = records.find((one) => one.Service.ID === service.ID && one.Node.Node === node);
  const peers = records.filter((record) => record !== ownRecord).map(peerOf);
  // Instances that can't see each other would all consider themselves alone, and restart together.
  return { own: response.isPartial ? undefined : ownRecord && peerOf(ownRecord), peers };
}

function peerOf({ Node, Service, Checks }: CheckServiceNode): Peer {
  const critical = (Checks ?? []).filter(({ Status }) => Status === "critical");
  const meta = runMetadataOf(Service.Meta);
  const isHealthy = critical.every(isMaintenanceCheck);
  return {
    ...meta,
    name: instanceNameOf(Service.ID, Node.Node),
    isHealthy,
    isNewcomer: meta.prefixes.length > 0 && meta.version === undefined && !isHealthy,
    isServing: critical.length === 0,
    isNodeFailed: critical.some(isUnreachable),
  };
}
