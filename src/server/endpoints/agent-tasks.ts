/**
 * The tasks of agents, on the leader; `model/agent-task.ts` describes them. They are in memory
 * only, and for some seconds: a client knows the outcome, and no forgotten task changes anything
 * later.
 */
import { refused, type RollcallError } from "../../errors/index.ts";
import { createUuid, foldCase, ZERO_AGENT_TASK, type AgentTask } from "../../model/index.ts";
import { afterRunningFor, type Clock, type Random } from "../../platform/index.ts";

/**
 * The time after which a task fails. An agent that can reach the servers needs only some
 * milliseconds.
 */
const TIMEOUT_MS = 8000;

interface AgentTasksOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Makes the agent of a node fetch its tasks. */
  readonly notify: (node: string) => void;
}
interface PendingTask {
  readonly node: string;
  readonly task: AgentTask;
  isFetched: boolean;
  readonly settle: (error?: Error) => void;
}

export class AgentTasks {
  readonly #options: AgentTasksOptions;
  /** The tasks that have no result yet, by ID, oldest first. */
  readonly #pending = new Map<string, PendingTask>();

  constructor(options: AgentTasksOptions) {
    this.#options = options;
  }

  /**
   * Asks the agent of a node to make a change. Resolves when the agent of the node has reported
   * success.
   *
   * @throws {RollcallError} its error, or that of the timeout
   */
  run(node: string, change: Omit<AgentTask, "ID">): Promise<void> {
    const { clock, random, notify } = this.#options;
    const ID = createUuid(random.bytes(16));
    return new Promise((resolve, reject) => {
      const timer = afterRunningFor(clock, TIMEOUT_MS, () => pending.settle(timedOut(pending)));
      const pending: PendingTask = {
        node,
        task: { ...change, ID },
        isFetched: false,
        settle: (error) => {
          timer[Symbol.dispose]();
          this.#pending.delete(ID);
          if (error === undefined) resolve();
          else reject(error);
        },
      };
      this.#pending.set(ID, pending);
      notify(node);
    });
  }

  /** Returns the oldest task of the node; with an empty ID if there is none. */
  next(node: string): AgentTask {
    for (const pending of this.#pending.values()) {
      if (foldCase(pending.node) !== foldCase(node)) continue;
      pending.isFetched = true;
      return pending.task;
    }
    return ZERO_AGENT_TASK;
  }

  /**
   * Ends a task of the node.
   *
   * @param error "" after a success
   */
  report(node: string, id: string, error: string): void {
    const pending = this.#pending.get(id);
    if (pending === undefined || foldCase(pending.node) !== foldCase(node)) return;
    pending.settle(error === "" ? undefined : refused(`The agent on ${pending.node}: ${error}`));
  }

  /** Ends all tasks, because this server no longer leads. */
  clear(): void {
    for (const { node, settle } of this.#pending.values()) {
      settle(refused(`The leader changed before the agent on ${node} confirmed the change`));
    }
  }
}

const timedOut = ({ node, isFetched }: PendingTask): RollcallError =>
  refused(
    isFetched
      ? `The agent on ${node} has not reported the outcome: it may still make the change`
      : `The agent on ${node} does not accept changes from other agents, or cannot reach the servers`,
  );
