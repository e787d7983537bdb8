/**
 * Changes that only the agent of a node can make, since the catalog follows the registrations of
 * that agent.
 *
 * A client asks the leader for the change. The leader checks its permissions, and sends the node a
 * gossip query that has no other content than the name of the node. The agent then fetches the task
 * from the leader, and reports the outcome.
 */
import { struct, text, type Static } from "./schema/schema.ts";
import { zeroValue } from "./schema/zero-value.ts";

export const AGENT_TASK_QUERY = "rollcall:agent-task";

const AGENT_ACTIONS = ["start-maintenance", "end-maintenance", "deregister"] as const;
export type AgentAction = (typeof AGENT_ACTIONS)[number];

const CHANGE = {
  Action: text({
    description:
      "The action for the node's agent to take: `start-maintenance`, `end-maintenance` or `deregister`.",
  }),
  ServiceID: text({
    description:
      "The ID of the instance to change. If empty, the maintenance action applies to the whole node.",
  }),
  Reason: text({
    description: "The reason for the maintenance, stored in the maintenance check's notes.",
  }),
};
export const AgentChange = struct("AgentChange", CHANGE);
export type AgentChange = Static<typeof AgentChange>;

export const AgentTask = struct("AgentTask", {
  ...CHANGE,
  ID: text(),
  /** The name of the service that the client may write. */
  ServiceName: text(),
});
export type AgentTask = Static<typeof AgentTask>;
/** The value that stands for "no task". */
export const ZERO_AGENT_TASK = zeroValue(AgentTask);

export const isAgentAction = (action: string): action is AgentAction =>
  (AGENT_ACTIONS as readonly string[]).includes(action);
