/** Tasks for the agents of other nodes (ours, not Consul's): maintenance mode and deregistration from any agent. */
import { refused } from "../../errors/index.ts";
import { isAgentAction } from "../../model/index.ts";
import type { Handlers } from "./handler.ts";

export const agentTaskHandlers: Handlers<"AgentTask"> = {
  "AgentTask.Request": async ({ store, agentTasks }, { Node, Action, ServiceID, Reason }) => {
    if (!isAgentAction(Action)) throw refused(`Unknown action "${Action}"`);
    if (Action === "deregister" && ServiceID === "") throw refused("ServiceID missing");
    const view = store.view();
    const node = view.node(Node);
    if (node === undefined) throw refused(`Unknown node "${Node}"`);
    const service = ServiceID === "" ? undefined : view.service(Node, ServiceID)?.Service;
    if (ServiceID !== "" && service === undefined) throw refused(`Unknown service "${ServiceID}"`);
    const { ID = "", Service: ServiceName = "" } = service ?? {};
    await agentTasks.run(node.Node, { Action, ServiceID: ID, ServiceName, Reason });
  },
  "AgentTask.Next": ({ agentTasks }, { Node, DoneID, Error: error }) => {
    agentTasks.report(Node, DoneID, error);
    return agentTasks.next(Node);
  },
};
