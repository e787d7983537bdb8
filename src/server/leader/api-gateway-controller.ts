/**
 * Keeps the status of API gateways and routes, and the `bound-api-gateway` entries, in step with
 * the other config entries.
 */
import type { BindingWrite } from "../../mesh/api-gateway/index.ts";
import { messageOf } from "../../errors/index.ts";
import { timeAt } from "../../encoding/go/index.ts";
import { CONFIG_ENTRIES, type Command, type ConfigEntryKind } from "../../model/index.ts";
import { onThreads, pause, type Logger, type Platform } from "../../platform/index.ts";
import { configEntryCommand, entryStatusCommand, type Store } from "../state/index.ts";
import { isRefusal } from "./copy-entries.ts";

const KINDS = ["api-gateway", "bound-api-gateway", "http-route", "tcp-route"] as const;
/** The kinds that may affect a binding. Intentions, which change most often, do not. */
const BOUND_KINDS = (Object.keys(CONFIG_ENTRIES) as ConfigEntryKind[]).filter(
  (kind) => kind !== "service-intentions",
);
const RETRY_MS = 5000;

interface ControllerOptions {
  readonly platform: Pick<Platform, "clock" | "scheduler">;
  readonly logger: Logger;
  readonly store: Store;
  /**
   * Commits a command through Raft.
   *
   * @throws {RollcallError} the store's error
   */
  readonly apply: (command: Command) => Promise<void>;
}

/** Binds all routes again after each change that can affect them, until it is disposed. */
export function controlApiGateways(options: ControllerOptions): Disposable {
  const { platform, logger, store } = options;
  const stopping = new AbortController();
  const { signal } = stopping;
  let stopWaiting = (): void => {};
  const run = async (): Promise<void> => {
    while (!signal.aborted) {
      try {
        // Each write that makes this result stale starts another round. That includes the writes of
        // this round.
        const result = store.read("API gateways", ({ configEntries }) => {
          const isUsed = KINDS.some((kind) => configEntries.storedCount(kind) > 0);
          if (isUsed) for (const kind of BOUND_KINDS) configEntries.storedCount(kind);
          return { isUsed };
        });
        const { isUsed } = result.value;
        const changed = new Promise<void>((wake) => {
          const waiter = { wake };
          result.addWaiter(waiter);
          stopWaiting = () => result.removeWaiter(waiter);
        });
        if (isUsed) await reconcile(options, signal);
        await changed;
      } catch (error) {
        stopWaiting();
        if (signal.aborted) return;
        logger.warn("Cannot bind API gateway routes; retrying", {
          error: messageOf(error),
        });
        await pause(platform.clock, RETRY_MS, signal);
      }
    }
  };
  void run();
  return {
    [Symbol.dispose]: () => {
      stopping.abort();
      stopWaiting();
    },
  };
}

/**
 * Binds the routes to their gateways, and writes the entries that this changes. A write has no
 * effect if its entry has changed meanwhile.
 *
 * @throws {RollcallError} the last refusal, after all other writes
 */
async function reconcile(
  { platform: { clock, scheduler }, store, apply }: ControllerOptions,
  signal: AbortSignal,
): Promise<void> {
  const { bindRoutes } = await onThreads(clock, import("../../mesh/api-gateway/index.ts"));
  const steps = bindRoutes(store.view().configEntries, timeAt(clock.wallMs()));
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) await scheduler.yield("bulk", "config entries");
  let refusal: Error | undefined;
  for (const write of step.value) {
    signal.throwIfAborted();
    try {
      await apply(commandOf(write));
    } catch (error) {
      if (!isRefusal(error)) throw error;
      refusal = error;
    }
  }
  if (refusal !== undefined) throw refusal;
}

const commandOf = (write: BindingWrite): Command =>
  write.op === "status"
    ? entryStatusCommand(write.entry, write.status)
    : configEntryCommand(write.op, write.entry);
