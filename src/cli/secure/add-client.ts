/** `rollcall secure add-client`: writes the name, the tokens and the key of one more client. */
import { IDENTITY_NAME } from "../../model/index.ts";
import type { Platform } from "../../platform/index.ts";
import { checkArgumentCount, checkFlagOrder, Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { connectionFlags } from "./acl-connection.ts";
import {
  issueCertificate,
  readCertificateDefaults,
  readIntermediate,
} from "./certificates/index.ts";
import { createNodeTokens, createSecret, keyFiles, quote, tokensConfig } from "./cluster-files.ts";
import {
  addAgentDirectory,
  changeDirectory,
  datacenterFlag,
  findClusterDirectory,
  prefixOf,
  readAgentDirectory,
  recordSsh,
  type AgentDirectory,
  type ClusterDirectory,
} from "./directory/index.ts";
import { finishNewMachines, offlineFlag } from "./new-machines.ts";
import { completeDestination } from "./ssh-flag.ts";

export const secureAddClient: Command = {
  name: "secure add-client",
  usage: `
Usage: rollcall secure add-client [options] NAME [DIRECTORY]

  Adds a client agent to the directory created by "rollcall secure init". It
  gets its own TLS key and a token with write access to only the named node.
  Both are saved in nodes/NAME, or in dc2-nodes/NAME for an additional
  datacenter such as dc2. Run the command again to finish after an interruption,
  or to change the SSH destination. It refuses a name that another agent uses.

  If the cluster exists, the command creates the token, which requires
  acl:write. It doesn't need the CA files. Unless CONSUL_HTTP_ADDR is set, it
  connects using the settings in operator/environment.sh.

      $ rollcall secure add-client -ssh=deploy@10.0.0.11 app-1
      $ rollcall secure add-client -datacenter=dc2 -ssh=10.2.0.11 app-2`,
  flags: [
    ...connectionFlags,
    datacenterFlag,
    offlineFlag,
    flag(
      "text",
      "ssh",
      "How rollcall secure push reaches the machine: HOST, USER@HOST or ssh://USER@HOST:PORT.",
      { value: "destination" },
    ),
  ],
  async run(context) {
    const { args, flags, platform } = context;
    const { disk } = platform;
    checkFlagOrder(args);
    checkArgumentCount(args, 2);
    const [node, given] = args;
    if (node === undefined) throw new Failure("Missing NAME argument");
    // The catalog and ACL rules ignore the case of names.
    const lowercase = node.toLowerCase();
    if (!IDENTITY_NAME.test(lowercase.replaceAll(".", "-"))) {
      throw new Failure(`Invalid name ${quote(node)}: use letters, digits and hyphens`);
    }
    const ssh = flags.has("ssh") ? completeDestination(flags.text("ssh"), lowercase) : undefined;

    const root = await findClusterDirectory(context, given);
    const { name, isRepeated } = await changeDirectory(platform, root, async (directory) => {
      const datacenter = flags.text("datacenter") || directory.primary;
      const prefix = prefixOf(directory, datacenter);
      requireUsable(await readAgentDirectory(disk, root, `${prefix}client`));
      const own = `${prefix}nodes/${lowercase}`;
      const namesake = directory.machines.find(
        (machine) => machine.datacenter === datacenter && machine.node.toLowerCase() === lowercase,
      );
      if (namesake !== undefined && namesake.name !== own) {
        throw new Failure(
          `${namesake.path} already uses the name ${lowercase}. Nothing was written.`,
        );
      }

      const files = namesake ? undefined : await createFiles(platform, directory, datacenter, node);
      await recordSsh(disk, directory, new Map([[own, ssh]]));
      if (files !== undefined) await addAgentDirectory(disk, `${root}/${own}`, files);
      return { name: own, isRepeated: namesake?.awaitsTokens === false };
    });

    const result = isRepeated
      ? `${root}/${name} and its token already exist. Use them on only one machine.\n`
      : `Wrote ${root}/${name} with a token that can only write to this node.\n`;
    await finishNewMachines(context, root, [name], result);
    return 0;
  },
};

async function createFiles(
  platform: Platform,
  directory: ClusterDirectory,
  datacenter: string,
  node: string,
): Promise<ReadonlyMap<string, string>> {
  const config = `# To revoke only this token, run: rollcall acl token delete -accessor-id=${createSecret(platform)}
node_name = ${quote(node)}
acl {
${tokensConfig(createNodeTokens(platform))}
}
`;
  if (!directory.isUpgraded) return new Map([["node.hcl", config]]);

  const issuer = await readIntermediate(platform.disk, directory.root);
  const defaults = await readCertificateDefaults(platform.disk, directory);
  const pair = issueCertificate(platform, issuer, { ...defaults, kind: "client", datacenter });
  return new Map([["node.hcl", config], ...keyFiles("tls", pair)]);
}

/**
 * Checks the configuration that the client agents of a datacenter share.
 *
 * @throws {Failure} unless it exists, and has no token that writes nodes
 */
function requireUsable({ path, datacenter, setting }: AgentDirectory): void {
  if (datacenter === "") {
    throw new Failure(
      `${path}/agent.hcl is missing or doesn't specify a datacenter. Check -directory and -datacenter. If the cluster predates this directory, use rollcall acl token create -node-identity (docs/security/access-control.md).`,
    );
  }
  if (setting("acl.tokens.agent") !== "") {
    throw new Failure(
      `${path} contains a shared "agent" token, which lets every machine modify the others' nodes. Delete that line, then give each machine its own token with this command.`,
    );
  }
}
