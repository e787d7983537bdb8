/**
 * Writes intentions, several in one log command. One write runs after the other, since each replaces what the leader has read
 * before.
 */
import type { Intention } from "../../model/index.ts";
import { yieldToEvents } from "../../platform/index.ts";
import { intentionsCommand, type Store } from "../state/index.ts";
import { refused, valueOf, type EndpointContext } from "./handler.ts";

/** A refused write does not wait for Raft, so hundreds of them would run without a pause. */
const YIELD_AFTER_MS = 30;

/** Each resolves with the milliseconds that writes have taken since the last pause. */
const lastWrites = new WeakMap<Store, Promise<number>>();

/** Runs `write` after all earlier ones. */
export function afterOtherWrites<T>(
  { store, platform: { clock } }: Pick<EndpointContext, "store" | "platform">,
  write: () => Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const run = async (earlierMs: number): Promise<number> => {
      const startedAt = clock.now();
      try {
        resolve(await write());
      } catch (error) {
        reject(error);
      }
      const usedMs = earlierMs + clock.now() - startedAt;
      if (usedMs < YIELD_AFTER_MS) return usedMs;
      await yieldToEvents(clock);
      return 0;
    };
    lastWrites.set(store, (lastWrites.get(store) ?? Promise.resolve(0)).then(run));
  });
}

interface IntentionChange {
  readonly current: readonly Intention[];
  readonly removed: readonly Intention[];
}

/** @throws {RollcallError} `request/refused`; nothing is changed then */
export async function applyIntentions(
  context: Pick<EndpointContext, "apply">,
  change: IntentionChange,
): Promise<void> {
  const result = valueOf(await context.apply(intentionsCommand(change)));
  const [error] = typeof result === "object" && result !== null ? (result.Errors ?? []) : [];
  if (error !== undefined) throw refused(error.What);
}
