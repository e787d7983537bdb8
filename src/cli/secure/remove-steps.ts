/** Says what is left to do after `rollcall secure remove`, and what it cannot take back. */
import { AUTO_CONFIG_DIRECTORY } from "./auto-config-files.ts";
import type { ClusterDirectory, RemovedName } from "./directory/index.ts";

export function describeRemoval(
  { root, record, directories }: ClusterDirectory,
  removed: readonly RemovedName[],
  { isOffline }: Readonly<{ isOffline: boolean }>,
): string {
  const has = (role: RemovedName["role"]): boolean => removed.some((one) => one.role === role);
  const hasMachine = has("server") || has("client");
  const hasKeys = hasMachine || has("person");
  const remains = [
    hasMachine &&
      "A removed machine may still have the gossip key and the DNS token. If it was stolen, rotate the key (docs/runbooks/renew-certificates.md#rotate-the-gossip-key).",
    removed.some(({ role, ssh }) => role === "client" && ssh === "") &&
      "Push can't reach a client without an SSH destination. Stop its agent yourself.",
    has("client") &&
      record.sharedKeys.length > 0 &&
      "The key that clients shared before rollcall secure upgrade is still valid. Push revokes it once every client has its own.",
    has("server") &&
      `Open shells and copies of environment.sh may still point to a removed server. The files in ${root} are up to date.`,
    has("server") &&
      "A removed server's disk still has all data and tokens, a backup key, and its own backups and audit log. Save those two folders, then wipe the disk. If it was stolen, see docs/runbooks/tokens.md#a-stolen-machine.",
    has("server") &&
      directories.some(({ name }) => name.endsWith(AUTO_CONFIG_DIRECTORY)) &&
      "Machines that join automatically don't get the list of revoked keys.",
    hasMachine && "Consul agents ignore the list of revoked keys.",
    has("person") &&
      `Tokens that the person created or read stay valid. If they had a copy of ${root}, see docs/runbooks/tokens.md#a-leaked-secure-directory.`,
    has("service") &&
      "The service's policy and keys stay. Deregister its instances with rollcall services deregister.",
  ].filter((line) => line !== false);

  const push = isOffline
    ? "The cluster is unchanged. To delete the tokens and revoke the keys, run:\n  rollcall secure push\nIf you've lost all servers, add -restore=LOCATION.\n"
    : "The tokens are deleted. To make the agents reject the keys, run:\n  rollcall secure push\n";
  const next = hasKeys || isOffline ? push : "The tokens are deleted.\n";
  return `${next}\nWhat stays:\n${remains.map((line) => `  - ${line}\n`).join("")}`;
}
