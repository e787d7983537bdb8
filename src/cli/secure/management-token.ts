/**
 * The token with all permissions in the directory of `rollcall secure init`, and its predecessors.
 *
 * A restored backup brings back each token that was deleted after it. So the directory keeps the
 * secrets of the replaced management tokens, with which a command can delete them again.
 */
import { GLOBAL_MANAGEMENT_ID } from "../../model/index.ts";
import type { Disk } from "../../platform/index.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { readOperatorVariable, type AclConnection } from "./acl-connection.ts";
import { readOptionalFile } from "./directory/index.ts";

/** The description that servers give the initial management token. */
const DESCRIPTION = "Initial Management Token";

const replacedTokensPath = (root: string): string => `${root}/operator/replaced-tokens`;

const readReplacedSecrets = async (disk: Disk, root: string): Promise<readonly string[]> =>
  (await readOptionalFile(disk, replacedTokensPath(root))).match(/^[^#\s]+/gm) ?? [];

/** Adds secrets to those whose tokens `deleteReplacedTokens` deletes. */
export async function recordReplacedSecrets(
  disk: Disk,
  root: string,
  secrets: readonly string[],
): Promise<void> {
  const all = new Set([...(await readReplacedSecrets(disk, root)), ...secrets]);
  const text = `# Former management tokens. After a restore, rollcall secure create-tokens deletes them again.
${[...all].join("\n")}
`;
  await disk.replace(replacedTokensPath(root), Buffer.from(text));
}

/**
 * Creates a management token, unless its secret exists.
 *
 * @param credential the token of the request, by default that of the command
 * @throws {Failure} if the secret belongs to a token with fewer permissions, or one that expires
 */
export async function createManagementToken(
  acl: AclConnection,
  secret: string,
  credential?: string,
): Promise<void> {
  if (await hasManagementToken(acl, secret)) return;
  const Policies = [{ ID: GLOBAL_MANAGEMENT_ID, Name: "" }];
  await acl.createToken({ SecretID: secret, Description: DESCRIPTION, Policies }, credential);
}

/**
 * Reports whether the cluster has a management token with this secret.
 *
 * @throws {Failure} if the secret belongs to a token with fewer permissions, or one that expires
 */
export async function hasManagementToken(acl: AclConnection, secret: string): Promise<boolean> {
  const found = await acl.findToken(secret);
  if (found === undefined) return false;
  const hasAllPermissions = found.Policies?.some(({ ID }) => ID === GLOBAL_MANAGEMENT_ID) === true;
  if (hasAllPermissions && !found.Local && found.ExpirationTime === null) return true;
  throw new Failure(
    `Token ${found.AccessorID} cannot be the management token, which must have the global-management policy, be valid in all datacenters and never expire.`,
  );
}

/**
 * Deletes the replaced management tokens that the cluster knows. If the cluster is older than the
 * token of `environment.sh`, a replaced token first creates that token.
 *
 * @throws {Failure} unless all of them are deleted in the end
 */
export async function deleteReplacedTokens(
  { platform: { disk }, stdout }: CommandContext,
  acl: AclConnection,
  root: string,
): Promise<void> {
  const current = await readOperatorVariable(disk, root, "CONSUL_HTTP_TOKEN");
  // After an interrupted replacement, the list has the token that is still in use.
  const replaced = (await readReplacedSecrets(disk, root)).filter((secret) => secret !== current);
  if (current === "" && replaced.length > 0) {
    throw new Failure(
      `${root}/operator/environment.sh does not set CONSUL_HTTP_TOKEN to a secret, so the old management tokens cannot be deleted. Pass the current one to rollcall secure replace-management-token -new-token-file.`,
    );
  }
  for (const secret of replaced) {
    await acl.retry("deleting an old management token", async () => {
      const token = await acl.findToken(secret);
      if (token === undefined) return;
      await createManagementToken(acl, current, secret);
      await acl.deleteToken(token, current);
      stdout(`Deleted the old management token ${token.AccessorID}.\n`);
    });
  }
}
