/**
 * `rollcall secure install`: writes the files of a machine into its configuration directory, with
 * the owner and the mode that the agent needs.
 */
import { basename, dirname, join } from "node:path";
import type { Platform } from "../../platform/index.ts";
import { checkArgumentCount, Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { quote, USUAL_CONFIG_DIRS } from "./cluster-files.ts";
import { requireSameAgent, requireSameCertificates } from "./installed-files.ts";
import { decodeMachineFiles } from "./machine-files.ts";
import { groupOf } from "./steps.ts";

const OUTPUT_MAX_BYTES = 4096;

export const secureInstall: Command = {
  name: "secure install",
  usage: `
Usage: rollcall secure install [options]

  Reads the output of "rollcall secure export" from standard input and installs
  the files in this machine's configuration directory, where only root and the
  agent's group can read them. Run the command as root.

  Files with the same name are overwritten, but nothing is deleted. The command
  refuses to overwrite another agent's files, and requires -force to overwrite
  files from another cluster or machine. It doesn't start or reload the agent.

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
      "Install the files even if their certificates belong to another cluster or machine.",
    ),
    flag(
      "text",
      "owner",
      "User and group that own the files. Default: root:rollcall, or root:consul in " +
        "/etc/consul.d.",
      { value: "user:group" },
    ),
    flag("text", "root", "Directory to treat as /, such as the root of a machine image.", {
      value: "directory",
    }),
  ],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    checkArgumentCount(args, 0);
    const input = Buffer.from(await context.readStdin()).toString("utf8");
    const { configDir, files } = decodeMachineFiles(input);
    requireExpectedDirectory(configDir, flags.text("config-dir"));
    const target = join(flags.text("root"), configDir);
    await requireSameAgent(platform.disk, target, files);
    if (!flags.bool("force")) await requireSameCertificates(platform.disk, target, files);

    const owner = flags.text("owner") || `root:${groupOf(configDir)}`;
    await installFiles(platform, { target, owner }, files);
    stdout(`Installed ${[...files.keys()].join(", ")} in ${target}\n`);
    return 0;
  },
};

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

/**
 * Writes the files under hidden names, and renames them when they have their owner and mode. So a
 * running agent never finds a file that it cannot read, and no other user can ever read one.
 */
async function installFiles(
  platform: Platform,
  { target, owner }: Readonly<Record<"target" | "owner", string>>,
  files: ReadonlyMap<string, string>,
): Promise<void> {
  const { disk } = platform;
  const subdirectories = new Set<string>();
  for (const path of files.keys()) {
    for (let at = dirname(path); at !== "."; at = dirname(at)) subdirectories.add(at);
  }
  for (const name of ["", ...[...subdirectories].toSorted()]) {
    await takeDirectory(platform, { target, owner }, name);
  }

  const staged = [...files].map(([name, text]) => {
    const path = `${target}/${name}`;
    return { path, text, hidden: `${dirname(path)}/.${basename(path)}.tmp` };
  });
  for (const { hidden, text } of staged) await disk.replace(hidden, Buffer.from(text));
  const hiddenPaths = staged.map(({ hidden }) => hidden);
  await run(platform, ["chown", "--", owner, ...hiddenPaths]);
  await run(platform, ["chmod", "--", "640", ...hiddenPaths]);
  for (const { hidden, path } of staged) await disk.rename(hidden, path, { isDurable: true });
}

/**
 * Creates a directory, and gives it its owner and mode. Call it for the parent directory first.
 *
 * In Consul's packages, the agent's user owns the directory. That user could leave symbolic links
 * in it, through which root would change other files. So the function looks for links after the
 * user has lost the parent directory, and deletes temporary files, which could be links too.
 *
 * @param name the path within `target`, or "" for `target` itself, which may be a link
 * @throws {Failure} if the directory is a link
 */
async function takeDirectory(
  platform: Platform,
  { target, owner }: Readonly<Record<"target" | "owner", string>>,
  name: string,
): Promise<void> {
  const { disk } = platform;
  const path = join(target, name);
  await disk.makeDirectory(path);
  if ((await disk.realPath(path)) !== join(await disk.realPath(target), name)) {
    throw new Failure(`${path} is a symbolic link. No files were replaced. Remove the link first.`);
  }
  await run(platform, ["chown", "--", owner, path]);
  await run(platform, ["chmod", "--", "750", path]);
  for (const entry of (await disk.list(path)) ?? []) {
    if (/^\..+\.tmp$/.test(entry.name)) await disk.remove(`${path}/${entry.name}`);
  }
}

/** Runs `chown` or `chmod`. Node cannot look up the name of a group, which may come from LDAP. */
async function run({ processes }: Platform, argv: readonly [string, ...string[]]): Promise<void> {
  const { signal } = new AbortController();
  const result = await processes.run({ argv, outputMaxBytes: OUTPUT_MAX_BYTES, signal });
  if (result.kind === "exit" && result.code === 0) return;
  const reason =
    result.kind === "unstartable" ? result.message : Buffer.from(result.output).toString("utf8");
  throw new Failure(
    `Error setting the owner and mode: ${reason.trim()}\nNo files were replaced. Run the command as root. If you installed Rollcall without a package, create its user first (docs/deploy/installing.md#systemd-without-a-package), or pass -owner=root:GROUP with the agent's group.`,
  );
}
