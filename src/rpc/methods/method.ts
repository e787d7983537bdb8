/**
 * The definition of an RPC method: its types, its traits, and its encoding in Consul's structs.
 *
 * Each resource has a file with its methods; `table.ts` collects them and derives the types of
 * `Delegate.call`. The handlers are in `server/endpoints/`, under the same names.
 */
import {
  bool,
  list,
  msgpackCodec,
  repeated,
  struct,
  text,
  type Codec,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import type { MsgpackReader } from "../../encoding/msgpack/index.ts";
import {
  datacenterOr,
  DEFAULT_QUERY,
  emptyNodeFields,
  fromMeta,
  fromQuery,
  NODE_QUERY,
  QUERY_META,
  QUERY_OPTIONS,
  toMeta,
  toQuery,
  type Answer,
  type Fields,
  type QueryOptions,
  type Values,
  type WireMeta,
  type WireQuery,
} from "./query.ts";
import type { PushStream, ServerHooks } from "./server-hooks.ts";
import type { CallTraits, MethodTraits } from "./traits.ts";

/** The encoding of a method. `A` and `R` are its arguments and its reply. */
export interface Encoding<A, R> {
  /**
   * The name in Consul's protocol, if it differs. The server then decodes the call as the method
   * with that name.
   */
  readonly wireName?: string | ((args: A) => string);
  readonly variant?: MethodVariant;
  readonly args: ArgsCodec<A>;
  readonly reply: ReplyCodec<R, A>;
}

/**
 * A second name of a method, for calls that an older server would run with another meaning, because
 * it skips unknown fields. Such a server does not know the name, so it refuses the call.
 */
export interface MethodVariant {
  readonly name: string;
  /** The boolean argument that selects the name. Messages do not contain it. */
  readonly flag: string;
}

export const variantOf = <A>({ variant }: Encoding<A, unknown>, args: A): string | undefined =>
  variant && (args as Readonly<Record<string, unknown>>)[variant.flag] ? variant.name : undefined;

/** The arguments of a write that supports check-and-set. */
export interface Conditional {
  /**
   * Whether the stored record must have the `ModifyIndex` of the given one. The leader checks that.
   */
  readonly isConditional?: boolean;
}

/** Returns the variant of a method for `Conditional` arguments. */
export const casVariant = (name: string): MethodVariant => ({
  name: `${name}Cas`,
  flag: "isConditional",
});

/**
 * The definition of a method that `Delegate` can call: its encoding, its traits, and its fallback
 * for servers that lack it.
 */
export type Method<A, R> = Encoding<A, R> &
  MethodTraits<A> & {
    /** Whether its reply is an `Answer`, whose index a caller can wait for. */
    readonly isQuery?: true;
    /**
     * Returns the method that handles a request, where one method of Consul corresponds to two of
     * ours.
     */
    targetFor?(wire: unknown): string;
    /** Returns whether the caller is Rollcall, whose decoder needs no fields with zero values. */
    omitsZerosFor?(wire: unknown): boolean;
    /**
     * Marks a method that is not sent to a server whose tags show Consul, which would log an error
     * for each call. The call uses `fallback`, or fails as it would on that server.
     */
    readonly isRollcallOnly?: true;
    /** Calls older methods instead, on a server that does not have this one. */
    readonly fallback?: Fallback<A, R>;
  };
export type Fallback<A, R> = (call: CallSameServer, args: A, server: SameServer) => Promise<R>;
export interface SameServer {
  readonly datacenter: string;
  /**
   * Calls a gRPC method.
   *
   * @throws {RollcallError} like a call of RPC
   */
  callGrpc(request: GrpcRequest): Promise<GrpcReply>;
}
export interface GrpcRequest {
  readonly path: string;
  readonly message: Uint8Array;
  readonly token: string;
  readonly metadata?: Readonly<Record<string, string>>;
}
export interface GrpcReply {
  readonly response: Uint8Array;
  readonly metadata: ReadonlyMap<string, string>;
}
export type CallSameServer = <A, R>(name: string, encoding: Encoding<A, R>, args: A) => Promise<R>;

/**
 * A method for one particular server, which `Delegate` does not route. Most are calls of servers on
 * each other.
 */
export interface ServerMethod<A, R> extends Encoding<A, R>, CallTraits {
  handle(
    hooks: ServerHooks,
    args: A,
    signal: AbortSignal,
    stream: PushStream | undefined,
  ): Promise<R> | R;
}

/** A method of Consul that another method handles. */
export interface MethodAlias<Name extends string> extends Encoding<unknown, unknown> {
  readonly target: Name;
}

export interface ArgsCodec<A, W = unknown> {
  readonly codec: Codec<W>;
  /**
   * Converts the arguments into Consul's struct.
   *
   * @param datacenter the caller's own: replaces an empty one
   */
  toWire(args: A, datacenter: string): W;
  fromWire(wire: W): A;
}
/** A reply without conversions has the same fields as Consul's struct. */
export interface ReplyCodec<R, A = unknown, W = unknown, WA = unknown> {
  readonly codec: Codec<W>;
  /**
   * Converts the reply into Consul's struct.
   *
   * @throws {RollcallError} for a reply that Consul's servers send as an error
   */
  toWire?(reply: R, wireArgs: WA): W;
  fromWire?(wire: W, args: A): R;
}

export function wireNameOf<A>(name: string, encoding: Encoding<A, unknown>, args: A): string {
  const { wireName = name } = encoding;
  return variantOf(encoding, args) ?? (typeof wireName === "function" ? wireName(args) : wireName);
}

export function decodeReply<A, R>({ reply }: Encoding<A, R>, from: MsgpackReader, args: A): R {
  const wire = reply.codec.read(from);
  return reply.fromWire === undefined ? (wire as R) : reply.fromWire(wire, args);
}

/** Defines a method. Its handler is in `server/endpoints/`. */
export const method = <A, R>(definition: Method<A, R>): Method<A, R> => definition;

/** Defines a query. Its handler is in `server/endpoints/`. */
export const query = <A extends QueryOptions, V extends object>(
  definition: Method<A, Answer<V>> & { readonly routing: "by-consistency" },
): Method<A, Answer<V>> => ({ isQuery: true, ...definition });

export const serverMethod = <A, R>(definition: ServerMethod<A, R>): ServerMethod<A, R> =>
  definition;

/** Returns the codec for arguments that have the same fields as Consul's struct. */
export function requestArgs<T extends TSchema>(
  schema: T,
): ArgsCodec<Static<T> & { readonly Datacenter: string }, Static<T>> {
  return {
    codec: msgpackCodec(schema),
    toWire: (args, own) => ({ ...args, Datacenter: datacenterOr(args.Datacenter, own) }),
    fromWire: (wire) => wire,
  };
}

/**
 * Returns the codec for the arguments of a query whose fields have the same names in Consul's
 * struct.
 */
export function queryArgs<F extends Fields>(fields: F): ArgsCodec<QueryOptions & Values<F>> {
  const names = Object.keys(fields);
  const args: ArgsCodec<QueryOptions & Values<F>, WireQuery & Values<F>> = {
    codec: msgpackCodec(struct("QueryRequest", { ...QUERY_OPTIONS, ...fields })),
    toWire: (own, datacenter) => withFields(fromQuery(own, datacenter), own, names),
    fromWire: (wire) => withFields(toQuery(wire), wire, names),
  };
  return args;
}

/** Copies fields into `object`, without creating another one. */
function withFields<T extends object, V>(object: T, from: V, names: readonly string[]): T & V {
  const fields = object as Record<string, unknown>;
  for (const name of names) fields[name] = from[name as keyof V];
  return object as T & V;
}

/**
 * Returns the codec for the arguments of a query whose fields must be converted to and from
 * Consul's struct.
 */
export function convertedQueryArgs<F extends Fields, A extends QueryOptions>(
  fields: F,
  convert: {
    /** Returns the fields besides the options that all queries have. */
    toWire(args: A, datacenter: string): Values<F>;
    fromWire(wire: WireQuery & Values<F>): A;
  },
): ArgsCodec<A> {
  const args: ArgsCodec<A, WireQuery & Values<F>> = {
    codec: msgpackCodec(struct("QueryRequest", { ...QUERY_OPTIONS, ...fields })),
    toWire: (own, datacenter) => ({
      ...fromQuery(own, datacenter),
      ...convert.toWire(own, datacenter),
    }),
    fromWire: (wire) => convert.fromWire(wire),
  };
  return args;
}

/** Arguments of a query without other fields than the options that all queries have. */
export const PLAIN_QUERY_ARGS: ArgsCodec<QueryOptions> = convertedQueryArgs(NODE_QUERY, {
  toWire: emptyNodeFields,
  fromWire: toQuery,
});
/** Arguments that select a datacenter, without the other options of queries. */
export interface DatacenterArgs {
  readonly Datacenter: string;
  /** Secret of the caller's token. */
  readonly Token?: string;
}
export const DATACENTER_ARGS: ArgsCodec<DatacenterArgs> = {
  codec: PLAIN_QUERY_ARGS.codec,
  toWire: ({ Datacenter, Token = "" }, own) =>
    PLAIN_QUERY_ARGS.toWire({ ...DEFAULT_QUERY, Datacenter, Token }, own),
  fromWire: (wire) => {
    const { Datacenter, Token } = wire as WireQuery;
    return Token === "" ? { Datacenter } : { Datacenter, Token };
  },
};
export const NO_ARGS: ArgsCodec<Readonly<Record<string, never>>> = {
  codec: msgpackCodec(struct("struct{}", {})),
  toWire: () => ({}),
  fromWire: () => ({}),
};

export const NO_REPLY: ReplyCodec<void> = {
  codec: NO_ARGS.codec,
  toWire: () => ({}),
  fromWire: () => undefined,
};
export const unconvertedReply = <T>(codec: Codec<T>): ReplyCodec<T> => ({ codec });
export const TEXT_REPLY = unconvertedReply(msgpackCodec(text()));
/**
 * Returns the codec of a reply that says whether a write took effect.
 *
 * @param isConditional whether the request has a condition: without one, Consul's servers reply
 *   false
 */
export const conditionReply = <A>(
  isConditional: (args: A) => boolean,
): ReplyCodec<boolean, A, boolean, A> => ({
  codec: msgpackCodec(bool()),
  toWire: (isDone, args) => isDone && isConditional(args),
  fromWire: (wire, args) => wire || !isConditional(args),
});
export const listReply = <T extends TSchema>(
  items: T,
): ReplyCodec<readonly Static<T>[], unknown, readonly Static<T>[] | null> => ({
  codec: msgpackCodec(list(items)),
  fromWire: (wire) => wire ?? [],
});

export type WireAnswer<F extends Fields> = WireMeta & Values<F>;
export function answerCodec<F extends Fields>(fields: F): Codec<WireAnswer<F>> {
  const entries = Object.entries(fields).map(([name, field]) => [name, repeated(field)]);
  const result = Object.fromEntries(entries) as F;
  return msgpackCodec(struct("QueryResponse", { ...QUERY_META, ...result }));
}

/**
 * Returns the codec of a query's reply. It converts the given fields, and adds the metadata that
 * all queries have.
 */
export function answer<F extends Fields, V extends object, A>(
  fields: F,
  convert: {
    toWire(value: V, wireArgs: never): Values<F>;
    fromWire(wire: Values<F>, args: A): V;
    /** Makes the reply always report the index 1, as Consul does if a result cannot be watched. */
    readonly index?: 1;
    /** Keeps an index of 0, which decoding otherwise replaces by 1. */
    readonly keepsZeroIndex?: true;
  },
): ReplyCodec<Answer<V>, A> {
  const reply: ReplyCodec<Answer<V>, A, WireAnswer<F>, never> = {
    codec: answerCodec(fields),
    toWire: ({ value, meta }, wireArgs) =>
      Object.assign(
        fromMeta(convert.index === undefined ? meta : { ...meta, Index: convert.index }),
        convert.toWire(value, wireArgs),
      ),
    fromWire: (wire, args) => ({
      value: convert.fromWire(wire, args),
      meta: convert.keepsZeroIndex ? { ...toMeta(wire), Index: wire.Index } : toMeta(wire),
    }),
  };
  return reply;
}

/**
 * Returns the codec of a query's reply whose result is one list. Pass `index: 1` for a result that
 * cannot be watched.
 */
export function listAnswer<N extends string, T extends TSchema>(
  name: N,
  items: T,
  options: { readonly index?: 1 } = {},
): ReplyCodec<Answer<{ readonly [K in N]: readonly Static<T>[] }>> {
  type Value = { readonly [K in N]: readonly Static<T>[] };
  return answer(
    { [name]: list(items) },
    {
      ...options,
      toWire: (value: Value) => ({ [name]: value[name] }),
      fromWire: (wire) => ({ [name]: wire[name] ?? [] }) as Value,
    },
  );
}
