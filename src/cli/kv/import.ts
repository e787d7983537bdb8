/** `rollcall kv import`: writes the entries that `rollcall kv export` printed. */
import { ApiError } from "../../api/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { decodeBase64 } from "../../encoding/go/index.ts";
import { TOOL_LIMITS } from "../../limits/index.ts";
import { int, jsonDecoder, list, struct, text, uint64, type Static } from "../../model/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import {
  Failure,
  prefixErrors,
  readText,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { Progress } from "../output/progress.ts";
import { unmarshalJson } from "../base/unmarshal-json.ts";
import { putKey } from "../api/kv-api.ts";
import { runKeyOperations, type KeyOperation } from "../api/kv-transaction.ts";

const Entry = struct("Entry", {
  key: text(),
  flags: uint64(),
  value: text(),
  expires_at: int(),
  // Consul Enterprise exports these.
  namespace: text(),
  partition: text(),
  // The response of `GET /v1/kv/?recurse` can be imported too.
  ExpiresAt: int(),
  // These fields of that response describe the source, and aren't imported.
  LockIndex: uint64(),
  Session: text(),
  CreateIndex: uint64(),
  ModifyIndex: uint64(),
});
type Entry = Static<typeof Entry>;
// An entry with a misspelled `value` would otherwise empty its key.
const decodeEntries = jsonDecoder(list(Entry), { unknown: "refuse" });

/** The number of operations in a transaction that all versions of Consul accept. */
const BATCH_ENTRIES = 64;
/** A size that stays below the default of `limits.txn_max_req_len`. */
const BATCH_MAX_CHARS = 400_000;
/** The memory for decoding an entry, and each of its fields. Both include a reserve. */
const ENTRY_BYTES = 400;
const FIELD_BYTES = 200;

export const kvImport: Command = {
  name: "kv import",
  usage: `
Usage: rollcall kv import [DATA]

  Imports the output of "rollcall kv export", in order. The import stops at the
  first error and doesn't roll back earlier entries. Keys that aren't in DATA
  are left unchanged. Expiring keys keep their expiry time, and are skipped if
  it has passed. Imported keys overwrite existing ones.

      $ rollcall kv import @app.json
      $ rollcall kv export app/ | rollcall kv import -http-addr=10.0.0.9:8500 -`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    ...scopeFlags,
    flag("text", "prefix", 'Prefix to import the entries under, such as "restored".'),
  ],
  async run(context) {
    const { args, flags } = context;
    if (args.length > 1) {
      throw new Failure(`Error! Too many arguments (expected 1, got ${args.length})`);
    }
    if (args[0] === undefined) throw new Failure("Error! Missing DATA argument");
    if (args[0] === "") throw new Failure("Error! Empty DATA argument");
    const entries = await readEntries(args[0], context);
    for (const entry of entries) requireDefaultScope(entry);
    using api = await createApiClient(context);
    const prefix = flags.text("prefix").replace(/\/+$/, "");
    using progress = new Progress(context, "Importing");
    const all = entries.map((one) =>
      prefix === "" ? one : { ...one, key: `${prefix}/${one.key}` },
    );
    for (let at = 0; at < all.length; at += BATCH_ENTRIES) {
      const batch = all.slice(at, at + BATCH_ENTRIES);
      progress.set(`Importing key ${at + 1} of ${all.length}`);
      if (all.length > BATCH_ENTRIES && (await writeTogether(api, batch))) {
        progress.print(batch.map(({ key }) => `Imported: ${key}\n`).join(""));
        continue;
      }
      for (const [i, entry] of batch.entries()) {
        const { key, value, flags } = entry;
        const expiresAt = expiryOf(entry);
        progress.set(`Importing key ${at + i + 1} of ${all.length}`);
        const bytes = decodeValue(entries[at + i]?.key ?? key, value);
        if (expiresAt !== 0 && expiresAt <= context.platform.clock.wallMs()) {
          progress.print(`Expired: ${key}\n`);
          continue;
        }
        await prefixErrors(
          `Error! Failed writing data for key ${key}`,
          putKey(api, key, bytes, { flags, expiresAt }),
        );
        progress.print(`Imported: ${key}\n`);
      }
    }
    return 0;
  },
};

/**
 * Writes entries in one transaction, which needs one write to the servers' disks.
 *
 * @returns false if nothing was written. The caller then writes the entries one by one, so that the
 *   import stops exactly at an entry that is refused.
 * @throws {Failure} if the transaction may have taken effect
 */
async function writeTogether(api: ApiClient, batch: readonly Entry[]): Promise<boolean> {
  const sizeChars = batch.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  if (sizeChars > BATCH_MAX_CHARS || !batch.every(isPlain)) return false;
  let operations: readonly KeyOperation[];
  try {
    operations = batch.map(({ key: Key, value, flags: Flags }) => ({
      Verb: "set",
      Key,
      Value: value === "" ? null : decodeBase64(value),
      Flags,
    }));
  } catch (error) {
    if (error instanceof RollcallError) return false;
    throw error;
  }

  const writing = runKeyOperations(api, operations).then(
    ({ failed }) => failed.length === 0,
    (error: unknown) => {
      if (error instanceof ApiError && error.outcome !== "unknown") return false;
      throw error;
    },
  );
  const keys = `${batch[0]?.key} to ${batch.at(-1)?.key}`;
  return prefixErrors(`Error! Failed writing data for keys ${keys}`, writing);
}

/**
 * Whether a transaction treats an entry as a single write does. That write refuses a key with a
 * leading slash or an unprintable character.
 */
const isPlain = (entry: Entry): boolean =>
  expiryOf(entry) === 0 && /^(?!\/)[\p{L}\p{M}\p{N}\p{P}\p{S} ]+$/u.test(entry.key);

const expiryOf = (entry: Entry): number => entry.expires_at || entry.ExpiresAt;

function decodeValue(key: string, value: string): Uint8Array {
  try {
    return decodeBase64(value);
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    throw new Failure(`Error base 64 decoding value for key ${key}: ${messageOf(error)}`);
  }
}

async function readEntries(argument: string, context: CommandContext): Promise<readonly Entry[]> {
  // The bytes, the text and the entries are in memory at the same time.
  const { memoryLimitBytes } = context.platform.host;
  const maxBytes = Math.min(TOOL_LIMITS.import_size.value, Math.floor(memoryLimitBytes / 4));
  const json = await readText(argument, context, "Error!", maxBytes);
  requireRoom(json, memoryLimitBytes);
  try {
    return unmarshalJson(json, decodeEntries) ?? [];
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    if (!json.trimStart().startsWith("[")) context.setAdvice?.(adviceFor(argument));
    throw new Failure(`Cannot unmarshal data: ${withTypeNames(messageOf(error))}`);
  }
}

/** Estimates the memory of the entries, because Node crashes when its heap is full. */
function requireRoom(json: string, limitBytes: number): void {
  const countOf = (pattern: RegExp): number => {
    let count = 0;
    while (pattern.test(json)) count += 1;
    return count;
  };
  const entryCount = countOf(/[[,]\s*\{/g);
  if (entryCount * ENTRY_BYTES + countOf(/"\s*:/g) * FIELD_BYTES <= limitBytes) return;
  throw new Failure(
    `Error! The data has ${entryCount} keys, which is too many for this command's memory. Nothing was imported. Export and import one prefix at a time`,
  );
}

/** Returns the advice for data that isn't a list. It omits the data, which can be secret. */
const adviceFor = (argument: string): string =>
  /^(?:-$|@|\s*\{)/.test(argument)
    ? 'The data must be a list in the format of "rollcall kv export", such as [{"key": "a", "value": "BASE64"}].'
    : "To import a file, put @ before its name, as in @app.json.";

/** Refuses an entry that could overwrite the same key of another namespace or partition. */
function requireDefaultScope(entry: Entry): void {
  for (const field of ["namespace", "partition"] as const) {
    if (entry[field] === "" || entry[field] === "default") continue;
    throw new Failure(
      `Error! Key ${entry.key} belongs to the "${entry[field]}" ${field}, but Rollcall has only the default one. Remove the field, and use -prefix to keep such keys apart`,
    );
  }
}

/** Replaces the agent's type names in an error with those of Consul's command line. */
function withTypeNames(text: string): string {
  return text.replace("[]structs.", "[]*impexp.").replace("structs.", "impexp.");
}
