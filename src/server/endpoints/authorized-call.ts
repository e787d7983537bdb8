/**
 * Runs the handler of a method if the caller's token allows the call, and filters the reply. A call
 * is handled at once, unless another datacenter has to resolve the token.
 */
import { readerOfImports, type ResolvedToken } from "../../acl/index.ts";
import {
  ACCESS_RULES,
  withFilterNote,
  type AccessContext,
  type AccessRule,
  type ReplyFilter,
} from "../access/index.ts";
import {
  METHODS,
  selectsByContent,
  type Answer,
  type MethodName,
  type Methods,
  type PeerQuery,
  type QueryOptions,
} from "../../rpc/index.ts";
import { waitTimeOf } from "./blocking-query.ts";
import type { AclContext, EndpointContext } from "./handler.ts";

interface AuthorizedCall<M extends MethodName> {
  readonly acl: AclContext;
  readonly context: AccessContext;
  readonly server: Pick<EndpointContext, "platform" | "settings" | "store">;
  readonly method: M;
  readonly args: Methods[M]["args"];
  readonly handle: (
    args: Methods[M]["args"],
    signal: AbortSignal | undefined,
    caller?: ResolvedToken,
  ) => Reply<M>;
}
type Reply<M extends MethodName> = Promise<Methods[M]["reply"]> | Methods[M]["reply"];

/**
 * Authorizes a call, runs its handler, and filters the reply.
 *
 * @throws {RollcallError} `request/forbidden`
 */
export function callAuthorized<M extends MethodName>(
  call: AuthorizedCall<M>,
  signal: AbortSignal | undefined,
): Reply<M> {
  const rule: AccessRule<M> = ACCESS_RULES[call.method];
  if (typeof rule === "string") return call.handle(call.args, signal);
  const caller = resolveCaller(call);
  return caller instanceof Promise
    ? caller.then((resolved) => callAs(resolved, call, rule, signal))
    : callAs(caller, call, rule, signal);
}

function callAs<M extends MethodName>(
  caller: ResolvedToken,
  call: AuthorizedCall<M>,
  rule: RuleFunction<M>,
  signal: AbortSignal | undefined,
): Reply<M> {
  const filter = rule(caller, call.args, call.context);
  const { MinQueryIndex = 0 } = call.args as { readonly MinQueryIndex?: number };
  if (MinQueryIndex > 0) return waitAuthorized(caller, call, rule, signal);
  const reply = call.handle(call.args, signal, caller);
  if (filter === undefined) return reply;
  const filterReply = selectsByContent(call.args) ? hidingMatches(caller, filter) : filter;
  const { filtered } = call.acl;
  return reply instanceof Promise
    ? reply.then((awaited: Methods[M]["reply"]) => filterReply(awaited, filtered))
    : filterReply(reply, filtered);
}

/**
 * Extends a filter so that the reply always says that it may be incomplete. Otherwise it would tell
 * whether a record that the caller may not read has the content that the arguments select.
 */
const hidingMatches =
  <R>(caller: ResolvedToken, filter: ReplyFilter<R>): ReplyFilter<R> =>
  (reply, cache) => {
    const filtered = filter(reply, cache);
    return filtered instanceof Promise
      ? filtered.then((part: R) => withFilterNote(caller, part))
      : withFilterNote(caller, filtered);
  };

type RuleFunction<M extends MethodName> = Exclude<AccessRule<M>, string>;

function resolveCaller<M extends MethodName>({
  acl,
  args,
  method,
}: AuthorizedCall<M>): ResolvedToken | Promise<ResolvedToken> {
  const { Token = "", PeerName } = args as Partial<PeerQuery>;
  const caller = acl.tokens.resolve(Token);
  if (!PeerName || !METHODS[method].readsImports) return caller;
  return caller instanceof Promise ? caller.then(readerOfImports) : readerOfImports(caller);
}

/**
 * Returns the context for the access rules of all calls. The view is created on demand, because
 * most rules for reads do not need the state store.
 */
export const accessContextOf = (
  { store, platform }: Pick<EndpointContext, "store" | "platform">,
  { requiresKeyList, pending }: AclContext,
): AccessContext => ({
  scheduler: platform.scheduler,
  requiresKeyList,
  pending,
  get view() {
    return store.view();
  },
});

/** The reason with which a blocking query is aborted when the permissions of its token change. */
const NEW_PERMISSIONS = Symbol("new permissions");

/**
 * Continues a blocking query with the current permissions of its token, for the rest of its time.
 * Some handlers select the readable records themselves, so with the earlier permissions the query
 * would miss the changes of records that have become readable.
 */
async function resumeWaiting<M extends MethodName>(
  call: AuthorizedCall<M>,
  start: { readonly atMs: number; readonly restoreCount: number },
  signal: AbortSignal | undefined,
): Promise<Methods[M]["reply"]> {
  const { platform, settings, store } = call.server;
  // One policy can affect thousands of queries, so each continues in a job of its own.
  await platform.scheduler.wait("watch", "new permissions", signal);

  const leftMs =
    start.atMs + waitTimeOf(settings, call.args as QueryOptions) - platform.clock.now();
  // A restore can change permissions too, and ends all blocking queries.
  const isOver = leftMs < 1 || store.restoreCount !== start.restoreCount;
  const callWith = (options: Partial<QueryOptions>) =>
    callAuthorized({ ...call, args: { ...call.args, ...options } }, signal);

  // Records that have become hidden can lower the index, which would never end the wait.
  const current = await callWith({ MinQueryIndex: 0 });
  const { MinQueryIndex } = call.args as QueryOptions;
  if (isOver || (current as Answer<object>).meta.Index !== MinQueryIndex) return current;
  return await callWith({ MaxQueryTimeMs: Math.floor(leftMs) });
}

/**
 * Runs an authorized blocking query, and ends it when its token is revoked. When the query returns,
 * the permissions are checked again. If they have changed, the query is evaluated again, because
 * some handlers select the readable records themselves.
 */
async function waitAuthorized<M extends MethodName>(
  first: ResolvedToken,
  call: AuthorizedCall<M>,
  rule: RuleFunction<M>,
  signal: AbortSignal | undefined,
): Promise<Methods[M]["reply"]> {
  const { Token = "" } = call.args as { readonly Token?: string };
  // Combine the signals by hand, because `AbortSignal.any` needs more memory for each of thousands
  // of queries.
  const aborting = new AbortController();
  const listener = call.acl.tokens.onChange(Token, (reason) =>
    aborting.abort(reason ?? NEW_PERMISSIONS),
  );
  const atMs = call.server.platform.clock.now();
  const { restoreCount } = call.server.store;
  const abort = (): void => aborting.abort(signal?.reason);
  if (signal?.aborted === true) abort();
  signal?.addEventListener("abort", abort);
  let reply: Methods[M]["reply"] | typeof NEW_PERMISSIONS;
  try {
    reply = await call.handle(call.args, aborting.signal, first);
  } catch (error) {
    if (aborting.signal.reason !== NEW_PERMISSIONS) throw error;
    reply = NEW_PERMISSIONS;
  } finally {
    listener[Symbol.dispose]();
    signal?.removeEventListener("abort", abort);
  }
  if (reply === NEW_PERMISSIONS) return await resumeWaiting(call, { atMs, restoreCount }, signal);

  const caller = await resolveCaller(call);
  if (caller.authorizer !== first.authorizer) {
    return await callAs(
      caller,
      { ...call, args: { ...call.args, MinQueryIndex: 0 } },
      rule,
      signal,
    );
  }
  const filter = rule(caller, call.args, call.context);
  if (filter === undefined) return reply;
  const filterReply = selectsByContent(call.args) ? hidingMatches(caller, filter) : filter;
  return await filterReply(reply, call.acl.filtered);
}
