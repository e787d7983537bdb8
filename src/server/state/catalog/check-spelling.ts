/**
 * Checks whose `ServiceID` differs in case from the ID of their instance. Consul 1.16 cannot delete
 * such an instance: it looks the instance up again for the events of the check, and aborts the
 * command (agent/consul/state/catalog_events.go).
 */
import { forEachInSteps, type Steps } from "../../../collections/index.ts";
import type { Command, HealthCheck } from "../../../model/index.ts";
import { foldCase, joinKey } from "../keys.ts";
import type { ReadView } from "../read-view.ts";
import type { ServiceRecord } from "../tables.ts";
import type { WriteTx } from "../write-tx.ts";

export const MISSING_SERVICE = "Missing service registration";

/**
 * Returns whether Consul aborts the changes of `tx`. A log without system metadata can come from
 * Consul 1.8, which has no events, and so never aborts.
 */
export function* deletesMisspelledInstance(tx: WriteTx): Steps<boolean> {
  const { nodes, services, checks } = tx.tables;
  if (tx.local.tables.systemMetadata.size === 0) return false;
  if (!tx.changes.some(({ table, next }) => table === services && next === undefined)) return false;
  const instances = yield* recordsBefore<ServiceRecord>(tx, services);
  // After a change of a node or of the node's own checks, Consul creates its events from the
  // remaining instances. It does not look the deleted instance up then, and so does not abort.
  const changedNodes = new Set(
    [...(yield* recordsBefore(tx, nodes))].flatMap(([key, node]) =>
      (node ?? nodes.get(key)) ? [key] : [],
    ),
  );
  const misspelled: HealthCheck[] = [];
  yield* forEachInSteps(yield* recordsBefore<HealthCheck>(tx, checks), ([key, before]) => {
    const ofNode = [before, checks.get(key)].find((check) => check?.ServiceID === "");
    if (ofNode !== undefined) changedNodes.add(foldCase(ofNode.Node));
    if (before === undefined) return;
    const instanceKey = joinKey(foldCase(before.Node), foldCase(before.ServiceID));
    const deleted = services.get(instanceKey) ? undefined : instances.get(instanceKey);
    if (deleted !== undefined && deleted.Service.ID !== before.ServiceID) misspelled.push(before);
  });
  return misspelled.some(({ Node }) => !changedNodes.has(foldCase(Node)));
}

/** Returns the records of a table that the command has changed, as they were before it. */
function* recordsBefore<R>(tx: WriteTx, table: object): Steps<ReadonlyMap<string, R | undefined>> {
  const records = new Map<string, R | undefined>();
  yield* forEachInSteps(tx.changes, ({ table: changed, key, previous }) => {
    if (changed === table && !records.has(key)) records.set(key, previous as R | undefined);
  });
  return records;
}

/**
 * Returns the commands that a leader proposes before it deletes an instance: each gives a check the
 * spelling of the instance. Deleting the checks instead would make a critical instance pass for a
 * moment.
 */
export function respellCheckCommands(view: ReadView, node: string, id: string): Command[] {
  const instance = view.service(node, id);
  if (instance === undefined) return [];
  const ServiceID = instance.Service.ID;
  return view
    .checksOf(instance)
    .filter((check) => check.ServiceID !== "" && check.ServiceID !== ServiceID)
    .map((check) => {
      const Check = { Verb: "cas", Check: { ...check, ServiceID } } as const;
      const Ops = [{ KV: null, Node: null, Service: null, Check }];
      return { type: "Txn", body: { Datacenter: "", Ops } };
    });
}
