/** Creates the tokens whose secrets are in the configuration files of the agents. */
import { createHash } from "node:crypto";
import { IDENTITY_NAME } from "../../model/index.ts";
import type { Disk } from "../../platform/index.ts";
import type { Policy } from "../acl/policy-kind.ts";
import type { Token } from "../acl/token-kind.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { AclConnection } from "./acl-connection.ts";
import {
  AWAITS_TOKENS,
  primaryDatacenterOf,
  readAgentDirectories,
  type AgentDirectory,
} from "./agent-directories.ts";
import { readOptionalFile } from "./cluster-directory.ts";
import { COMPLETE_RECORD_LINE, quote, TOKEN_RECORD_FILE } from "./cluster-files.ts";

/** A token that the files of an agent need. */
export interface AgentToken {
  /** Completes "the token of …". */
  readonly holder: string;
  readonly token: Partial<Token> & Pick<Token, "SecretID">;
  /** The policy that the token gets. It is created together with the token. */
  readonly policy?: Partial<Policy> & Pick<Policy, "Name" | "Rules">;
}

const DNS_POLICY = {
  Name: "read-services",
  Rules:
    'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" } query_prefix "" { policy = "read" }',
};
/** `operator` lets a secondary datacenter get its certificate for the service mesh. */
const REPLICATION_POLICY = {
  Name: "datacenter-replication",
  Rules:
    'acl = "write" operator = "write" service_prefix "" { policy = "read" intentions = "read" }',
};

export const replicationDescription = (datacenter: string): string =>
  `Replication to ${datacenter}`;

/** Returns the tokens that the files in a directory name, except the management token. */
export function tokensOf(directory: AgentDirectory): readonly AgentToken[] {
  const { setting, datacenter } = directory;
  const dns: AgentToken = {
    holder: "DNS",
    token: {
      SecretID: setting("acl.tokens.default"),
      Description: "Requests without a token, such as DNS queries",
    },
    policy: DNS_POLICY,
  };
  const replication: AgentToken = {
    holder: `replication to ${datacenter}`,
    token: {
      SecretID: setting("acl.tokens.replication"),
      Description: replicationDescription(datacenter),
    },
    policy: REPLICATION_POLICY,
  };
  const own = setting("node_name") === "" ? [] : [nodeTokenOf(directory)];
  return [dns, replication, ...own].filter(({ token }) => token.SecretID !== "");
}

/** Returns the token with which an agent writes its own node, and no other. */
function nodeTokenOf({ setting, datacenter, files }: AgentDirectory): AgentToken {
  const holder = setting("node_name");
  const token = {
    // The comment in the file of a client says how to revoke its token, so the ID must stay.
    AccessorID: /-accessor-id=([\da-f-]{36})$/m.exec(files.get("node.hcl") ?? "")?.[1] ?? "",
    SecretID: setting("acl.tokens.agent"),
    Description: `Agent ${holder}`,
  };
  // The catalog and ACL rules ignore the case of names.
  const NodeName = holder.toLowerCase();
  if (IDENTITY_NAME.test(NodeName)) {
    return { holder, token: { ...token, NodeIdentities: [{ NodeName, Datacenter: datacenter }] } };
  }

  // A node identity cannot have the dots of a host name, so a policy has the same rules.
  const digest = createHash("sha256").update(`${datacenter}/${NodeName}`).digest("hex");
  const policy = {
    Name: `node-${digest}`,
    Description: token.Description,
    Rules: `node ${quote(holder)} { policy = "write" } service_prefix "" { policy = "read" }`,
    Datacenters: [datacenter],
  };
  return { holder, token, policy };
}

const recordPath = (root: string): string => `${root}/${TOKEN_RECORD_FILE}`;

const hashOf = ({ token }: AgentToken): string =>
  createHash("sha256").update(token.SecretID).digest("hex");

/** Adds a line to the record. Appending loses no line if several commands run at once. */
async function addToRecord(disk: Disk, root: string, line: string): Promise<void> {
  if ((await readOptionalFile(disk, recordPath(root))).includes(line)) return;
  await disk.makeDirectory(`${root}/operator`);
  await disk.append(recordPath(root), Buffer.from(`${line}\n`));
}

interface TokenPlan {
  readonly root: string;
  readonly directories: readonly AgentDirectory[];
  /** Whether tokens that have existed before are created too. */
  readonly recreates: boolean;
}

/**
 * Creates those tokens of the directories that do not exist, and prints a line for each of them.
 * A missing token that has existed before may have been revoked, so it needs `recreates`.
 *
 * @throws {Failure} unless all tokens exist in the end
 */
export async function createMissingTokens(
  context: CommandContext,
  acl: AclConnection,
  { root, directories, recreates }: TokenPlan,
): Promise<void> {
  const { disk } = context.platform;
  const record = await readOptionalFile(disk, recordPath(root));
  // Without a complete record, the tokens of each finished directory may have existed. The token of
  // a client is always created together with its directory.
  const isComplete = record.includes(COMPLETE_RECORD_LINE);
  const older = directories.filter(
    ({ name, awaitsTokens }) => !awaitsTokens && (!isComplete || name.includes("/")),
  );
  const olderHashes = new Set(older.flatMap(tokensOf).map(hashOf));

  const finished = new Set<string>();
  const deleted: string[] = [];
  for (const directory of directories) {
    for (const wanted of tokensOf(directory)) {
      const { holder, token } = wanted;
      if (finished.has(token.SecretID)) continue;
      finished.add(token.SecretID);
      const action = `creating the token for ${holder}`;
      const hash = hashOf(wanted);
      if (recreates || !(olderHashes.has(hash) || record.includes(hash))) {
        await acl.retry(action, () => createIfMissing(context, acl, wanted));
      } else if ((await acl.retry(action, () => acl.findToken(token.SecretID))) === undefined) {
        deleted.push(`  ${holder} (${directory.path})\n`);
      }
      await addToRecord(disk, root, hash);
    }
    await disk.remove(`${directory.path}/${AWAITS_TOKENS}`);
  }
  await addToRecord(disk, root, COMPLETE_RECORD_LINE);

  if (deleted.length === 0) return;
  throw new Failure(
    `These tokens may have existed before, but are missing from the cluster:\n${deleted.join("")}If you revoked a token, delete its agent's directory or change the secret in its files. If the cluster is new or was restored, run the command with -recreate.`,
  );
}

async function createIfMissing(
  { stdout, stderr }: CommandContext,
  acl: AclConnection,
  { holder, token, policy }: AgentToken,
): Promise<void> {
  if ((await acl.findToken(token.SecretID)) !== undefined) return;
  const stored = policy && (await acl.findOrCreatePolicy(policy));
  const links = stored && { Policies: [{ ID: stored.ID, Name: stored.Name }] };
  await acl.createToken({ ...token, ...links });
  stdout(`Created the token for ${holder}.\n`);
  if (stored !== undefined && stored.Rules !== policy?.Rules) {
    stderr(
      `Warning: the token for ${holder} uses the existing ${stored.Name} policy, which has nonstandard rules. Review them with rollcall acl policy read -name=${stored.Name}.\n`,
    );
  }
}

/**
 * Finishes a command that adds agents: creates their tokens, or only checks them if an earlier run
 * has created them. A token that is missing after such a run may have been revoked, so repeating
 * the command must not bring it back.
 *
 * @param names of the agents' directories within `root`
 * @throws {Failure} unless all their tokens exist in the end
 */
export async function finishNewAgents(
  context: CommandContext,
  root: string,
  names: readonly string[],
): Promise<void> {
  const all = await readAgentDirectories(context.platform.disk, root);
  const added = all.filter(({ name }) => names.includes(name));
  using acl = await AclConnection.open(context, { root, primary: primaryDatacenterOf(all) });

  // The tokens that these agents share with older ones are not new either.
  const older = all.filter(({ name }) => !names.includes(name));
  const shared = new Set(older.flatMap(tokensOf).map(({ token }) => token.SecretID));
  for (const directory of added) {
    for (const wanted of tokensOf(directory)) {
      const isNew = directory.awaitsTokens && !shared.has(wanted.token.SecretID);
      await acl.retry(`creating the token for ${wanted.holder}`, () =>
        isNew ? createIfMissing(context, acl, wanted) : requireToken(acl, wanted, directory),
      );
      await addToRecord(context.platform.disk, root, hashOf(wanted));
    }
    await context.platform.disk.remove(`${directory.path}/${AWAITS_TOKENS}`);
  }
}

async function requireToken(
  acl: AclConnection,
  { holder, token }: AgentToken,
  { path }: AgentDirectory,
): Promise<void> {
  if ((await acl.findToken(token.SecretID)) !== undefined) return;
  throw new Failure(
    `${path} contains a token for ${holder} that doesn't exist in the cluster. For a new cluster, run rollcall secure create-tokens; after a restore, add -recreate. If you revoked the token, delete ${path} and run this command again.`,
  );
}
