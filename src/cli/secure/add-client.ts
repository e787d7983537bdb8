/**
 * `rollcall secure add-client`: creates the token of one more client agent, and writes the file
 * that contains it.
 */
import { IDENTITY_NAME, ZERO_POLICY, ZERO_TOKEN } from "../../model/index.ts";
import type { Disk } from "../../platform/index.ts";
import { policyKind } from "../acl/policy-kind.ts";
import { writeRecord } from "../acl/record-kind.ts";
import { tokenKind, type Token } from "../acl/token-kind.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags } from "../client-flags.ts";
import { checkArgumentCount, Failure, type Command } from "../command.ts";
import { readConfigDir } from "./cluster-directory.ts";
import {
  createNodeTokens,
  createSecret,
  quote,
  requireEmptyDirectory,
  tokensConfig,
  writeNewDirectory,
} from "./cluster-files.ts";
import { describeNewClient } from "./steps.ts";

const ERROR_PREFIX =
  "Error creating the token, which needs a running cluster and operator/environment.sh";

export const secureAddClient: Command = {
  name: "secure add-client",
  usage: `
Usage: rollcall secure add-client [options] NAME [DIRECTORY]

  Creates a token that may write only the node NAME, and writes it to
  nodes/NAME/node.hcl in the directory that "rollcall secure init" has written
  (default: secure). The machine needs this file, and those in client. The
  command needs a token with acl:write, but not the authority.

      $ . secure/operator/environment.sh
      $ rollcall secure add-client app-1`,
  flags: clientFlags,
  async run(context) {
    const { args, platform, stdout } = context;
    checkArgumentCount(args, 2);
    const [node, root = "secure"] = args;
    if (node === undefined) throw new Failure("Missing NAME argument");
    // The catalog and ACL rules ignore the case of names.
    const name = node.toLowerCase();
    if (!IDENTITY_NAME.test(name.replaceAll(".", "-"))) {
      throw new Failure(`Invalid name ${quote(node)}: use letters, digits and hyphens`);
    }
    const datacenter = await readDatacenter(platform.disk, root);
    await requireUnusedByServers(platform.disk, root, name);
    const output = `${root}/nodes/${name}`;
    await requireEmptyDirectory(platform.disk, output);
    const tokens = createNodeTokens(platform);
    using api = await createApiClient(context);
    const links = IDENTITY_NAME.test(name)
      ? { NodeIdentities: [{ NodeName: name, Datacenter: datacenter }] }
      : await createPolicy(api, node, `node-${createSecret(platform)}`);
    const token = { ...ZERO_TOKEN, ...links, SecretID: tokens.agent, Description: `Agent ${node}` };
    const { AccessorID } = await writeRecord(api, tokenKind, token, ERROR_PREFIX);
    const config = `# To revoke the token: rollcall acl token delete -accessor-id=${AccessorID}
node_name = ${quote(node)}
acl {
${tokensConfig(tokens)}
}
`;
    await writeNewDirectory(platform.disk, output, new Map([["node.hcl", config]]));
    const configDir = await readConfigDir(platform.disk, root);
    stdout(describeNewClient({ root, output, configDir }));
    return 0;
  },
};

/** Reads `agent.hcl` in a directory. Returns "" if the file is missing. */
const readAgentConfig = async (disk: Disk, directory: string): Promise<string> =>
  Buffer.from((await disk.read(`${directory}/agent.hcl`)) ?? "").toString("utf8");

/**
 * Reads the name of the datacenter from the configuration of the client agents.
 *
 * @throws {Failure} unless the clients' configuration exists, and has no token that writes nodes
 */
async function readDatacenter(disk: Disk, root: string): Promise<string> {
  const config = await readAgentConfig(disk, `${root}/client`);
  const datacenter = /^datacenter *= "(.*)"$/m.exec(config)?.[1];
  if (datacenter === undefined) {
    throw new Failure(
      `${root}/client/agent.hcl is missing, or names no datacenter. For a cluster that is older than its directory, use rollcall acl token create -node-identity (docs/security/access-control.md).`,
    );
  }
  if (/^ *agent *= /m.test(config)) {
    throw new Failure(
      `${root}/client/agent.hcl has the token "agent", with which each machine can write all nodes. Delete that line first, and give each machine its own token with this command.`,
    );
  }
  return datacenter.toLowerCase();
}

async function requireUnusedByServers(disk: Disk, root: string, node: string): Promise<void> {
  for (const { name, kind } of (await disk.list(root)) ?? []) {
    const config = kind === "directory" ? await readAgentConfig(disk, `${root}/${name}`) : "";
    if (/^node_name *= "(.*)"$/m.exec(config)?.[1]?.toLowerCase() !== node) continue;
    throw new Failure(`${root}/${name} already has the name ${node}. Nothing was written.`);
  }
}

/**
 * Creates a policy with the rules of a node identity, whose name cannot contain the dots of a host
 * name.
 */
async function createPolicy(
  api: ApiClient,
  node: string,
  Name: string,
): Promise<Pick<Token, "Policies">> {
  const Rules = `node ${quote(node)} { policy = "write" } service_prefix "" { policy = "read" }`;
  const policy = { ...ZERO_POLICY, Name, Description: `Agent ${node}`, Rules };
  const { ID } = await writeRecord(api, policyKind, policy, ERROR_PREFIX);
  return { Policies: [{ ID, Name }] };
}
