/** The leader's care for the certificate authority of the service mesh. */
import { messageOf } from "../../errors/index.ts";
import { pause, type Clock, type Logger } from "../../platform/index.ts";
import type { CaContext } from "../endpoints/index.ts";

const CA_RETRY_MS = 5000;

interface CaMaintenanceOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly ca: CaContext;
  /** Whether the certificate authority is in use. Otherwise its code is not even loaded. */
  readonly isUsed: () => boolean;
}

/**
 * Creates the mesh's certificate authority, if no leader has done so, and maintains it until the
 * result is disposed.
 */
export function maintainCa({ clock, logger, ca, isUsed }: CaMaintenanceOptions): Disposable {
  const stopped = new AbortController();
  const { signal } = stopped;
  const run = async (): Promise<void> => {
    while (!signal.aborted) {
      try {
        if (isUsed()) await (await ca.authority()).maintain(signal);
        else await pause(clock, CA_RETRY_MS, signal);
      } catch (error) {
        if (signal.aborted) return;
        const text = "failed to maintain the service mesh CA";
        logger.error(text, { error: messageOf(error) });
        await pause(clock, CA_RETRY_MS, signal);
      }
    }
  };
  void run();
  return { [Symbol.dispose]: () => stopped.abort() };
}
