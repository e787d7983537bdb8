/**
 * Maintenance mode and deregistration at the agent of a node. Only that agent can do both: if a
 * client changed the catalog, the agent would change it back at its next sync.
 */
import { agentSettings } from "../agent-settings.ts";
import { client, datacenter } from "../api/connection.ts";

export interface AgentTarget {
  readonly node: string;
  /** The ID of the service to change, or "" for the node itself. */
  readonly serviceId: string;
}

/** Resolves when the agent has confirmed the change. */
type AgentChange = (target: AgentTarget) => Promise<void>;

export const startMaintenance =
  (reason: string): AgentChange =>
  (target) =>
    isServedHere(target)
      ? client.peek().agent.beginMaintenance(reason, ownOptions(target))
      : request(target, "start-maintenance", reason);

export const endMaintenance: AgentChange = (target) =>
  isServedHere(target)
    ? client.peek().agent.endMaintenance(ownOptions(target))
    : request(target, "end-maintenance");

export const deregister: AgentChange = (target) =>
  isServedHere(target)
    ? client.peek().agent.deregister(target.serviceId)
    : request(target, "deregister");

/**
 * Whether the agent that serves this page is the one of the node. It needs no help from the
 * servers, which may be Consul's.
 */
const isServedHere = ({ node }: AgentTarget): boolean =>
  node === agentSettings.node && datacenter.peek() === agentSettings.datacenter;

const ownOptions = ({ serviceId }: AgentTarget): { readonly serviceId?: string } =>
  serviceId === "" ? {} : { serviceId };

async function request(
  { node, serviceId: ServiceID }: AgentTarget,
  Action: string,
  Reason = "",
): Promise<void> {
  const body = { Action, ServiceID, Reason };
  await client.peek().call("PUT /v1/internal/ui/agent/:node", { path: node, body });
}
