/** The method table: all methods, the types derived from them, and `Delegate`, which calls them. */
import type { Caller } from "../../limits/index.ts";
import type { Codec } from "../../model/index.ts";
import type { Priority } from "../../platform/index.ts";
import type { CallRecorder, ReturnedServices } from "../top/index.ts";
import { ACL } from "./acl.ts";
import { AGENT_TASK } from "./agent-task.ts";
import { CATALOG } from "./catalog.ts";
import { CONFIG_ENTRY } from "./config-entry.ts";
import { CONNECT_CA } from "./connect-ca.ts";
import { COORDINATE } from "./coordinate.ts";
import { FEDERATION_STATE } from "./federation-state.ts";
import { HEALTH } from "./health.ts";
import { INTENTION } from "./intention.ts";
import { INTERNAL } from "./internal.ts";
import { KV } from "./kv.ts";
import { MESH_TOPOLOGY } from "./mesh-topology.ts";
import { wireNameOf, type Encoding, type Method, type ServerMethod } from "./method.ts";
import { NEW_CLIENT } from "./new-client.ts";
import { OPERATOR } from "./operator.ts";
import { PEERING } from "./peering.ts";
import { PREPARED_QUERY } from "./prepared-query.ts";
import { isWatch } from "./query.ts";
import type { PushStream, ServerHooks } from "./server-hooks.ts";
import { SESSION } from "./session.ts";
import { REPLICA, STATUS } from "./status.ts";
import type { CallTraits, Rate, Routing } from "./traits.ts";
import { TXN } from "./txn.ts";
import { USAGE } from "./usage.ts";

const DEFINITIONS = {
  ...STATUS,
  ...AGENT_TASK,
  ...CATALOG,
  ...HEALTH,
  ...KV,
  ...SESSION,
  ...PREPARED_QUERY,
  ...INTERNAL,
  ...MESH_TOPOLOGY,
  ...COORDINATE,
  ...OPERATOR,
  ...REPLICA,
  ...TXN,
  ...USAGE,
  ...ACL,
  ...CONFIG_ENTRY,
  ...INTENTION,
  ...CONNECT_CA,
  ...FEDERATION_STATE,
  ...PEERING,
  ...NEW_CLIENT,
};
type Definitions = typeof DEFINITIONS;
type ServerMethodName = {
  [M in keyof Definitions]: Definitions[M] extends ServerMethod<infer _A, infer _R> ? M : never;
}[keyof Definitions];

/** Arguments and replies of the methods that one server can call on another one. */
export type RemoteMethods = {
  [M in keyof Definitions]: Definitions[M] extends Encoding<infer A, infer R>
    ? { args: A; reply: R }
    : never;
};
export type RemoteMethodName = keyof Definitions;
/** Arguments and replies of the methods of `Delegate`. */
export type Methods = {
  [M in keyof Definitions as M extends ServerMethodName ? never : M]: RemoteMethods[M];
};
export type MethodName = keyof Methods;

export const METHODS: {
  readonly [M in MethodName]: Method<Methods[M]["args"], Methods[M]["reply"]>;
} & {
  readonly [M in ServerMethodName]: ServerMethod<
    RemoteMethods[M]["args"],
    RemoteMethods[M]["reply"]
  >;
} = DEFINITIONS;

export const routingOf = (method: MethodName): Routing => METHODS[method].routing;

/** Returns the services that a method declares. The name can be that of an unknown method. */
export const servicesReturnedBy = (method: string): ReturnedServices | undefined =>
  (METHODS[method as RemoteMethodName] as CallTraits | undefined)?.returnsServices;

/** Returns the name of a call in Consul's protocol. */
export const consulNameOf = <M extends MethodName>(method: M, args: Methods[M]["args"]): string =>
  wireNameOf(method, METHODS[method] as Encoding<Methods[M]["args"], unknown>, args);

/** Whether a call whose outcome is unknown may be repeated. */
export function isRepeatable(method: MethodName): boolean {
  const { routing, isIdempotent = false } = METHODS[method];
  return routing !== "leader" || isIdempotent;
}

/**
 * Whether a call may be ended, and sent to another server. The methods that servers call on each
 * other are for one server.
 */
export function isMovable(method: RemoteMethodName): boolean {
  const definition = METHODS[method];
  return "routing" in definition && !definition.isPinned && isRepeatable(method as MethodName);
}

export const changesPermissions = (method: MethodName, args: object): boolean =>
  METHODS[method].changesPermissions?.(args as never) === true;

/** Calls methods: on a server locally or on the leader, on a client agent over the network. */
export interface Delegate {
  /**
   * Calls a method, and returns its reply. Queries with `MinQueryIndex` block until the index is
   * greater or `MaxQueryTimeMs` has passed.
   *
   * @param options.origin the IP address of the agent that has sent the call to this server
   * @throws {RollcallError} the method's error; `raft/no-leader`; `dc/unknown`; the signal's reason
   */
  call<M extends MethodName>(
    method: M,
    args: Methods[M]["args"],
    options?: { readonly signal?: AbortSignal; readonly origin?: string | undefined },
  ): Promise<Methods[M]["reply"]>;
}

/** An RPC method, or the name and the rate of another call, such as the path of a gRPC method. */
export type LimitedCall = RemoteMethodName | { readonly name: string; readonly rate: Rate };

/**
 * Returns the token and the address from which a call came.
 *
 * @param args those of an unsupported method can be any value
 */
export function callerOf(args: unknown, source = ""): Caller {
  const token = (args as { readonly Token?: unknown } | null | undefined)?.Token;
  return { token: typeof token === "string" ? token : "", source };
}

export interface CallLimits {
  /** Makes a call, or rejects with its refusal. */
  run<R>(limited: LimitedCall, call: () => Promise<R>, caller: Caller): Promise<R>;
}

/** Handles the calls that a server receives. */
export interface RpcHandlers {
  readonly call: Delegate["call"];
  readonly hooks: ServerHooks;
  /** Returns the error for a call beyond the rate limit. */
  readonly refusalOf?: (name: string, rate: Rate, caller: Caller) => Error | undefined;
  /**
   * Returns whether an IP address is that of a server of this datacenter. Only these can name the
   * origin of a call.
   */
  readonly isServerAddress?: (host: string) => boolean;
  readonly recorder?: CallRecorder;
}

/** Decodes a request, and encodes the response. `A` and `R` are Consul's structs. */
export interface ServerCodec<A = unknown, R = unknown> extends CallTraits {
  readonly args: Codec<A>;
  readonly reply: Codec<R>;
  /** Selects the limit of a request. Default: that of a write. */
  readonly kind?: "query" | "write";
  respond(
    server: RpcHandlers,
    args: A,
    signal: AbortSignal,
    origin?: string,
    stream?: PushStream,
  ): unknown;
  /** Converts the result of `respond`, unless `reply` encodes it as it is. */
  readonly toWire?: ((result: unknown, args: unknown) => R) | undefined;
  /** Whether the reply to these arguments omits the fields with zero values. See `Method`. */
  readonly omitsZerosFor?: ((args: unknown) => boolean) | undefined;
}

/** Returns the priority of a call that must wait. */
export const priorityOf = (method: MethodName, args: unknown): Priority =>
  METHODS[method].priority ?? (isWatch(args) ? "watch" : "normal");
