/** Describes the changes of a command for people: only those that matter to an operator, and never the values of keys. */
import {
  SHOWN_OUTPUT_MAX_CHARS,
  type DirEntry,
  type HealthCheck,
  type Node,
  type Session,
  type StateChange,
} from "../../model/index.ts";
import { commonLengthOf, foldCase, joinKey } from "./keys.ts";
import type { ServiceRecord, Tables } from "./tables.ts";
import type { RecordChange } from "./write-tx.ts";

export type ChangeDescription = Omit<StateChange, "Index" | "Time">;

/** More keys of one command are described by their common prefix. */
const KEYS_MAX = 64;
/** Longer names are cut. Consul limits neither. */
export const NAME_MAX_CHARS = 500;

/** @param index of the command */
export function describeChanges(
  tables: Tables,
  index: number,
  changes: readonly RecordChange[],
): readonly ChangeDescription[] {
  const found: ChangeDescription[] = [];
  const keys = changes.filter(({ table }) => table === tables.kv);
  for (const { table, key, previous } of changes) {
    // A transaction can create a record and delete it again.
    if (table === tables.kv || (previous === undefined && table.get(key) === undefined)) continue;
    if (table === tables.checks) {
      const check = describeCheck(tables, index, {
        before: previous as HealthCheck | undefined,
        after: tables.checks.get(key),
      });
      if (check !== undefined) found.push(check);
    } else if (table === tables.services) {
      const before = previous as ServiceRecord | undefined;
      const after = tables.services.get(key);
      // The deletion of a node says enough.
      if (after === undefined && !hasNode(tables, before?.Node)) continue;
      const record = (after ?? before) as ServiceRecord;
      const { ID, Service } = record.Service;
      const Action = actionOf(before, after);
      found.push(change("service", Action, ID, { Node: record.Node, Service, ServiceID: ID }));
    } else if (table === tables.nodes) {
      const before = previous as Node | undefined;
      const after = tables.nodes.get(key);
      const { Node: name } = (after ?? before) as Node;
      found.push(change("node", actionOf(before, after), name, { Node: name }));
    } else if (table === tables.sessions) {
      const before = previous as Session | undefined;
      const after = tables.sessions.get(key);
      const { Name, ID, Node: node } = (after ?? before) as Session;
      found.push(change("session", actionOf(before, after), Name || ID, { Node: node }));
    }
  }
  if (keys.length > KEYS_MAX) return [...found, describeKeys(keys)];
  return [...found, ...keys.map((one) => change("key", keyAction(one), one.key))];
}

const change = (
  Kind: StateChange["Kind"],
  Action: string,
  name: string,
  details: Partial<ChangeDescription> = {},
): ChangeDescription => ({
  Kind,
  Action,
  Name: shortened(name),
  Node: shortened(details.Node),
  Service: shortened(details.Service),
  ServiceID: shortened(details.ServiceID),
  CheckID: shortened(details.CheckID),
  Before: shortened(details.Before),
  Status: shortened(details.Status),
  Output: details.Output ?? "",
  Count: details.Count ?? 0,
  IsRecursive: false,
  Author: null,
  Previous: null,
  Withheld: "",
});

const shortened = (name = ""): string =>
  name.length <= NAME_MAX_CHARS ? name : copyOf(name.slice(0, NAME_MAX_CHARS));

/** A part of a text keeps the whole text in memory. */
const copyOf = (part: string): string => Buffer.from(part, "utf16le").toString("utf16le");

const actionOf = (before: object | undefined, after: object | undefined): string =>
  after === undefined ? "deleted" : before === undefined ? "created" : "changed";

const hasNode = (tables: Tables, name = ""): boolean =>
  tables.nodes.get(foldCase(name)) !== undefined;

function keyAction({ previous, next }: RecordChange): string {
  const [before, after] = [previous, next] as (DirEntry | undefined)[];
  if (after === undefined || after.Session === (before?.Session ?? "")) {
    return actionOf(before, after);
  }
  return after.Session === "" ? "unlocked" : "locked";
}

/** One command can change the same check thousands of times, and its output can be megabytes of spaces. */
const outputOf = ({ Output, Notes }: HealthCheck): string =>
  (Output || Notes).slice(0, 4 * SHOWN_OUTPUT_MAX_CHARS).trim();

/** @returns undefined for a new output of the same status, and for a check that changed with its service or node */
function describeCheck(
  tables: Tables,
  index: number,
  { before, after }: Record<"before" | "after", HealthCheck | undefined>,
): ChangeDescription | undefined {
  if (before?.Status === after?.Status) return undefined;
  const check = (after ?? before) as HealthCheck;
  const { Node: node, Name, CheckID, ServiceID } = check;
  const owner =
    ServiceID === ""
      ? tables.nodes.get(foldCase(node))
      : tables.services.get(joinKey(foldCase(node), foldCase(ServiceID)))?.Service;
  if (owner === undefined) return undefined;
  // A passing check is nothing new, and neither is the first result of a new service.
  if (before === undefined && (after?.Status === "passing" || owner.CreateIndex === index)) {
    return undefined;
  }
  if (after === undefined && before?.Status === "passing") return undefined;
  return change("check", actionOf(before, after), Name || CheckID, {
    Node: node,
    Service: check.ServiceName,
    ServiceID,
    CheckID,
    Before: before?.Status ?? "",
    Status: after?.Status ?? "",
    Output: after === undefined ? "" : copyOf(outputOf(after).slice(0, SHOWN_OUTPUT_MAX_CHARS)),
  });
}

/** Describes many keys by their common prefix. */
function describeKeys(keys: readonly RecordChange[]): ChangeDescription {
  const actions = new Set(keys.map(keyAction));
  const [action = ""] = actions;
  let prefix = keys[0]?.key.slice(0, NAME_MAX_CHARS + 1) ?? "";
  for (const { key } of keys) prefix = prefix.slice(0, commonLengthOf(prefix, key));
  return change("key", actions.size === 1 ? action : "changed", prefix, { Count: keys.length });
}
