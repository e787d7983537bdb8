/** `rollcall kv cp` and `rollcall kv mv`: copy and rename keys. */
import type { PlanStep } from "@rollcall/client";
import { createApiClient } from "../api/api-client.ts";
import { withoutLeadingSlash } from "../api/kv-api.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { checkArgumentCount, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { formatNotes, formatStep } from "../plan/format-plan.ts";
import { applyPlan, connectPlanner, orRefusal } from "../plan/run-plan.ts";
import { formatCount } from "./sync/key-folder.ts";
import { inline } from "../output/lines.ts";

const FLAGS = [
  ...clientFlags,
  ...serverFlags,
  flag("bool", "dry-run", "Show the plan without writing anything."),
  flag("bool", "force", "Overwrite existing keys."),
  flag("bool", "recurse", "Treat SOURCE and TARGET as key prefixes."),
];

export const kvCp: Command = {
  name: "kv cp",
  usage: `
Usage: rollcall kv cp [options] SOURCE TARGET

  Copies a key with its flags and expiry time, but not its lock. If a target key
  exists with other content, nothing is copied unless you pass -force. With
  -recurse, neither prefix may contain the other.

      $ rollcall kv cp config/app config/app.old

  Copy all keys that begin with a prefix:

      $ rollcall kv cp -recurse app/ backup/app/`,
  flags: FLAGS,
  run: (context) => transferKeys(context, "copy"),
};

export const kvMv: Command = {
  name: "kv mv",
  usage: `
Usage: rollcall kv mv [options] SOURCE TARGET

  Renames a key, keeping its flags and expiry time. A key is only deleted once
  it exists under its new name. Locked keys can't be moved. If a target key
  exists with other content, nothing is moved unless you pass -force. With
  -recurse, neither prefix may contain the other.

      $ rollcall kv mv config/app config/application

  Rename all keys that begin with a prefix. If the command fails partway
  through, run it again to move the rest:

      $ rollcall kv mv -recurse app/ application/`,
  flags: FLAGS,
  run: (context) => transferKeys(context, "move"),
};

async function transferKeys(context: CommandContext, job: "copy" | "move"): Promise<number> {
  const { args, flags, stdout, stderr } = context;
  checkArgumentCount(args, 2);
  const [source = "", target = ""] = args.map(withoutLeadingSlash);
  const options = { recurse: flags.bool("recurse"), force: flags.bool("force") };
  if (args.length < 2 || (!options.recurse && (source === "" || target === ""))) {
    throw new Failure("Error! Missing SOURCE or TARGET argument");
  }

  using api = await createApiClient(context);
  const planner = await connectPlanner(context, api);
  const planning = planner[job === "move" ? "planMove" : "planCopy"](source, target, options);
  const plan = await orRefusal(`${job} ${source}`, planning, { exists: " Use -force to replace." });
  if (flags.bool("dry-run") || (options.recurse && context.terminalSize?.("stdout"))) {
    for (const step of plan.steps) stdout(formatStep(step, { verb: "Write", showsValues: false }));
  }
  stderr(formatNotes(plan));
  if (flags.bool("dry-run")) return 0;

  const verb = job === "move" ? "Moved" : "Copied";
  // A key is moved once its original is deleted.
  const countKeys = (steps: readonly PlanStep[]): number =>
    steps.filter(({ name, movedKey = name }) => name === movedKey).length;
  const total = formatCount(countKeys(plan.steps), "key");
  const done = await applyPlan(planner, plan, (made) => `${verb} ${countKeys(made)} of ${total}`);
  stdout(`Success! ${verb} ${formatCount(countKeys(done), "key")} to: ${target}\n`);
  if (job === "move") {
    const datacenter = flags.has("datacenter") ? `-datacenter=${flags.text("datacenter")} ` : "";
    stderr(
      `The history still has the moved values under the old name. To erase them, run: rollcall history purge ${datacenter}${options.recurse ? "-recurse " : ""}${inline(source)}\n`,
    );
  }
  return 0;
}
