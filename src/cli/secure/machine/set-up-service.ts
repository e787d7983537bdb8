/** Gives a machine what the agent needs besides its files: the user, the unit and directories. */
import { dirname, join } from "node:path/posix";
import type { Platform } from "../../../platform/index.ts";
import type { InstallRecord } from "./install-record.ts";
import { sha256Of } from "./machine-connection.ts";
import { readFiles, type FilePlan } from "./plan-files.ts";
import { STANDALONE_EXECUTABLE } from "./remote-command.ts";
import { runProgram, tryProgram } from "./run-program.ts";
import { isConfigFile, valuesOf } from "./settings-text.ts";
import { UNIT_TEXT } from "./unit-text.ts";

const UNIT_3_0_0_SHA256 = "d2bd14a5265aca6f0c610d990dc7f932315de4f07957115b03b7b551a8e4d982";
export const UNIT_PATH = "/etc/systemd/system/rollcall.service";
/** Its name sorts before that of `systemctl edit`, so the operator's overrides win. */
const DROP_IN_PATH = `${UNIT_PATH}.d/00-directories.conf`;
const UNIT_CONFIG_DIR = "/etc/rollcall.d";
const HOME = "/var/lib/rollcall";
/** The directories that systemd gives to the agent. */
const AGENT_DIRECTORIES = [HOME, "/var/log/rollcall", "/run/rollcall", "/run/rollcall-reload"];
/** Matches the paths that mean only themselves in a unit. */
const PLAIN_PATH = /^(?:\/\w[\w.+-]*)+\/?$/;
/** Matches what an interrupted first install can have left. */
const OWN_ENTRY = /^(?:tls|\.install|\..+\.tmp)$/;

export interface ServicePlan {
  /** The text of each unit file that changes, by its path. */
  readonly unitFiles: ReadonlyMap<string, string>;
  /** The value for the record, once these files are written. */
  readonly unitSha256: string;
  /** The directories that the agent writes to, apart from those that systemd creates. */
  readonly directories: readonly string[];
  readonly refusals: readonly string[];
  readonly warnings: readonly string[];
}

interface ServiceOptions {
  /** The path of the machine's executable. */
  readonly executable: string;
  /** The command line of the machine's unit, or "" without one. */
  readonly command: string;
  readonly isUpgrade?: boolean;
}

export async function planService(
  { disk }: Platform,
  { target, after, record }: Pick<FilePlan, "target" | "after" | "record">,
  { executable, command, isUpgrade = false }: ServiceOptions,
): Promise<ServicePlan> {
  const read = async (path: string) => Buffer.from((await disk.read(path)) ?? "").toString("utf8");
  const unitFiles = new Map<string, string>();
  const warnings = [];
  const unit = await read(UNIT_PATH);
  if (executable === STANDALONE_EXECUTABLE) {
    const isOutdated = isUpgrade && unit !== "" && unit !== UNIT_TEXT;
    const isOurs = [record.unitSha256, UNIT_3_0_0_SHA256].includes(sha256Of(unit));
    if ((command === "" && unit === "") || (isOutdated && isOurs)) {
      unitFiles.set(UNIT_PATH, UNIT_TEXT);
    } else if (isOutdated) {
      warnings.push(`${UNIT_PATH} was edited, so it stays as it is.`);
    }
  }

  const [dataDir = HOME] = valuesOf(after, "data_dir").slice(-1);
  // Root must not create a directory within one of the agent's, where it could meet a link.
  const directories = [
    dataDir,
    ...valuesOf(after, "backup.path")
      .slice(-1)
      .filter((path) => path !== "" && !isWithin(path, dataDir)),
  ].filter((path) => !AGENT_DIRECTORIES.some((own) => isWithin(path, own)));
  const start = `ExecStart=\nExecStart=${executable} agent -config-dir=${target}\n`;
  const lines = [
    ...(target === UNIT_CONFIG_DIR ? [] : [start]),
    // With the hyphen, a missing directory for backups doesn't keep the agent from starting.
    ...directories.map((path) => `ReadWritePaths=-${path}\n`),
  ];
  const dropIn = `# Written by rollcall secure push.\n[Service]\n${lines.join("")}`;
  const installed = await read(DROP_IN_PATH);
  if (installed !== dropIn && (lines.length > 0 || installed !== "")) {
    unitFiles.set(DROP_IN_PATH, dropIn);
  }

  const refusals = [target, ...directories]
    .filter((path) => !PLAIN_PATH.test(path))
    .map(
      (path) => `The path ${JSON.stringify(path)} must be absolute, without special characters.`,
    );
  // For another directory, the drop-in sets the flag.
  const words = [`${executable} agent`, ...(target === UNIT_CONFIG_DIR ? [target] : [])];
  const isOtherCommand = command !== "" && !words.every((word) => command.includes(word));
  if (target === "/etc/consul.d" || isOtherCommand) {
    refusals.push(
      `The rollcall unit doesn't run ${executable} with ${target}. Use rollcall secure export to install the agent's files.`,
    );
  }
  // Only root and the agent can enter it afterward, which would break /etc or a login's home.
  const names = ((await disk.list(target)) ?? []).map(({ name }) => name);
  const isAgents = target === UNIT_CONFIG_DIR || names.includes("agent.hcl");
  if (!isAgents && !names.every((name) => isConfigFile(name) || OWN_ENTRY.test(name))) {
    refusals.push(`${target} is used for other things. The agent needs a directory of its own.`);
  }
  const isCurrent = unit === UNIT_TEXT || unitFiles.has(UNIT_PATH);
  const unitSha256 = isCurrent ? sha256Of(UNIT_TEXT) : record.unitSha256;
  return { unitFiles, unitSha256, directories, refusals, warnings };
}

const isWithin = (path: string, directory: string): boolean =>
  join(path, "/").startsWith(join(directory, "/"));

export async function createUser(platform: Platform): Promise<void> {
  if ((await tryProgram(platform, ["getent", "passwd", "rollcall"])).isOk) return;
  const hasGroup = (await tryProgram(platform, ["getent", "group", "rollcall"])).isOk;
  const group = hasGroup ? "--gid=rollcall" : "--user-group";
  const flags = ["--system", group, `--home-dir=${HOME}`, "--shell=/usr/sbin/nologin"];
  await runProgram(platform, ["useradd", ...flags, "rollcall"]);
}

export async function setUpService(
  platform: Platform,
  { unitFiles, directories }: ServicePlan,
): Promise<void> {
  const { disk } = platform;
  for (const path of directories) {
    // A directory that is in use keeps its owner. An empty one can be a new file system.
    if (((await disk.list(path)) ?? []).some(({ name }) => name !== "lost+found")) continue;
    // A network file system may refuse. The agent reports a directory that it can't write to.
    await tryProgram(platform, ["install", "-d", "-m0750", "-orollcall", "-grollcall", "--", path]);
  }
  for (const [path, text] of unitFiles) {
    await disk.makeDirectory(dirname(path));
    await disk.replace(path, Buffer.from(text), { mode: 0o644 });
  }
}

/** Makes the unit fit the files from before the last push, which may name other directories. */
export async function restoreService(
  platform: Platform,
  target: string,
  record: InstallRecord,
  options: ServiceOptions,
): Promise<void> {
  const after = new Map(await readFiles(platform.disk, target, Object.keys(record.hashes)));
  for (const [path, text] of Object.entries(record.previous?.files ?? {})) {
    after.set(path, text ?? "");
  }
  const plan = await planService(platform, { target, after, record }, options);
  if (plan.refusals.length === 0) await setUpService(platform, plan);
}
