/** The last step of a push: deletes the secrets of removed machines, or says why they remain. */
import { updateRecord, type RemovedName } from "../directory/index.ts";
import { formatParagraphs } from "./format-plan.ts";
import type { DatacenterPlan } from "./plan-push.ts";
import type { Problem, Push } from "./read-machines.ts";
import { prune, pruneFromWan, retire } from "./removed-machines.ts";
import { mapConcurrently } from "./ssh-sessions.ts";

/**
 * Each push tries a removed machine again, until `-force` with its name gives it up. It is usually
 * dead, so that is only a warning, unless it shows a sign of life or the push names it.
 */
export async function finishRemovals(
  push: Push,
  { group, removals }: DatacenterPlan,
): Promise<readonly Problem[]> {
  if (removals.length === 0) return [];
  const { context, directory } = push;
  const isNamed = context.args.length > 0;
  const givesUp = isNamed && context.flags.bool("force");
  const members = await group.readMembers();
  const done: RemovedName[] = [];
  const problems: Problem[] = [];
  const warnings: Problem[] = [];

  await mapConcurrently(removals, async ({ former, remains }) => {
    const { name, node, datacenter } = former;
    let reason = remains.kind === "unreachable" ? remains.reason : undefined;
    if (remains.kind === "running" || remains.kind === "stopped") {
      reason = await retire(push, former, true);
      if (reason === undefined) {
        context.stdout(`Stopped ${name}, and deleted its pushed configuration.\n`);
      }
    }
    const isMember =
      datacenter === group.datacenter &&
      members.has(node) &&
      !directory.machines.some((one) => one.node === node && one.datacenter === datacenter);
    if (isMember) await prune(group, node);
    if (datacenter !== group.datacenter) await pruneFromWan(group, former);

    if (reason === undefined || givesUp) done.push(former);
    if (reason === undefined) return;
    const isAlive = remains.kind !== "unreachable" || (isMember && members.get(node) === true);
    const advice = givesUp
      ? `No push will try it again. If it still exists, disable its agent and delete ${directory.configDir}.`
      : `It may still have its secrets, so each push tries again. To give it up, run rollcall secure push -force ${name}.`;
    const list = !givesUp && (isNamed || isAlive) ? problems : warnings;
    list.push({ name: `${name} (removed)`, text: `${reason}\n${advice}` });
  });
  if (warnings.length > 0) context.stderr(`Warning for ${formatParagraphs(warnings)}`);

  // Later pushes must not connect to these destinations, which may be reused.
  const idOf = ({ name, keys }: RemovedName): string => [name, ...keys].join();
  const ids = new Set(done.map(idOf));
  await updateRecord(context.platform, directory.root, ({ removed }) => ({
    removed: removed.map((one) => (ids.has(idOf(one)) ? { ...one, ssh: "" } : one)),
  }));
  return problems;
}
