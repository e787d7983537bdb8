/**
 * `rollcall secure replace-management-token`: replaces the token with all permissions, in the
 * cluster and in all files that contain its secret.
 *
 * The new secret is saved before its token exists, and the old token is deleted last. So after an
 * interruption the operator has a working token, and a second run completes the replacement.
 */
import { readUserText } from "../../limits/index.ts";
import { validateUuid } from "../../model/index.ts";
import type { Disk } from "../../platform/index.ts";
import { checkArgumentCount, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { AclConnection, connectionFlags, readOperatorVariable } from "./acl-connection.ts";
import { tokensOf } from "./agent-tokens.ts";
import { createSecret } from "./cluster-files.ts";
import {
  findClusterDirectory,
  readDirectory,
  readOptionalFile,
  type AgentDirectory,
} from "./directory/index.ts";
import {
  createManagementToken,
  deleteReplacedTokens,
  hasManagementToken,
  recordReplacedSecrets,
} from "./management-token.ts";
import { describeNewManagementToken } from "./steps.ts";

const MANAGEMENT_KEYS = ["acl.tokens.master", "acl.tokens.initial_management"];

export const secureReplaceManagementToken: Command = {
  name: "secure replace-management-token",
  usage: `
Usage: rollcall secure replace-management-token [options]

  Rotates the management token. The command creates a token with all
  permissions, writes its secret to operator/environment.sh and the servers'
  files in the directory created by "rollcall secure init", and then deletes the
  old token. If it's interrupted, run it again. It refuses to run if your shell
  has loaded another cluster's environment.sh.

  Afterward, install the files on the servers. Otherwise, servers that lose
  their data will accept the old token again.

      $ rollcall secure replace-management-token`,
  flags: [
    ...connectionFlags,
    flag(
      "text",
      "new-token-file",
      "File containing the secret of an existing management token to use as the replacement. This works even if the old token is no longer valid.",
      { value: "file" },
    ),
  ],
  async run(context) {
    const { disk } = context.platform;
    checkArgumentCount(context.args, 0);
    const root = await findClusterDirectory(context);
    const directory = await readDirectory(disk, root);
    const { directories } = directory;
    const current = await readOperatorVariable(disk, root, "CONSUL_HTTP_TOKEN");
    const inUse = [current, ...directories.flatMap(managementSecretsOf)].filter(
      (one) => one !== "",
    );
    if (inUse.length === 0) {
      throw new Failure(
        `The files in ${root} contain no management token. Set -directory to the directory created by rollcall secure init.`,
      );
    }

    using acl = await AclConnection.open(context, directory);
    const unfinishedPath = `${root}/operator/next-token`;
    const unfinished = (await readOptionalFile(disk, unfinishedPath)).trim();
    const given = await readGivenSecret(context);
    // An interrupted run may have put its token into use long ago, and this run may be meant to
    // revoke that token. So it is replaced too. It authorizes the request, because the token of
    // the shell may already be deleted.
    const credential = unfinished !== "" && unfinished === current ? current : undefined;
    const isReusable = unfinished !== "" && credential === undefined;
    const secret = given ?? (isReusable ? unfinished : createSecret(context.platform));

    const isAdopted =
      given !== undefined &&
      (await acl.retry("reading the new token", () => hasManagementToken(acl, given)));
    const files = { root, directories, secrets: inUse };
    await requireOwnCluster(acl, isAdopted ? given : credential, files);

    if (given === undefined) await disk.replace(unfinishedPath, Buffer.from(`${secret}\n`));
    await acl.retry("creating the management token", () =>
      createManagementToken(acl, secret, credential),
    );

    const previous = [...inUse, unfinished].filter((one) => one !== "" && one !== secret);
    await recordReplacedSecrets(disk, root, previous);
    await writeOperatorToken(disk, root, secret);
    for (const one of directories) await replaceSecrets(disk, one, previous, secret);

    await deleteReplacedTokens(context, acl, root);
    await disk.remove(unfinishedPath);
    const servers = directories.filter((one) => managementSecretsOf(one).length > 0);
    const names = servers.map(({ name }) => name);
    context.stdout(describeNewManagementToken(directory, names));
    return 0;
  },
};

const managementSecretsOf = ({ setting }: AgentDirectory): readonly string[] =>
  MANAGEMENT_KEYS.map(setting).filter((secret) => secret !== "");

interface OwnFiles {
  readonly root: string;
  readonly directories: readonly AgentDirectory[];
  /** The management secrets in these files. */
  readonly secrets: readonly string[];
}

/**
 * Checks that the cluster knows a token of the directory. In another cluster, the command would
 * find nothing to delete, report success, and overwrite the secret that is still valid. It compares
 * the secrets here, so that the other cluster does not receive them.
 *
 * @param credential the token of the request, by default that of the command
 * @throws {Failure}
 */
async function requireOwnCluster(
  acl: AclConnection,
  credential: string | undefined,
  { root, directories, secrets }: OwnFiles,
): Promise<void> {
  const ofAgents = directories.flatMap(tokensOf).map(({ token }) => token.SecretID);
  const own = new Set([...secrets, ...ofAgents]);
  const tokens = await acl.retry("listing the tokens", () => acl.listTokens(credential));
  if (tokens.some(({ SecretID }) => own.has(SecretID))) return;
  throw new Failure(
    `None of the tokens in ${root} exist in this cluster, so it is probably the wrong one. Nothing was changed. Check CONSUL_HTTP_ADDR and -directory. If both are correct, run rollcall secure create-tokens -recreate first.`,
  );
}

async function readGivenSecret({ flags, platform }: CommandContext): Promise<string | undefined> {
  const path = flags.text("new-token-file");
  if (path === "") return undefined;
  const secret = (await readUserText(platform.disk, path)).trim();
  if (validateUuid(secret) === undefined) return secret;
  throw new Failure(`${path} must contain only a token's secret.`);
}

async function writeOperatorToken(disk: Disk, root: string, secret: string): Promise<void> {
  const path = `${root}/operator/environment.sh`;
  const script = await readOptionalFile(disk, path);
  const others = script.replaceAll(/^export CONSUL_HTTP_TOKEN=.*\n?/gm, "").trimEnd();
  await disk.replace(path, Buffer.from(`${others}\nexport CONSUL_HTTP_TOKEN='${secret}'\n`));
}

/** Replaces the previous secrets in all settings, because none of them will work any longer. */
async function replaceSecrets(
  disk: Disk,
  { path, files }: AgentDirectory,
  previous: readonly string[],
  secret: string,
): Promise<void> {
  for (const [name, text] of files) {
    const changed = previous.reduce(
      (rest, old) => rest.replaceAll(`"${old}"`, `"${secret}"`),
      text,
    );
    if (changed !== text) await disk.replace(`${path}/${name}`, Buffer.from(changed));
  }
}
