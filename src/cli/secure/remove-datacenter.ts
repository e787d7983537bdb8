/** `rollcall secure remove datacenters/NAME`: removes a secondary datacenter with its machines. */
import { Failure, type CommandContext } from "../base/command.ts";
import { syncTokens } from "./agent-tokens.ts";
import { AUTO_CONFIG_DIRECTORY } from "./auto-config-files.ts";
import {
  changeDirectory,
  readDirectory,
  readKeys,
  removeHolder,
  removeMarker,
  removeTree,
  type ClusterDirectory,
} from "./directory/index.ts";
import { describeRemoval } from "./remove-steps.ts";

/**
 * Returns the datacenter that the arguments name, if any. Naming all of its machines isn't enough,
 * because an operator who has lost them may want to replace them.
 *
 * @throws {Failure} if it cannot be removed
 */
export function findRemovedDatacenter(
  { root, primary, datacenters, record }: ClusterDirectory,
  args: readonly string[],
): string | undefined {
  const [name] = args.flatMap(
    (given) => /^datacenters\/(.+)$/.exec(given)?.[1]?.toLowerCase() ?? [],
  );
  if (name === undefined) return undefined;
  if (args.length > 1) throw new Failure(`Pass datacenters/${name} alone. Nothing was changed.`);
  if (name === primary) {
    throw new Failure(`${name} is the primary datacenter, so it can't be removed.`);
  }
  const known = [...datacenters, ...record.removed.map(({ datacenter }) => datacenter)];
  if (known.includes(name)) return name;
  throw new Failure(`${root} has no datacenter named ${name}. Nothing was changed.`);
}

/** Revokes the keys and deletes the tokens. The next push stops the agents. */
export async function removeDatacenter(
  context: CommandContext,
  root: string,
  datacenter: string,
): Promise<void> {
  const { flags, platform, stdout } = context;
  const { disk } = platform;
  await changeDirectory(platform, root, async (directory) => {
    const machines = directory.machines.filter((machine) => machine.datacenter === datacenter);
    const keys = await Promise.all(machines.map((machine) => readKeys(disk, machine)));
    for (const [at, machine] of machines.entries()) {
      const replication = machine.setting("acl.tokens.replication");
      await removeHolder(disk, directory, machine, keys[at] ?? [], [replication]);
    }
    await removeMarker(disk, root, datacenter);
    // The datacenter is listed for as long as its clients' directory exists.
    for (const name of ["nodes", "server", AUTO_CONFIG_DIRECTORY, "client"]) {
      await removeTree(disk, `${root}/${datacenter}-${name}`);
    }
  });

  const after = await readDirectory(disk, root);
  const isOffline = flags.bool("offline");
  if (!isOffline) await syncTokens(context, after, { names: [] });
  const removed = after.record.removed.filter((one) => one.datacenter === datacenter);
  stdout(`Removed datacenter ${datacenter} and its machines.\n`);
  stdout(describeRemoval(after, removed, { isOffline }));
}
