/** `rollcall kv get`: prints a value, its metadata, or the keys and values under a prefix. */
import { decodeKeyText, encodeBase64, encodeKeyText } from "../../encoding/go/index.ts";
import type { DirEntry } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, Failure, checkArgumentCount, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { listKeys, readKey, readPrefix, withoutLeadingSlash } from "../api/kv-api.ts";
import { alignTabs } from "../output/table.ts";
import { inline } from "../output/lines.ts";

export const kvGet: Command = {
  name: "kv get",
  readsForApp: true,
  usage: `
Usage: rollcall kv get [options] [KEY_OR_PREFIX]

  Prints a key's value byte for byte, followed by a newline. If the key does not
  exist, the exit code is 1.

      $ rollcall kv get config/redis/maxconns

  Include the metadata, such as the ModifyIndex for "-cas":

      $ rollcall kv get -detailed config/redis/maxconns

  Print all entries under a prefix, or only the keys up to the next "/":

      $ rollcall kv get -recurse config/
      $ rollcall kv get -keys config/`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    ...scopeFlags,
    flag("bool", "base64", "Print values in base64."),
    flag("bool", "detailed", "Print the indexes, flags and session along with the value."),
    flag("bool", "keys", "List keys that begin with the prefix, without values."),
    flag("bool", "recurse", "Print all entries whose key begins with the prefix."),
    flag(
      "text",
      "separator",
      'With -keys, truncate each key at the first separator that follows the prefix. Use "" for full keys. Default: "/".',
    ),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    checkArgumentCount(args, 1);
    const key = withoutLeadingSlash(args[0] ?? "");
    if (key === "" && !flags.bool("keys") && !flags.bool("recurse")) {
      throw new Failure("Error! Missing KEY argument");
    }
    using api = await createApiClient(context);
    const errorPrefix = "Error querying Consul agent";
    const print = (text: string): void => stdout(`${text}\n`);
    const valueOf = ({ Value }: DirEntry): string => {
      const bytes = Value ?? new Uint8Array();
      return flags.bool("base64") ? encodeBase64(bytes) : decodeKeyText(bytes);
    };
    const hasValues = !flags.bool("keys");
    if (!hasValues && !flags.bool("recurse")) {
      const separator = flags.has("separator") ? flags.text("separator") : "/";
      const keys = await prefixErrors(errorPrefix, listKeys(api, key, separator));
      for (const found of keys) print(inline(found));
      return 0;
    }
    if (flags.bool("recurse")) {
      const { entries } = await prefixErrors(errorPrefix, readPrefix(api, key));
      // In a terminal, the later lines of a value must not look like other keys.
      const lineBreak = context.terminalSize?.("stdout") === undefined ? "\n" : "\n  | ";
      for (const [index, entry] of entries.entries()) {
        const value = hasValues ? valueOf(entry).replaceAll("\n", lineBreak) : undefined;
        if (!flags.bool("detailed")) {
          print(inline(entry.Key) + (value === undefined ? "" : `:${value}`));
          continue;
        }
        if (index > 0) print("");
        print(formatDetails(entry, value));
      }
      return 0;
    }
    const { entry } = await prefixErrors(errorPrefix, readKey(api, key));
    if (entry === undefined) throw new Failure(`Error! No key exists at: ${key}`);
    if (flags.bool("detailed")) print(formatDetails(entry, valueOf(entry)));
    else (context.unfiltered ?? context).stdout(encodeKeyText(`${valueOf(entry)}\n`));
    return 0;
  },
};

function formatDetails(entry: DirEntry, value: string | undefined): string {
  const rows = [
    ["CreateIndex", entry.CreateIndex],
    ["Flags", entry.Flags],
    ["Key", inline(entry.Key)],
    ["LockIndex", entry.LockIndex],
    ["ModifyIndex", entry.ModifyIndex],
    ["Session", entry.Session === "" ? "-" : entry.Session],
    ...(value === undefined ? [] : [["Value", value]]),
  ];
  return (
    alignTabs(rows.map(([name, field]) => `${name}\t${field}`).join("\n")) +
    (value === undefined ? "\n" : "")
  );
}
