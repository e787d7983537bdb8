/** Creates what the handlers of ConnectCA methods use, from the server's configuration. */
import type { RuntimeConfig } from "../../config/index.ts";
import { invalidConfig, messageOf } from "../../errors/index.ts";
import { onThreads } from "../../platform/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";
import type { CertificateAuthority, CertificateAuthorityOptions } from "../ca/index.ts";
import { valueOf } from "../endpoints/index.ts";
import type { MaintainedCa } from "../leader/leader-context.ts";
import { sourceDelegate } from "../leader/replication-source.ts";
import type { Store } from "../state/index.ts";
import type { RaftParts, Writes } from "./create-raft.ts";
import type { ServerSetup } from "../server-setup.ts";

interface CaOptions {
  readonly store: Store;
  readonly raft: RaftParts;
  readonly writes: Writes;
  /** Handles calls for all datacenters. */
  readonly delegate: Delegate;
}

function primaryAuthority(
  { config, currentConfig }: ServerSetup,
  delegate: Delegate,
): CertificateAuthorityOptions["primary"] {
  const target = () => ({
    Datacenter: config.primaryDatacenter,
    Token: currentConfig().tokens.replication,
  });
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

/**
 * Creates the access to the mesh's certificate authority, whose code is loaded at its first use.
 *
 * @returns undefined if the service mesh is disabled
 */
export function createCaContext(
  setup: ServerSetup,
  { store, raft: { consensus }, writes, delegate }: CaOptions,
): MaintainedCa | undefined {
  const { platform, config } = setup;
  if (!config.connect.isEnabled) return undefined;

  const logger = setup.logger.named("connect");
  let loaded: Promise<CertificateAuthority> | undefined;
  const isSecondary = config.datacenter !== config.primaryDatacenter;
  const primary = isSecondary
    ? primaryAuthority(
        setup,
        sourceDelegate({ store, delegate, apply: writes.applyOrThrow }, config.primaryDatacenter),
      )
    : undefined;
  const authority = (): Promise<CertificateAuthority> =>
    (loaded ??= onThreads(platform.clock, import("../ca/index.ts")).then(
      (module) =>
        new module.CertificateAuthority({
          platform,
          logger,
          store,
          datacenter: config.datacenter,
          domain: config.dnsDomain,
          primary,
          initialProvider: config.connect.caProvider,
          initialConfig: config.connect.caConfig,
          apply: async (command) => valueOf(await writes.apply(command)),
        }),
    ));

  return {
    authority,
    signsAgents: config.connect.signsClientAgents || config.autoConfig.authorization !== undefined,
    isLoaded: () => loaded !== undefined,
    created: async () => {
      if (store.view().ca.roots().length > 0) return;
      try {
        if (consensus.isLeader) await (await authority()).initialize();
        else await delegate.call("ConnectCA.Roots", DEFAULT_QUERY);
      } catch (error) {
        if (consensus.isLeader) logger.error("cannot create the CA", { error: messageOf(error) });
      }
    },
  };
}

/**
 * Checks the configured provider and settings of the certificate authority.
 *
 * @throws {RollcallError} `config/invalid` if the certificate authority cannot be created with
 *   `connect.ca_config`
 */
export async function requireValidCaConfig({ connect }: RuntimeConfig): Promise<void> {
  const { requireValidProvider } = await import("../ca/index.ts");
  try {
    requireValidProvider({ Provider: connect.caProvider, Config: connect.caConfig });
  } catch (error) {
    throw invalidConfig(`connect.ca_config: ${messageOf(error)}`);
  }
}
