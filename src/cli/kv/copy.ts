/**
 * `rollcall kv cp` and `rollcall kv mv`: copy and rename keys.
 *
 * `kv mv` writes the new key and deletes the old one in one transaction, if neither has changed. So
 * a key is never lost, and never exists twice, even if the command is interrupted or another client
 * writes at the same time.
 */
import type { DirEntry } from "../../model/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { checkArgumentCount, Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { putKey, readKey, withoutLeadingSlash } from "../api/kv-api.ts";
import { readEntries } from "./key-pages.ts";
import { runKeyOperations } from "../api/kv-transaction.ts";

const FLAGS = [
  ...clientFlags,
  ...serverFlags,
  flag("bool", "force", "Overwrite existing keys."),
  flag("bool", "recurse", "Treat SOURCE and TARGET as key prefixes."),
];

export const kvCp: Command = {
  name: "kv cp",
  usage: `
Usage: rollcall kv cp [options] SOURCE TARGET

  Copies a key and its flags, but not its lock or TTL. Existing keys aren't
  overwritten by default.

      $ rollcall kv cp config/app config/app.old

  Copy all keys that begin with a prefix:

      $ rollcall kv cp -recurse app/ backup/app/`,
  flags: FLAGS,
  run: (context) =>
    transferKeys(context, "Copied", async (api, entry, key, isForced) => {
      const condition = isForced ? {} : { cas: 0n };
      return putKey(api, key, entry.Value ?? new Uint8Array(), {
        flags: entry.Flags,
        ...condition,
      });
    }),
};

export const kvMv: Command = {
  name: "kv mv",
  usage: `
Usage: rollcall kv mv [options] SOURCE TARGET

  Renames a key. Each key moves in a single transaction, so it is never lost and
  never exists under both names. Locked keys can't be moved, and existing keys
  aren't overwritten by default.

      $ rollcall kv mv config/app config/application

  Rename all keys that begin with a prefix. If the command fails partway
  through, run it again to move the rest:

      $ rollcall kv mv -recurse app/ application/`,
  flags: FLAGS,
  run: (context) => transferKeys(context, "Moved", moveKey),
};

/**
 * Copies or moves one entry to the key `target`.
 *
 * @returns false if the target exists
 */
type Transfer = (
  api: ApiClient,
  entry: DirEntry,
  target: string,
  isForced: boolean,
) => Promise<boolean>;

/** The maximum number of attempts for one key. Another client can write the key again and again. */
const ATTEMPTS_MAX = 10;

async function moveKey(
  api: ApiClient,
  first: DirEntry,
  target: string,
  isForced: boolean,
): Promise<boolean> {
  let entry: DirEntry | undefined = first;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    // Another client has deleted the key, so nothing is left to move.
    if (entry === undefined) return true;
    const { Key, Value, Flags, Session, ModifyIndex }: DirEntry = entry;
    if (Session !== "") throw new Failure(`Error! ${Key} is locked by session ${Session}`);
    const { failed } = await runKeyOperations(api, [
      { Verb: "check-index", Key, Index: BigInt(ModifyIndex) },
      { Verb: isForced ? "set" : "cas", Key: target, Value, Flags },
      { Verb: "delete", Key },
    ]);
    if (failed.length === 0) return true;
    if (!failed.includes(0)) return false;
    entry = (await readKey(api, Key)).entry;
  }
  throw new Failure(`Error! Did not move ${first.Key}: other clients keep changing it. Try again.`);
}

async function transferKeys(
  context: Parameters<Command["run"]>[0],
  verb: "Copied" | "Moved",
  transfer: Transfer,
): Promise<number> {
  const { args, flags, stdout } = context;
  checkArgumentCount(args, 2);
  const [source = "", target = ""] = args.map(withoutLeadingSlash);
  const isRecursive = flags.bool("recurse");
  if (args.length < 2 || (!isRecursive && (source === "" || target === ""))) {
    throw new Failure("Error! Missing SOURCE or TARGET argument");
  }
  if (source === target) throw new Failure("Error! SOURCE and TARGET are the same");
  if (isRecursive && (target.startsWith(source) || source.startsWith(target))) {
    throw new Failure(
      "Error! One of the prefixes contains the other. Go through a temporary TARGET first.",
    );
  }
  using api = await createApiClient(context);
  let count = 0;
  for await (const entry of isRecursive ? readEntries(api, source) : readOne(api, source)) {
    const key = target + entry.Key.slice(source.length);
    const writing = transfer(api, entry, key, flags.bool("force"));
    if (!(await prefixErrors(`Error! ${verb} ${count} keys, but not ${entry.Key}`, writing))) {
      const done = isRecursive ? ` ${verb} ${count} keys before stopping.` : "";
      throw new Failure(`Error! ${key} already exists. Use -force to replace it.${done}`);
    }
    count += 1;
  }
  if (count === 0) throw new Failure(`Error! No key exists at: ${source}`);
  stdout(`Success! ${verb} ${count === 1 ? "1 key" : `${count} keys`} to: ${target}\n`);
  return 0;
}

async function* readOne(api: ApiClient, key: string): AsyncGenerator<DirEntry> {
  const { entry } = await prefixErrors("Error querying Consul agent", readKey(api, key));
  if (entry !== undefined) yield entry;
}
