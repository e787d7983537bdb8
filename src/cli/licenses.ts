/** `rollcall licenses`: prints the licenses of Rollcall and its dependencies. */
import type { Command } from "./base/command.ts";

export const licenses: Command = {
  name: "licenses",
  usage: `
Usage: rollcall licenses

  Prints the full licenses of Rollcall and its dependencies.`,
  flags: [],
  async run({ readLicenses, stdout }) {
    stdout(await readLicenses());
    return 0;
  },
};
