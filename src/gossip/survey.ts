/** Asks several addresses for the members of their pools, without joining those pools. */
import { deadlineSignal, hostPort, type Clock, type Network } from "../platform/index.ts";
import type { MemberList, SurveyLimits } from "./gossip-options.ts";
import { addressesOf } from "./join.ts";
import type { PushPulls } from "./push-pull.ts";

interface SurveyOptions extends SurveyLimits {
  readonly clock: Clock;
  readonly network: Pick<Network, "resolve">;
  readonly defaultPort: number;
  readonly pushPulls: Pick<PushPulls, "pull">;
}

/**
 * Asks the addresses at the same time, and returns their answers in the order of the addresses. An
 * address that is invalid, unreachable or too slow is omitted; a join reports such errors.
 */
export async function survey(
  addresses: readonly string[],
  options: SurveyOptions,
): Promise<readonly MemberList[]> {
  const { addressCount, pushPulls } = options;
  const resolved = await collectInTime(addresses, options, (text) => addressesOf(text, options));
  const targets = [...new Map(resolved.flat().map((target) => [hostPort(target), target]))];
  if (targets.length < addressCount.min) return [];

  const asked = targets.slice(0, addressCount.max);
  return collectInTime(asked, options, async ([address, target], signal) => ({
    address,
    members: await pushPulls.pull(target, signal),
  }));
}

/** Runs `ask` for all items at once, and returns the results that arrive before the timeout. */
async function collectInTime<Item, Result>(
  items: readonly Item[],
  { clock, timeoutMs, signal: stopped }: SurveyOptions,
  ask: (item: Item, signal: AbortSignal) => Promise<Result>,
): Promise<readonly Result[]> {
  const outcomes = await Promise.allSettled(
    items.map(async (item) => {
      stopped.throwIfAborted();
      using deadline = deadlineSignal(clock, timeoutMs, { signal: stopped });
      const { signal } = deadline;
      // The lookup of a host name cannot be canceled, so stop waiting for it when the signal
      // aborts.
      const aborted = new Promise<never>((_, reject) => signal.addEventListener("abort", reject));
      return await Promise.race([ask(item, signal), aborted]).finally(() => deadline.abort());
    }),
  );
  return outcomes.flatMap((outcome) => (outcome.status === "fulfilled" ? [outcome.value] : []));
}
