/** Reloads the configuration after one of its files has changed (`auto_reload_config`). */
import type { LoadedConfig } from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import { sameRecord } from "../../model/index.ts";
import { pause, type Clock, type Logger } from "../../platform/index.ts";

const INTERVAL_MS = 10_000;

export interface ConfigWatcherOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The configuration at the start. */
  readonly loaded: LoadedConfig;
  readonly readConfig: () => Promise<LoadedConfig>;
  readonly reload: () => Promise<void>;
}

/** Reloads the configuration whenever its files change, until the result is disposed. */
export function watchConfig(options: ConfigWatcherOptions): Disposable {
  const stopped = new AbortController();
  void compareUntil(stopped.signal, options);
  return { [Symbol.dispose]: () => stopped.abort() };
}

async function compareUntil(signal: AbortSignal, options: ConfigWatcherOptions): Promise<void> {
  const { clock, logger, readConfig, reload } = options;
  let latest = options.loaded.config;
  let lastError = "";
  for (;;) {
    await pause(clock, INTERVAL_MS, signal);
    if (signal.aborted) return;
    try {
      const { config } = await readConfig();
      lastError = "";
      if (sameRecord(config, latest)) continue;
      latest = config;
      logger.info("configuration files have changed, reloading");
      await reload();
    } catch (error) {
      const text = messageOf(error);
      // The same invalid file is reported once.
      if (text !== lastError) logger.error("Failed to reload config", { error: text });
      lastError = text;
    }
  }
}
