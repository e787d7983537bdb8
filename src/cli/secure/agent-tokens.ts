/** Makes the tokens of a cluster match its directory. */
import { createHash } from "node:crypto";
import { wallMsOf } from "../../encoding/go/index.ts";
import { IDENTITY_NAME } from "../../model/index.ts";
import type { Disk } from "../../platform/index.ts";
import type { Policy } from "../acl/policy-kind.ts";
import type { Token } from "../acl/token-kind.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { AclConnection } from "./acl-connection.ts";
import { quote } from "./cluster-files.ts";
import {
  readNewestTime,
  TokenRecord,
  withNewestTime,
  type TokenCreation,
} from "./create-record.ts";
import {
  AWAITS_TOKENS,
  readDirectory,
  readOptionalFile,
  type AgentDirectory,
  type ClusterDirectory,
  type Person,
} from "./directory/index.ts";
import { deleteReplacedTokens } from "./management-token.ts";

/** A token that the files of an agent need. */
export interface AgentToken {
  /** Completes "the token of …". */
  readonly holder: string;
  /** The name for `-recreate`, if that is not `holder`. */
  readonly name?: string;
  readonly token: Partial<Token> & Pick<Token, "SecretID">;
  /** The policy that the token gets. It is created together with the token. */
  readonly policy?: Partial<Policy> & Pick<Policy, "Name" | "Rules">;
  /** The names of existing policies that the token gets instead. */
  readonly policyNames?: readonly string[];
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
    name: `replication/${datacenter}`,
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

/** Returns the token of a person, whose file `policies` has a policy's name on each line. */
async function personTokenOf(disk: Disk, { name, path, token }: Person): Promise<AgentToken> {
  const policyNames = (await readOptionalFile(disk, `${path}/policies`)).match(/\S+/g);
  return {
    holder: name,
    token: { SecretID: token, Description: `User ${name.replace("users/", "")}` },
    ...(policyNames === null ? { policy: DNS_POLICY } : { policyNames }),
  };
}

export interface TokenOptions {
  /** The names of the tokens to create even if they were revoked. */
  readonly recreate?: readonly string[];
  /** Whether the operator has said that the data comes from a backup, maybe another cluster's. */
  readonly isRestored?: boolean;
  /** The subdirectories whose missing tokens are an error, such as `nodes/app-1`. Default: all. */
  readonly names?: readonly string[];
}

interface WantedToken extends AgentToken {
  /** The subdirectories that have its secret. */
  readonly directories: Pick<AgentDirectory, "name" | "path">[];
  /** Whether it may have existed even if the record lacks it. */
  isOld: boolean;
}

/**
 * Deletes the tokens of removed names, and creates the tokens that have never existed or are newer
 * than a restored backup. It prints a line for each change. The command needs `connectionFlags`.
 *
 * @throws {Failure} unless all tokens exist in the end
 */
export async function syncTokens(
  context: CommandContext,
  directory: ClusterDirectory,
  options: TokenOptions = {},
): Promise<void> {
  const { disk } = context.platform;
  const { root } = directory;
  const record = await TokenRecord.read(disk, root);
  const wanted = await listWantedTokens(disk, directory, record);
  const { recreate = [], names } = options;
  const unknown = recreate.find((name) => !wanted.some((token) => hasName(token, name)));
  if (unknown !== undefined) throw new Failure(`${root} has no token named ${unknown}.`);

  using acl = await AclConnection.open(context, directory);
  await deleteReplacedTokens(context, acl, root);
  await deleteRemovedTokens(context, acl, directory, wanted);
  const missing = await createMissingTokens(context, acl, { ...options, wanted, record });
  await record.markComplete();
  for (const { path } of wanted.flatMap(({ directories }) => directories)) {
    await disk.remove(`${path}/${AWAITS_TOKENS}`);
  }

  const problems = missing.filter(
    ({ directories }) =>
      names === undefined || directories.some(({ name }) => names.includes(name)),
  );
  if (problems.length === 0) return;
  const list = problems.map(({ holder, directories }) => `  ${holder} (${directories[0]?.path})\n`);
  const advice =
    missing.length === wanted.length
      ? "The cluster has none of this directory's tokens. If it has lost its data, restore a backup first (docs/runbooks/restore.md). If you have restored another cluster's backup, run rollcall secure create-tokens -recreate."
      : `They may have been revoked. To keep a token revoked, remove its holder with rollcall secure remove. To make it valid again, name it:\n  rollcall secure create-tokens -recreate ${problems.map(nameOf).join(" ")}`;
  throw new Failure(`These tokens are missing from the cluster:\n${list.join("")}${advice}`);
}

/** Does the same for a command that adds agents. Only their tokens must exist in the end. */
export async function finishNewAgents(
  context: CommandContext,
  root: string,
  names: readonly string[],
): Promise<void> {
  await syncTokens(context, await readDirectory(context.platform.disk, root), { names });
}

/** Returns a name that no other token has. Datacenters can have nodes with the same name. */
const nameOf = ({ name, holder, token, directories }: WantedToken): string =>
  name ?? (token.Description?.startsWith("Agent ") ? directories[0]?.name : undefined) ?? holder;

const hasName = (token: WantedToken, name: string): boolean =>
  [nameOf(token), token.holder].some((own) => own.toLowerCase() === name.toLowerCase());

async function listWantedTokens(
  disk: Disk,
  { directories, people }: ClusterDirectory,
  record: TokenRecord,
): Promise<readonly WantedToken[]> {
  const bySecret = new Map<string, WantedToken>();
  const add = (one: AgentToken, holder: AgentDirectory | Person, isOld: boolean): void => {
    const { SecretID } = one.token;
    const known = bySecret.get(SecretID) ?? { ...one, directories: [], isOld };
    known.directories.push(holder);
    known.isOld ||= isOld;
    if (SecretID !== "") bySecret.set(SecretID, known);
  };
  for (const directory of directories) {
    // Without a complete record, the tokens of each finished directory may have existed. The
    // directory of a client is finished only once its token exists.
    const isOld = !directory.awaitsTokens && (!record.isComplete || directory.name.includes("/"));
    for (const token of tokensOf(directory)) add(token, directory, isOld);
  }
  for (const person of people) add(await personTokenOf(disk, person), person, false);
  return [...bySecret.values()];
}

/** Deletes the tokens of removed names. A restore brings back those that its backup has. */
async function deleteRemovedTokens(
  { stdout }: CommandContext,
  acl: AclConnection,
  { record }: ClusterDirectory,
  wanted: readonly WantedToken[],
): Promise<void> {
  const inUse = new Set(wanted.map(({ token }) => token.SecretID));
  for (const { name, tokens } of record.removed) {
    for (const secret of tokens.filter((one) => one !== "" && !inUse.has(one))) {
      await acl.retry(`deleting the token for ${name}`, async () => {
        const token = await acl.findToken(secret);
        if (token === undefined) return;
        await acl.deleteToken(token);
        stdout(`Deleted the token for ${name}.\n`);
      });
    }
  }
}

/** Creates the missing tokens that were not revoked, and returns the other missing ones. */
async function createMissingTokens(
  context: CommandContext,
  acl: AclConnection,
  options: TokenOptions & Readonly<{ wanted: readonly WantedToken[]; record: TokenRecord }>,
): Promise<readonly WantedToken[]> {
  const { wanted, record, recreate = [], isRestored = false } = options;
  const policy = await acl.retry("creating the tokens", () => acl.findPolicy(DNS_POLICY.Name));
  const createdAt = await acl.retry("creating the tokens", () => readCreations(acl, wanted));
  // Without any of the tokens, this can be an empty cluster that waits for a restore. With
  // their tokens, the agents would accept its answers.
  const isOwn = createdAt.size > 0;
  const newest = isOwn ? readNewestTime(policy?.Description ?? "") : undefined;
  // Another copy of the directory has created the tokens, and may have created any missing one.
  // A restore can't assume that, because its new servers need their tokens.
  const isEarlyCopy = record.isEmpty && newest !== undefined && !isRestored;
  const isOld = (one: WantedToken): boolean => one.isOld || isEarlyCopy;
  const isAllowed = (one: WantedToken): boolean => {
    const fact = record.factOf(one.token.SecretID) ?? (isOld(one) ? "existed" : "new");
    if (fact === "new" || recreate.some((name) => hasName(one, name))) return true;
    if (!isOwn) return isRestored && fact !== "revoked";
    if (typeof fact !== "object" || policy === undefined) return false;
    return fact.wallMs > (newest ?? Infinity) && fact.index > policy.ModifyIndex;
  };

  const missing: WantedToken[] = [];
  for (const one of wanted.filter(({ token }) => !createdAt.has(token.SecretID))) {
    const { SecretID } = one.token;
    const fact = record.factOf(SecretID);
    const action = `creating the token for ${one.holder}`;
    const token = isAllowed(one) && (await acl.retry(action, () => create(context, acl, one)));
    // The clock of a new leader can be behind that of the previous one.
    if (token) createdAt.set(SecretID, creationOf(token, (newest ?? 0) + 1));
    else missing.push(one);

    // The restore of an older backup must not undo a revocation that is known.
    if (!token && typeof fact === "object" && newest !== undefined) {
      await record.add([[SecretID, "revoked"]]);
    } else if (token ? typeof fact !== "object" : fact === undefined && isOld(one)) {
      await record.add([[SecretID, "existed"]]);
    }
  }
  // A note that was deleted may have been later than all tokens that are left. A new note with
  // their time would make a revoked token look newer than a backup.
  const isNoteLost = isOwn && newest === undefined;
  const facts = missing.map(({ token }) => record.factOf(token.SecretID));
  const known = [
    context.platform.clock.wallMs(),
    ...facts.flatMap((fact) => (typeof fact === "object" ? fact.wallMs : [])),
  ];
  await recordTimes(acl, record, createdAt, isNoteLost ? Math.floor(Math.max(...known)) : 0);
  return missing;
}

const creationOf = (
  { CreateTime, CreateIndex }: Pick<Token, "CreateTime" | "CreateIndex">,
  minWallMs = 0,
): TokenCreation => ({
  wallMs: Math.max(Math.floor(wallMsOf(CreateTime)), minWallMs),
  index: CreateIndex,
});

/** Returns when the existing ones of these tokens were created, by secret. */
async function readCreations(
  acl: AclConnection,
  wanted: readonly WantedToken[],
): Promise<Map<string, TokenCreation>> {
  const listed = new Map((await acl.listTokens()).map((token) => [token.SecretID, token]));
  const creations = new Map<string, TokenCreation>();
  for (const { SecretID } of wanted.map(({ token }) => token)) {
    // The list hides the secrets from a token that may only read.
    const token = listed.get(SecretID) ?? (await acl.findToken(SecretID));
    if (token !== undefined) creations.set(SecretID, creationOf(token));
  }
  return creations;
}

/**
 * Records the tokens that exist. The cluster's record comes first, because a token with a later
 * time than the cluster's would return after its revocation.
 *
 * @param minWallMs the earliest time for the cluster's record
 */
async function recordTimes(
  acl: AclConnection,
  record: TokenRecord,
  createdAt: ReadonlyMap<string, TokenCreation>,
  minWallMs: number,
): Promise<void> {
  const firsts = [...createdAt].map(([secret, creation]) => {
    const fact = record.factOf(secret);
    const first = typeof fact === "object" ? fact : creation;
    // A cluster that was rebuilt with `snapshot restore` can issue lower indexes.
    return [secret, { ...first, index: Math.min(first.index, creation.index) }] as const;
  });
  const newest = firsts.reduce((latest, [, { wallMs }]) => Math.max(latest, wallMs), minWallMs);
  const isNoted = await acl.retry("recording the tokens", async () => {
    const policy = newest === 0 ? undefined : await acl.findPolicy(DNS_POLICY.Name);
    if (policy === undefined) return false;
    if (newest <= (readNewestTime(policy.Description) ?? 0)) return true;
    await acl.updatePolicy({ ...policy, Description: withNewestTime(policy.Description, newest) });
    return true;
  });
  await record.add(firsts.map(([secret, first]) => [secret, isNoted ? first : "existed"]));
}

/** Creates a token unless it exists. Returns undefined if one of its policies is missing. */
async function create(
  { stdout, stderr }: CommandContext,
  acl: AclConnection,
  { holder, token, policy, policyNames = [] }: AgentToken,
): Promise<Token | undefined> {
  const existing = await acl.findToken(token.SecretID);
  if (existing !== undefined) return existing;

  const stored = policy && (await acl.findOrCreatePolicy(policy));
  const policies = stored === undefined ? [] : [stored];
  for (const name of policyNames) {
    const found = await acl.findPolicy(name);
    if (found === undefined) {
      stderr(`The token for ${holder} needs the ${name} policy, which doesn't exist.\n`);
      return undefined;
    }
    policies.push(found);
  }

  const Policies = policies.map(({ ID, Name }) => ({ ID, Name }));
  const created = await acl.createToken({ ...token, ...(Policies.length > 0 && { Policies }) });
  stdout(`Created the token for ${holder}.\n`);
  if (stored !== undefined && stored.Rules !== policy?.Rules) {
    stderr(
      `Warning: the token for ${holder} uses the existing ${stored.Name} policy, which has nonstandard rules. Review them with rollcall acl policy read -name=${stored.Name}.\n`,
    );
  }
  return created;
}
