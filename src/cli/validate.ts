/** `rollcall validate`: validates configuration files as an agent does at its start. */
import { requireStartable } from "../agent/index.ts";
import { loadConfigFiles } from "../config/index.ts";
import { prefixErrors, Failure, type Command } from "./command.ts";
import { flag } from "./flags.ts";

export const validate: Command = {
  name: "validate",
  usage: `
Usage: rollcall validate [options] FILE_OR_DIRECTORY...

  Validates configuration files and directories without starting an agent. Pass
  all files that the agent will use: missing settings are errors.

      $ rollcall validate /etc/rollcall.d`,
  flags: [
    flag("text", "config-format", "Format of all files, hcl or json. Default: by file extension."),
    flag("bool", "quiet", "Print only errors."),
  ],
  async run({ args, flags, platform, stdout, stderr }) {
    const format = flags.text("config-format");
    if (format !== "" && format !== "hcl" && format !== "json") {
      throw new Failure("-config-format must be either 'hcl' or 'json");
    }
    if (args.length === 0) {
      throw new Failure("Must specify at least one config file or directory");
    }
    const validated = async (): Promise<readonly string[]> => {
      const loaded = await loadConfigFiles(args, {
        platform,
        ...(format === "" ? {} : { format }),
      });
      return [...loaded.warnings, ...(await requireStartable(platform, loaded.config))];
    };
    const warnings = await prefixErrors("Config validation failed", validated());
    if (flags.bool("quiet")) return 0;
    for (const warning of warnings) stderr(`${warning}\n`);
    stdout("Configuration is valid!\n");
    return 0;
  },
};
