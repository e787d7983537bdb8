/** `rollcall kv delete`: deletes a key, or all keys with a prefix. */
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, Failure, checkArgumentCount, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { deleteKeys, withoutLeadingSlash } from "../api/kv-api.ts";

export const kvDelete: Command = {
  name: "kv delete",
  usage: `
Usage: rollcall kv delete [options] KEY_OR_PREFIX

  Deletes a key. Succeeds even if the key does not exist.

      $ rollcall kv delete config/redis/maxconns

  Delete all keys that begin with a prefix. Note that "app" also matches
  "apple", while "app/" doesn't. A leading slash is ignored. An empty prefix
  deletes all keys.

      $ rollcall kv delete -recurse app/`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    ...scopeFlags,
    flag("bool", "cas", "Delete only if the key's ModifyIndex equals -modify-index."),
    flag("uint", "modify-index", "Expected ModifyIndex, for -cas."),
    flag("bool", "recurse", "Delete all keys that begin with the prefix."),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    checkArgumentCount(args, 1);
    const key = withoutLeadingSlash(args[0] ?? "");
    const [cas, recurse] = [flags.bool("cas"), flags.bool("recurse")];
    const index = flags.uint("modify-index");
    if (key === "" && !recurse) throw new Failure("Error! Missing KEY argument");
    if (cas && index === 0n) {
      throw new Failure(
        "Cannot delete a key that does not exist. Provide a -modify-index greater than than 0.",
      );
    }
    if (!cas && index !== 0n) throw new Failure("Cannot specify -modify-index without -cas!");
    if (cas && recurse) throw new Failure("Cannot specify both -cas and -recurse!");

    using api = await createApiClient(context);
    if (recurse) {
      await prefixErrors(`Error! Did not delete prefix ${key}`, deleteKeys(api, key, { recurse }));
      stdout(`Success! Deleted keys with prefix: ${key}\n`);
      return 0;
    }
    if (cas) {
      const errorPrefix = `Error! Did not delete key ${key}`;
      const deleted = await prefixErrors(errorPrefix, deleteKeys(api, key, { cas: index }));
      if (!deleted) throw new Failure(`${errorPrefix}: CAS failed`);
    } else {
      await prefixErrors(`Error deleting key ${key}`, deleteKeys(api, key));
    }
    stdout(`Success! Deleted key: ${key}\n`);
    return 0;
  },
};
