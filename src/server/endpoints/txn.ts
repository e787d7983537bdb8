/**
 * Txn: several operations that succeed or fail together. All operations are validated first; if one
 * is invalid, none is applied.
 */
import type { ResolvedToken } from "../../acl/index.ts";
import { runInPortions, runPortion, runSteps, type Steps } from "../../collections/index.ts";
import { refused } from "../../errors/index.ts";
import { compareKeys, goQuote, startsWith } from "../../encoding/go/index.ts";
import { LimitError, LIMITS } from "../../limits/index.ts";
import {
  isTxnWrite,
  validateMeshFields,
  validatePorts,
  validateUuid,
  withDefaultPort,
  type TxnError,
  type TxnOp,
  type TxnResponse,
} from "../../model/index.ts";
import {
  isIgnored,
  mayHideResults,
  readableResults,
  txnAccessFaults,
  withFilterNote,
} from "../access/index.ts";
import {
  faultOfCheckKey,
  missingRecordText,
  unknownVerbOf,
  type ReadView,
} from "../state/index.ts";
import {
  ANY_ADDRESSES,
  MISSING_SERVICE_NAME,
  applyDeletion,
  requireFewRepeatedTags,
} from "./catalog.ts";
import { expiringKeyFault, isExpiryCheck } from "./check-not-expiring.ts";
import { CheckOwners } from "./check-owners.ts";
import { expectedKeys, GET_OR_EMPTY, withoutGetOrEmpty } from "./get-or-empty.ts";
import { metaOf, valueOf, withAuthor, type EndpointContext, type Handlers } from "./handler.ts";
import { entryFault, expiryFault, replicatedKeyFault } from "./kv.ts";
import { longReadsOf } from "./long-reads.ts";

/**
 * The largest number of operations in a transaction. It is more than agents accept from their
 * clients. Each operation takes the leader several microseconds.
 */
const OPS_MAX = 1000;
/** The largest number of attempts at one transaction. Each attempt is an entry in the log. */
const ATTEMPTS_MAX = 5;

export const txnHandlers: Handlers<"Txn"> = {
  "Txn.Apply": async (context, { Ops: given, Token = "" }, signal) => {
    requireFewOps(given);
    const Ops = given.map(withDefaults);
    const caller = await context.acl?.tokens.resolve(Token);

    // Waiting for a key without permission would tell who holds its lock.
    const keysToLock = Ops.filter(({ KV }) => KV?.Verb === "lock")
      .map(({ KV }) => KV?.DirEnt.Key ?? "")
      .filter((key) => caller?.authorizer.allows("key", key, "write") !== false);
    // A lock must not overtake a command in flight that starts a lock delay.
    for (let wait; (wait = context.locks.pendingDelay(keysToLock, Ops)) !== undefined;) await wait;
    const Errors = validate(context, Ops, caller);
    if (Errors !== undefined) return { Results: null, Errors };

    if (!Ops.some(isTxnWrite)) {
      // Reads need no permission, so they must not fill the log. An empty command shows that this
      // server is still the leader.
      valueOf(
        await context.apply({ type: "Txn", body: { Datacenter: context.datacenter, Ops: [] } }),
      );
      const evaluate = (view: ReadView) => read(context, view, Ops, caller);
      return longReadsOf(context).readUncached(evaluate, Token, signal);
    }

    const applied = withoutIgnored(caller, Ops);
    const owners = new CheckOwners(context);
    const refusals = applied.flatMap((op) => {
      const What = unknownVerbOf(op) ?? partialIdFault(op) ?? takenCheckFault(owners, op);
      return What === undefined ? [] : { OpIndex: Ops.indexOf(op), What };
    });
    if (refusals.length > 0) return { Results: null, Errors: refusals };

    requireFewRepeatedTags(
      context.store.view(),
      applied.flatMap(({ Service: op }) => (isUpsert(op) ? [op.Service] : [])),
      applied.flatMap(({ Check: op }) => (isUpsert(op) ? [op.Check] : [])),
    );
    const exists = expectedKeys(context.store.view(), applied);
    const deleted = applied.flatMap(({ Service: op }) =>
      op !== null && isDeletion(op.Verb) ? [[op.Node, op.Service.ID] as const] : [],
    );
    const writer = caller ? withAuthor(context, { accessorId: caller.accessor }) : context;

    for (let attempt = 1; ; attempt += 1) {
      const body = { Datacenter: context.datacenter, Ops: withoutGetOrEmpty(applied, exists) };
      const value = valueOf(await applyDeletion(writer, { type: "Txn", body }, deleted, Token));
      if (typeof value !== "object" || value === null || !("Errors" in value)) {
        throw new Error("the result of a transaction is not a response");
      }

      const isUnexpected = ({ OpIndex }: TxnError): boolean =>
        applied[OpIndex]?.KV?.Verb === GET_OR_EMPTY;
      const all = value.Errors ?? [];
      const Errors = all.filter((error) => !isUnexpected(error));
      if (all.length === 0 || Errors.length > 0 || attempt === ATTEMPTS_MAX) {
        const shown = Errors.length > 0 ? Errors : value.Errors;
        const steps = readable(caller, { ...value, Errors: shown }, Ops, applied);
        return runPortion(steps)?.value ?? filterLargeResponse(context, value, steps);
      }

      for (const { OpIndex } of all) exists[OpIndex] = exists[OpIndex] !== true;
      // Check again before the next attempt, because a key can have a lock delay by now, and the
      // records can need other permissions.
      for (let wait; (wait = context.locks.pendingDelay(keysToLock, Ops)) !== undefined;) {
        await wait;
      }
      const faults = validate(context, Ops, caller);
      if (faults !== undefined) return { Results: null, Errors: faults };
    }
  },
  "Txn.Read": async (context, { Ops, Token }, signal) => {
    requireFewOps(Ops);
    // The store would apply a write and roll it back, which takes seconds for a large tree.
    const OpIndex = Ops.findIndex(isTxnWrite);
    if (OpIndex !== -1) {
      const Errors = [{ OpIndex, What: "cannot write in a read-only transaction" }];
      return { value: { Results: null, Errors }, meta: metaOf(context, 1) };
    }
    const resolved = context.acl?.tokens.resolve(Token);
    // Await only a real promise, so that the request usually runs without a pause. The scheduler
    // then measures its time before it starts the next request.
    const caller = resolved instanceof Promise ? await resolved : resolved;
    const evaluate = (view: ReadView) => read(context, view, Ops, caller);
    const value = longReadsOf(context).readUncached(evaluate, Token, signal);
    const reply = {
      value: value instanceof Promise ? await value : value,
      meta: metaOf(context, 1),
    };
    if (caller === undefined || reply.value.Errors?.length) return reply;
    return Ops.some((op) => mayHideResults(caller, op)) ? withFilterNote(caller, reply) : reply;
  },
};

/**
 * Runs the remaining steps of `readable` for a committed transaction. Commands can produce large
 * responses faster than they are filtered, so it pauses only if the memory budget has room.
 */
async function filterLargeResponse(
  { memory, platform }: EndpointContext,
  unfiltered: TxnResponse,
  steps: Steps<TxnResponse>,
): Promise<TxnResponse> {
  using account = memory.open("replies", "transactions");
  if (!account.hold(unfiltered)) return runSteps(steps);
  return await runInPortions(steps, () => platform.scheduler.wait("normal", "long reads"));
}

/** Validates in its first step, in which the view still has the current state. */
function* read(
  context: EndpointContext,
  view: ReadView,
  ops: readonly TxnOp[],
  caller: Caller,
): Steps<TxnResponse> {
  const Errors = validate(context, ops, caller);
  if (Errors !== undefined) return { Results: null, Errors };
  const applied = withoutIgnored(caller, ops).filter((op) => !isExpiryCheck(op));
  const response = yield* context.store.readTxn(applied, view);
  return yield* readable(caller, response, ops, applied);
}

function requireFewOps(ops: readonly TxnOp[]): void {
  if (ops.length > OPS_MAX) {
    throw refused(`Transaction contains too many operations (${ops.length} > ${OPS_MAX})`);
  }
  if (ops.length > LIMITS.txn_trees.value) requireDistinctTrees(ops);
}

/**
 * Refuses a transaction that reads the same keys with too many `get-tree` operations. Reads need no
 * permission, and each such operation has a result for each key. The check uses no state, so it
 * tells nothing about hidden keys.
 */
function requireDistinctTrees(ops: readonly TxnOp[]): void {
  const prefixes = ops
    .filter(({ KV }) => KV?.Verb === "get-tree")
    .map(({ KV }) => KV?.DirEnt.Key ?? "");
  /**
   * The earlier trees that contain the current one. In the order of the keys, each tree follows
   * those that contain it.
   */
  let containing: readonly string[] = [];
  for (const prefix of prefixes.toSorted(compareKeys)) {
    containing = [...containing.filter((other) => startsWith(prefix, other)), prefix];
    if (containing.length <= LIMITS.txn_trees.value) continue;
    const text = `the transaction reads the same keys with more than ${LIMITS.txn_trees.value} get-tree operations`;
    throw new LimitError("txn_trees", text);
  }
}

/** The caller is undefined if access control is disabled. */
type Caller = ResolvedToken | undefined;

const withoutIgnored = (caller: Caller, ops: readonly TxnOp[]): readonly TxnOp[] =>
  caller === undefined ? ops : ops.filter((op) => !isIgnored(caller, op));

/**
 * Removes results that the caller may not read. The errors have the indexes of the given
 * operations.
 */
function* readable(
  caller: Caller,
  { Results, Errors }: TxnResponse,
  given: readonly TxnOp[],
  applied: readonly TxnOp[],
): Steps<TxnResponse> {
  if (caller === undefined) return { Results, Errors };
  const indexOf = ({ OpIndex }: TxnError): number => given.indexOf(applied[OpIndex] as TxnOp);
  return {
    Results: yield* readableResults(caller, Results),
    Errors: Errors?.map((error) => ({ ...error, OpIndex: indexOf(error) })) ?? null,
  };
}

const accessFaults = (
  { acl, store }: EndpointContext,
  ops: readonly TxnOp[],
  caller: Caller,
): TxnError[] =>
  acl === undefined || caller === undefined
    ? []
    : txnAccessFaults(caller, ops, { view: store.view(), pending: acl.pending });

/**
 * Returns the errors of the operations that are invalid or not permitted.
 *
 * @returns undefined if all operations are valid and permitted
 */
function validate(
  context: EndpointContext,
  ops: readonly TxnOp[],
  caller: Caller,
): TxnError[] | undefined {
  const denied = accessFaults(context, ops, caller);
  let faults: TxnError[] | undefined;
  for (const [OpIndex, op] of ops.entries()) {
    const What =
      faultOf(context, op) ??
      denied.find((error) => error.OpIndex === OpIndex)?.What ??
      // Check these last, because their errors reveal the state of the key.
      (isExpiryCheck(op) ? expiringKeyFault(context.store.view(), op) : undefined) ??
      (op.KV?.Verb === "lock" ? lockFault(context, op.KV, ops.slice(0, OpIndex)) : undefined);
    if (What === undefined) continue;
    (faults ??= []).push({ OpIndex, What });
  }
  return faults;
}

function faultOf(context: EndpointContext, op: TxnOp): string | undefined {
  // Permissions could be checked for another part than the one that is applied.
  if (countParts(op) > 1) return "several operations specified as one";
  if (op.KV !== null) return kvFault(context, op.KV);
  if (op.Node !== null) return nodeFault(op.Node);
  if (op.Service !== null) return serviceFault(op.Service);
  // Operations on intentions and sessions are refused. They appear only in the Raft log, and no
  // permissions are defined for them.
  return op.Check === null ? "no operation specified" : faultOfCheckKey(op.Check.Check);
}

const countParts = ({ KV, Node, Service, Check }: TxnOp): number =>
  Number(KV !== null) + Number(Node !== null) + Number(Service !== null) + Number(Check !== null);

function kvFault(
  context: EndpointContext,
  { Verb, DirEnt }: NonNullable<TxnOp["KV"]>,
): string | undefined {
  if (DirEnt.Key === "" && Verb !== "delete-tree") return "Must provide key";
  const { Key, ExpiresAt } = DirEnt;
  return (
    entryFault(DirEnt) ??
    (ExpiresAt === undefined ? undefined : expiryFault(context, Verb, ExpiresAt)) ??
    replicatedKeyFault(context, Verb, Key)
  );
}

/**
 * Returns an error for a key in its lock delay, which only the leader measures. An earlier
 * operation can also invalidate the holder's session: the delay would begin after the lock was
 * acquired.
 */
function lockFault(
  context: EndpointContext,
  KV: NonNullable<TxnOp["KV"]>,
  earlier: readonly TxnOp[],
): string | undefined {
  const { Key, Session } = KV.DirEnt;
  const describe = (): string => `failed to lock key ${goQuote(Key)} due to lock delay`;
  if (context.locks.delayMs(Key) > 0) return describe();
  if (earlier.every((op) => op.KV !== null)) return undefined;
  const view = context.store.view();
  const holder = view.session(view.key(Key)?.Session ?? "");
  if (holder === undefined || holder.ID === Session || holder.LockDelay === 0) return undefined;
  const isReleased = earlier.some((op) => op.KV?.Verb === "unlock" && op.KV.DirEnt.Key === Key);
  return isReleased ? undefined : describe();
}

function nodeFault({ Verb, Node }: NonNullable<TxnOp["Node"]>): string | undefined {
  if (Verb === "get") return undefined;
  if (Node.Node === "") return "Must provide node";
  const fault = Node.ID === "" ? undefined : validateUuid(Node.ID);
  return fault === undefined ? undefined : `Bad node ID: ${fault}`;
}

/**
 * Refuses to propose a `get` with only a part of a node's ID. Servers that run Consul would find
 * the node and commit the transaction, but those that run Rollcall 3.0.0 would roll it back.
 */
const partialIdFault = (op: TxnOp): string | undefined =>
  op.Node?.Node.ID && validateUuid(op.Node.Node.ID) ? missingRecordText(op) : undefined;

/**
 * Returns whether a verb deletes. Deletions are validated less strictly, because a snapshot of
 * Consul can contain records that cannot be written here.
 */
const isDeletion = (verb: string): boolean => verb === "delete" || verb === "delete-cas";

function takenCheckFault(owners: CheckOwners, { Node, Service, Check }: TxnOp): string | undefined {
  if (Node !== null && isDeletion(Node.Verb)) owners.delete(Node.Node.Node);
  if (Service !== null && isDeletion(Service.Verb)) owners.delete(Service.Node, Service.Service.ID);
  if (Check !== null && isDeletion(Check.Verb)) owners.deleteCheck(Check.Check);
  return isUpsert(Check) ? owners.set(Check.Check) : undefined;
}

function serviceFault({ Verb, Service }: NonNullable<TxnOp["Service"]>): string | undefined {
  if (Verb === "get") return undefined;
  const fault = validateMeshFields(Service) ?? validatePorts(Service);
  if (fault !== undefined) return fault;
  if (Service.ID !== "" && Service.Service === "") return MISSING_SERVICE_NAME;
  // Consul stores such a service, which then cannot be deregistered.
  if (Service.ID === "" && !isDeletion(Verb)) {
    return "failed inserting service: object missing primary index";
  }
  return ANY_ADDRESSES.has(Service.Address) ? "Invalid service address" : undefined;
}

/** Fills in the defaults of an operation's service or check. A missing ID becomes the name. */
function withDefaults(op: TxnOp): TxnOp {
  if (op.Service !== null && op.Service.Verb !== "get") {
    const service = withDefaultPort(op.Service.Service);
    const ID = service.ID === "" ? service.Service : service.ID;
    return { ...op, Service: { ...op.Service, Service: { ...service, ID } } };
  }
  if (op.Check !== null && op.Check.Verb !== "get" && op.Check.Check.CheckID === "") {
    const check = op.Check.Check;
    return { ...op, Check: { ...op.Check, Check: { ...check, CheckID: check.Name } } };
  }
  return op;
}

const isUpsert = <Op extends { readonly Verb: string }>(op: Op | null): op is Op =>
  op?.Verb === "set" || op?.Verb === "cas";
