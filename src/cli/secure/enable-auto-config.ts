/**
 * `rollcall secure enable-auto-config`: writes the files with which the servers of a datacenter
 * accept client agents that have a JSON Web Token.
 */
import type { Disk } from "../../platform/index.ts";
import { checkArgumentCount, Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import {
  primaryDatacenterOf,
  readAgentDirectories,
  type AgentDirectory,
} from "./agent-directories.ts";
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
  directoryFlag,
  findClusterDirectory,
  readConfigDir,
  readOptionalFile,
  readTextFile,
} from "./cluster-directory.ts";
import { describeInstall, installCommand } from "./steps.ts";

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
    const { clients, servers } = await readDatacenter(disk, root, flags.text("datacenter"));
    const output = clients.path.replace(/client$/, AUTO_CONFIG_DIRECTORY);
    const clientFiles = automaticClientFiles(clients);
    const authority = await readTextFile(disk, `${clients.path}/tls/ca.pem`);

    const keyPath = `${output}/${SIGNING_KEY_FILE}`;
    const pem = flags.bool("new-key")
      ? createSigningKey()
      : await readOrCreateKey(disk, keyPath, servers);
    const authorization = authorizationConfig(parseSigningKey(keyPath, pem), servers);

    // The key comes first, so that a run after an interruption continues with the same key.
    await disk.makeDirectory(`${output}/tls`);
    await disk.replace(keyPath, Buffer.from(pem));
    for (const [name, text] of [...clientFiles, ["tls/ca.pem", authority] as const]) {
      await disk.replace(`${output}/${name}`, Buffer.from(text));
    }
    for (const { path } of servers) {
      await disk.replace(`${path}/${SERVER_FILE}`, Buffer.from(authorization));
    }

    const configDir = await readConfigDir(disk, root);
    stdout(describeNextSteps({ root, configDir, output }, clients, servers));
    return 0;
  },
};

interface Datacenter {
  /** The directory that its usual clients share. */
  readonly clients: AgentDirectory;
  readonly servers: readonly AgentDirectory[];
}

/**
 * Reads the directories of a datacenter.
 *
 * @param given its name, or "" for the primary one
 * @throws {Failure} if they are missing, or if a server already accepts the JWTs of another issuer
 */
async function readDatacenter(disk: Disk, root: string, given: string): Promise<Datacenter> {
  const all = await readAgentDirectories(disk, root);
  const wanted = given.toLowerCase() || primaryDatacenterOf(all);
  const own = all.filter(({ datacenter }) => datacenter === wanted);
  const clients = own.find(({ name }) => name === "client" || name === `${wanted}-client`);
  const servers = own.filter(({ isServer }) => isServer);
  if (clients === undefined || clients.setting("retry_join") === "" || servers.length === 0) {
    throw new Failure(
      `${root} is missing the server and client configuration for ${wanted || "a datacenter"}. Check -directory and -datacenter. If the cluster predates this directory, see docs/security/encryption.md.`,
    );
  }

  for (const { path, files } of servers) {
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

function describeNextSteps(
  { root, configDir, output }: Readonly<Record<"root" | "configDir" | "output", string>>,
  clients: AgentDirectory,
  servers: readonly AgentDirectory[],
): string {
  const option = clients.name === "client" ? "" : ` -datacenter=${clients.datacenter}`;
  const installs = servers.map(({ name }) => describeInstall({ root, configDir }, name, "HOST"));
  return `Wrote ${output}, plus ${SERVER_FILE} for each server in ${clients.datacenter}.

Next steps (docs/deploy/automatic-machines.md):

  1. Install the files on the servers. Restart any running servers one at a time.
${installs.join("")}  2. Give a copy of ${output} to the tool that provisions your machines, and to
     nobody else: anyone with its key can add a machine to the datacenter.
  3. Have the tool run this command for each new machine:
       rollcall secure issue-jwt${option} NAME | ${installCommand("HOST", configDir)}
`;
}
