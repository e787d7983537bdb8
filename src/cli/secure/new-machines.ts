/** The last part of each command that adds machines: their tokens, and the next steps. */
import type { CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { finishNewAgents, tokensOf } from "./agent-tokens.ts";
import { readDirectory, type ClusterDirectory } from "./directory/index.ts";
import { describeJoinAddresses, describeNextSteps } from "./steps.ts";

export const offlineFlag = flag(
  "bool",
  "offline",
  "Only change the directory, because the cluster is down. The next push creates the tokens.",
);

/** Returns whether a command that adds machines contacts the cluster. */
export const isOnline = (
  { flags }: CommandContext,
  { isUpgraded, record, primary }: ClusterDirectory,
): boolean => !flags.bool("offline") && (!isUpgraded || record.created.includes(primary));

/**
 * Creates the tokens of machines if the cluster is there, and prints what is still to do.
 *
 * @param names the paths of their directories
 * @param result says what the command has written
 * @throws {Failure} if the cluster should be there, but does not get the tokens
 */
export async function finishNewMachines(
  context: CommandContext,
  root: string,
  names: readonly string[],
  result: string,
): Promise<void> {
  const directory = await readDirectory(context.platform.disk, root);
  const machines = directory.machines.filter(({ name }) => names.includes(name));
  // A new SSH destination must be possible while the cluster is down.
  const isOnlySsh = context.flags.has("ssh") && !machines.some(({ awaitsTokens }) => awaitsTokens);
  const needsTokens = !isOnlySsh && machines.flatMap(tokensOf).length > 0;
  const isCreating = needsTokens && isOnline(context, directory);
  if (isCreating) await finishNewAgents(context, root, names);
  const steps = describeNextSteps(directory, machines, needsTokens && !isCreating);
  context.stdout(result + steps + describeJoinAddresses(directory, machines));
}
