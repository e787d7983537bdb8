/**
 * Creates what the handler of `AutoConfig.InitialConfiguration` uses, from the server's
 * configuration.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { invalidConfig } from "../../errors/index.ts";
import { formatDuration, MILLISECOND } from "../../encoding/go/index.ts";
import type { RpcTls } from "../../rpc/index.ts";
import type { AclContext, AutoConfigContext } from "../endpoints/index.ts";
import type { ServerPool } from "../routing/server-pool.ts";

export interface AutoConfigContextOptions {
  readonly config: RuntimeConfig;
  readonly currentConfig: () => RuntimeConfig;
  readonly pool: Pick<ServerPool, "joinAddresses" | "primaryKey">;
  readonly tls: Pick<RpcTls, "authorities">;
  /** Loads the code that verifies tokens. */
  readonly logins: AclContext["logins"];
}

/**
 * Checks the settings with which a server authorizes `auto_config` requests.
 *
 * @throws {RollcallError} `config/invalid` with Consul's text for invalid settings of
 *   `auto_config.authorization.static`
 */
export async function requireValidAutoConfig({
  autoConfig: { authorization },
}: Pick<RuntimeConfig, "autoConfig">): Promise<void> {
  if (authorization === undefined) return;
  const { authorizationFault } = await import("../login/index.ts");
  const fault = authorizationFault(authorization);
  if (fault !== undefined) throw invalidConfig(fault);
}

/**
 * Creates the parts that answer the `auto_config` requests of client agents.
 *
 * @returns undefined if `auto_config.authorization` is not enabled
 */
export function createAutoConfigContext({
  config,
  currentConfig,
  pool,
  tls,
  logins,
}: AutoConfigContextOptions): AutoConfigContext | undefined {
  const { authorization } = config.autoConfig;
  if (authorization === undefined) return undefined;
  const loadAuthorizer = async () => {
    const { NodeAuthorizer } = await import("../login/index.ts");
    return new NodeAuthorizer(authorization, await logins());
  };
  let authorizer: ReturnType<typeof loadAuthorizer> | undefined;
  return {
    authorize: async (node, jwt) => (await (authorizer ??= loadAuthorizer())).authorize(node, jwt),
    authorities: () => tls.authorities(),
    settings: () => ({
      PrimaryDatacenter: config.primaryDatacenter,
      ACL: aclSettings(currentConfig()),
      Gossip: gossipSettings(currentConfig(), pool),
      TLS: tlsSettings(currentConfig()),
    }),
  };
}

type Settings = ReturnType<AutoConfigContext["settings"]>;

function aclSettings({ acl }: RuntimeConfig): Settings["ACL"] {
  const duration = (ms: number): string => formatDuration(ms * MILLISECOND);
  return {
    Enabled: acl.enabled,
    PolicyTTL: duration(acl.policyTtlMs),
    RoleTTL: duration(acl.roleTtlMs),
    TokenTTL: duration(acl.tokenTtlMs),
    DownPolicy: acl.downPolicy,
    DefaultPolicy: acl.defaultPolicy,
    EnableKeyListPolicy: acl.enableKeyListPolicy,
    Tokens: undefined,
  };
}

function gossipSettings(
  { gossip }: RuntimeConfig,
  pool: AutoConfigContextOptions["pool"],
): Settings["Gossip"] {
  const key = pool.primaryKey();
  const { verifyIncoming: VerifyIncoming, verifyOutgoing: VerifyOutgoing } = gossip;
  return {
    Encryption: key === undefined ? undefined : { Key: key, VerifyIncoming, VerifyOutgoing },
    RetryJoinLAN: pool.joinAddresses(),
  };
}

function tlsSettings({ tls: { rpc } }: RuntimeConfig): Settings["TLS"] {
  return {
    VerifyOutgoing: rpc.verifyOutgoing,
    VerifyServerHostname: rpc.verifyServerHostname,
    CipherSuites: rpc.cipherSuites.join(","),
    // Use the old spelling, such as `tls12`, as Consul's servers do here.
    MinVersion: rpc.minVersion.replace("TLSv1_", "tls1") || "tls12",
    PreferServerCipherSuites: rpc.prefersServerCiphers,
  };
}
