/**
 * Methods of features that Rollcall does not support. They respond like a Consul server on which the feature is disabled
 * or unused: lists are empty, and writes are refused.
 */
import { RollcallError } from "../../errors/index.ts";
import { any, list, map, msgpackCodec, type Codec } from "../../model/index.ts";
import { answerCodec, NO_REPLY, PLAIN_QUERY_ARGS, type WireAnswer } from "./method.ts";
import {
  fromMeta,
  toQuery,
  type Fields,
  type Values,
  type WireMeta,
  type WireQuery,
} from "./query.ts";
import type { RpcHandlers, ServerCodec } from "./table.ts";

/** Removes the types of a method's arguments and reply, so that one table can contain all methods. */
export const serverCodec = <A, R>(codec: ServerCodec<A, R>): ServerCodec => codec;

const ANY_ARGS = msgpackCodec(any());

/** Returns methods that refuse every call with this error. */
const refusedMethods = (error: string, names: readonly string[]): Record<string, ServerCodec> =>
  Object.fromEntries(
    names.map((name) => [
      name,
      {
        args: ANY_ARGS,
        reply: NO_REPLY.codec,
        respond: () => {
          throw new RollcallError("feature/disabled", error);
        },
      },
    ]),
  );

/** Blocks like a query whose result never changes. */
async function metaOfUnchanged(
  server: RpcHandlers,
  wire: WireQuery,
  signal: AbortSignal,
): Promise<WireMeta> {
  const { meta } = await server.call("PreparedQuery.List", toQuery(wire), { signal });
  return fromMeta(meta);
}

/** A query with a constant, empty result. */
const emptyQuery = <R extends Fields>(fields: R, result: Values<R>): ServerCodec =>
  serverCodec<WireQuery, WireAnswer<R>>({
    args: QUERY_ARGS,
    reply: answerCodec(fields),
    respond: async (server, wire, signal) => ({
      ...(await metaOfUnchanged(server, wire, signal)),
      ...result,
    }),
  });
const QUERY_ARGS = PLAIN_QUERY_ARGS.codec as Codec<WireQuery>;

const ANYTHING = list(any());

export const UNSUPPORTED_METHODS: Readonly<Record<string, ServerCodec>> = {
  // Legacy tokens can only be read.
  ...refusedMethods("ACL support disabled", ["ACL.Apply", "ACL.Bootstrap"]),
  ...refusedMethods("ACL not found", ["ACL.GetPolicy"]),

  // Transparent proxies and mesh gateways wait for these. Servers exchange no services with peers.
  "Internal.ExportedPeeredServices": emptyQuery({ Services: map(ANYTHING) }, { Services: {} }),

  ...refusedMethods(
    "Rollcall servers do not provide this view of Consul's UI; use the UI of a Rollcall agent",
    ["Internal.GatewayIntentions", "Internal.ServiceTopology"],
  ),
};
