/** `rollcall history purge`: erases the past values of keys, or the whole history. */
import type { PurgeStatus, ServerPurge } from "../../model/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { confirmTarget, confirmTargetFlag } from "../api/confirm-target.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  checkArgumentCount,
  checkFlagOrder,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { formatLines, inline } from "../output/lines.ts";

/** The longest time for which the command waits for servers that are still working. */
const WAIT_MAX_MS = 600_000;
const ERROR_PREFIX = "Error purging the history";

type Target = Readonly<{ key: string; recurse: boolean }>;

export const historyPurge: Command = {
  name: "history purge",
  usage: `
Usage: rollcall history purge [options] [KEY]

  Erases the past values of KEY from the history, the Raft log and the Raft
  snapshots of every server. Use it if someone stored a secret by mistake.
  Overwrite or delete the key first, because its current value stays. You can
  still undo changes to other keys. The command lists the backups that may
  still have the values.

      $ rollcall history purge app/password
      $ rollcall history purge -recurse app/secrets/

  Without KEY, it deletes the entire history, including all other records.

  Requires acl:write and asks for confirmation in a terminal. The exit code is 1
  unless all servers have purged within ten minutes. A server that is down
  purges when it returns.`,
  flags: [
    ...clientFlags,
    ...serverFlags.filter(({ name }) => name !== "stale"),
    flag("bool", "recurse", "Erase the past values of all keys that start with KEY."),
    confirmTargetFlag,
  ],
  async run(context) {
    const { args, flags } = context;
    checkFlagOrder(args);
    checkArgumentCount(args, 1);
    const [given, recurse] = [args[0], flags.bool("recurse")];
    const key = given?.replace(/^\//, "");
    // An unset variable in a script must not widen the purge to all keys.
    if (key === "" || (recurse && key === undefined)) {
      throw new Failure("Error! Missing KEY argument");
    }

    using api = await createApiClient(context);
    if (key === undefined) return await purgeEverything(context, api);
    const target = { key, recurse };
    await confirmTarget(
      context,
      api,
      `This erases the past values of ${nameOf(target)}, so you won't be able to restore them`,
    );
    const status = await prefixErrors(ERROR_PREFIX, purgeKeys(context, api, target));
    if (typeof status === "string") throw new Failure(`${ERROR_PREFIX}: ${status}`);
    context.stdout(describeCurrent(target, status.CurrentKeyCount) + describeCopies(status));
    requirePurged(status);
    const servers = (status.Servers ?? []).map(({ Name }) => Name).join(", ");
    context.stdout(`Success! Purged the past values of ${nameOf(target)} on ${servers}\n`);
    return 0;
  },
};

async function purgeEverything(context: CommandContext, api: ApiClient): Promise<number> {
  await confirmTarget(
    context,
    api,
    "This deletes the entire history, so you won't be able to undo earlier changes",
  );
  const { Purged, Missing } = await prefixErrors(ERROR_PREFIX, api.call("DELETE /v1/history"));
  if (Purged?.length) context.stdout(`Purged the history on ${Purged.join(", ")}\n`);

  // Purging all keys erases the logs, which have the past values of all other records too.
  const erasing = purgeKeys(context, api, { key: "", recurse: true });
  const status = await prefixErrors(ERROR_PREFIX, erasing);
  if (typeof status !== "string") context.stdout(describeCopies(status));
  if (Missing?.length) {
    throw new Failure(
      `Error! Not purged: ${Missing.join(", ")}. Run the command again once these servers ` +
        "are reachable.",
    );
  }
  if (typeof status === "string") {
    throw new Failure(`Error! The Raft logs still have past values. ${status}`);
  }
  requirePurged(status);
  return 0;
}

/**
 * Starts a purge, and waits until each server has finished or failed.
 *
 * @returns the reason, if the agent or a server is too old to purge keys
 */
async function purgeKeys(
  context: CommandContext,
  api: ApiClient,
  query: Target,
): Promise<PurgeStatus | string> {
  const { clock } = context.platform;
  const end = clock.now() + WAIT_MAX_MS;
  const response = await api.request("PUT /v1/history/purge", { query });
  if (response.status === 404) return "The agent doesn't support purging keys. Upgrade it first";
  if (response.status !== 200 && response.body.includes("doesn't support purging keys")) {
    return response.body.trim();
  }

  let status = response.value();
  const listWorking = () => (status.Servers ?? []).filter(({ Status }) => Status === "purging");
  const names = listWorking().map(({ Name }) => Name);
  if (names.length > 0) context.stdout(`Waiting for ${names.join(", ")}...\n`);
  while (listWorking().length > 0 && clock.now() < end) {
    status = await api.call("GET /v1/history/purge", { query });
  }
  return status;
}

function requirePurged({ Servers }: PurgeStatus): void {
  const missing = (Servers ?? []).filter(({ Status }) => Status !== "purged");
  if (missing.length === 0) return;
  const lineOf = (server: ServerPurge): string =>
    inline(`  ${server.Name}: ${server.Error || "it is still working"}`);
  throw new Failure(
    `Error! These servers haven't purged yet:\n${missing.map(lineOf).join("\n")}\n` +
      "They finish by themselves once they can. Run the command again to confirm that.",
  );
}

const nameOf = ({ key, recurse }: Target): string =>
  inline(recurse ? `the keys under ${key}` : key);

function describeCurrent(target: Target, count: number): string {
  if (count === 0) return "";
  const subject = target.recurse
    ? `${count} of these keys still ${count === 1 ? "has" : "have"}`
    : `${nameOf(target)} still has`;
  return `${subject} a value, which a purge doesn't erase.\n`;
}

function describeCopies({ Servers, OtherDatacenters }: PurgeStatus): string {
  const files = (Servers ?? []).flatMap(({ Name, Copies }) =>
    (Copies ?? []).map((copy) => (copy.startsWith("s3://") ? copy : `${Name}: ${copy}`)),
  );
  const lines = [
    ...new Set(files),
    ...(OtherDatacenters ?? []).map(
      (name) => `datacenter ${name}, if it has a replicated copy: purge with -datacenter=${name}`,
    ),
    "other keys that have or had the same values, for example after a copy or a move",
    "snapshots and exports that you saved, and settings that apps saved",
  ];
  return `These may still have the values:\n${formatLines(lines.map((line) => `  ${line}`))}`;
}
