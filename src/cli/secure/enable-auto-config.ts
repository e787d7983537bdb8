/**
 * `rollcall secure enable-auto-config`: writes the files with which the servers of a datacenter
 * accept client agents that have a JSON Web Token.
 */
import { readUserText } from "../../limits/index.ts";
import type { Disk } from "../../platform/index.ts";
import { checkArgumentCount, Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import {
  authorizationConfig,
  AUTO_CONFIG_DIRECTORY,
  automaticClientFiles,
  createSigningKey,
  parseSigningKey,
  SERVER_FILE,
  SIGNING_KEY_FILE,
} from "./auto-config-files.ts";
import {
  changeDirectory,
  DERIVED_FILE,
  directoryFlag,
  findClusterDirectory,
  isConfigFile,
  prefixOf,
  readOptionalFile,
  serversOf,
  sharedFilesOf,
  writeFile,
  type AgentDirectory,
  type ClusterDirectory,
  type Machine,
} from "./directory/index.ts";
import { describeNextSteps, installCommand } from "./steps.ts";

export const secureEnableAutoConfig: Command = {
  name: "secure enable-auto-config",
  usage: `
Usage: rollcall secure enable-auto-config [options]

  Prepares a datacenter for automatically provisioned machines. The command adds
  an auto-config subdirectory to the directory created by "rollcall secure
  init", containing the machines' configuration and a key for signing JSON Web
  Tokens (JWTs). It also adds the public key to the servers' files. You can then
  use "rollcall secure issue-jwt" to generate the files for each new machine.

  You don't need the CA files or a running cluster. Rerunning the command keeps
  the key and copies the current settings from the regular clients.

      $ rollcall secure enable-auto-config
      $ rollcall secure enable-auto-config -datacenter=dc2`,
  flags: [
    flag("text", "datacenter", "Datacenter for the machines. Default: the primary datacenter.", {
      value: "name",
    }),
    directoryFlag,
    flag("bool", "new-key", "Rotate the signing key, invalidating all previously issued JWTs."),
  ],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    const { disk } = platform;
    checkArgumentCount(args, 0);
    const root = await findClusterDirectory(context);
    await changeDirectory(platform, root, async (directory) => {
      const { clients, servers } = await readDatacenter(disk, directory, flags.text("datacenter"));
      const output = clients.path.replace(/client$/, AUTO_CONFIG_DIRECTORY);
      const shared = await sharedFilesOf(disk, directory, "client", clients.datacenter);
      const files = new Map(
        [...shared].filter(([name]) => isConfigFile(name) && name !== DERIVED_FILE),
      );
      const addresses = directory.isUpgraded ? "" : clients.setting("retry_join");
      const clientFiles = automaticClientFiles({ path: clients.path, files }, addresses);
      const authority = await readUserText(disk, `${clients.path}/tls/ca.pem`);

      const keyPath = `${output}/${SIGNING_KEY_FILE}`;
      const pem = flags.bool("new-key")
        ? createSigningKey()
        : await readOrCreateKey(disk, keyPath, servers);
      const authorization = authorizationConfig(parseSigningKey(keyPath, pem), servers);

      // The key comes first, so that a run after an interruption continues with the same key.
      await writeFile(disk, keyPath, pem);
      for (const [name, text] of [...clientFiles, ["tls/ca.pem", authority] as const]) {
        await writeFile(disk, `${output}/${name}`, text);
      }
      for (const { path } of servers) {
        await writeFile(disk, `${path}/${SERVER_FILE}`, authorization);
      }
      stdout(describeResult(directory, output, { clients, servers }));
    });
    return 0;
  },
};

interface Datacenter {
  /** The directory that its usual clients share. */
  readonly clients: AgentDirectory;
  readonly servers: readonly Machine[];
}

/**
 * Reads the directories of a datacenter.
 *
 * @param given its name, or "" for the primary one
 * @throws {Failure} if they are missing, or if a server already accepts the JWTs of another issuer
 */
async function readDatacenter(
  disk: Disk,
  directory: ClusterDirectory,
  given: string,
): Promise<Datacenter> {
  const { root, primary, directories } = directory;
  const wanted = given.toLowerCase() || primary;
  const clients = directories.find(({ name }) => name === `${prefixOf(directory, wanted)}client`);
  const servers = serversOf(directory, wanted);
  if (clients?.datacenter !== wanted || servers.length === 0) {
    throw new Failure(
      `${root} is missing the server and client configuration for ${wanted || "a datacenter"}. Check -directory and -datacenter. If the cluster predates this directory, see docs/security/encryption.md.`,
    );
  }

  const shared = await sharedFilesOf(disk, directory, "server", wanted);
  for (const { path, files } of [...servers, { path: `${root}/server`, files: shared }]) {
    const [other] =
      [...files].find(([name, text]) => name !== SERVER_FILE && text.includes("auto_config")) ?? [];
    if (other === undefined) continue;
    throw new Failure(
      `${path}/${other} already configures auto_config. Remove that block first. Nothing was written.`,
    );
  }
  return { clients, servers };
}

/**
 * Returns the signing key at `path`, or a new one if the datacenter has never had one.
 *
 * @throws {Failure} if the key was moved away, because a new one would lock out its issuer
 */
async function readOrCreateKey(
  disk: Disk,
  path: string,
  servers: readonly AgentDirectory[],
): Promise<string> {
  const stored = await readOptionalFile(disk, path);
  if (stored !== "") return stored;
  if (!servers.some(({ files }) => files.has(SERVER_FILE))) return createSigningKey();
  throw new Failure(
    `The servers already have a public key, but ${path} is missing. Put it back, or pass -new-key to replace it. Nothing was written.`,
  );
}

function describeResult(
  directory: ClusterDirectory,
  output: string,
  { clients, servers }: Datacenter,
): string {
  const option = clients.name === "client" ? "" : ` -datacenter=${clients.datacenter}`;
  return `Wrote ${output}, plus ${SERVER_FILE} for each server in ${clients.datacenter}.
Running servers need a restart, one at a time.
${describeNextSteps(directory, servers)}
Then give a copy of ${output} to the tool that provisions your machines, and to
nobody else: anyone with its key can add a machine to the datacenter. Have the tool run
this command for each new machine (docs/deploy/automatic-machines.md):
       rollcall secure issue-jwt${option} NAME | ${installCommand("HOST", directory.configDir)}
`;
}
