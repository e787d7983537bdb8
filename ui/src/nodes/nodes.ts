/** The nodes of the datacenter, from the summary of the catalog. */
import type { CatalogSummary } from "@rollcall/client";
import {
  compareStatus,
  faultReason,
  NO_FAULTS,
  reasonOf,
  sinceMsOf,
  type Status,
} from "../../../src/status/index.ts";

export interface NodeHealth {
  readonly name: string;
  readonly address: string;
  /**
   * The worst status among the checks of the node itself. A fault that its agent reports counts as
   * a warning.
   */
  readonly status: Status;
  readonly instances: number;
  readonly isServer: boolean;
  /** Why the status is not passing. */
  readonly reason: string;
  /** Time since which it is not passing; 0 if it is unknown. */
  readonly sinceMs: number;
}

const NODE_STATUSES: Readonly<Record<string, Status>> = {
  unreachable: "critical",
  critical: "critical",
  warning: "warning",
  maintenance: "maintenance",
};

export function nodeHealths(
  { Nodes, FailingChecks }: CatalogSummary,
  faults = NO_FAULTS,
): readonly NodeHealth[] {
  const ofNodes = (FailingChecks ?? []).filter(({ ServiceID }) => ServiceID === undefined);
  // The first check of a node is its worst one.
  const checks = new Map(ofNodes.toReversed().map((check) => [check.Node, check]));
  return (Nodes ?? [])
    .map(({ Node: name, Address: address, Status, Instances = 0, IsServer = false }) => {
      const check = checks.get(name);
      const isUnreachable = Status === "unreachable";
      const fault = faultReason(faults, name);
      const reasons = [fault, check === undefined ? "" : reasonOf(check)].filter(Boolean);
      return {
        name,
        address,
        status: NODE_STATUSES[Status] ?? (fault === "" ? "passing" : "warning"),
        instances: Instances,
        isServer: IsServer,
        reason: isUnreachable ? "unreachable" : reasons.join("; "),
        sinceMs: sinceMsOf(check),
      };
    })
    .toSorted((a, b) => compareStatus(a.status, b.status) || (a.name < b.name ? -1 : 1));
}

export function nodesTitle(nodes: readonly NodeHealth[]): string {
  const unreachable = nodes.filter(({ reason }) => reason === "unreachable").length;
  const failing = nodes.filter(
    ({ status }) => status === "critical" || status === "warning",
  ).length;
  const subject = (count: number): string => (count === 1 ? "1 node" : `${count} nodes`);
  if (unreachable > 0) {
    return `${subject(unreachable)} ${unreachable === 1 ? "is" : "are"} unreachable`;
  }
  if (failing > 0) return `${subject(failing)} ${failing === 1 ? "needs" : "need"} attention`;

  const paused = nodes.filter(({ status }) => status === "maintenance").length;
  if (paused > 0) return `${subject(paused)} ${paused === 1 ? "is" : "are"} in maintenance`;
  return nodes.length === 1
    ? "The only node is healthy"
    : `All ${subject(nodes.length)} are healthy`;
}
