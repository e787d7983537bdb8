/**
 * Log command 8 Txn: operations on keys, nodes, services and checks, applied in order. Each sees
 * the changes of the ones before it. Either all of them take effect or none (Consul:
 * agent/consul/state/txn.go).
 *
 * A failed operation does not end the transaction: the others still run, so that the response lists
 * every error. Then all changes are rolled back.
 */
import { ITEMS_PER_STEP, type Steps } from "../../collections/index.ts";
import { RollcallError, refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import type {
  DirEntry,
  HealthCheck,
  KvsOp,
  Node,
  NodeService,
  OpaqueRecord,
  TxnError,
  TxnOp,
  TxnResponse,
  TxnResult,
} from "../../model/index.ts";
import {
  deleteCheck,
  deleteNode,
  deleteService,
  nodeById,
  putCheck,
  putNode,
  putService,
} from "./catalog/catalog-write.ts";
import { deletesMisspelledInstance, MISSING_SERVICE } from "./catalog/check-spelling.ts";
import { applyIntentionOfTxn } from "./legacy/intention-write.ts";
import { foldCase, joinKey } from "./keys.ts";
import { applyKvs } from "./kv/kv-write.ts";
import { getText } from "./opaque-record.ts";
import { deleteSession } from "./catalog/session-write.ts";
import type { WriteTx } from "./write-tx.ts";

export function* applyTxn(tx: WriteTx, ops: readonly TxnOp[]): Steps<TxnResponse> {
  const Results: TxnResult[] = [];
  const Errors: TxnError[] = [];
  let OpIndex = -1;
  for (const op of ops) {
    OpIndex++;
    try {
      const unknown = unknownVerbOf(op);
      if (unknown !== undefined) throw refused(unknown);
      if (op.KV === null) for (const result of yield* applyOtherOp(tx, op)) Results.push(result);
      else {
        for (const KV of yield* applyKvOp(tx, op.KV)) {
          Results.push({ KV, Node: null, Service: null, Check: null });
          if (Results.length % ITEMS_PER_STEP === 0) yield;
        }
      }
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      Errors.push({ OpIndex, What: error.message });
    }
  }
  const hasInstances = ops.some(({ Service }) => Service !== null);
  if (Errors.length === 0 && hasInstances && (yield* deletesMisspelledInstance(tx))) {
    Errors.push({ OpIndex: 0, What: MISSING_SERVICE });
  }
  if (Errors.length === 0) return { Results, Errors: null };
  tx.rollback();
  return { Results: null, Errors };
}

const CATALOG_VERBS = ["get", "set", "cas", "delete", "delete-cas"] as const;
type CatalogVerb = (typeof CATALOG_VERBS)[number];

/** Returns Consul's error for an operation whose verb is unknown, or undefined. */
export function unknownVerbOf(op: TxnOp): string | undefined {
  const { KV, Node, Service, Check, Session, Intention } = op;
  if (KV !== null) return OPERATION_OF_VERB.has(KV.Verb) ? undefined : unknownVerb("KV", KV.Verb);
  if (Node !== null) return unknownVerb("Node", Node.Verb, CATALOG_VERBS);
  if (Service !== null) return unknownVerb("Service", Service.Verb, CATALOG_VERBS);
  if (Check !== null) return unknownVerb("Check", Check.Verb, CATALOG_VERBS);
  if (Session) return unknownVerb("Session", Session.Verb, ["delete"]);
  if (!Intention) return undefined;
  const verb = getText(Intention as OpaqueRecord, "Op");
  return unknownVerb("Intention", verb, ["create", "update", "delete"]);
}

const unknownVerb = (noun: string, verb: string, known: readonly string[] = []) =>
  known.includes(verb) ? undefined : `unknown ${noun} verb ${goQuote(verb)}`;

const NO_RESULT: TxnResult = { KV: null, Node: null, Service: null, Check: null };

function* applyOtherOp(tx: WriteTx, op: TxnOp): Steps<readonly TxnResult[]> {
  if (op.Node !== null) {
    const records = yield* applyNodeOp(tx.ofPeer(op.Node.Node.PeerName), op.Node);
    return records.map((Node) => ({
      ...NO_RESULT,
      Node,
    }));
  }
  if (op.Service !== null) {
    const records = yield* applyServiceOp(tx.ofPeer(op.Service.Service.PeerName), op.Service);
    return records.map((Service) => ({
      ...NO_RESULT,
      Service,
    }));
  }
  if (op.Check !== null) {
    const records = yield* applyCheckOp(tx.ofPeer(op.Check.Check.PeerName), op.Check);
    return records.map((Check) => ({
      ...NO_RESULT,
      Check,
    }));
  }
  applyInternalOp(tx, op);
  return [];
}

/** Applies an operation that only servers send. It has no result. */
function applyInternalOp(tx: WriteTx, { Intention, Session }: TxnOp): void {
  if (Session) deleteSession(tx, Session.Session.ID);
  else if (Intention) applyIntentionOfTxn(tx, Intention as OpaqueRecord);
  else throw refused("no operation specified");
}

type KvOperation = (
  tx: WriteTx,
  wanted: DirEntry,
) => readonly DirEntry[] | Steps<readonly DirEntry[]>;

/**
 * Returns an operation that applies a KVS command and returns the resulting entry without its
 * value.
 *
 * @param errorText for a command whose condition is not met
 */
function kvsOperation(op: KvsOp, errorText: (key: string) => string = () => ""): KvOperation {
  const hasResult = !op.startsWith("delete");
  return function* (tx, wanted) {
    if (!(yield* applyKvs(tx, { Datacenter: "", Op: op, DirEnt: wanted }))) {
      throw refused(errorText(goQuote(wanted.Key)));
    }
    return hasResult ? [withoutValue(requireKey(tx, wanted))] : [];
  };
}

function withoutValue(entry: DirEntry): DirEntry {
  const { LockIndex, Key, Flags, Session, CreateIndex, ModifyIndex } = entry;
  return { LockIndex, Key, Flags, Value: null, Session, CreateIndex, ModifyIndex };
}

function requireKey(tx: WriteTx, { Key }: DirEntry, errorPrefix = ""): DirEntry {
  const entry = tx.tables.kv.get(Key);
  if (entry !== undefined) return entry;
  throw refused(`${errorPrefix}key ${goQuote(Key)} doesn't exist`);
}

const KV_OPERATIONS: Readonly<Record<string, KvOperation>> = {
  set: kvsOperation("set"),
  cas: kvsOperation("cas", (key) => `failed to set key ${key}, index is stale`),
  lock: kvsOperation("lock", (key) => `failed to lock key ${key}, lock is already held`),
  unlock: kvsOperation(
    "unlock",
    (key) => `failed to unlock key ${key}, lock isn't held, or is held by another session`,
  ),
  delete: kvsOperation("delete"),
  "delete-tree": kvsOperation("delete-tree"),
  "delete-cas": kvsOperation("delete-cas", (key) => `failed to delete key ${key}, index is stale`),
  get: (tx, wanted) => [requireKey(tx, wanted)],
  "get-or-empty": (tx, wanted) => [tx.tables.kv.get(wanted.Key) ?? withoutValue(wanted)],
  "get-tree": (tx, { Key }) => tx.tables.kv.rows.valuesInSteps(Key),
  "check-index": (tx, wanted) => {
    const entry = requireKey(tx, wanted, "failed to check index, ");
    if (entry.ModifyIndex === wanted.ModifyIndex) return [withoutValue(entry)];
    throw refused(
      `failed index check for key ${goQuote(wanted.Key)}, ` +
        `current modify index ${entry.ModifyIndex} != ${wanted.ModifyIndex}`,
    );
  },
  "check-session": (tx, wanted) => {
    const entry = requireKey(tx, wanted, "failed to check session, ");
    if (entry.Session === wanted.Session) return [withoutValue(entry)];
    throw refused(
      `failed session check for key ${goQuote(wanted.Key)}, ` +
        `current session ${goQuote(entry.Session)} != ${goQuote(wanted.Session)}`,
    );
  },
  "check-not-exists": (tx, { Key }) => {
    if (tx.tables.kv.get(Key) === undefined) return [];
    throw refused(`key ${goQuote(Key)} exists`);
  },
};

/**
 * The operations as a Map. An object would convert each decoded verb to a property name, which
 * takes longer.
 */
const OPERATION_OF_VERB = new Map(Object.entries(KV_OPERATIONS));

function* applyKvOp(
  tx: WriteTx,
  { Verb: verb, DirEnt, HasEmptyResult }: NonNullable<TxnOp["KV"]>,
): Steps<readonly DirEntry[]> {
  const operation = OPERATION_OF_VERB.get(verb) as KvOperation;
  const outcome = operation(tx, DirEnt);
  const results = "next" in outcome ? yield* outcome : outcome;
  return HasEmptyResult ? [withoutValue(DirEnt)] : results;
}

type NodeOp = NonNullable<TxnOp["Node"]>;
type ServiceOp = NonNullable<TxnOp["Service"]>;
type CheckOp = NonNullable<TxnOp["Check"]>;

/**
 * A catalog record of a transaction, and the functions behind its verbs. `cas` and `delete-cas`
 * compare ModifyIndex, where 0 means that the record must not exist.
 */
interface CatalogRecord<R extends { readonly ModifyIndex: number }> {
  /** The record's name in error texts, such as `service "web" on node "n1"`. */
  readonly description: string;
  readonly expectedIndex: number;
  get(): R | undefined;
  /** Returns the record to compare with. Nodes are always compared by name. */
  getForCas(): R | undefined;
  set(): Steps;
  remove(): Steps;
}

const describeNode = ({ Node }: Node): string => `node ${goQuote(Node)}`;
const describeService = (node: string, { ID }: NodeService): string =>
  `service ${goQuote(ID)} on node ${goQuote(node)}`;
const describeCheck = ({ CheckID, Node }: HealthCheck): string =>
  `check ${goQuote(CheckID)} on node ${goQuote(Node)}`;
const missingText = (description: string): string => `${description} doesn't exist`;

/** Returns the error of an operation whose node, service or check does not exist. */
export function missingRecordText({ Node, Service, Check }: TxnOp): string {
  if (Node !== null) return missingText(describeNode(Node.Node));
  if (Service !== null) return missingText(describeService(Service.Node, Service.Service));
  return missingText(Check === null ? "record" : describeCheck(Check.Check));
}

function* applyNodeOp(tx: WriteTx, { Verb, Node: node }: NodeOp): Steps<readonly Node[]> {
  const byName = (): Node | undefined => tx.tables.nodes.get(foldCase(node.Node));
  return yield* applyVerb(Verb, "Node", {
    description: describeNode(node),
    expectedIndex: node.ModifyIndex,
    get: () => (node.ID === "" ? byName() : findNodeById(tx, node.ID)),
    getForCas: byName,
    set: () => putNode(tx, node),
    remove: () => deleteNode(tx, node.Node),
  });
}

/**
 * Finds a node by its ID. Consul also accepts the start of an ID, in whole bytes and with hyphens
 * anywhere, and takes the first match. A Rollcall leader accepts only whole IDs, so a command with
 * its stamp must fail again when the log is replayed.
 */
function findNodeById({ tables, isStamped }: WriteTx, id: string): Node | undefined {
  if (isStamped) return nodeById(tables, id);
  const digits = foldCase(id).replaceAll("-", "");
  if (id.length > 36 || id.length - digits.length > 4 || digits.length % 2 !== 0) return undefined;
  const groups = /^(.{0,8})(.{0,4})(.{0,4})(.{0,4})(.*)$/s.exec(digits)?.slice(1) ?? [];
  return tables.nodes.index("byId").values(groups.filter(Boolean).join("-"))[0];
}

function* applyServiceOp(
  tx: WriteTx,
  { Verb, Node: node, Service: service }: ServiceOp,
): Steps<readonly NodeService[]> {
  const get = (): NodeService | undefined =>
    tx.tables.services.get(joinKey(foldCase(node), foldCase(service.ID)))?.Service;
  return yield* applyVerb(Verb, "Service", {
    description: describeService(node, service),
    expectedIndex: service.ModifyIndex,
    get,
    getForCas: get,
    set: () => putService(tx, node, service),
    remove: () => deleteService(tx, node, service.ID),
  });
}

/** Returns the error of any operation on a check without a node or an ID. */
export const faultOfCheckKey = ({ Node, CheckID }: HealthCheck): string | undefined =>
  Node === "" || CheckID === ""
    ? "failed health check lookup: index error: object is missing a value for this index"
    : undefined;

function* applyCheckOp(
  tx: WriteTx,
  { Verb, Check: check }: CheckOp,
): Steps<readonly HealthCheck[]> {
  const fault = faultOfCheckKey(check);
  if (fault !== undefined) throw refused(fault);
  const get = (): HealthCheck | undefined =>
    tx.tables.checks.get(joinKey(foldCase(check.Node), foldCase(check.CheckID)));
  return yield* applyVerb(Verb, "Check", {
    description: describeCheck(check),
    expectedIndex: check.ModifyIndex,
    get,
    getForCas: get,
    set: () => putCheck(tx, check),
    remove: () => deleteCheck(tx, check.Node, check.CheckID),
  });
}

function* applyVerb<R extends { readonly ModifyIndex: number }>(
  verb: string,
  noun: "Node" | "Service" | "Check",
  target: CatalogRecord<R>,
): Steps<readonly R[]> {
  const { description, expectedIndex } = target;
  switch (verb as CatalogVerb) {
    case "get":
      return [requireRecord(target)];
    case "set":
      yield* target.set();
      return [requireRecord(target)];
    case "cas":
      if ((target.getForCas()?.ModifyIndex ?? 0) !== expectedIndex) {
        throw refused(`failed to set ${description}, index is stale`);
      }
      if (noun !== "Service") return yield* setIfValid(target);
      yield* target.set();
      return [requireRecord(target)];
    case "delete":
      yield* target.remove();
      return [];
    case "delete-cas":
      if (target.getForCas()?.ModifyIndex !== expectedIndex) {
        throw refused(`failed to delete ${description}, index is stale`);
      }
      yield* target.remove();
      return [];
  }
}

/**
 * Writes a record and ignores a refusal, because Consul drops the error of this write and commits
 * the rest of the transaction. A refused write fails before it changes anything.
 */
function* setIfValid<R extends { readonly ModifyIndex: number }>(
  target: CatalogRecord<R>,
): Steps<readonly R[]> {
  try {
    yield* target.set();
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
  }
  const record = target.get();
  return record === undefined ? [] : [record];
}

function requireRecord<R extends { readonly ModifyIndex: number }>(target: CatalogRecord<R>): R {
  const record = target.get();
  if (record !== undefined) return record;
  throw refused(missingText(target.description));
}
