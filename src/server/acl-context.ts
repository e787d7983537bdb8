/** Creates what the handlers of ACL methods use, from the server's configuration. */
import { join } from "node:path";
import { AccessRecorder } from "../acl/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { AclReplicationStatus } from "../model/index.ts";
import type { Logger, Platform } from "../platform/index.ts";
import { AclClient, type Delegate, type RpcPool } from "../rpc/index.ts";
import { PendingOwners, TokenResolver } from "./access/index.ts";
import type { AclContext, BootstrapReset } from "./endpoints/index.ts";
import type { Logins } from "./login/index.ts";
import type { Store } from "./state/index.ts";
import { recordToken, type TokenRecordingOptions } from "./token-recording.ts";

export interface AclContextOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly store: Store;
  readonly config: RuntimeConfig;
  readonly currentConfig: () => RuntimeConfig;
  /** Handles calls for the primary datacenter. */
  readonly delegate: Delegate;
  readonly replicationStatus: () => AclReplicationStatus;
  /** Returns all servers of this datacenter. */
  readonly servers: TokenRecordingOptions["servers"];
  readonly callServer: RpcPool["call"];
  readonly catchUp: (secret: string) => Promise<void> | undefined;
}

/** @returns undefined if access control is disabled */
export function createAclContext(options: AclContextOptions): AclContext | undefined {
  const { platform, logger, store, config, currentConfig, delegate } = options;
  const { replicationStatus, servers } = options;
  const { acl, datacenter, nodeName, primaryDatacenter: source } = config;
  if (!acl.enabled) return undefined;
  const { clock } = platform;
  const recorder = new AccessRecorder(() => clock.now());
  const primary =
    datacenter === source
      ? undefined
      : new AclClient({ clock, logger, config: currentConfig, source, delegate, recorder });
  const defaultPolicy = () => currentConfig().acl.defaultPolicy;
  const resolving = { clock, store, datacenter, config: acl, defaultPolicy, primary, recorder };
  return {
    tokens: new TokenResolver({ ...resolving, catchUp: options.catchUp }),
    pending: new PendingOwners(store),
    replicationStatus,
    describeResolver: () => ({
      ResolvedByAgent: nodeName,
      AgentACLDefaultPolicy: defaultPolicy(),
      AgentACLDownPolicy: currentConfig().acl.downPolicy,
    }),
    requiresKeyList: acl.enableKeyListPolicy,
    bootstrapReset: config.devMode ? NO_RESET : resetFile(options),
    record: (query) =>
      recordToken(
        {
          recorder,
          nodeName,
          servers,
          call: (server, args, callOptions) =>
            options.callServer(server, "ACL.Record", args, callOptions),
        },
        query,
      ),
    logins: loadLogins(platform),
  };
}

/** Returns a function that loads the code for logins at its first call, because few servers have auth methods. */
export function loadLogins(platform: Platform): AclContext["logins"] {
  let logins: Promise<Logins> | undefined;
  return () => (logins ??= import("./login/index.ts").then(({ Logins }) => new Logins(platform)));
}

const NO_RESET: BootstrapReset = {
  read: () => Promise.resolve(undefined),
  remove: () => Promise.resolve(),
};

/** The operator writes the index from the error text into this file (Consul docs: "Reset the ACL system"). */
function resetFile({ platform, config }: AclContextOptions): BootstrapReset {
  const path = join(config.dataDir, "acl-bootstrap-reset");
  return {
    read: async () => {
      const bytes = await platform.disk.read(path);
      const text = bytes === undefined ? "" : new TextDecoder().decode(bytes).trim();
      return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
    },
    remove: () => platform.disk.remove(path),
  };
}
