/** `rollcall secure add-user`: writes the folder with which one person reaches the cluster. */
import { isAbsolute, join } from "node:path";
import { readUserText } from "../../limits/index.ts";
import { checkArgumentCount, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { AclConnection, connectionFlags } from "./acl-connection.ts";
import { syncTokens } from "./agent-tokens.ts";
import {
  daysFlag,
  issueCertificate,
  readCertificateDefaults,
  readDays,
  readIntermediate,
} from "./certificates/index.ts";
import { createSecret, environmentScript } from "./cluster-files.ts";
import {
  addAgentDirectory,
  changeDirectory,
  findClusterDirectory,
  readDirectory,
  readOptionalFile,
  requireUpgraded,
  serversOf,
  type ClusterDirectory,
} from "./directory/index.ts";

/** It is also the name of a folder, on file systems that may ignore case. */
const USER_NAME = /^[a-z\d][\w.@-]{0,63}$/;

export const secureAddUser: Command = {
  name: "secure add-user",
  usage: `
Usage: rollcall secure add-user NAME [options]

  Gives a person or a tool, such as Prometheus, its own access to the cluster.
  The command writes a certificate, a token and environment.sh to users/NAME in
  the directory created by "rollcall secure init". Hand over that folder, and
  take the access away again with "rollcall secure remove NAME".

  The token can read nodes and services, unless you pass -policy. Requires
  acl:write, but not the CA. If the command is interrupted, run it again.

      $ rollcall secure add-user alice
      $ rollcall secure add-user bob -policy=global-management`,
  flags: [
    ...connectionFlags,
    daysFlag("same as the operator's certificate"),
    flag("list", "policy", "Name of an existing policy for the token. Can be repeated.", {
      value: "name",
    }),
  ],
  acceptsLateFlags: true,
  async run(context) {
    const { args, flags, platform, stdout } = context;
    checkArgumentCount(args, 1);
    const [user = ""] = args;
    if (!USER_NAME.test(user) || user === "operator" || user.endsWith(".tmp")) {
      throw new Failure(
        "Specify a name with lowercase letters, digits and hyphens, as in: rollcall secure add-user alice",
      );
    }
    const root = await findClusterDirectory(context);
    const name = `users/${user}`;
    const policies = [...new Set(flags.list("policy"))].toSorted();
    await requirePolicies(context, await readDirectory(platform.disk, root), policies);

    const isNew = await changeDirectory(platform, root, (directory) =>
      writeFolder(context, directory, name, policies),
    );
    await syncTokens(context, await readDirectory(platform.disk, root), { names: [name] });
    stdout(`${isNew ? "Wrote" : "Kept"} ${root}/${name}, which contains a private key and a token.

Next: give that folder to ${user}, who connects with:
  . ${user}/environment.sh
`);
    return 0;
  },
};

/** @throws {Failure} if a policy is missing, so that a typo leaves no folder without a token */
async function requirePolicies(
  context: CommandContext,
  directory: ClusterDirectory,
  policies: readonly string[],
): Promise<void> {
  requireUpgraded(directory);
  if (policies.length === 0) return;
  using acl = await AclConnection.open(context, directory);
  for (const policy of policies) {
    if (await acl.retry("reading the policies", () => acl.findPolicy(policy))) continue;
    throw new Failure(`There is no policy named ${JSON.stringify(policy)}. Nothing was written.`);
  }
}

/**
 * Returns false if an earlier run has written the folder.
 *
 * @throws {Failure} if that run had other policies
 */
async function writeFolder(
  { flags, platform }: CommandContext,
  directory: ClusterDirectory,
  name: string,
  policies: readonly string[],
): Promise<boolean> {
  const { disk, host } = platform;
  const { root, primary, people } = directory;
  const path = `${root}/${name}`;
  const policyLines = policies.map((policy) => `${policy}\n`).join("");
  if (people.some((person) => person.name === name)) {
    if (policyLines === (await readOptionalFile(disk, `${path}/policies`))) return false;
    throw new Failure(
      `${path} already exists with other policies. Change its token with rollcall acl token update, or first run rollcall secure remove ${name}.`,
    );
  }

  const { domain, days } = await readCertificateDefaults(disk, directory);
  const { certificate, privateKey } = issueCertificate(
    platform,
    await readIntermediate(disk, root),
    {
      kind: "cli",
      datacenter: primary,
      domain,
      days: readDays(flags) ?? days,
    },
  );
  const address = serversOf(directory, primary)[0]?.address ?? "";
  const folder = isAbsolute(path) ? path : join(host.workingDirectory(), path);
  const files = new Map([
    ["ca.pem", await readUserText(disk, `${root}/operator/ca.pem`)],
    ["certificate.pem", certificate],
    ["key.pem", privateKey],
    ["environment.sh", environmentScript(address, folder, createSecret(platform))],
  ]);
  if (policies.length > 0) files.set("policies", policyLines);
  await addAgentDirectory(disk, path, files);
  return true;
}
