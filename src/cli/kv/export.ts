/**
 * `rollcall kv export`: prints the entries under a prefix as JSON, for `rollcall kv import`, or
 * writes them as files.
 */
import { encodeBase64 } from "../../encoding/go/index.ts";
import { jsonEncoder, text, type DirEntry } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, checkArgumentCount, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { readPrefix, withoutLeadingSlash } from "../api/kv-api.ts";

const quote = jsonEncoder(text());

export const kvExport: Command = {
  name: "kv export",
  readsForApp: true,
  usage: `
Usage: rollcall kv export [KEY_OR_PREFIX]

  Prints all entries under a prefix as JSON, with values in base64. To restore
  them, use "rollcall kv import".

      $ rollcall kv export app/ > app.json

  Write each value to its own file instead, for use with "rollcall kv sync":

      $ rollcall kv export -dir=./config config/`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    ...scopeFlags,
    flag("text", "dir", "Write one file per key to this directory, which must be new or empty.", {
      value: "path",
    }),
  ],
  async run(context) {
    checkArgumentCount(context.args, 1);
    using api = await createApiClient(context);
    if (context.flags.has("dir")) {
      const { exportFiles } = await import("./sync/export-files.ts");
      await exportFiles(context, api);
      return 0;
    }

    const prefix = withoutLeadingSlash(context.args[0] ?? "");
    const { entries } = await prefixErrors("Error querying Consul agent", readPrefix(api, prefix));
    context.stdout(`${formatEntries(entries)}\n`);
    return 0;
  },
};

function formatEntries(entries: readonly DirEntry[]): string {
  if (entries.length === 0) return "[]";
  const items = entries.map(({ Key, Flags, Value, ExpiresAt }) => {
    const value = encodeBase64(Value ?? new Uint8Array());
    const expiry = ExpiresAt ? `,\n\t\t"expires_at": ${ExpiresAt}` : "";
    return `\t{\n\t\t"key": ${quote(Key)},\n\t\t"flags": ${Flags},\n\t\t"value": "${value}"${expiry}\n\t}`;
  });
  return `[\n${items.join(",\n")}\n]`;
}
