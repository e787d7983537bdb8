/**
 * Issues the certificate of a client agent that has none yet (`auto_encrypt`; Consul:
 * agent/consul/auto_encrypt_endpoint.go).
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { refused } from "../../errors/index.ts";
import type { SignedResponse } from "../../model/index.ts";
import { DEFAULT_QUERY, type Delegate, type RpcTls, type SignArgs } from "../../rpc/index.ts";

export interface SignClientAgentOptions {
  readonly config: Pick<RuntimeConfig, "connect" | "datacenter" | "tls">;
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
  if (!config.connect.signsClientAgents) {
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
