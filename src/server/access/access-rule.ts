/**
 * Rules that authorize the calls of RPC methods. A rule checks the arguments of a call, and returns
 * a filter for its reply if the caller may see only a part of it.
 */
import {
  requireAccess,
  unresolvedError,
  type AclAccess,
  type AclResource,
  type ResolvedToken,
} from "../../acl/index.ts";
import { runInPortions, type Steps } from "../../collections/index.ts";
import { ANONYMOUS_ACCESSOR_ID, type Node } from "../../model/index.ts";
import type { Scheduler } from "../../platform/index.ts";
import type { Answer, MethodName, Methods, QueryMeta } from "../../rpc/index.ts";
import type { ReadView } from "../state/index.ts";
import type { FilteredValue, FilteredValues } from "./filtered-values.ts";

/**
 * The commands in flight, as `PendingOwners` records them. Each list has the values that a record
 * can get from them.
 */
export interface PendingRecords {
  /**
   * Returns the names that pending writes can give a service instance. Its stored name is not
   * added.
   *
   * @throws {RollcallError} `request/refused` if there are too many, as do the other methods that
   *   return a list
   */
  namesOfService(node: string, id: string): readonly string[];
  /**
   * Returns the IDs of the services to which pending writes can assign a check. The list contains
   * "" if the check can become a node check.
   */
  serviceIdsOfCheck(node: string, id: string): readonly string[];
  namesOfNode(id: string): readonly string[];
  namesOfQuery(id: string): readonly string[];
  /** Whether the node can get other data than this. */
  mayChangeNode(node: Node): boolean;
  /**
   * Reports whether a pending write can remove the node. A node that is renamed counts as removed.
   */
  mayRemoveNode(name: string): boolean;
}

/**
 * The records against which a write is authorized: the stored ones, and those that commands in
 * flight will write.
 */
export interface Records {
  readonly view: ReadView;
  readonly pending: PendingRecords;
}

export interface AccessContext extends Records {
  readonly scheduler: Scheduler;
  /** Whether `list` permission is required to read the keys under a prefix. */
  readonly requiresKeyList: boolean;
}

/**
 * Returns the part of the reply that the caller may see.
 *
 * @throws {RollcallError} `request/forbidden`
 */
export type ReplyFilter<R> = (reply: R, cache: FilteredValues) => R | Promise<R>;

/**
 * How the calls of a method are authorized: by a function that checks the arguments, or by one of
 * these words.
 *
 * - `public`: needs no token; even an unknown one is accepted.
 * - `by-handler`: the handler checks and filters, with the token from `AclContext.tokens`.
 */
export type AccessRule<M extends MethodName> =
  | "public"
  | "by-handler"
  | ((
      caller: ResolvedToken,
      args: Methods[M]["args"],
      context: AccessContext,
    ) => ReplyFilter<Methods[M]["reply"]> | undefined);

/** The rules of all methods of a resource, such as "KVS". */
export type AccessRules<Resource extends string> = {
  readonly [M in Extract<MethodName, `${Resource}.${string}`>]: AccessRule<M>;
};

/** A rule for methods that need one permission and return everything. */
export const requires =
  (resource: AclResource, access: AclAccess) =>
  (caller: ResolvedToken): undefined => {
    requireAccess(caller, resource, "", access);
  };

/**
 * Filters the value of a query. `filter` depends on nothing but the value and the permissions. It
 * may return a promise, to filter a large value in portions.
 */
export const filterValue =
  <V extends object>(
    caller: ResolvedToken,
    filter: (value: V) => V | Promise<V>,
  ): ReplyFilter<Answer<V>> =>
  ({ value, meta }, cache) => {
    const filtered = cache.get(value, caller.authorizer, filter);
    const toAnswer = (known: FilteredValue): Answer<V> => {
      const answer = { value: known.value as V, meta };
      return known.isPartial ? withFilterNote(caller, answer) : answer;
    };
    return filtered instanceof Promise ? filtered.then(toAnswer) : toAnswer(filtered);
  };

/** Like `filterValue`, for a value that can be as large as the catalog. */
export const filterLargeValue = <V extends object>(
  caller: ResolvedToken,
  { scheduler }: AccessContext,
  filter: (value: V) => Steps<V>,
): ReplyFilter<Answer<V>> =>
  filterValue<V>(caller, (value) =>
    runInPortions(filter(value), () => scheduler.wait("normal", "long reads")),
  );

/**
 * Notes in an answer that the caller may read only a part. Anyone can send requests without a
 * token, and does not learn this.
 *
 * @throws {RollcallError} `token/unresolved` if the token could not be resolved, because the caller
 *   would mistake that outage for an empty list
 */
export function withFilterNote<R>({ accessor, isUnresolved }: ResolvedToken, reply: R): R {
  if (accessor === ANONYMOUS_ACCESSOR_ID) return reply;
  if (isUnresolved) throw unresolvedError();
  const { meta } = reply as { readonly meta: QueryMeta };
  return { ...reply, meta: { ...meta, IsFilteredByAcls: true } };
}
