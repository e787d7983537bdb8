/**
 * Methods of features that Rollcall does not support. They are refused like on a Consul server on
 * which the feature is disabled.
 */
import { RollcallError } from "../../errors/index.ts";
import { any, msgpackCodec } from "../../model/index.ts";
import { NO_REPLY } from "./method.ts";
import type { ServerCodec } from "./table.ts";
import type { Rate } from "./traits.ts";

/**
 * Removes the types of a method's arguments and reply, so that one table can contain all methods.
 */
export const serverCodec = <A, R>(codec: ServerCodec<A, R>): ServerCodec => codec;

const ANY_ARGS = msgpackCodec(any());

/** Returns methods that refuse every call with this error. */
const refusedMethods = (
  error: string,
  names: readonly string[],
  rate: Rate,
): Record<string, ServerCodec> =>
  Object.fromEntries(
    names.map((name) => [
      name,
      {
        rate,
        args: ANY_ARGS,
        reply: NO_REPLY.codec,
        respond: () => {
          throw new RollcallError("feature/disabled", error);
        },
      },
    ]),
  );

export const UNSUPPORTED_METHODS: Readonly<Record<string, ServerCodec>> = {
  ...refusedMethods(
    "Rollcall servers do not provide this view of Consul's UI; use the UI of a Rollcall agent",
    ["Internal.GatewayIntentions", "Internal.ServiceTopology"],
    "read",
  ),
};
