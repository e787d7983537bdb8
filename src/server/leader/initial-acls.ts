/**
 * The ACL records that a cluster needs. Every new leader creates the missing ones, and replaces the
 * token of the servers (Consul: `initializeACLs` in agent/consul/leader.go).
 */
import { formatPolicy, globalRules } from "../../acl/index.ts";
import type { AclConfig } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { timeAt } from "../../encoding/go/index.ts";
import {
  ANONYMOUS_ACCESSOR_ID,
  ANONYMOUS_SECRET,
  BUILT_IN_POLICIES,
  createUuid,
  GLOBAL_MANAGEMENT_ID,
  GLOBAL_READ_ONLY_ID,
  policyHash,
  SYSTEM_METADATA,
  tokenHash,
  validateUuid,
  ZERO_POLICY,
  ZERO_TOKEN,
  type AclToken,
  type Command,
} from "../../model/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";
import {
  isDescribedAsInitial,
  isSecretMarked,
  managementToken,
  markSecretPermanently,
} from "../endpoints/index.ts";
import { aclCommand, indexRow, systemMetadataCommand, type Store } from "../state/index.ts";

export interface InitialAclsOptions {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly logger: Logger;
  readonly store: Store;
  readonly config: AclConfig;
  /**
   * Whether this is the primary datacenter. Only that one creates the records, and the others
   * replicate them.
   */
  readonly isPrimary: boolean;
  /**
   * Commits a command through Raft.
   *
   * @throws {RollcallError} the store's error
   */
  readonly apply: (command: Command) => Promise<void>;
}

/**
 * Creates the missing ACL records. A conflict with the records of a restored snapshot is only
 * logged, because without a leader nobody could restore another snapshot.
 */
export async function createInitialAcls(options: InitialAclsOptions): Promise<void> {
  const steps = [
    ...(options.isPrimary ? [createPolicies, createManagementToken, createAnonymousToken] : []),
    replaceServerToken,
  ];
  for (const create of steps) {
    try {
      await create(options);
    } catch (error) {
      // A refusal by Raft has a cause, and a conflict in the state store has none.
      const isConflict =
        error instanceof RollcallError &&
        error.code === "request/refused" &&
        error.cause === undefined;
      if (!isConflict) throw error;
      options.logger.error("Cannot create a built-in ACL record; restore a valid snapshot", {
        error: error.message,
      });
    }
  }
}

type BuiltInPolicy = readonly [ID: string, Description: string, Rules: string];

const POLICIES: readonly BuiltInPolicy[] = [
  [
    GLOBAL_MANAGEMENT_ID,
    "A built-in policy that grants read and write access to all Consul features",
    formatPolicy(globalRules("write")),
  ],
  [
    GLOBAL_READ_ONLY_ID,
    "A built-in policy that grants read-only access to all Consul features",
    formatPolicy(globalRules("read")),
  ],
];
/**
 * The shortest rules of `global-management` that allow everything: `operator` implies `mesh` and
 * `peering`.
 */
const SUFFICIENT_RULES = formatPolicy(
  globalRules("write").filter(({ resource }) => resource !== "mesh" && resource !== "peering"),
);

/**
 * Creates the built-in policies that are missing or outdated. Stored rules that allow the same are
 * kept, because each version of Consul accepts only its own text, so a change could stop the
 * replication in another datacenter. The name and the description are kept too, because an operator
 * can change them.
 */
async function createPolicies({ store, logger, apply }: InitialAclsOptions): Promise<void> {
  for (const [ID, Description, Rules] of POLICIES) {
    const known = store.view().acl.policy(ID);
    if (known !== undefined && known.Rules.length >= SUFFICIENT_RULES.length) continue;
    const Name = known?.Name ?? BUILT_IN_POLICIES.get(ID) ?? "";
    const policy = {
      ...ZERO_POLICY,
      ID,
      Name,
      Description: known?.Description ?? Description,
      Rules,
    };
    await apply(aclCommand.setPolicy({ ...policy, Hash: policyHash(policy) }));
    logger.info(`Created ACL '${Name}' policy`);
  }
}

/**
 * Creates a new management token for the servers. Consul's servers use it to request their
 * certificates.
 */
const replaceServerToken = ({ platform, apply }: InitialAclsOptions): Promise<void> =>
  apply(
    systemMetadataCommand(SYSTEM_METADATA.managementToken, createUuid(platform.random.bytes(16))),
  );

/**
 * Creates the token for `acl.tokens.initial_management`, which also prevents a bootstrap over the
 * API. A secret whose token was deleted gets no token again.
 */
async function createManagementToken(options: InitialAclsOptions): Promise<void> {
  const { store, logger, config, apply } = options;
  const SecretID = config.tokens.initialManagement;
  if (SecretID === "") return;
  const exists = store.view().acl.tokenBySecret(SecretID) !== undefined;
  if (exists || isSecretMarked(store.view(), SecretID)) {
    // An existing token gets its mark now, because a leader that runs Consul deletes without one.
    await markSecretPermanently(options, SecretID);
    if (exists) return;
    logger.warn(
      "The token in acl.tokens.initial_management was deleted and will not be recreated; remove the setting or give it a new secret",
    );
    return;
  }
  if (validateUuid(SecretID) !== undefined) {
    logger.warn("Configuring a non-UUID initial management token is deprecated");
  }
  const Token = managementToken({
    ...newIdentity(options),
    SecretID,
    Description: "Initial Management Token",
  });
  const isFirst = store.indexes.index(indexRow.aclBootstrap) === 0;
  await apply(
    isFirst ? aclCommand.bootstrap({ Token, ResetIndex: 0 }) : aclCommand.setToken(Token),
  );
  logger.info("Bootstrapped ACL token from configuration", {
    description: "Initial Management Token",
  });
  for (const earlier of store.view().acl.tokens()) {
    if (earlier.SecretID === SecretID || !isDescribedAsInitial(earlier)) continue;
    logger.warn(
      'acl.tokens.initial_management has changed, but the earlier token remains valid; remove it with "rollcall acl token delete"',
      { accessorID: earlier.AccessorID },
    );
  }
}

async function createAnonymousToken(options: InitialAclsOptions): Promise<void> {
  const { store, logger, apply } = options;
  if (store.view().acl.tokenBySecret(ANONYMOUS_SECRET) !== undefined) return;
  const token: AclToken = {
    ...ZERO_TOKEN,
    ...newIdentity(options),
    AccessorID: ANONYMOUS_ACCESSOR_ID,
    SecretID: ANONYMOUS_SECRET,
    Description: "Anonymous Token",
  };
  await apply(aclCommand.setToken({ ...token, Hash: tokenHash(token) }));
  logger.info("Created ACL anonymous token from configuration");
}

const newIdentity = ({
  platform: { clock, random },
}: InitialAclsOptions): Pick<AclToken, "AccessorID" | "CreateTime"> => ({
  AccessorID: createUuid(random.bytes(16)),
  CreateTime: timeAt(clock.wallMs()),
});
