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
import { GLOBAL_MANAGEMENT_ID, type AclToken, type Command } from "../../model/index.ts";
import {
  deleteSystemMetadataCommand,
  systemMetadataCommand,
  type AclView,
  type ReadView,
  type Store,
} from "../state/index.ts";
import { valueOf, type EndpointContext } from "./handler.ts";

const KEY_PREFIX = "deleted-initial-token-";
/** The values of a mark. Both keep the token from being created again. */
const PERMANENT = "true";
const TEMPORARY = "temporary";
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

export const markWriterOf = ({ store, apply }: EndpointContext): MarkWriter => ({
  store,
  apply: async (command) => void valueOf(await apply(command)),
});

const keyOf = (secret: string): string =>
  KEY_PREFIX + createHash("sha256").update(secret).digest("hex");

/** Reports whether a secret is marked. Its token may still exist, or exist again. */
export const isSecretMarked = (view: ReadView, secret: string): boolean =>
  view.systemMetadata(keyOf(secret)) !== undefined;

/**
 * Marks the secrets of tokens. Call it before you delete them, so that a leader that is elected
 * between both writes does not create a token again.
 */
export function markSecrets(writer: MarkWriter, tokens: readonly AclToken[]): Promise<void> {
  const { acl } = writer.store.view();
  const marks = tokens.flatMap((token): Mark[] => {
    if (isManagementToken(acl, token)) return [[token.SecretID, PERMANENT]];
    return token.AuthMethod === "" ? [[token.SecretID, TEMPORARY]] : [];
  });
  return writeMarks(writer, marks);
}

export const markSecretPermanently = (writer: MarkWriter, secret: string): Promise<void> =>
  writeMarks(writer, [[secret, PERMANENT]]);

/** Deletes all temporary marks except the newest `keptCount`. */
export function pruneMarks(writer: MarkWriter, keptCount: number): Promise<void> {
  const findSurplus = (view: ReadView): readonly string[] =>
    view
      .systemMetadataWithPrefix(KEY_PREFIX)
      .filter(({ Value }) => Value === TEMPORARY)
      .toSorted((a, b) => b.ModifyIndex - a.ModifyIndex)
      .slice(keptCount)
      .map(({ Key }) => Key);
  const keys = writer.store.read("SurplusSecretMarks", findSurplus).value;
  return applyAll(writer, keys.map(deleteSystemMetadataCommand));
}

function isManagementToken(acl: AclView, token: AclToken): boolean {
  const roles = (token.Roles ?? []).flatMap(({ ID }) => acl.role(ID) ?? []);
  const policies = [token, ...roles].flatMap(({ Policies }) => Policies ?? []);
  return policies.some(({ ID }) => ID === GLOBAL_MANAGEMENT_ID) || isDescribedAsInitial(token);
}

type Mark = readonly [secret: string, value: string];

async function writeMarks(writer: MarkWriter, marks: readonly Mark[]): Promise<void> {
  const view = writer.store.view();
  const commands = marks.flatMap(([secret, value]) => {
    const key = keyOf(secret);
    return view.systemMetadata(key) === PERMANENT ? [] : [systemMetadataCommand(key, value)];
  });
  await applyAll(writer, commands);
}

async function applyAll({ apply }: MarkWriter, commands: readonly Command[]): Promise<void> {
  for (let start = 0; start < commands.length; start += CONCURRENT_WRITES) {
    const batch = commands.slice(start, start + CONCURRENT_WRITES);
    await Promise.all(batch.map((command) => apply(command)));
  }
}
