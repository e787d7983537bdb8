/** `rollcall secure renew`: replaces the keys and certificates in the cluster's directory. */
import { checkArgumentCount, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import {
  authorityFlag,
  daysFlag,
  readAuthority,
  readDays,
  readIntermediate,
  readKeyHolders,
  reissueAll,
  replaceKeys,
  type KeyHolder,
} from "./certificates/index.ts";
import {
  changeDirectory,
  directoryFlag,
  findClusterDirectory,
  requireUpgraded,
  writeRecord,
  type ClusterDirectory,
} from "./directory/index.ts";
import { describeNextSteps } from "./steps.ts";

export const secureRenew: Command = {
  name: "secure renew",
  usage: `
Usage: rollcall secure renew [options] [DIRECTORY]

  Issues new keys and certificates for every machine and person in the directory
  created by "rollcall secure init", with the same names and addresses. You only
  need to renew certificates that expire before their CA. The old ones remain
  valid until they expire. Agents load the new ones without a restart. If the CA
  has expired, use "rollcall secure rotate-ca".

      $ rollcall secure renew -authority=/media/usb/authority
      $ rollcall secure push

  If the operator folder has leaked, replace its key and revoke the old one:

      $ rollcall secure renew -operator`,
  flags: [
    authorityFlag,
    daysFlag("same as the previous certificate"),
    directoryFlag,
    flag(
      "bool",
      "operator",
      "Renew only the certificate in the operator folder, and revoke its earlier keys. Doesn't need the CA.",
    ),
  ],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    checkArgumentCount(args, 1);
    const days = readDays(flags);
    const root = await findClusterDirectory(context, args[0]);
    const renew = flags.bool("operator") ? renewOperator : renewAll;
    const report = await changeDirectory(platform, root, async (directory) => {
      const holders = (await readKeyHolders(platform.disk, directory)).map((holder) => ({
        ...holder,
        request: { ...holder.request, days: days ?? holder.request.days },
      }));
      return renew(context, directory, holders);
    });
    stdout(report);
    return 0;
  },
};

/** Returns the command's output. */
async function renewAll(
  context: CommandContext,
  directory: ClusterDirectory,
  holders: readonly KeyHolder[],
): Promise<string> {
  await reissueAll(context.platform, directory, await readAuthority(context, directory), holders);

  const lines = holders.map(({ path, request: { kind, datacenter, domain, addresses = [] } }) => {
    const names = [`${kind}.${datacenter}.${domain}`, ...addresses];
    return `Renewed ${path}: ${names.join(", ")}\n`;
  });
  const steps = describeNextSteps(directory, directory.machines);
  return `${lines.join("")}${steps}Then replace all copies of ${sharedFoldersOf(directory)} before they expire.\n`;
}

async function renewOperator(
  { platform }: CommandContext,
  directory: ClusterDirectory,
  holders: readonly KeyHolder[],
): Promise<string> {
  const { root } = directory;
  requireUpgraded(directory);
  const operator = holders.find(({ name }) => name === "operator");
  if (operator === undefined) throw new Failure(`${root}/operator/certificate.pem is missing.`);

  const intermediate = await readIntermediate(platform.disk, root);
  await replaceKeys(platform, root, [operator], () => intermediate);
  await writeRecord(
    platform.disk,
    root,
    ({ formerKeys: { operator: keys = [], ...others }, revokedKeys }) => ({
      formerKeys: others,
      revokedKeys: [...revokedKeys, ...keys],
    }),
  );
  return `Renewed ${operator.path}, and revoked its earlier keys.

Next:
  1. Replace the token in that folder: rollcall secure replace-management-token
  2. Replace the backup key in that folder: rollcall secure rotate-backup-keys
  3. Make the agents reject the earlier keys: rollcall secure push
`;
}

/** Lists the folders of which people and tools have copies. */
export const sharedFoldersOf = ({ root, people }: ClusterDirectory): string =>
  [`${root}/operator`, ...people.map(({ path }) => path)].join(", ");
