/**
 * Access to the operations of a transaction: the same as for single requests. Reads that are not
 * allowed return nothing.
 */
import { requireAccess, type ResolvedToken } from "../../acl/index.ts";
import { filterInSteps, type Steps } from "../../collections/index.ts";
import { RollcallError } from "../../errors/index.ts";
import {
  foldCase,
  isKvWrite,
  type HealthCheck,
  type NodeService,
  type TxnError,
  type TxnOp,
  type TxnResult,
} from "../../model/index.ts";
import { hashableKeyOf } from "../../platform/index.ts";
import { missingRecordText, type ReadView } from "../state/index.ts";
import type { Records } from "./access-rule.ts";
import { idOfService, requireTxnWrite } from "./affected-records.ts";
import { canReadKey, requireKeyWrite } from "./kv.ts";

/**
 * Returns why the caller may not run the operations. A record that the caller may not read looks
 * like a missing one: otherwise the outcome of the transaction would tell that it exists.
 */
export function txnAccessFaults(
  caller: ResolvedToken,
  ops: readonly TxnOp[],
  records: Records,
): TxnError[] {
  const written = new Set<string>();
  const services = new Map<string, NodeService>();
  return ops.flatMap((op, OpIndex) => {
    const { Service, Check } = op;
    if (Service?.Verb === "set" || Service?.Verb === "cas") {
      services.set(keyOf([Service.Node, idOfService(Service.Service)]), Service.Service);
    }
    const registered = Check && services.get(keyOf([Check.Check.Node, Check.Check.ServiceID]));
    const key = recordKeyOf(op);
    const isWritten = written.has(key);
    if (!isRead(op)) written.add(key);
    const What = isRead(op)
      ? !isWritten && isHidden(caller, op, records.view)
        ? missingRecordText(op)
        : undefined
      : writeFault(caller, op, records, registered ?? null);
    return What === undefined ? [] : [{ OpIndex, What }];
  });
}

const isRead = ({ KV, Node, Service, Check }: TxnOp): boolean =>
  KV?.Verb === "get-or-empty" || (KV ?? Node ?? Service ?? Check)?.Verb === "get";

/** Identifies the node, service or check of an operation as `get` finds it. */
function recordKeyOf({ Node, Service, Check }: TxnOp): string {
  const parts =
    Node !== null
      ? [Node.Node.ID]
      : Service !== null
        ? [Service.Node, Service.Service.ID, ""]
        : Check !== null
          ? [Check.Check.Node, "", Check.Check.CheckID]
          : [];
  return keyOf(parts);
}

function keyOf(parts: readonly string[]): string {
  return hashableKeyOf(
    parts
      .map(foldCase)
      .map((part) => `${part.length} ${part}`)
      .join(""),
  );
}

function writeFault(
  caller: ResolvedToken,
  op: TxnOp,
  records: Records,
  registered: NodeService | null,
): string | undefined {
  try {
    if (op.KV === null) requireTxnWrite(caller, op, records, registered);
    else requireKvOp(caller, op.KV);
    return undefined;
  } catch (error) {
    if (error instanceof RollcallError) return error.message;
    throw error;
  }
}

/**
 * Requires the permission for an operation on a key. As in Consul, `check-not-exists` needs write
 * access.
 */
function requireKvOp(caller: ResolvedToken, { Verb, DirEnt }: NonNullable<TxnOp["KV"]>): void {
  if (isKvWrite(Verb)) requireKeyWrite(caller, Verb, DirEnt.Key);
  else if (Verb === "check-not-exists") requireAccess(caller, "key", DirEnt.Key, "write");
  else if (["check-index", "check-session", "check-not-expiring"].includes(Verb)) {
    requireAccess(caller, "key", DirEnt.Key, "read");
  } else if (Verb === "get-tree") {
    // The result is not needed. The call matters only while the token's permissions are recorded
    // (`ACL.Record`): the recording must contain the prefix, and not only the keys that exist.
    caller.authorizer.allowsPrefix("key", DirEnt.Key, "read");
  }
}

/**
 * Whether the operation reads what the caller may not read, whatever exists. It is ignored, as in
 * Consul. A service or check is requested by its ID, so only a caller that may read no service at
 * all is certain to be denied.
 */
export function isIgnored({ authorizer }: ResolvedToken, op: TxnOp): boolean {
  const { KV, Node, Service } = op;
  if (KV?.Verb === "get-tree") return authorizer.readableKeysUnder(KV.DirEnt.Key).length === 0;
  if (!isRead(op)) return false;
  if (KV !== null) return !authorizer.allows("key", KV.DirEnt.Key, "read");
  if (Node !== null && Node.Node.ID === "") {
    return !authorizer.allows("node", Node.Node.Node, "read");
  }
  const mayBeReadable =
    (Service === null && authorizer.allowsAny("node", "read")) ||
    (Node === null && authorizer.allowsAny("service", "read"));
  return !mayBeReadable;
}

/**
 * Whether the caller's permissions can remove results of the operation. Like the note on a list of
 * keys, this does not depend on the records, so it does not reveal that a hidden one exists.
 */
export const mayHideResults = (caller: ResolvedToken, op: TxnOp): boolean =>
  op.KV?.Verb === "get-tree"
    ? !caller.authorizer.allowsPrefix("key", op.KV.DirEnt.Key, "read")
    : isIgnored(caller, op);

/**
 * Whether the caller may read some records of this kind, but not this one, or it does not exist.
 */
function isHidden(caller: ResolvedToken, op: TxnOp, view: ReadView): boolean {
  const { authorizer } = caller;
  const { KV, Node, Service, Check } = op;
  if (KV !== null || isIgnored(caller, op)) return false;
  const canReadAll =
    authorizer.allowsAll("node", "read", "") && authorizer.allowsAll("service", "read", "");
  if (canReadAll) return false;
  if (Node !== null) {
    if (Node.Node.ID === "") return false;
    const node = view.nodeById(Node.Node.ID);
    return node === undefined || !authorizer.allows("node", node.Node, "read");
  }
  // A node that the caller may not read also hides its services and their checks. The catalog
  // endpoints have the same rule, but Consul's transactions do not.
  if (!authorizer.allows("node", Service?.Node ?? Check?.Check.Node ?? "", "read")) return true;
  if (Service !== null) {
    const service = view.service(Service.Node, Service.Service.ID)?.Service;
    return service === undefined || !authorizer.allows("service", service.Service, "read");
  }
  const check = Check === null ? undefined : view.check(Check.Check.Node, Check.Check.CheckID);
  return check === undefined || !canReadCheck(caller, check);
}

const canReadCheck = ({ authorizer }: ResolvedToken, { Node, ServiceName }: HealthCheck): boolean =>
  ServiceName === ""
    ? authorizer.allows("node", Node, "read")
    : authorizer.allows("service", ServiceName, "read");

export function* readableResults(
  caller: ResolvedToken,
  results: readonly TxnResult[] | null,
): Steps<readonly TxnResult[] | null> {
  const { authorizer } = caller;
  if (results === null) return null;
  return yield* filterInSteps(results, ({ KV, Node, Service, Check }) => {
    if (KV !== null) return canReadKey(caller, KV.Key);
    if (Node !== null) return authorizer.allows("node", Node.Node, "read");
    if (Service !== null) return authorizer.allows("service", Service.Service, "read");
    return Check === null || canReadCheck(caller, Check);
  });
}
