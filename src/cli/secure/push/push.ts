/** `rollcall secure push`: makes the machines match the cluster's directory. */
import { groupBy } from "../../../collections/index.ts";
import { DisposableScope } from "../../../platform/index.ts";
import { FactReader, judgeCluster, type Topic } from "../../../status/index.ts";
import { keyFileFlag } from "../../backup/backup-keys.ts";
import { checkFlagOrder, Failure, type Command, type CommandContext } from "../../base/command.ts";
import { flag } from "../../base/flags.ts";
import { painterFor } from "../../output/terminal.ts";
import { formatTopics } from "../../status/status.ts";
import { requireSameCluster } from "../acl-connection.ts";
import { newClusterFlag } from "../create-cluster.ts";
import {
  directoryFlag,
  findClusterDirectory,
  readDirectory,
  requireUpgraded,
  revokeSharedKeys,
  updateRecord,
  type ClusterDirectory,
} from "../directory/index.ts";
import { applyPlan } from "./apply-plan.ts";
import { Executables } from "./executables.ts";
import { formatParagraphs } from "./format-plan.ts";
import {
  changesAnything,
  formatPlan,
  knowsAllAgents,
  planPush,
  readRestore,
  type PushPlan,
} from "./plan-push.ts";
import { selectMachines, type Problem, type Push } from "./read-machines.ts";
import { ServerGroup } from "./server-group.ts";
import { SshSessions } from "./ssh-sessions.ts";
import { waitFor } from "./wait-for.ts";
import { formatLines } from "../../output/lines.ts";

const DIFFERENT = 2;
const STATUS_TIMEOUT_MS = 5000;

export const securePush: Command = {
  name: "secure push",
  usage: `
Usage: rollcall secure push [options] [NAME...]

  Makes the machines match the directory created by "rollcall secure init". The
  command reads each machine over SSH, validates its new files, prints a plan and
  asks for confirmation. It then installs Rollcall on bare machines, reloads or
  restarts agents as needed, and creates the cluster and its tokens.

  Servers restart one at a time, and only while the others have a quorum. The
  command stops at the first failure, and continues when you run it again. It
  skips unreachable machines, and then exits with code 1.

  Each machine needs Linux with systemd, and a login that is root or can run sudo
  without a password. Without a NAME, the command pushes to all machines.

      $ rollcall secure push
      $ rollcall secure push -release=release
      $ rollcall secure push -restore=s3://backups`,
  flags: [
    flag("text", "datacenter", "Datacenter to restore. Default: the primary datacenter.", {
      value: "name",
    }),
    directoryFlag,
    flag(
      "bool",
      "dry-run",
      "Print the plan without applying it. The exit code is 0 if nothing differs, 2 if there are differences and 1 on error.",
    ),
    flag(
      "bool",
      "force",
      "Overwrite edits on the machines, and changes pushed from another copy of the directory. Also upgrade stopped servers without a backup, and give up on the removed machines that you name.",
    ),
    keyFileFlag,
    newClusterFlag,
    flag("text", "release", "Upgrade to the release in this directory, after saving a backup.", {
      value: "directory",
    }),
    flag(
      "text",
      "restore",
      "After losing all servers, create the cluster from this backup, or from the latest one in this directory or s3:// URL.",
      { value: "location" },
    ),
    flag("duration", "timeout", "How long to wait for the cluster at each step. Default: 2m.", {
      value: "duration",
    }),
    flag("bool", "yes", "Skip the confirmation prompt."),
  ],
  async run(context) {
    const { args, flags } = context;
    checkFlagOrder(args);
    const empty = ["release", "restore"].find((name) => flags.has(name) && !flags.text(name));
    if (empty !== undefined) throw new Failure(`The -${empty} flag needs a value.`);
    const stray = ["datacenter", "key-file"].find((name) => flags.has(name));
    if (stray !== undefined && !flags.has("restore")) {
      throw new Failure(`The -${stray} flag requires -restore. To select machines, name them.`);
    }
    return await runPush(context, await findClusterDirectory(context), { isFollowUp: false });
  },
};

/** @param options.isFollowUp whether it only delivers a revocation that the first plan announced */
async function runPush(
  context: CommandContext,
  root: string,
  { isFollowUp }: Readonly<{ isFollowUp: boolean }>,
): Promise<number> {
  const { args, flags, platform, stdout } = context;
  const directory = await readDirectory(platform.disk, root);
  requireUpgraded(directory);
  await requireSameCluster(context, root);
  const selection = selectMachines(directory, args);
  requireDistinctDestinations(directory);

  await using sessions = new SshSessions(context);
  await using scope = new DisposableScope();
  const executables = await Executables.open(context, flags.text("release"));
  const push = { context, directory, sessions, executables };
  const restore = flags.has("restore") && !isFollowUp ? await readRestore(push) : undefined;
  const groups: ServerGroup[] = [];
  for (const name of directory.datacenters) {
    groups.push(scope.use(await ServerGroup.open(context, directory, name)));
  }

  const plan = await planPush(push, groups, selection, restore);
  const skipped = formatParagraphs(plan.skipped.map(asSkipped));
  if (plan.refusals.length > 0) {
    throw new Failure(`${skipped}${formatParagraphs(plan.refusals)}Nothing was changed.`);
  }
  if (!isFollowUp) stdout(formatPlan(plan) + skipped);
  if (flags.bool("dry-run")) return skipped !== "" ? 1 : changesAnything(plan) ? DIFFERENT : 0;
  if (changesAnything(plan) && !isFollowUp) await confirm(context);

  const problems = await applyPlan(push, plan).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    throw new Failure(`${error.message}\nThe push has stopped. Run it again to continue.`);
  });
  if (problems.length === 0 && plan.revokesSharedKeys && (await knowsAllAgents(push, groups))) {
    await updateRecord(platform, root, revokeSharedKeys);
    stdout("Revoking the key that the clients shared.\n");
    await sessions[Symbol.asyncDispose]();
    return await runPush(context, root, { isFollowUp: true });
  }
  return await finish(push, plan, problems);
}

const asSkipped = ({ name, text }: Problem): Problem => ({ name, text: `Skipped. ${text}` });

/** Two agents on one machine would overwrite each other's files. */
function requireDistinctDestinations({ machines }: ClusterDirectory): void {
  for (const [ssh, group] of groupBy(machines, (machine) => machine.ssh)) {
    if (ssh === "" || group.length === 1) continue;
    const names = group.map(({ name }) => name).join(" and ");
    throw new Failure(`${names} have the same SSH destination, ${ssh}. Nothing was changed.`);
  }
}

async function confirm({ flags, stdout, readLine }: CommandContext): Promise<void> {
  if (flags.bool("yes")) return;
  stdout("Apply? [y/N] ");
  if (!/^y(es)?$/i.test((await readLine()).trim())) {
    throw new Failure("\nNothing was changed. In a script, pass -yes to skip the prompt.");
  }
}

/** Prints the topics of `rollcall status`, which don't affect the exit code, and the verdict. */
async function finish(
  { context, directory }: Push,
  { datacenters, targets }: PushPlan,
  problems: readonly Problem[],
): Promise<number> {
  const { platform, stdout } = context;
  for (const { group } of datacenters) {
    const api = await group.findApi().catch(() => undefined);
    if (api === undefined) {
      stdout(`\nStatus of ${group.datacenter}:\nUnknown, because no server answers.\n`);
      continue;
    }
    const reader = new FactReader({
      get: (request) => api.send({ method: "GET", ...request }),
      clock: platform.clock,
      isAnonymous: false,
      datacenter: "",
    });
    let topics: readonly Topic[] = [];
    // After a new cluster has started, replication reports its last failure until its next attempt.
    await waitFor(context, datacenters.some(({ isNew }) => isNew) ? undefined : 0, async () => {
      ({ topics } = judgeCluster(await reader.read({ timeoutMs: STATUS_TIMEOUT_MS }).complete));
      const replication = topics.find(({ Name }) => Name === "Replication");
      const isFailing = replication?.Status === "critical" || replication?.Status === "warning";
      return isFailing ? replication.Problems[0]?.Text : undefined;
    });
    const lines = formatTopics(topics, painterFor(context, "stdout"));
    stdout(`\nStatus of ${group.datacenter}:\n${formatLines(lines.map((one) => one.trimEnd()))}`);
  }

  if (problems.length > 0) {
    throw new Failure(`\n${formatParagraphs(problems)}The push is incomplete.`);
  }
  const count = targets.length === 1 ? "1 machine is" : `${targets.length} machines are`;
  const otherCount = directory.machines.length - targets.length;
  stdout(`\n${count} up to date${otherCount > 0 ? `, and ${otherCount} not selected` : ""}.\n`);
  return 0;
}
