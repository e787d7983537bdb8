/**
 * `rollcall secure rotate-ca`: replaces the CA in three steps, with a push after each. Agents on
 * two neighboring steps accept each other, so a step starts only when all have the previous one.
 * Each step can be repeated, and none needs the old CA's key.
 */
import type { X509Certificate } from "node:crypto";
import type { Disk, Platform } from "../../platform/index.ts";
import { parseValidity, publicKeyId } from "../../tls/index.ts";
import { checkArgumentCount, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { AUTO_CONFIG_DIRECTORY } from "./auto-config-files.ts";
import {
  authorityFiles,
  authorityFlag,
  createAuthority,
  findAuthority,
  readAuthority,
  readCertificateDefaults,
  readKeyHolders,
  readTrusted,
  reissueAll,
} from "./certificates/index.ts";
import {
  addDirectory,
  changeDirectory,
  directoryFlag,
  findClusterDirectory,
  haveCommonKey,
  parseCertificates,
  readOptionalFile,
  removeTree,
  writeFile,
  type ClusterDirectory,
} from "./directory/index.ts";
import { sharedFoldersOf } from "./renew.ts";

/** Contains the new CA between the first two steps. */
const NEXT_AUTHORITY = "next-authority";

/** Changes the directory, and returns the command's output. */
type Step = (context: CommandContext, directory: ClusterDirectory) => Promise<string>;

const STEPS: ReadonlyMap<string, Step> = new Map([
  ["start", trustNewAuthority],
  ["switch", switchCertificates],
  ["finish", dropOldAuthorities],
]);

export const secureRotateCa: Command = {
  name: "secure rotate-ca",
  usage: `
Usage: rollcall secure rotate-ca [options] start|switch|finish

  Replaces the certificate authority (CA) of all datacenters, without restarts
  or downtime. You don't need the old CA's key. Run "rollcall secure push" after
  each step. A step refuses to run until every machine has the previous one.

      start     Creates a new CA, and trusts both the old and the new one.
      switch    Issues all certificates from the new CA, and deletes the old
                CA's key.
      finish    Stops trusting every CA but the new one.

  If a step is interrupted, run it again.`,
  flags: [
    authorityFlag,
    directoryFlag,
    flag(
      "bool",
      "force",
      "Confirm that you've installed the previous step's files on the machines that push didn't update.",
    ),
  ],
  acceptsLateFlags: true,
  async run(context) {
    const { args, platform, stdout } = context;
    checkArgumentCount(args, 1);
    const step = STEPS.get(args[0] ?? "");
    if (step === undefined) throw new Failure("Specify a step: start, switch or finish");
    const root = await findClusterDirectory(context);
    stdout(await changeDirectory(platform, root, (directory) => step(context, directory)));
    return 0;
  },
};

async function trustNewAuthority(
  { platform }: CommandContext,
  directory: ClusterDirectory,
): Promise<string> {
  const { disk } = platform;
  const path = `${directory.root}/${NEXT_AUTHORITY}`;
  const { domain } = await readCertificateDefaults(disk, directory);
  const existing = await findAuthority(disk, path);
  const authority = existing ?? createAuthority(platform);
  if (existing === undefined) await addDirectory(disk, path, authorityFiles(domain, authority));

  const added = parseCertificates(authority.certificate);
  for (const [file, trusted] of await readTrusted(disk, directory)) {
    if (!haveCommonKey(trusted, added)) await writeTrusted(disk, file, [...trusted, ...added]);
  }
  const done = `The new CA is in ${path}, and every ca.pem now trusts it too.`;
  if (await haveOthersExpired(platform, directory, added)) {
    return `${done}

Next: the old CA has expired, so go straight to rollcall secure rotate-ca switch.
`;
  }
  return `${done}

Next:
  1. Install the files: ${installCommandOf(directory)}
  2. Issue the new certificates: rollcall secure rotate-ca switch
`;
}

/** Returns whether all other CAs have expired. Then no machine can connect, and none is cut off. */
async function haveOthersExpired(
  { disk, clock }: Platform,
  directory: ClusterDirectory,
  added: readonly X509Certificate[],
): Promise<boolean> {
  const trusted = [...(await readTrusted(disk, directory)).values()].flat();
  return trusted.every(
    (one) => haveCommonKey([one], added) || parseValidity(one.validTo) <= clock.wallMs(),
  );
}

async function switchCertificates(
  context: CommandContext,
  directory: ClusterDirectory,
): Promise<string> {
  const { flags, platform } = context;
  const { disk } = platform;
  const { root, directories } = directory;
  const path = `${root}/${NEXT_AUTHORITY}`;
  if ((await disk.list(path)) === undefined) {
    throw new Failure(
      `No new CA is waiting in ${path}. To begin a rotation, run rollcall secure rotate-ca start. If you've already switched, push and then run rollcall secure rotate-ca finish.`,
    );
  }
  const authority = await readAuthority(context, directory, path);
  const added = parseCertificates(authority.certificate);
  if (!(await haveOthersExpired(platform, directory, added))) {
    const [newKey] = added.map(publicKeyId);
    const automatic = directories
      .filter(({ name }) => name.endsWith(AUTO_CONFIG_DIRECTORY))
      .map((one) => `the machines that join automatically (${one.path}/tls/ca.pem)`);
    requireInstalled(context, directory, "trust the new CA", () => newKey, automatic);
  }

  const destination = flags.text("authority") || `${root}/authority`;
  await requireReplaceable(disk, directory, destination);

  const holders = await readKeyHolders(disk, directory);
  await reissueAll(platform, directory, authority, holders);
  // The destination also contains a backup key, which must stay.
  for (const [name, text] of authorityFiles(holders[0].request.domain, authority)) {
    await writeFile(disk, `${destination}/${name}`, text);
  }
  await removeTree(disk, path);

  return `Issued ${holders.length} certificates from the new CA, which is now in ${destination}.
If you keep the CA offline, move its two .pem files there. Keep your backup-key.txt.

Next:
  1. Replace all copies of ${sharedFoldersOf(directory)}.
     The new files already work, and the old ones stop working in step 2.
  2. Install the certificates: ${installCommandOf(directory)}
  3. Stop trusting the old CA: rollcall secure rotate-ca finish
`;
}

/** @throws {Failure} if `path` contains another cluster's CA, whose key would be lost */
async function requireReplaceable(
  disk: Disk,
  { root }: ClusterDirectory,
  path: string,
): Promise<void> {
  const trusted = parseCertificates(await readOptionalFile(disk, `${root}/operator/ca.pem`));
  for (const { name } of (await disk.list(path)) ?? []) {
    if (!name.endsWith("-agent-ca.pem")) continue;
    const found = parseCertificates(await readOptionalFile(disk, `${path}/${name}`));
    if (found.length === 0 || haveCommonKey(found, trusted)) continue;
    throw new Failure(`${path} contains the CA of another cluster. Nothing was written.`);
  }
}

async function dropOldAuthorities(
  context: CommandContext,
  directory: ClusterDirectory,
): Promise<string> {
  const { disk } = context.platform;
  const { root } = directory;
  if ((await disk.list(`${root}/${NEXT_AUTHORITY}`)) !== undefined) {
    throw new Failure(
      "The certificates aren't from the new CA yet. Run rollcall secure rotate-ca switch first.",
    );
  }
  const holders = await readKeyHolders(disk, directory);
  const keys = new Map(holders.map(({ name, certificate }) => [name, publicKeyId(certificate)]));
  requireInstalled(context, directory, "use their new certificates", (name) => keys.get(name));

  const servers = holders.filter(({ request }) => request.kind === "server");
  const isCurrent = ({ publicKey }: X509Certificate): boolean =>
    servers.length > 0 && servers.every(({ certificate }) => certificate.verify(publicKey));
  const files = await readTrusted(disk, directory);
  for (const [file, trusted] of files) {
    if (trusted.some(isCurrent)) continue;
    throw new Failure(
      `No CA in ${file} has issued the certificates of all servers. Nothing was written.`,
    );
  }

  const dropped = new Set<string>();
  for (const [file, trusted] of files) {
    for (const old of trusted.filter((one) => !isCurrent(one))) {
      dropped.add(`No longer trusted: ${old.subject.split("\n").at(-1)}\n`);
    }
    await writeTrusted(disk, file, trusted.filter(isCurrent));
  }
  return `${[...dropped].join("")}Every ca.pem now trusts only one CA.

Next:
  1. Install the files: ${installCommandOf(directory)}
  2. If a key was stolen, replace the other copies of ca.pem too, such as those of people and of
     machines that join automatically.
`;
}

/** Returns the command that brings changed certificates to the machines. */
const installCommandOf = ({ isUpgraded }: ClusterDirectory): string =>
  isUpgraded ? "rollcall secure push" : "rollcall secure export and install";

const writeTrusted = (disk: Disk, file: string, trusted: readonly X509Certificate[]) =>
  writeFile(disk, file, trusted.map((certificate) => certificate.toString()).join(""));

/**
 * Checks that a push has brought the previous step to every machine.
 *
 * @param keyOf returns the ID of a key that the machine's TLS files must contain
 * @param unpushed the machines that need the step too, and that no push reaches
 * @throws {Failure} unless `-force` is set
 */
function requireInstalled(
  { flags }: CommandContext,
  directory: ClusterDirectory,
  condition: string,
  keyOf: (name: string) => string | undefined,
  unpushed: readonly string[] = [],
): void {
  const { machines, record, isUpgraded } = directory;
  const behind = machines
    .filter(({ name }) => !record.installedKeys[name]?.includes(keyOf(name) ?? ""))
    .map(({ name }) => name);
  const missing = isUpgraded ? [...behind, ...unpushed] : ["all machines"];
  if (missing.length === 0 || flags.bool("force")) return;
  throw new Failure(
    `This step would cut off machines that don't ${condition}. No push has confirmed that for:
${missing.map((name) => `  ${name}\n`).join("")}Run ${installCommandOf(directory)}, and remove machines that are gone with rollcall secure remove. If you've installed the files in another way, pass -force. Nothing was written.`,
  );
}
