/** The life of a wrapper: start and register the app, follow its settings, drain and stop. */
import { pause } from "../platform/index.ts";
import { settingsOf } from "../status/index.ts";
import { AgentApi } from "./agent-api.ts";
import { Instance } from "./instance.ts";
import { requireFreePort } from "./ports.ts";
import { Rollout } from "./rollout/rollout.ts";
import type { AppEnd, RunOptions } from "./run-options.ts";
import { StateFile } from "./state-file.ts";

/**
 * Runs an app as an instance of a service, until the signal aborts or the app ends by itself. The
 * app starts without the agent, unless it needs settings and has none saved. No fault of the agent,
 * the token or the keys ends it.
 *
 * @returns how the app has ended, or undefined if the signal aborted before its start
 * @throws {RunError} if the app's port is taken
 */
export async function runService(given: RunOptions): Promise<AppEnd | undefined> {
  // This comes first, because the port's owner may be an instance with the same ID.
  await requireFreePort(given);
  await using file = new StateFile(given);
  await file.load();

  const exited = new AbortController();
  const options = { ...given, signal: AbortSignal.any([given.signal, exited.signal]) };
  const onExit = (): void => exited.abort();
  const api = new AgentApi(options);

  let rollout: Rollout | undefined;
  using instance: Instance = new Instance(api, file, options, {
    onChange() {
      if (rollout !== undefined) rollout.step({ kind: "tick" });
      else if (instance.status.state === "ended" && !given.signal.aborted) onExit();
    },
    onLeftBehind: () => rollout?.step({ kind: "left-behind" }),
  });
  if (options.prefixes.length === 0) instance.launch(settingsOf([]));
  else rollout = new Rollout({ api, instance, file, onExit }, options);

  await pause(options.platform.clock, Infinity, options.signal);
  if (exited.signal.aborted) return await instance.reportEnd();

  const { isOrderly, end } = await instance.stop(rollout?.isOnTrial ?? false);
  if (isOrderly) await rollout?.noteOrderlyStop();
  return end;
}
