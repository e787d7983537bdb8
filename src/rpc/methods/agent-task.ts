/**
 * AgentTask: changes that the agent of a node makes for a client of another agent. Consul does not
 * have these methods.
 */
import { refused } from "../../errors/index.ts";
import { AgentChange, AgentTask, msgpackCodec, struct, text } from "../../model/index.ts";
import { method, NO_REPLY, requestArgs, unconvertedReply } from "./method.ts";
import { WRITE } from "./traits.ts";

export interface AgentTaskRequest extends AgentChange {
  readonly Datacenter: string;
  readonly Node: string;
  readonly Token?: string;
}
/** Reports the outcome of a task, and asks for the next one. */
export interface AgentTaskReport {
  readonly Datacenter: string;
  readonly Node: string;
  /** The ID of the task that the agent has just finished, or "" in its first request. */
  readonly DoneID: string;
  /** Why the task has failed, or "" if it has succeeded. */
  readonly Error: string;
  readonly Token?: string;
}

const Request = struct(
  "AgentTaskRequest",
  { Datacenter: text(), Node: text(), ...AgentChange.properties },
  { Token: text() },
);
const Report = struct(
  "AgentTaskReport",
  { Datacenter: text(), Node: text(), DoneID: text(), Error: text() },
  { Token: text() },
);

export const AGENT_TASK = {
  /** Returns when the agent has made the change. */
  "AgentTask.Request": method<AgentTaskRequest, void>({
    ...WRITE,
    args: requestArgs(Request),
    reply: NO_REPLY,
    fallback: async () => {
      throw refused("The servers run Consul: they do not pass changes on to other agents");
    },
  }),
  "AgentTask.Next": method<AgentTaskReport, AgentTask>({
    routing: "leader",
    rate: "read",
    isIdempotent: true,
    args: requestArgs(Report),
    reply: unconvertedReply(msgpackCodec(AgentTask)),
  }),
};
