/**
 * `rollcall secure install`: writes the files of a machine into its configuration directory, with
 * the owner and the mode that the agent needs.
 */
import { join } from "node:path";
import {
  checkArgumentCount,
  Failure,
  type Command,
  type CommandContext,
  readInputText,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { quote, USUAL_CONFIG_DIRS } from "./cluster-files.ts";
import { copyPathOf, installFiles, isCopied } from "./machine/install-files.ts";
import { planFiles } from "./machine/plan-files.ts";
import { PROTOCOL_VERSION, type FileChange } from "./machine/requests.ts";
import { servePush } from "./machine/serve-push.ts";
import { decodeMachineFiles } from "./machine-files.ts";
import { groupOf } from "./steps.ts";
import { formatLines, inline } from "../output/lines.ts";

export const secureInstall: Command = {
  name: "secure install",
  usage: `
Usage: rollcall secure install [options]

  Reads the output of "rollcall secure export" from standard input and installs
  the files in this machine's configuration directory, where only root and the
  agent's group can read them. Run the command as root.

  The command deletes the files that it installed earlier and that the machine
  no longer needs, and keeps all others. It refuses to overwrite another agent's
  files. It requires -force to overwrite a file that was edited on the machine,
  or files from another cluster or machine. It doesn't start or reload the
  agent. To replace another agent, delete its agent.hcl and node.hcl first.

      $ rollcall secure export server-1 | ssh 10.0.0.1 rollcall secure install`,
  flags: [
    flag(
      "text",
      "config-dir",
      "Configuration directory that you passed to rollcall secure init. Required unless it is /etc/rollcall.d or /etc/consul.d.",
      { value: "directory" },
    ),
    flag(
      "bool",
      "force",
      "Replace files that were edited on this machine, and certificates of another cluster or machine.",
    ),
    flag(
      "text",
      "owner",
      "User and group that own the files. Default: root:rollcall, or root:consul in " +
        "/etc/consul.d.",
      { value: "user:group" },
    ),
    flag("text", "push-protocol", "Used by rollcall secure push to control this machine.", {
      value: "version",
    }),
    flag("text", "root", "Directory to treat as /, such as the root of a machine image.", {
      value: "directory",
    }),
  ],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    checkArgumentCount(args, 0);
    if (flags.has("push-protocol")) return await serve(context);

    const input = decodeMachineFiles(await readInputText("-", context));
    requireExpectedDirectory(input.configDir, flags.text("config-dir"));
    const target = join(flags.text("root"), input.configDir);
    const plan = await planFiles(platform.disk, target, input, flags.bool("force"));
    const doubtful = plan.changes.filter(({ doubt }) => doubt !== undefined);
    if (plan.refusals.length > 0) {
      const edits = doubtful.filter(({ doubt }) => doubt === "edited").map(formatChange);
      const refusals = formatLines(plan.refusals);
      throw new Failure(`${edits.join("")}${refusals}Nothing was installed.`);
    }

    const owner = flags.text("owner") || `root:${groupOf(input.configDir)}`;
    // A later push must not put back the files from before this install.
    const record = { ...plan.record, previous: undefined };
    await installFiles(platform, owner, { ...plan, record });
    stdout(`Installed ${[...plan.after.keys()].join(", ")} in ${target}\n`);
    const deleted = plan.changes.filter(({ kind }) => kind === "delete").map(({ path }) => path);
    if (deleted.length > 0) stdout(`Deleted ${inline(deleted.join(", "))}\n`);
    if (plan.isComplete && plan.otherFiles.length > 0) {
      stdout(`Kept ${inline(plan.otherFiles.join(", "))}\n`);
    }
    for (const change of doubtful.filter(isCopied)) {
      const copy = copyPathOf(target, change.path);
      stdout(`${formatChange(change)}The old file may have had edits, so it is kept as ${copy}\n`);
    }
    return 0;
  },
};

const formatChange = ({ path, difference }: FileChange): string =>
  formatLines([`Changes to ${path}:`, ...difference.map((line) => `  ${line}`)]);

async function serve({
  flags,
  platform,
  streamStdin,
  stdout,
  unfiltered,
  exit,
}: CommandContext): Promise<number> {
  if (flags.text("push-protocol") !== String(PROTOCOL_VERSION) || streamStdin === undefined) {
    throw new Failure("This executable doesn't support that version of rollcall secure push.");
  }
  await servePush(platform, streamStdin(), unfiltered?.stdout ?? stdout);
  // After a silence, standard input is still open.
  exit(0);
  return 0;
}

/**
 * Checks the directory that the input names. The command runs as root, so its input alone must not
 * be able to select a directory such as `/etc/cron.d`.
 *
 * @param given the value of `-config-dir`, or ""
 * @throws {Failure}
 */
function requireExpectedDirectory(configDir: string, given: string): void {
  const directory = join(configDir, ".");
  if (given === "" ? USUAL_CONFIG_DIRS.has(directory) : directory === join(given, ".")) return;
  throw new Failure(
    `The files are meant for ${quote(configDir)}. Nothing was installed. If that directory is used only for the agent's configuration, pass it with -config-dir.`,
  );
}
