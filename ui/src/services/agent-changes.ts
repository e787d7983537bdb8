/**
 * Maintenance mode and deregistration at the agent of a node. Only that agent can do both: if a
 * client changed the catalog, the agent would change it back at its next sync.
 */
import type { Client } from "@rollcall/client";
import { describeError, isForbidden, isUncertain } from "../api/errors.ts";
import { done, partlyDone, refused, unknown, type Result } from "../api/result.ts";
import { shellWord } from "../components/command-line.ts";
import { reasonIn } from "./maintenance.ts";

export interface AgentTarget {
  readonly node: string;
  /** The ID of the service to change, or "" for the node itself. */
  readonly serviceId: string;
}

/** A change from one reason to another, where undefined means that maintenance is off. */
export interface MaintenanceChange extends AgentTarget {
  readonly from: string | undefined;
  readonly to: string | undefined;
}

/** Has the commands that make the failed changes on the agents' own machines. */
export class AgentError extends Error {
  override readonly name = "AgentError";
  readonly commands: readonly Readonly<{ node: string; command: string }>[];

  constructor(commands: AgentError["commands"]) {
    super("An agent has not confirmed a change");
    this.commands = commands;
  }
}

export const commandsOf = ({ error }: Result): AgentError["commands"] =>
  error instanceof AgentError ? error.commands : [];

export const nameOf = ({ node, serviceId }: AgentTarget): string =>
  serviceId === "" ? `node ${node}` : serviceId;

const NAMED_MAX = 3;

/**
 * Makes the changes one by one, and goes on after a failure.
 *
 * @param describe returns the message for a number of completed changes
 */
export async function changeMaintenance(
  api: Client,
  changes: readonly MaintenanceChange[],
  describe: (count: number) => string,
): Promise<Result> {
  const made: MaintenanceChange[] = [];
  const failed: Result[] = [];
  for (const change of changes) {
    const result = await changeOne(api, change);
    const { outcome, text } = result;
    const doubt = outcome === "unknown" ? " (result unknown)" : "";
    const subject = changes.length === 1 ? "" : `${change.serviceId} on ${change.node}${doubt}: `;
    if (outcome === "done") made.push(change);
    else failed.push({ ...result, text: subject + text });
  }

  const reversed = made.map((one) => ({ ...one, from: one.to, to: one.from }));
  const undo = (own: Client) =>
    changeMaintenance(own, reversed, (count) => `Undid ${count} of ${made.length} changes`);
  if (failed.length === 0) return done(describe(made.length), undo);

  const more = failed.length > NAMED_MAX ? [`and ${failed.length - NAMED_MAX} more`] : [];
  const problem = [...failed.slice(0, NAMED_MAX).map(({ text }) => text), ...more].join("; ");
  const error = new AgentError(failed.flatMap(commandsOf));
  if (made.length > 0) {
    return { ...partlyDone(`${describe(made.length)}, but not ${problem}`, undo), error };
  }
  const isUnsure = failed.some(({ outcome }) => outcome === "unknown");
  return { ...(isUnsure ? unknown : refused)(problem), error };
}

async function changeOne(api: Client, change: MaintenanceChange): Promise<Result> {
  const { node, serviceId, from, to } = change;
  let current: string | undefined;
  try {
    current = reasonIn(await api.health.node(node), serviceId);
  } catch (error) {
    return refused(describeError(error));
  }
  // An agent would keep this reason without an error, or end a maintenance that the user never saw.
  if (current !== undefined && current !== (from ?? to)) {
    return refused(`it is in maintenance for another reason: ${current.replace(/\.$/, "")}`);
  }

  const flag = serviceId === "" ? "" : ` -service=${shellWord(serviceId)}`;
  return to === undefined
    ? await askAgent(api, change, {
        Action: "end-maintenance",
        command: `rollcall maint -disable${flag}`,
      })
    : await askAgent(api, change, {
        Action: "start-maintenance",
        Reason: to,
        command: `rollcall maint -enable${flag} -reason=${shellWord(to)}`,
      });
}

export const deregisterAtAgent = (api: Client, target: AgentTarget): Promise<Result> =>
  askAgent(api, target, {
    Action: "deregister",
    command: `rollcall services deregister -id=${shellWord(target.serviceId)}`,
  });

interface AgentRequest {
  readonly Action: string;
  readonly Reason?: string;
  readonly command: string;
}

/** The leader's errors for a task that the agent has fetched, or may have. */
const UNCONFIRMED = /has not reported the outcome|leader changed before the agent/;

/** Always names the node, because a load balancer can send each request to another agent. */
async function askAgent(
  api: Client,
  { node, serviceId: ServiceID }: AgentTarget,
  { Action, Reason = "", command }: AgentRequest,
): Promise<Result> {
  const body = { Action, ServiceID, Reason };
  try {
    await api.call("PUT /v1/internal/ui/agent/:node", { path: node, body });
    return done("");
  } catch (error) {
    const reason = describeError(error);
    if (isForbidden(error)) return refused(reason);
    const isUnsure = isUncertain(error) || UNCONFIRMED.test(reason);
    return {
      ...(isUnsure ? unknown : refused)(reason),
      error: new AgentError([{ node, command }]),
    };
  }
}
