/** Deregisters an instance: at its agent, or in the catalog if its node has failed or has none. */
import type { Client } from "@rollcall/client";
import { classifyError } from "../../../src/errors/index.ts";
import {
  hasAgent,
  hasLiveAgent,
  instanceOf,
  processStateOf,
  runCheckId,
  type Instance,
} from "../../../src/status/index.ts";
import { done, refused, type Result } from "../api/result.ts";
import { deregisterAtAgent } from "./agent-changes.ts";

/** Whether a running `rollcall run` would register the instance again within a second. */
export const hasWrapper = (instance: Instance): boolean =>
  hasLiveAgent(instance) &&
  (instance.record.Checks ?? []).some(
    ({ CheckID, Output }) =>
      CheckID === runCheckId(instance.id) && processStateOf(Output) !== "lost",
  );

export async function deregister(api: Client, seen: Instance): Promise<Result> {
  const { key, id, node } = seen;
  const records = await api.health.service(seen.record.Service.Service);
  const instance = records.map(instanceOf).find((one) => one.key === key);
  if (instance === undefined) return refused("it is no longer registered");
  if (instance.address !== seen.address) return refused(`it has moved to ${instance.address}`);
  if (hasWrapper(instance)) return refused("rollcall run would register it again");

  const text = `Deregistered ${id} on ${node}`;
  if (hasLiveAgent(instance)) {
    const result = await deregisterAtAgent(api, { node, serviceId: id });
    return result.outcome === "done" ? done(text) : result;
  }
  await api.catalog.deregister({ Node: node, ServiceID: id });
  // The catalog lacks the definitions of an agent's checks, so only external instances can return.
  return done(text, hasAgent(instance) ? undefined : (own) => restore(own, instance));
}

/** Registers an external instance again, unless its ID or that of one of its checks is in use. */
async function restore(api: Client, { id, node, record }: Instance): Promise<Result> {
  const absent = { ModifyIndex: 0 };
  const checks = (record.Checks ?? []).filter(({ ServiceID }) => ServiceID === id);
  const outcome = await api.txn([
    { Service: { Verb: "cas", Node: node, Service: { ...(record.Service as object), ...absent } } },
    ...checks.map((check) => ({
      Check: { Verb: "cas", Check: { ...(check as object), ...absent } },
    })),
  ]);
  if (outcome.kind === "done") return done("");

  const { OpIndex = 0, What = "" } = outcome.errors[0] ?? {};
  const name = OpIndex === 0 ? id : `the ${checks[OpIndex - 1]?.CheckID} check`;
  const isTaken = classifyError(What).reason === "index-stale";
  return refused(isTaken ? `${name} was registered again` : What);
}
