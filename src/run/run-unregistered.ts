/** `rollcall run -no-register`: runs an app with its settings, and only reads from the cluster. */
import { messageOf } from "../errors/index.ts";
import { pause } from "../platform/index.ts";
import { settingsOf, type Settings } from "../status/index.ts";
import { AgentApi } from "./agent-api.ts";
import { AppRun } from "./app-run.ts";
import { followKeys } from "./rollout/follow-keys.ts";
import type { Input } from "./rollout/messages.ts";
import type { AppEnd, RunOptions } from "./run-options.ts";

/** How long the app keeps running after a change, so that several writes cause one restart. */
const QUIET_MS = 1000;

/**
 * Runs the app until the signal aborts or the app ends by itself, and restarts it whenever its
 * settings change. It has no trials, and saves nothing.
 *
 * @returns how the app has ended, or undefined if the signal aborted before its start
 * @throws {RunError} if the app can't be started
 */
export async function runUnregistered(given: RunOptions): Promise<AppEnd | undefined> {
  const done = new AbortController();
  using _following = { [Symbol.dispose]: () => done.abort() };
  const options = { ...given, signal: AbortSignal.any([given.signal, done.signal]) };
  const { platform, app, prefixes, signal, log } = options;

  let latest: Settings | undefined = prefixes.length === 0 ? settingsOf([]) : undefined;
  let changed = new AbortController();
  const waitForChange = () =>
    pause(platform.clock, Infinity, AbortSignal.any([signal, changed.signal]));
  const onInput = (input: Input): void => {
    const settings = input.kind === "keys" ? input.keys.settings : undefined;
    if (settings === undefined || settings.version === latest?.version) return;
    latest = settings;
    changed.abort();
  };
  followKeys({ api: new AgentApi(options), acceptsStale: true, onInput }, options);
  if (latest === undefined) await waitForChange();

  let end: AppEnd | undefined;
  while (!signal.aborted) {
    changed = new AbortController();
    const run: AppRun = new AppRun(await app.start(latest as Settings), options, () => {
      if (run.end !== undefined && run.stopLevel === "none") done.abort();
    });
    // Replaced settings can be secrets, and no rollback needs them.
    await app.prepare?.([]).catch((error: unknown) => log(`Warning: ${messageOf(error)}`));
    await waitForChange();
    await pause(platform.clock, QUIET_MS, signal);
    if (!signal.aborted) log("Restarting the app, because its settings have changed");
    end = await run.stop();
  }
  return end;
}
