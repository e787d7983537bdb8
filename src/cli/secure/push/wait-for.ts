/** Polls a condition of the cluster. */
import { pause } from "../../../platform/index.ts";
import type { CommandContext } from "../../base/command.ts";
import { timeoutMsOf } from "../acl-connection.ts";

const POLL_MS = 500;
/** A shorter wait isn't worth a line of output. */
const ANNOUNCE_AFTER_MS = 20_000;

/**
 * Repeats `validate` until it finds no problem, and returns the problem that outlasts the timeout.
 *
 * @param timeoutMs undefined stands for the value of `-timeout`
 */
export async function waitFor(
  context: CommandContext,
  timeoutMs: number | undefined,
  validate: () => Promise<string | undefined>,
): Promise<string | undefined> {
  const { clock } = context.platform;
  const startMs = clock.now();
  for (let isAnnounced = false; ;) {
    const problem = await validate();
    const elapsedMs = clock.now() - startMs;
    if (problem === undefined || elapsedMs >= (timeoutMs ?? timeoutMsOf(context))) return problem;
    if (!isAnnounced && elapsedMs >= ANNOUNCE_AFTER_MS) {
      context.stderr(`Waiting: ${problem}.\n`);
    }
    isAnnounced = elapsedMs >= ANNOUNCE_AFTER_MS;
    await pause(clock, POLL_MS, new AbortController().signal);
  }
}
