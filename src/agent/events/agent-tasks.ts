/**
 * Makes the changes to this agent that clients of other agents have requested;
 * `model/agent-task.ts` describes the protocol.
 *
 * Gossip only starts a request to the leader: the task itself comes from there, after it has
 * checked the client's permissions.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf, refused } from "../../errors/index.ts";
import type { IncomingQuery } from "../../gossip/serf/index.ts";
import { AGENT_TASK_QUERY, isAgentAction, type AgentTask } from "../../model/index.ts";
import type { Logger } from "../../platform/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import type { LocalServices } from "../local/local-services.ts";
import type { LocalState } from "../local/local-state.ts";

interface AgentTasksOptions {
  readonly logger: Logger;
  readonly state: LocalState;
  /** Returns the current configuration. A reload replaces it. */
  readonly config: () => Pick<RuntimeConfig, "datacenter" | "nodeName" | "tokens">;
  /** Adds the agent's own token. */
  readonly delegate: Delegate;
  readonly services: Pick<
    LocalServices,
    "deregisterService" | "setNodeMaintenance" | "setServiceMaintenance"
  >;
}

export class AgentTasks implements Disposable {
  readonly #options: AgentTasksOptions;
  readonly #closed = new AbortController();
  #isRunning = false;
  /** Whether another gossip query has arrived since the last request to the leader. */
  #isNotified = false;

  constructor(options: AgentTasksOptions) {
    this.#options = options;
  }

  /** Handles a gossip query. However many there are, one request to the leader runs at a time. */
  notify({ name, payload }: Pick<IncomingQuery, "name" | "payload">): void {
    // One query makes one agent send a request, even if a forged query has no filter.
    const isForThisNode = new TextDecoder().decode(payload) === this.#options.config().nodeName;
    if (name !== AGENT_TASK_QUERY || !isForThisNode) return;
    this.#isNotified = true;
    if (!this.#isRunning) void this.#run();
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    try {
      while (this.#isNotified) {
        this.#isNotified = false;
        await this.#runAll();
      }
    } catch (error) {
      if (!this.#closed.signal.aborted) {
        this.#options.logger.error(
          "Cannot read the requested changes from the leader; repeat them",
          {
            error: messageOf(error),
          },
        );
      }
    } finally {
      this.#isRunning = false;
    }
  }

  async #runAll(): Promise<void> {
    const { delegate, config } = this.#options;
    const { nodeName: Node, datacenter: Datacenter } = config();
    let outcome = { DoneID: "", Error: "" };
    for (;;) {
      const args = { Datacenter, Node, ...outcome };
      const task = await delegate.call("AgentTask.Next", args, { signal: this.#closed.signal });
      if (task.ID === "") return;
      const error = await this.#execute(task).then(() => "", messageOf);
      outcome = { DoneID: task.ID, Error: error };
    }
  }

  async #execute(task: AgentTask): Promise<void> {
    const { logger, services, state, config } = this.#options;
    const { Action, ServiceID, ServiceName, Reason: reason } = task;
    if (!isAgentAction(Action)) throw refused("Unknown action");
    logger.info("change requested through another agent", { action: Action, service: ServiceID });
    const { tokens } = config();
    const enable = Action === "start-maintenance";
    if (ServiceID === "") {
      await services.setNodeMaintenance({ enable, reason, token: tokens.agent });
      return;
    }
    const entry = state.services.get(ServiceID);
    // The leader has checked the permissions for the name in the catalog, which can be outdated.
    if (entry?.service.Service !== ServiceName) {
      throw refused(`No service registered with ID "${ServiceID}"`);
    }
    if (Action === "deregister") await services.deregisterService(ServiceID);
    else {
      const token =
        entry.token || (entry.origin === "config" ? tokens.configFileServiceRegistration : "");
      await services.setServiceMaintenance(ServiceID, { enable, reason, token });
    }
  }
}
