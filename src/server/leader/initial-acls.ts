/**
 * The ACL records that a new cluster needs. Every new leader creates the missing ones, in Consul's order (Consul:
 * `initializeACLs` in agent/consul/leader.go).
 *
 * `builtin/global-read-only`, which Consul has since version 1.16, is not among them: the API of Consul 1.8 refuses its name,
 * so the servers of a mixed cluster could not update it.
 */
import type { AclConfig } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import {
  ANONYMOUS_ACCESSOR_ID,
  ANONYMOUS_SECRET,
  createUuid,
  GLOBAL_MANAGEMENT_ID,
  policyHash,
  timeAt,
  tokenHash,
  validateUuid,
  ZERO_TOKEN,
  type AclToken,
  type Command,
} from "../../model/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";
import { managementToken } from "../endpoints/index.ts";
import { aclCommand, indexRow, type Store } from "../state/index.ts";

export interface InitialAclsOptions {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly logger: Logger;
  readonly store: Store;
  readonly config: AclConfig;
  /** @throws {RollcallError} the store's error */
  readonly apply: (command: Command) => Promise<void>;
}

/** Only logs a record that conflicts with those of a restored snapshot: without a leader, nobody could restore another one. */
export async function createInitialAcls(options: InitialAclsOptions): Promise<void> {
  for (const create of [createManagementPolicy, createManagementToken, createAnonymousToken]) {
    try {
      await create(options);
    } catch (error) {
      // A refusal of Raft has a cause.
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

/** The text that Consul 1.8 writes. Its leaders replace any other text. */
const MANAGEMENT_RULES = `
acl = "write"
agent_prefix "" {
	policy = "write"
}
event_prefix "" {
	policy = "write"
}
key_prefix "" {
	policy = "write"
}
keyring = "write"
node_prefix "" {
	policy = "write"
}
operator = "write"
query_prefix "" {
	policy = "write"
}
service_prefix "" {
	policy = "write"
	intentions = "write"
}
session_prefix "" {
	policy = "write"
}`;

/** An operator can change the name and the description. */
async function createManagementPolicy({ store, logger, apply }: InitialAclsOptions): Promise<void> {
  const known = store.view().acl.policy(GLOBAL_MANAGEMENT_ID);
  if (known?.Rules === MANAGEMENT_RULES) return;
  const policy = {
    ID: GLOBAL_MANAGEMENT_ID,
    Name: known?.Name ?? "global-management",
    Description: known?.Description ?? "Builtin Policy that grants unlimited access",
    Rules: MANAGEMENT_RULES,
    Datacenters: null,
    CreateIndex: 0,
    ModifyIndex: 0,
  };
  await apply(aclCommand.setPolicy({ ...policy, Hash: policyHash(policy) }));
  logger.info("Created ACL 'global-management' policy");
}

/** The configured token also prevents a bootstrap over the API. */
async function createManagementToken(options: InitialAclsOptions): Promise<void> {
  const { store, logger, config, apply } = options;
  const SecretID = config.tokens.initialManagement;
  if (SecretID === "" || store.view().acl.tokenBySecret(SecretID) !== undefined) return;
  if (validateUuid(SecretID) !== undefined) {
    logger.warn("Configuring a non-UUID master token is deprecated");
  }
  const Token = managementToken("Master Token", { ...newIdentity(options), SecretID });
  const isFirst = store.indexes.index(indexRow.aclBootstrap) === 0;
  await apply(
    isFirst ? aclCommand.bootstrap({ Token, ResetIndex: 0 }) : aclCommand.setToken(Token),
  );
  logger.info("Created ACL master token from configuration");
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
