/**
 * Issues the certificate of a client agent that has none yet (`auto_encrypt`; Consul:
 * agent/consul/auto_encrypt_endpoint.go), or whose certificate from `auto_config` has expired.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { refused } from "../../errors/index.ts";
import type { SignedResponse } from "../../model/index.ts";
import { DEFAULT_QUERY, type Delegate, type RpcTls, type SignArgs } from "../../rpc/index.ts";
import { isAutoConfigToken } from "../endpoints/index.ts";

export interface SignClientAgentOptions {
  readonly config: Pick<RuntimeConfig, "autoConfig" | "connect" | "datacenter" | "tls">;
  readonly tls: Pick<RpcTls, "authorities">;
  /** Handles calls for all datacenters. */
  readonly delegate: Delegate;
}

/**
 * Signs the certificate request of a client agent, and returns the certificate with the authorities
 * to trust.
 *
 * @throws {RollcallError} `request/refused`, `request/forbidden`, `request/rate-limited`
 */
export async function signClientAgent(
  { config, tls, delegate }: SignClientAgentOptions,
  request: SignArgs,
  signal: AbortSignal,
): Promise<SignedResponse> {
  const isAllowed =
    config.connect.signsClientAgents ||
    (config.autoConfig.authorization !== undefined &&
      (await hasAutoConfigToken(delegate, request, signal)));
  if (!isAllowed) {
    throw refused("AutoEncrypt.AllowTLS must be enabled in order to use this endpoint");
  }
  if (request.Datacenter !== config.datacenter) {
    throw refused(
      `mismatched datacenter (client_dc='${request.Datacenter}' server_dc='${config.datacenter}'); check client has same datacenter set as servers`,
    );
  }
  const IssuedCert = await delegate.call("ConnectCA.Sign", request, { signal });
  const query = { ...DEFAULT_QUERY, Datacenter: request.Datacenter };
  const { value, meta } = await delegate.call("ConnectCA.Roots", query, { signal });
  return {
    IssuedCert,
    ConnectCARoots: {
      ...value,
      ConsistencyLevel: "",
      Index: meta.Index,
      KnownLeader: meta.KnownLeader,
      LastContact: 0,
    },
    ManualCARoots: tls.authorities(),
    GossipKey: "",
    VerifyServerHostname: config.tls.rpc.verifyServerHostname,
  };
}

/**
 * Returns whether a request has a token that this datacenter created for a machine that joined with
 * `auto_config`. Any other token needs a certificate to reach the servers, whatever it permits.
 *
 * @throws {RollcallError} `request/forbidden` for a deleted token
 */
async function hasAutoConfigToken(
  delegate: Delegate,
  { Token = "" }: SignArgs,
  signal: AbortSignal,
): Promise<boolean> {
  if (Token === "") return false;
  const query = { ...DEFAULT_QUERY, Token, TokenID: Token, TokenIDType: "secret" } as const;
  const { value } = await delegate.call("ACL.TokenRead", query, { signal });
  return value.Token !== null && isAutoConfigToken(value.Token);
}
