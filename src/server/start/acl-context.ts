/** Creates what the handlers of ACL methods use, from the server's configuration. */
import { join } from "node:path";
import { AccessRecorder } from "../../acl/index.ts";
import { readOptionalText } from "../../limits/index.ts";
import { AclClient, type Delegate, type RpcPool } from "../../rpc/index.ts";
import { onThreads, type Platform } from "../../platform/index.ts";
import { FilteredValues, TokenResolver } from "../access/index.ts";
import type { AclContext, BootstrapReset } from "../endpoints/index.ts";
import type { Logins } from "../login/index.ts";
import { ServerPermissions } from "../routing/server-permissions.ts";
import { TokenCatchUp } from "../routing/token-catch-up.ts";
import { recordToken } from "../monitoring/token-recording.ts";
import type { Leader } from "./create-leader.ts";
import type { RaftParts } from "./create-raft.ts";
import type { LocalState, ServerSetup } from "../server-setup.ts";

interface AclOptions {
  readonly state: LocalState;
  readonly raft: RaftParts;
  readonly rpc: RpcPool;
  readonly leader: Leader;
  /** Handles calls for the primary datacenter. */
  readonly delegate: Delegate;
}

export function createTokenCatchUp(
  { platform, config: { datacenter, primaryDatacenter } }: ServerSetup,
  { state, raft, rpc, leader, delegate }: AclOptions,
): TokenCatchUp {
  const { consensus } = raft;
  return new TokenCatchUp({
    clock: platform.clock,
    store: state.store,
    consensus,
    isReady: () => leader.loop.isReady,
    leadersIndex: async (timeoutMs) => {
      const server = raft.remoteLeader();
      if (server === undefined) return consensus.isLeader ? consensus.lastIndex : 0;
      return (await rpc.call(server, "Status.RaftStats", {}, { timeoutMs })).LastIndex;
    },
    primary:
      datacenter === primaryDatacenter ? undefined : { datacenter: primaryDatacenter, delegate },
  });
}

/**
 * Creates the token resolver and the other parts that the handlers of ACL methods use.
 *
 * @returns undefined if access control is disabled
 */
export function createAclContext(
  setup: ServerSetup,
  options: AclOptions & { readonly tokenCatchUp: TokenCatchUp },
): AclContext | undefined {
  const { platform, config, currentConfig, lookup } = setup;
  const { state, raft, rpc, leader, delegate, tokenCatchUp } = options;
  const { store } = state;
  const logger = setup.logger.named("acl");
  const { acl, datacenter, nodeName, primaryDatacenter: source } = config;
  if (!acl.enabled) return undefined;

  const { clock, scheduler } = platform;
  const recorder = new AccessRecorder(() => clock.now());
  const primary =
    datacenter === source
      ? undefined
      : new AclClient({
          memory: setup.memory,
          clock,
          scheduler,
          logger,
          config: currentConfig,
          source,
          delegate,
          recorder,
        });

  const defaultPolicy = () => currentConfig().acl.defaultPolicy;
  const resolving = { clock, store, datacenter, config: acl, defaultPolicy, primary, recorder };
  return {
    tokens: new TokenResolver({
      ...resolving,
      meter: setup.meter,
      memory: setup.memory,
      hasState: () => raft.consensus.condition.hasState,
      catchUp: (secret) => tokenCatchUp.waitFor(secret),
    }),
    pending: state.pendingOwners,
    filtered: new FilteredValues(setup.memory),
    replicationStatus: () => leader.routines.aclReplicationStatus,
    describeResolver: () => ({
      ResolvedByAgent: nodeName,
      AgentACLDefaultPolicy: defaultPolicy(),
      AgentACLDownPolicy: currentConfig().acl.downPolicy,
    }),
    requiresKeyList: acl.enableKeyListPolicy,
    bootstrapReset: config.devMode ? NO_RESET : resetFile(setup),
    record: (query) =>
      recordToken(
        {
          recorder,
          nodeName,
          servers: () => lookup.all,
          call: (server, args, callOptions) => rpc.call(server, "ACL.Record", args, callOptions),
        },
        query,
      ),
    logins: loadLogins(platform),
  };
}

export function createPermissions(
  { platform: { clock, scheduler }, memory, logger, currentConfig: config }: ServerSetup,
  { raft: { consensus }, delegate }: Pick<AclOptions, "raft" | "delegate">,
  { tokens }: AclContext,
): ServerPermissions {
  const parts = { clock, scheduler, memory, config, consensus, delegate, tokens };
  return new ServerPermissions({ ...parts, logger: logger.named("acl") });
}

/**
 * Returns a function that loads the code for logins at its first call, because few servers have
 * auth methods.
 */
export function loadLogins(platform: Platform): AclContext["logins"] {
  let logins: Promise<Logins> | undefined;
  const load = () => onThreads(platform.clock, import("../login/index.ts"));
  return () => (logins ??= load().then(({ Logins }) => new Logins(platform)));
}

const NO_RESET: BootstrapReset = {
  read: () => Promise.resolve(undefined),
  remove: () => Promise.resolve(),
};

/**
 * Returns access to the file that allows another ACL bootstrap. The operator writes the index from
 * the error text into it (Consul docs: "Reset the ACL system").
 */
function resetFile({ platform, config }: ServerSetup): BootstrapReset {
  const path = join(config.dataDir, "acl-bootstrap-reset");
  return {
    read: async () => {
      const text = (await readOptionalText(platform.disk, path))?.trim() ?? "";
      // As in Consul, text after the first number is ignored, such as the line that a second
      // `echo … >>` appends.
      const [digits] = /^\d{1,15}(?!\d)/.exec(text) ?? [];
      return digits === undefined ? undefined : Number(digits);
    },
    remove: () => platform.disk.remove(path),
  };
}
