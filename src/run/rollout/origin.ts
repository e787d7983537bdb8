/**
 * Tells whether saved settings belong to the agent's cluster. A state file that was copied with its
 * machine would otherwise give a production app the settings of staging.
 */
import type { AgentApi } from "../agent-api.ts";
import type { RunOptions } from "../run-options.ts";

/** The agent answers from its memory, and the keys wait for that answer. */
const READ_TIMEOUT_MS = 1000;
const ALIVE = 1;

/** Where an instance's settings were last the current keys. */
export interface Origin {
  readonly datacenter: string;
  /** It is "" if the servers have no ID, as those of Consul don't. */
  readonly clusterId: string;
  readonly hostname: string;
}

/** Returns the present origin, or undefined if the agent can't tell how it relates to `saved`. */
export async function readOrigin(
  api: AgentApi,
  saved: Origin | undefined,
  { platform, signal }: RunOptions,
): Promise<Origin | undefined> {
  const members = await api
    .within({ needs: "node:read on all nodes", timeoutMs: READ_TIMEOUT_MS, signal })
    .call("GET /v1/agent/members", { query: { filter: 'Tags.role == "consul"' } })
    .catch(() => null);
  if (members === null) return undefined;

  const { hostname } = platform.host;
  const origins = members
    .filter(({ Status, Tags }) => Status === ALIVE && Tags?.["role"] === "consul")
    .map(({ Tags }) => ({
      datacenter: Tags?.["dc"] ?? "",
      clusterId: Tags?.["cluster"] ?? "",
      hostname,
    }));

  // One server that has lost its data doesn't make the others another cluster.
  const identified = origins.filter(({ clusterId }) => clusterId !== "");
  const origin = identified.find(({ clusterId }) => clusterId === saved?.clusterId);
  if (identified.length > 0) return origin ?? identified[0];

  // New servers have no ID before their first election.
  return origins.find(({ datacenter }) => datacenter !== saved?.datacenter || !saved.clusterId);
}

export const isOtherCluster = (saved: Origin, present: Origin): boolean =>
  saved.datacenter !== present.datacenter ||
  (saved.clusterId !== "" && saved.clusterId !== present.clusterId);
