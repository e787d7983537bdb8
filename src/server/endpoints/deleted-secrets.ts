/**
 * Keeps the secret of a deleted token from returning. Each new leader creates a management token
 * for the secret in its `acl.tokens.initial_management`, and no server knows the files of the
 * others. So each deletion first leaves a mark with the hash of the secret in the system metadata,
 * which snapshots contain too.
 *
 * Tools such as Vault create and delete tokens all day, so not every mark can stay:
 *
 * - The mark is permanent for a management token, and for a secret that a leader has found in its
 *   configuration.
 * - Other tokens from a login get no mark, because a large cluster ends thousands of them at once.
 * - Of all remaining marks, the leader keeps the newest.
 */
import { createHash } from "node:crypto";
import {
  GLOBAL_MANAGEMENT_ID,
  SYSTEM_METADATA,
  TEMPORARY_MARK,
  type AclToken,
  type Command,
} from "../../model/index.ts";
import {
  aclCommand,
  deleteSystemMetadataCommand,
  systemMetadataCommand,
  type AclView,
  type ReadView,
  type Store,
} from "../state/index.ts";
import { valueOf, type EndpointContext } from "./handler.ts";

/** The value of a mark that stays. Both values keep the token from being created again. */
const PERMANENT = "true";
/** A log command changes only one mark, so this many commands are proposed at once. */
const CONCURRENT_WRITES = 64;

/** The descriptions of the initial management token: the current one, and one in stored data. */
const INITIAL_TOKEN_DESCRIPTIONS = ["Initial Management Token", "Master Token"] as const;

export const isDescribedAsInitial = ({ Description }: AclToken): boolean =>
  INITIAL_TOKEN_DESCRIPTIONS.some((text) => text === Description);

interface MarkWriter {
  readonly store: Store;
  /** Commits a command through Raft, and throws if it is refused. */
  readonly apply: (command: Command) => Promise<void>;
}

export const markWriterOf = (
  { store, apply }: EndpointContext,
  origin?: Parameters<EndpointContext["apply"]>[1],
): MarkWriter => ({
  store,
  apply: async (command) => void valueOf(await apply(command, origin)),
});

const keyOf = (secret: string): string =>
  SYSTEM_METADATA.markPrefix + createHash("sha256").update(secret).digest("hex");

/** Reports whether a secret is marked. Its token may still exist, or exist again. */
export const isSecretMarked = (view: ReadView, secret: string): boolean =>
  view.systemMetadata(keyOf(secret)) !== undefined;

/**
 * Marks the secrets of tokens, and deletes the tokens. The marks precede the deletion in the log,
 * so a leader that is elected between the writes does not create a token again. The deletion need
 * not wait for them, because Raft accepts no command of a batch after one that it has refused.
 */
export const deleteTokens = (writer: MarkWriter, tokens: readonly AclToken[]): Promise<void> =>
  applyAll(writer, [
    ...markCommands(writer, marksOf(writer, tokens)),
    aclCommand.deleteTokens(...tokens.map(({ AccessorID }) => AccessorID)),
  ]);

/** Marks the secrets of tokens. Call it before another command deletes them. */
export const markSecrets = (writer: MarkWriter, tokens: readonly AclToken[]): Promise<void> =>
  applyAll(writer, markCommands(writer, marksOf(writer, tokens)));

export const markSecretPermanently = (writer: MarkWriter, secret: string): Promise<void> =>
  applyAll(writer, markCommands(writer, [[secret, PERMANENT]]));

/** Deletes all temporary marks except the newest `keptCount`. */
export function pruneMarks(writer: MarkWriter, keptCount: number): Promise<void> {
  const { queue } = writer.store.tables.systemMetadata;
  const commands: Command[] = [];
  for (const { Key } of queue) {
    if (queue.size - commands.length <= keptCount) break;
    commands.push(deleteSystemMetadataCommand(Key));
  }
  return applyAll(writer, commands);
}

function marksOf({ store }: MarkWriter, tokens: readonly AclToken[]): readonly Mark[] {
  const { acl } = store.view();
  return tokens.flatMap((token): Mark[] => {
    if (isManagementToken(acl, token)) return [[token.SecretID, PERMANENT]];
    return token.AuthMethod === "" ? [[token.SecretID, TEMPORARY_MARK]] : [];
  });
}

function isManagementToken(acl: AclView, token: AclToken): boolean {
  const roles = (token.Roles ?? []).flatMap(({ ID }) => acl.role(ID) ?? []);
  const policies = [token, ...roles].flatMap(({ Policies }) => Policies ?? []);
  return policies.some(({ ID }) => ID === GLOBAL_MANAGEMENT_ID) || isDescribedAsInitial(token);
}

type Mark = readonly [secret: string, value: string];

function markCommands({ store }: MarkWriter, marks: readonly Mark[]): readonly Command[] {
  const view = store.view();
  return marks.flatMap(([secret, value]) => {
    const key = keyOf(secret);
    return view.systemMetadata(key) === PERMANENT ? [] : [systemMetadataCommand(key, value)];
  });
}

async function applyAll({ apply }: MarkWriter, commands: readonly Command[]): Promise<void> {
  for (let start = 0; start < commands.length; start += CONCURRENT_WRITES) {
    const batch = commands.slice(start, start + CONCURRENT_WRITES);
    await Promise.all(batch.map((command) => apply(command)));
  }
}
