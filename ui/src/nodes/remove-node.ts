/** Removes a node that has no running agent. */
import { ApiError, type Client, type NodeInfo } from "@rollcall/client";
import { isUnreachable } from "../../../src/status/index.ts";
import { done, partlyDone, refused, type Result } from "../api/result.ts";
import { pause } from "../browser.ts";

const POLL_MS = 250;
const POLLS_MAX = 20;

/** An external node has no agent. */
export function kindOf({ Checks }: NodeInfo): "live" | "failed" | "external" {
  const membership = Checks?.find(({ CheckID }) => CheckID === "serfHealth");
  if (membership === undefined) return "external";
  return isUnreachable(membership) ? "failed" : "live";
}

/** @param seen the node as the user saw it. A failed one must be in the agent's datacenter. */
export async function removeNode(api: Client, seen: NodeInfo): Promise<Result> {
  const { Node } = seen;
  const { value: info } = await api
    .call("GET /v1/internal/ui/node/:node", { path: Node })
    .catch((error: unknown) => {
      const isGone = error instanceof ApiError && error.status === 404;
      throw isGone ? new Error("it was already removed") : error;
    });
  if (kindOf(info) !== kindOf(seen)) return refused("an agent has started on it");
  if (info.Address !== seen.Address) return refused(`it has moved to ${info.Address}`);
  const added = info.Services?.find(({ ID }) => !seen.Services?.some((one) => one.ID === ID));
  if (added !== undefined) return refused(`${added.ID} has just been registered on it`);

  const text = `Removed node ${Node}`;
  if (kindOf(info) === "external") {
    await api.catalog.deregister({ Node });
    return done(text);
  }

  // The leader would register a failed member again, so the member must leave the gossip pool.
  await api.agent.forceLeave(Node);
  for (let count = 0; count < POLLS_MAX; count += 1) {
    if ((await api.catalog.node(Node)) === undefined) return done(text);
    await pause(POLL_MS, new AbortController().signal);
  }
  return partlyDone(`Marked ${Node} as left, but it is still in the catalog`);
}
