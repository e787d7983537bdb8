/** The life of a wrapper: register, start the app, follow its settings, then drain and stop. */
import { pause } from "../platform/index.ts";
import { settingsOf, type Settings } from "../status/index.ts";
import { AgentApi } from "./agent-api.ts";
import { Instance, requireFreePort } from "./instance.ts";
import { Registration } from "./registration.ts";
import { RolloutStore, type PrefixState } from "./rollout-store.ts";
import { Rollout, validateSettings } from "./rollout.ts";
import { RunError, type AppEnd, type RunOptions } from "./run-options.ts";

const RETRY_MS = 1000;

/**
 * Runs an app as an instance of a service, until the signal aborts or the app exits by itself.
 * Either way, and also after an error, it leaves no registration and no app behind.
 *
 * @returns how the app has exited, or undefined if the signal aborted before its start
 * @throws {RunError} if the instance cannot start
 */
export async function runService(given: RunOptions): Promise<AppEnd | undefined> {
  // This comes first, because the port's owner may be an instance with the same ID.
  await requireFreePort(given);

  const exited = new AbortController();
  const options = { ...given, signal: AbortSignal.any([given.signal, exited.signal]) };
  const { platform, service, prefix, signal, log } = options;
  const api = new AgentApi(options);
  const registration = new Registration(api, options);
  const instance = new Instance(registration, options, () => exited.abort());

  let rollout: Rollout | undefined;
  let end: AppEnd | undefined;
  try {
    await retryUntilTimeout(options, () => registration.start());

    if (prefix === undefined) {
      const none = settingsOf("", []);
      await instance.start([none], none);
      await pause(platform.clock, Infinity, signal);
    } else {
      const store = new RolloutStore(api, { prefix, service: service.Name }, signal);
      const state = await retryUntilTimeout(options, () => store.read());
      await retryUntilTimeout(options, () => store.requireWriteAccess());

      const { candidates, preferred } = chooseSettings(options, state);
      const settings = await instance.start(candidates, preferred);
      signal.throwIfAborted();
      log(`Running with settings ${settings.version}`);

      rollout = new Rollout({ api, instance, registration, prefix, settings }, options);
      await rollout.follow();
    }
  } catch (error) {
    const isInterrupted =
      error === signal.reason || (given.signal.aborted && error instanceof RunError);
    if (!isInterrupted) throw error;
  } finally {
    end = await instance.stop();
    await rollout?.release();
  }
  return end;
}

/** Repeats a request while the agent or the servers are down, as they can be after a reboot. */
async function retryUntilTimeout<T>(options: RunOptions, attempt: () => Promise<T>): Promise<T> {
  const { platform, timeoutMs, signal, log } = options;
  const endAt = platform.clock.now() + timeoutMs;

  for (let count = 0; ; count += 1) {
    signal.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      const isTransient = error instanceof RunError && error.isTransient;
      if (!isTransient || platform.clock.now() >= endAt) throw error;
    }
    if (count === 0 && !signal.aborted) log(`Waiting up to ${timeoutMs / 1000}s for the agent`);
    await pause(platform.clock, RETRY_MS, signal);
  }
}

/**
 * Returns the settings that a starting instance tries, in order. It needs no turn, because it has
 * no callers to lose. The copy is validated too, because any instance's token can write it.
 *
 * @throws {RunError} if there are no valid settings
 */
function chooseSettings(options: RunOptions, { current, good, turn }: PrefixState) {
  const { prefix, log } = options;
  const isEmpty = current.values.size === 0;
  if (isEmpty) log(`Warning: ${prefix} has no settings`);

  let order: readonly Settings[] = [current];
  if (good !== undefined && good.version !== current.version) {
    if (isEmpty) order = [good];
    else order = turn?.Version === current.version ? [good, current] : [current, good];
  }

  const problems = order.map((settings) => validateSettings(options, settings));
  const candidates = order.filter((_, at) => problems[at] === undefined);
  const preferred = candidates.find((settings) => settings === good) ?? candidates[0];
  if (preferred === undefined) {
    throw new RunError(`the settings under ${prefix} are invalid: ${problems[0]}`);
  }
  return { candidates, preferred };
}
