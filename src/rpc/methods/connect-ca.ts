/** ConnectCA: the certificate authority of the service mesh. */
import {
  any,
  CaConfiguration,
  CaRequest,
  CaRoot,
  IssuedCertificate,
  list,
  msgpackCodec,
  struct,
  text,
  type CaRoots,
} from "../../model/index.ts";
import {
  answer,
  method,
  PLAIN_QUERY_ARGS,
  query,
  requestArgs,
  TEXT_REPLY,
  unconvertedReply,
  type DatacenterArgs,
  type ReplyCodec,
} from "./method.ts";
import type { QueryOptions } from "./query.ts";
import type { SignArgs } from "./server-hooks.ts";
import { BLOCKING_READ, READ, WRITE } from "./traits.ts";

export interface CaConfigurationArgs extends DatacenterArgs {
  readonly Config: CaConfiguration | null;
}

export const SIGN_ARGS = requestArgs(
  struct("CASignRequest", { Datacenter: text(), CSR: text() }, { Token: text() }),
);
const CONFIGURATION_ARGS = requestArgs(
  struct("CARequest", CaRequest.properties, { Token: text() }),
);
/** The codec of a reply without content, which Consul's servers send as nil. */
const NIL_REPLY: ReplyCodec<void> = {
  codec: msgpackCodec(any()),
  toWire: () => null,
  fromWire: () => undefined,
};

export const CONNECT_CA = {
  "ConnectCA.Roots": query({
    ...BLOCKING_READ,
    reads: "ca",
    args: PLAIN_QUERY_ARGS,
    reply: answer(
      { ActiveRootID: text(), Roots: list(CaRoot), TrustDomain: text() },
      {
        toWire: (value: CaRoots) => value,
        fromWire: ({ ActiveRootID, Roots, TrustDomain }) => ({ ActiveRootID, TrustDomain, Roots }),
      },
    ),
  }),
  /** Signs the certificate of a service or a client agent. */
  "ConnectCA.Sign": method<SignArgs, IssuedCertificate>({
    ...WRITE,
    isIdempotent: true,
    args: SIGN_ARGS,
    reply: unconvertedReply(msgpackCodec(IssuedCertificate)),
  }),
  /** Signs the authority of a secondary datacenter. */
  "ConnectCA.SignIntermediate": method<SignArgs, string>({
    ...WRITE,
    isIdempotent: true,
    args: SIGN_ARGS,
    reply: TEXT_REPLY,
  }),
  /**
   * Returns the configuration of the certificate authority, with a placeholder for each private
   * key.
   */
  "ConnectCA.ConfigurationGet": method<QueryOptions, CaConfiguration>({
    ...READ,
    reads: "ca",
    args: PLAIN_QUERY_ARGS,
    reply: unconvertedReply(msgpackCodec(CaConfiguration)),
  }),
  "ConnectCA.ConfigurationSet": method<CaConfigurationArgs, void>({
    ...WRITE,
    args: {
      ...CONFIGURATION_ARGS,
      toWire: ({ Config, ...args }, own) =>
        CONFIGURATION_ARGS.toWire(
          { ...args, Op: "set-config", Index: 0, Config, ProviderState: null, Roots: null },
          own,
        ),
    },
    reply: NIL_REPLY,
  }),
};
