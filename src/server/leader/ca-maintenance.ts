/** Creates the mesh's certificate authority after an election, if no leader has done so, and maintains it. */
import { messageOf } from "../../errors/index.ts";
import { pause, type Clock, type Logger } from "../../platform/index.ts";
import type { CaContext } from "../endpoints/index.ts";

const RETRY_MS = 5000;

export interface CaMaintenanceOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly ca: CaContext;
  /** An authority that is not in use is not loaded. */
  readonly isUsed: () => boolean;
}

/** Runs until it is disposed. */
export function maintainCa({ clock, logger, ca, isUsed }: CaMaintenanceOptions): Disposable {
  const stopped = new AbortController();
  const { signal } = stopped;
  const run = async (): Promise<void> => {
    while (!signal.aborted) {
      try {
        if (isUsed()) await (await ca.authority()).maintain(signal);
        else await pause(clock, RETRY_MS, signal);
      } catch (error) {
        if (signal.aborted) return;
        const text = "failed to maintain the CA of the service mesh";
        logger.error(text, { error: messageOf(error) });
        await pause(clock, RETRY_MS, signal);
      }
    }
  };
  void run();
  return { [Symbol.dispose]: () => stopped.abort() };
}
