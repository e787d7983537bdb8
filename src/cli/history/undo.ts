/** `rollcall undo`: reverts one request. The rules are in client/src/plan/. */
import type { Planner, UndoOptions, UndoPlan } from "@rollcall/client";
import { describeUsers } from "../acl/recent-users.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  checkArgumentCount,
  checkFlagOrder,
  Failure,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { formatNotes, formatStep, showsValues, valuesFlag } from "../plan/format-plan.ts";
import { applyPlan, connectPlanner, orRefusal } from "../plan/run-plan.ts";
import { inline } from "../output/lines.ts";

export const undoFlags = [
  flag(
    "bool",
    "ignore-gaps",
    "Restore anything that is still deleted, even if the history has a gap after the request.",
  ),
  flag(
    "bool",
    "skip-changed",
    "Skip anything that is locked or has since changed, and revert the rest.",
  ),
  valuesFlag,
  flag("bool", "yes", "Skip the confirmation prompt."),
];

/** The advice that is appended to an `UndoError`, by its reason. */
const ADVICE: Readonly<Record<string, string>> = {
  changed: " Pass -skip-changed to revert any remaining changes.",
  gap: " If the gap is after the request, -ignore-gaps restores what is still deleted.",
};

export const undo: Command = {
  name: "undo",
  usage: `
Usage: rollcall undo [options] INDEX

  Reverts the changes that a single request made to keys, config entries,
  intentions, prepared queries, policies, roles or binding rules. Use "rollcall
  history" to find the request's index. The command shows a plan, asks for
  confirmation and never overwrites a later write. If it can't revert the whole
  request, it lists what is missing and exits with code 1.

  A deleted policy or role is restored with its original ID, so tokens that used
  it work again. This requires acl:write.

      $ rollcall undo 844`,
  flags: [...clientFlags, ...serverFlags.filter(({ name }) => name !== "stale"), ...undoFlags],
  async run(context) {
    checkFlagOrder(context.args);
    checkArgumentCount(context.args, 1);
    const [index = ""] = context.args;
    if (!/^[1-9]\d{0,14}$/.test(index)) {
      throw new Failure('Error! INDEX must be an index from "rollcall history"');
    }
    using api = await createApiClient(context);
    return await runUndo(context, api, `undo ${index}`, (planner, options) =>
      planner.planUndo(Number(index), options),
    );
  },
};

/**
 * Prints the plan, and applies it after a confirmation.
 *
 * @param job completes "Cannot …"
 * @returns the exit code
 */
export async function runUndo(
  context: CommandContext,
  api: ApiClient,
  job: string,
  makePlan: (planner: Planner, options: UndoOptions) => Promise<UndoPlan>,
): Promise<number> {
  const { flags, stdout } = context;
  const planner = await connectPlanner(context, api);
  const options = {
    skipChanged: flags.bool("skip-changed"),
    ignoreGaps: flags.bool("ignore-gaps"),
  };
  const plan = await orRefusal(job, makePlan(planner, options), ADVICE);
  const { index, requests, steps, skipped } = plan;
  const source =
    requests.length > 1
      ? `${requests.length} requests, ${requests[0]} to ${index}`
      : `request ${index}`;

  await printSteps(context, api, plan);
  const count = steps.length === 1 ? "1 change" : `${steps.length} changes`;
  if (steps.length > 0) {
    stdout(`\nThis reverts ${count} from ${source}.\n${formatNotes(plan)}`);
    if (!flags.bool("yes")) {
      stdout('Type "yes" to continue: ');
      if ((await context.readLine()).trim() !== "yes") throw new Failure("\nNothing was changed.");
    }
  }

  await applyPlan(planner, plan, ({ length }) => `Reverted ${length} of ${count}`);
  if (steps.length > 0) {
    const rest = skipped.length > 0 ? `, and skipped ${skipped.length}` : "";
    stdout(`Success! Reverted ${count} from ${source}${rest}\n`);
  } else {
    const isDone = skipped.length === 0;
    stdout(formatNotes(plan));
    stdout(isDone ? `Request ${index} has nothing left to undo.\n` : "Nothing was changed.\n");
  }
  return 0;
}

async function printSteps(context: CommandContext, api: ApiClient, plan: UndoPlan): Promise<void> {
  const style = { verb: "Restore", showsValues: showsValues(context) };
  for (const step of plan.steps) {
    context.stdout(formatStep(step, style));
    if (step.kind !== "acl" || step.restored !== undefined) continue;

    const record = { kind: step.name.replace(/\/.*/s, "").replace("-", " "), id: step.id };
    const { warning, isUsed } = await describeUsers(context, api, record);
    if (isUsed) context.stderr(warning);
  }
  for (const name of plan.skipped) {
    context.stdout(`Skip ${inline(name)}: it is locked or has changed\n`);
  }
}
