/** `rollcall validate`: validates configuration files as an agent does at its start. */
import { findCertificateFaults, requireStartable } from "../agent/index.ts";
import { loadConfigFiles } from "../config/index.ts";
import { prefixErrors, Failure, type Command } from "./base/command.ts";
import { flag } from "./base/flags.ts";

export const validate: Command = {
  name: "validate",
  usage: `
Usage: rollcall validate [options] FILE_OR_DIRECTORY...

  Validates configuration files and directories without starting an agent. Pass
  every file the agent will use, because missing settings are reported as
  errors. The command also checks the agent's TLS certificates and warns if
  other agents would reject them.

      $ rollcall validate /etc/rollcall.d`,
  flags: [
    flag(
      "text",
      "config-format",
      "Format of all files: hcl or json. Default: detected from the file extension.",
    ),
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
    const validated = async () => {
      const loaded = await loadConfigFiles(args, {
        platform,
        ...(format === "" ? {} : { format }),
      });
      return {
        warnings: [...loaded.warnings, ...(await requireStartable(platform, loaded.config))],
        faults: await findCertificateFaults(platform, loaded.config),
      };
    };
    const { warnings, faults } = await prefixErrors("Config validation failed", validated());

    // The exit code stays 0, because start scripts depend on it and the agent does start.
    const serious = faults.filter(({ mayBeHarmless }) => !mayBeHarmless);
    for (const { text } of flags.bool("quiet") ? serious : faults) stderr(`${text}\n`);
    if (flags.bool("quiet")) return 0;

    for (const warning of warnings) stderr(`${warning}\n`);
    stdout(
      `Configuration is valid${serious.length > 0 ? ", but TLS connections may fail." : "!"}\n`,
    );
    return 0;
  },
};
