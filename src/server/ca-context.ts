/** Creates what the handlers of ConnectCA methods use, from the server's configuration. */
import type { RuntimeConfig } from "../config/index.ts";
import { messageOf, RollcallError } from "../errors/index.ts";
import type { Command } from "../model/index.ts";
import type { Logger, Platform } from "../platform/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../rpc/index.ts";
import type { CertificateAuthority, CertificateAuthorityOptions } from "./ca/index.ts";
import { valueOf, type CaContext } from "./endpoints/index.ts";
import type { ApplyResult, Store } from "./state/index.ts";

export interface CaContextOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly store: Store;
  readonly config: RuntimeConfig;
  readonly isLeader: () => boolean;
  readonly hasLegacyServers: () => boolean;
  readonly apply: (command: Command) => Promise<ApplyResult>;
  /** Returns the token for calls to the primary datacenter. */
  readonly replicationToken: () => string;
  /** Handles calls for all datacenters. */
  readonly delegate: Delegate;
}

function primaryAuthority(options: CaContextOptions): CertificateAuthorityOptions["primary"] {
  const { delegate, replicationToken, config } = options;
  const target = () => ({ Datacenter: config.primaryDatacenter, Token: replicationToken() });
  return {
    roots: (MinQueryIndex, signal) =>
      delegate.call(
        "ConnectCA.Roots",
        { ...DEFAULT_QUERY, ...target(), MinQueryIndex },
        signal === undefined ? {} : { signal },
      ),
    signIntermediate: (CSR) => delegate.call("ConnectCA.SignIntermediate", { ...target(), CSR }),
  };
}

/** @returns undefined if the service mesh is disabled */
export function createCaContext(options: CaContextOptions): CaContext | undefined {
  const { platform, store, config, isLeader, apply, delegate, hasLegacyServers } = options;
  if (!config.connect.isEnabled) return undefined;
  const logger = options.logger.named("connect");
  let loaded: Promise<CertificateAuthority> | undefined;
  const isSecondary = config.datacenter !== config.primaryDatacenter;
  const primary = isSecondary ? primaryAuthority(options) : undefined;
  const authority = (): Promise<CertificateAuthority> =>
    (loaded ??= import("./ca/index.ts").then(
      (module) =>
        new module.CertificateAuthority({
          platform,
          logger,
          store,
          datacenter: config.datacenter,
          domain: config.dnsDomain,
          primary,
          hasLegacyServers,
          initialConfig: config.connect.caConfig,
          apply: async (command) => valueOf(await apply(command)),
        }),
    ));
  return {
    authority,
    created: async () => {
      if (store.view().ca.roots().length > 0) return;
      try {
        if (isLeader()) await (await authority()).initialize();
        else await delegate.call("ConnectCA.Roots", DEFAULT_QUERY);
      } catch (error) {
        if (isLeader()) logger.error("cannot create the CA", { error: messageOf(error) });
      }
    },
  };
}

/** @throws {RollcallError} `config/invalid` if the certificate authority cannot be created with `connect.ca_config` */
export async function validateCaConfig({ connect }: RuntimeConfig): Promise<void> {
  const { validateCaSettings } = await import("./ca/index.ts");
  try {
    validateCaSettings(connect.caConfig);
  } catch (error) {
    throw new RollcallError("config/invalid", `connect.ca_config: ${messageOf(error)}`);
  }
}
