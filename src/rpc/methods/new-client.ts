/**
 * Methods for client agents that have no certificate yet. They are called over TLS without a
 * certificate, on connections that serve nothing else (first byte 7).
 */
import {
  AutoConfigRequest,
  AutoConfigResponse,
  bytes,
  msgpackCodec,
  SignedResponse,
} from "../../model/index.ts";
import { SIGN_ARGS } from "./connect-ca.ts";
import { method, serverMethod, unconvertedReply } from "./method.ts";
import type { SignArgs } from "./server-hooks.ts";

export interface AutoConfigArgs {
  readonly Request: AutoConfigRequest;
  /**
   * Always empty, which selects the datacenter of the called server. The request of an unknown
   * client must not be forwarded to other datacenters.
   */
  readonly Datacenter?: "";
}

/** The codec of a protobuf message, which travels as msgpack bytes. */
const MESSAGE = msgpackCodec(bytes());
const NO_BYTES = new Uint8Array(0);

export const NEW_CLIENT = {
  /**
   * Signs the certificate of a client agent. The token needs `node:write` for the node in the
   * request.
   */
  "AutoEncrypt.Sign": serverMethod<SignArgs, SignedResponse>({
    rate: "write",
    args: SIGN_ARGS,
    reply: unconvertedReply(msgpackCodec(SignedResponse)),
    handle: (hooks, args, signal) => hooks.signClientAgent(args, signal),
  }),
  /**
   * Returns the configuration of a client agent, with a certificate and a token. A JWT proves the
   * identity of the agent.
   */
  "AutoConfig.InitialConfiguration": method<AutoConfigArgs, AutoConfigResponse>({
    routing: "leader",
    rate: "read",
    args: {
      codec: MESSAGE,
      toWire: ({ Request }) => AutoConfigRequest.encode(Request),
      fromWire: (wire) => ({ Request: AutoConfigRequest.decode((wire as Uint8Array) ?? NO_BYTES) }),
    },
    reply: {
      codec: MESSAGE,
      toWire: (response) => AutoConfigResponse.encode(response),
      fromWire: (wire) => AutoConfigResponse.decode((wire as Uint8Array) ?? NO_BYTES),
    },
  }),
};
export type NewClientMethod = keyof typeof NEW_CLIENT;

export const isForNewClients = (name: string): name is NewClientMethod =>
  Object.hasOwn(NEW_CLIENT, name);
