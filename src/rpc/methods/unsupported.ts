/**
 * Methods of features that Rollcall does not support. They are refused like on a Consul server on
 * which the feature is disabled.
 */
import { RollcallError } from "../../errors/index.ts";
import { any, msgpackCodec } from "../../model/index.ts";
import { NO_REPLY } from "./method.ts";
import type { ServerCodec } from "./table.ts";

/**
 * Removes the types of a method's arguments and reply, so that one table can contain all methods.
 */
export const serverCodec = <A, R>(codec: ServerCodec<A, R>): ServerCodec => codec;

/** A method that refuses every call, because it only serves Consul's UI. */
const UI_VIEW: ServerCodec = {
  rate: "read",
  args: msgpackCodec(any()),
  reply: NO_REPLY.codec,
  respond: () => {
    throw new RollcallError(
      "feature/disabled",
      "Rollcall servers do not provide this view of Consul's UI; use the UI of a Rollcall agent",
    );
  },
};

export const UNSUPPORTED_METHODS: Readonly<Record<string, ServerCodec>> = {
  "Internal.GatewayIntentions": UI_VIEW,
  "Internal.ServiceTopology": UI_VIEW,
};
