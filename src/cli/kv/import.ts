/** `rollcall kv import`: writes the entries that `rollcall kv export` printed. */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { decodeBase64 } from "../../encoding/go/index.ts";
import { int, jsonDecoder, list, struct, text, uint64, type Static } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, readData, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { Progress } from "../output/progress.ts";
import { unmarshalJson } from "../base/unmarshal-json.ts";
import { putKey } from "../api/kv-api.ts";

const Entry = struct("Entry", { key: text(), flags: uint64(), value: text(), expires_at: int() });
type Entry = Static<typeof Entry>;
const decodeEntries = jsonDecoder(list(Entry), { unknown: "ignore" });

export const kvImport: Command = {
  name: "kv import",
  usage: `
Usage: rollcall kv import [DATA]

  Imports the output of "rollcall kv export", one entry at a time. The import
  stops at the first error and doesn't roll back earlier entries. Keys that
  aren't in DATA are left unchanged. Expiring keys keep their expiry time, and
  are skipped if it has passed.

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
    const entries = parseEntries(Buffer.from(await readData(args[0], context)).toString("utf8"));
    using api = await createApiClient(context);
    const prefix = flags.text("prefix").replace(/\/+$/, "");
    using progress = new Progress(context, "Importing");
    for (const [at, entry] of entries.entries()) {
      progress.set(`Importing key ${at + 1} of ${entries.length}`);
      const bytes = decodeValue(entry.key, entry.value);
      const key = prefix === "" ? entry.key : `${prefix}/${entry.key}`;
      const { expires_at: expiresAt } = entry;
      if (expiresAt !== 0 && expiresAt <= context.platform.clock.wallMs()) {
        progress.print(`Expired: ${key}\n`);
        continue;
      }
      await prefixErrors(
        `Error! Failed writing data for key ${key}`,
        putKey(api, key, bytes, { flags: entry.flags, expiresAt }),
      );
      progress.print(`Imported: ${key}\n`);
    }
    return 0;
  },
};

function decodeValue(key: string, value: string): Uint8Array {
  try {
    return decodeBase64(value);
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    throw new Failure(`Error base 64 decoding value for key ${key}: ${messageOf(error)}`);
  }
}

function parseEntries(json: string): readonly Entry[] {
  try {
    return unmarshalJson(json, decodeEntries) ?? [];
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    throw new Failure(`Cannot unmarshal data: ${withTypeNames(messageOf(error))}`);
  }
}

/** Replaces the agent's type names in an error with those of Consul's command line. */
function withTypeNames(text: string): string {
  return text.replace("[]structs.", "[]*impexp.").replace("structs.", "impexp.");
}
