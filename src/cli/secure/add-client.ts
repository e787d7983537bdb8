/**
 * `rollcall secure add-client`: writes the file with the name and the tokens of one more client
 * agent, and creates its token.
 */
import { IDENTITY_NAME } from "../../model/index.ts";
import { checkArgumentCount, checkFlagOrder, Failure, type Command } from "../base/command.ts";
import { connectionFlags } from "./acl-connection.ts";
import {
  addAgentDirectory,
  readAgentDirectories,
  readAgentDirectory,
  type AgentDirectory,
} from "./agent-directories.ts";
import { finishNewAgents } from "./agent-tokens.ts";
import { datacenterFlag, findClusterDirectory, readConfigDir } from "./cluster-directory.ts";
import { createNodeTokens, createSecret, quote, tokensConfig } from "./cluster-files.ts";
import { describeNewClient } from "./steps.ts";

export const secureAddClient: Command = {
  name: "secure add-client",
  usage: `
Usage: rollcall secure add-client [options] NAME [DIRECTORY]

  Creates a token with write access to only the named node, and saves it to
  nodes/NAME/node.hcl in the directory created by "rollcall secure init". For an
  additional datacenter such as dc2, the file is dc2-nodes/NAME/node.hcl. If the
  command is interrupted, run it again.

  Requires a token with acl:write, but not the CA files. Unless CONSUL_HTTP_ADDR
  is set, the command connects using the settings in operator/environment.sh.

      $ rollcall secure add-client app-1
      $ rollcall secure add-client -datacenter=dc2 app-2`,
  flags: [...connectionFlags, datacenterFlag],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    checkFlagOrder(args);
    checkArgumentCount(args, 2);
    const [node, directory] = args;
    if (node === undefined) throw new Failure("Missing NAME argument");
    // The catalog and ACL rules ignore the case of names.
    const lowercase = node.toLowerCase();
    if (!IDENTITY_NAME.test(lowercase.replaceAll(".", "-"))) {
      throw new Failure(`Invalid name ${quote(node)}: use letters, digits and hyphens`);
    }

    const root = await findClusterDirectory(context, directory);
    const wanted = flags.text("datacenter").toLowerCase();
    const primary = await readAgentDirectory(platform.disk, root, "client");
    const prefix = wanted === "" || wanted === primary.datacenter ? "" : `${wanted}-`;
    const shared = await readAgentDirectory(platform.disk, root, `${prefix}client`);
    requireUsable(shared);
    const name = `${prefix}nodes/${lowercase}`;
    const namesake = (await readAgentDirectories(platform.disk, root)).find(
      ({ datacenter, setting }) =>
        datacenter === shared.datacenter && setting("node_name").toLowerCase() === lowercase,
    );
    if (namesake !== undefined && namesake.name !== name) {
      throw new Failure(
        `${namesake.path} already uses the name ${lowercase}. Nothing was written.`,
      );
    }

    if (namesake === undefined) {
      const config = `# To revoke the token, delete this directory and run: rollcall acl token delete -accessor-id=${createSecret(platform)}
node_name = ${quote(node)}
acl {
${tokensConfig(createNodeTokens(platform))}
}
`;
      await addAgentDirectory(platform.disk, `${root}/${name}`, new Map([["node.hcl", config]]));
    }
    await finishNewAgents(context, root, [name]);
    const configDir = await readConfigDir(platform.disk, root);
    const isRepeated = namesake?.awaitsTokens === false;
    stdout(describeNewClient({ root, configDir, name, isRepeated }));
    return 0;
  },
};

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
