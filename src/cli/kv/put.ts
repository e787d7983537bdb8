/** `rollcall kv put`: writes a value, optionally with check-and-set or a lock. */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { decodeBase64 } from "../../encoding/go/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import {
  Failure,
  readData,
  prefixErrors,
  type Command,
  type CommandContext,
  readText,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { putKey, type WriteOptions } from "../api/kv-api.ts";

export const kvPut: Command = {
  name: "kv put",
  usage: `
Usage: rollcall kv put [options] KEY [DATA]

  Writes DATA to KEY. If you omit DATA, the value is empty.

      $ rollcall kv put config/redis/maxconns 5

  Read the value from a file or from standard input:

      $ rollcall kv put config/license @license.txt
      $ date | rollcall kv put config/deployed -

  Write only if the key hasn't changed since you read it (check-and-set). Use
  "rollcall kv get -detailed" to find the ModifyIndex:

      $ rollcall kv put -cas -modify-index=844 config/redis/maxconns 5

  With -cas alone, the key is written only if it does not exist.

  Lock the key with an existing session:

      $ rollcall kv put -acquire -session=<id> service/leader node1`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    ...scopeFlags,
    flag("bool", "acquire", "Lock the key with -session. The key is created if it does not exist."),
    flag("bool", "base64", "Decode DATA from base64 before writing it."),
    flag("bool", "cas", "Write only if the key's ModifyIndex equals -modify-index."),
    flag("uint", "flags", "Application-defined 64-bit number to store with the value. Default: 0."),
    flag("uint", "modify-index", "Expected ModifyIndex, for -cas."),
    flag("bool", "release", "Unlock the key. -session must hold the lock."),
    flag("text", "session", "Session ID to use with -acquire or -release."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const { key, value } = await readArguments(context);
    const session = flags.text("session");
    const acquire = flags.bool("acquire");
    const release = !acquire && flags.bool("release");
    if (session === "" && (acquire || release)) {
      throw new Failure("Error! Missing -session (required with -acquire and -release)");
    }
    const cas = flags.bool("cas");

    using api = await createApiClient(context);
    const numbered: WriteOptions = { flags: flags.uint("flags") };
    if (cas) {
      const write = { ...numbered, cas: flags.uint("modify-index") };
      const written = await prefixErrors(
        `Error! Did not write to ${key}`,
        putKey(api, key, value, write),
      );
      const reason =
        write.cas === 0n ? "CAS performed with index=0 and key already exists." : "CAS failed";
      if (!written) throw new Failure(`Error! Did not write to ${key}: ${reason}`);
      stdout(`Success! Data written to: ${key}\n`);
      return 0;
    }

    const write: WriteOptions = {
      ...numbered,
      ...(acquire ? { acquire: session } : {}),
      ...(release ? { release: session } : {}),
    };
    const written = await prefixErrors(
      "Error! Failed writing data",
      putKey(api, key, value, write),
    );
    if (acquire || release) {
      if (!written) throw new Failure(`Error! Did not ${acquire ? "acquire" : "release"} lock`);
      stdout(`Success! Lock ${acquire ? "acquired" : "released"} on: ${key}\n`);
      return 0;
    }
    stdout(`Success! Data written to: ${key}\n`);
    return 0;
  },
};

async function readArguments(
  context: CommandContext,
): Promise<{ readonly key: string; readonly value: Uint8Array }> {
  const { args, flags } = context;
  const [key, data = ""] = args;
  if (key === undefined) throw new Failure("Error! Missing KEY argument");
  if (args.length > 2) {
    throw new Failure(`Error! Too many arguments (expected 1 or 2, got ${args.length})`);
  }
  if (!flags.bool("base64")) return { key, value: await readData(data, context) };
  const text = await readText(data, context);
  try {
    return { key, value: decodeBase64(text.trim()) };
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    // Nothing is written, not even the part that could be decoded.
    throw new Failure(`Error! Cannot base 64 decode data: ${messageOf(error)}`);
  }
}
