/** Instances of the service `web`, and queries for them. */
import {
  DEFAULT_SERVICE,
  Node,
  ZERO_CHECK,
  type CheckServiceNode,
  type NodeService,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import type { HealthServiceQuery, Instances } from "../methods/health.ts";
import { DEFAULT_QUERY } from "../methods/query.ts";

export const WEB_QUERY: HealthServiceQuery = {
  ...DEFAULT_QUERY,
  ServiceName: "web",
  ServiceTags: [],
  NodeMetaFilters: {},
  Status: "any",
};

/**
 * Returns an instance of `web` on the node with this name.
 *
 * @param statuses the status of each check, by the ID of the check
 */
export function instanceOn(
  node: string,
  statuses: Readonly<Record<string, string>> = {},
  service: Partial<NodeService> = {},
): CheckServiceNode {
  return {
    Node: { ...zeroValue(Node), Node: node },
    Service: { ...DEFAULT_SERVICE, ID: "web-1", Service: "web", ...service },
    Checks: Object.entries(statuses).map(([CheckID, Status]) => ({
      ...ZERO_CHECK,
      CheckID,
      Status,
    })),
  };
}

export const nodeNamesOf = ({ Nodes }: Pick<Instances, "Nodes">): string[] =>
  Nodes.map((instance) => instance.Node.Node);
