/**
 * Makes the deletion of the token `acl.tokens.initial_management` last. Each new leader creates
 * that token if it is missing, so a leaked secret would return. The deletion therefore leaves the
 * hash of the secret in the system metadata, which snapshots contain too.
 */
import { createHash } from "node:crypto";
import type { AclToken } from "../../model/index.ts";
import { systemMetadataCommand } from "../state/index.ts";
import { aclOf, valueOf, type EndpointContext } from "./handler.ts";

/** The descriptions of the initial management token: the current one, and that of Consul 1.8. */
export const INITIAL_TOKEN_DESCRIPTIONS = ["Initial Management Token", "Master Token"] as const;

export const isDescribedAsInitial = ({ Description }: AclToken): boolean =>
  INITIAL_TOKEN_DESCRIPTIONS.some((text) => text === Description);

/** Returns the key in the system metadata that marks a secret as deleted. */
export const deletedSecretKey = (secret: string): string =>
  `deleted-initial-token-${createHash("sha256").update(secret).digest("hex")}`;

/**
 * Marks the secret of an initial token. Call it before the deletion: a new leader between both
 * writes must not create the token.
 */
export async function markInitialTokenDeleted(
  context: EndpointContext,
  token: AclToken,
): Promise<void> {
  // The description identifies the initial token if this server no longer has
  // `acl.tokens.initial_management`, but other servers still do.
  const isInitial = token.SecretID === aclOf(context).initialSecret || isDescribedAsInitial(token);
  // Consul 1.8 has no system metadata.
  if (!isInitial || !context.gates.isOpen("ACLs of Consul 1.16")) return;
  valueOf(await context.apply(systemMetadataCommand(deletedSecretKey(token.SecretID), "true")));
}
