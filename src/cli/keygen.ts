/** `rollcall keygen`: generates a gossip encryption key. */
import { encodeBase64 } from "../encoding/go/index.ts";
import type { Command } from "./base/command.ts";

const KEY_BYTES = 32;

export const keygen: Command = {
  name: "keygen",
  usage: `
Usage: rollcall keygen

  Generates a random gossip encryption key for the "encrypt" setting or
  "rollcall keyring -install".`,
  flags: [],
  run({ platform, stdout }) {
    stdout(`${encodeBase64(platform.random.bytes(KEY_BYTES))}\n`);
    return Promise.resolve(0);
  },
};
