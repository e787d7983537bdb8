/** `rollcall undo`: reverts one request. The rules are in client/src/undo.ts. */
import type { ApiRequest } from "../../api/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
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
import { formatDifference, linesOf, printable } from "../output/difference.ts";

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
  intentions, policies, roles or binding rules. Use "rollcall history" to find
  the request's index. The command shows a diff, asks for confirmation and never
  overwrites a later write.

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
    return await runUndo(context, api, Number(index));
  },
};

/**
 * Prints the plan, and runs it after a confirmation.
 *
 * @returns the exit code
 */
export async function runUndo(
  context: CommandContext,
  api: ApiClient,
  index: number,
  prefix = "",
): Promise<number> {
  const { flags, stdout } = context;
  const history = await context.connectHistory(
    (url, init) => send(api, url, init),
    context.platform.clock,
  );

  const plan = await history
    .planUndo(index, {
      prefix,
      skipChanged: flags.bool("skip-changed"),
      ignoreGaps: flags.bool("ignore-gaps"),
    })
    .catch((error: unknown) => {
      const advice = ADVICE[(error as { readonly reason?: string }).reason ?? ""] ?? "";
      throw new Failure(
        `Error! Cannot undo ${index}: ${describe(error)}. Nothing was changed.${advice}`,
      );
    });

  for (const { kind, name, id, current, restored, currentFlags, restoredFlags } of plan.steps) {
    stdout(`${restored === undefined ? "Delete" : "Restore"} ${kind} ${printable(name)}\n`);
    stdout(formatDifference(linesOf(current, currentFlags), linesOf(restored, restoredFlags)));
    if (kind !== "acl" || restored !== undefined) continue;

    const record = { kind: name.replace(/\/.*/s, "").replace("-", " "), id };
    const { warning, isUsed } = await describeUsers(context, api, record);
    if (isUsed) context.stderr(warning);
  }
  for (const name of plan.skipped) stdout(`Skip ${printable(name)}: it is locked or has changed\n`);
  if (plan.steps.length === 0) {
    const isDone = plan.skipped.length === 0;
    stdout(isDone ? `Request ${index} has nothing left to undo.\n` : "Nothing was changed.\n");
    return 0;
  }

  const count = plan.steps.length === 1 ? "1 change" : `${plan.steps.length} changes`;
  stdout(
    `\n${[`This reverts ${count} from request ${index}.`, ...plan.warnings.map(printable)].join("\n")}\n`,
  );
  if (!flags.bool("yes")) {
    stdout('Type "yes" to continue: ');
    if ((await context.readLine()).trim() !== "yes") throw new Failure("\nNothing was changed.");
  }

  await history.undo(plan).catch((error: unknown) => {
    throw new Failure(
      `Error! The undo stopped: ${describe(error)}. Run the command again to see what is left.`,
    );
  });
  stdout(`Success! Reverted ${count} from request ${index}\n`);
  return 0;
}

/**
 * Returns the printable message of an error. If the client library has wrapped an error of `send`,
 * it uses that inner error, which names the agent's real address.
 */
const describe = (error: unknown): string =>
  printable(
    messageOf(error instanceof Error && error.cause instanceof RollcallError ? error.cause : error),
  );

/** Sends a request of the client with the settings of the command. */
async function send(api: ApiClient, url: string, init: RequestInit): Promise<Response> {
  const { pathname, searchParams } = new URL(url);
  const { method, body, signal } = init as Required<ApiRequest>;
  const response = await api.send({
    method,
    body,
    signal,
    path: decodeURIComponent(pathname),
    query: [...searchParams],
  });
  const headers = { "Content-Type": "application/json" };
  return new Response(response.body, { status: response.status, headers });
}
