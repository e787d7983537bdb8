/**
 * Writes intentions, several in one log command. One write runs after the other, since each replaces what the leader has read
 * before.
 */
import type { Intention } from "../../model/index.ts";
import { intentionsCommand } from "../state/index.ts";
import { refused, valueOf, type EndpointContext } from "./handler.ts";

interface IntentionChange {
  readonly current: readonly Intention[];
  readonly removed: readonly Intention[];
}

/** The leader encodes all deletions of a write without a pause. */
const REMOVED_MAX = 20_000;

/** @throws {RollcallError} `request/refused`; nothing is changed then */
export async function applyIntentions(
  context: Pick<EndpointContext, "apply">,
  change: IntentionChange,
): Promise<void> {
  if (change.removed.length > REMOVED_MAX)
    throw refused(`The write removes more than ${REMOVED_MAX} intentions. Delete them one by one`);
  const result = valueOf(await context.apply(intentionsCommand(change)));
  const [error] =
    typeof result === "object" && result !== null && "Errors" in result
      ? (result.Errors ?? [])
      : [];
  if (error !== undefined) throw refused(error.What);
}
