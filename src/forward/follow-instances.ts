/** Keeps the list of an upstream's instances up to date, and logs what is wrong with it. */
import type { Api } from "../api/index.ts";
import { messageOf, reasonOf, RollcallError } from "../errors/index.ts";
import {
  backoffMs,
  followQuery,
  pause,
  RepeatLimit,
  waitAtMost,
  type Logger,
  type Platform,
} from "../platform/index.ts";
import type { InstanceConnections } from "./instance-connections.ts";
import { InstanceReader, type InstanceList } from "./instance-reader.ts";
import type { Instance } from "./instance.ts";
import { withoutListener } from "./own-address.ts";
import { SavedInstances, type StateFile } from "./saved-instances.ts";
import { labelOf, type UpstreamSettings } from "./upstream-settings.ts";

/** How long the agent has for its first answer, before the saved list is used. */
export const FIRST_ANSWER_MS = 2000;
/** The interval of reads that cannot block. It is below the 5 s for which `rollcall run` drains. */
const POLL_INTERVAL_MS = 2000;
/** The least time between two blocking queries, which bounds the load from a flapping check. */
const QUERY_INTERVAL_MS = 100;
const RETRY = { firstMs: 250, maxMs: 4000 } as const;

export interface FollowOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly api: Api;
  readonly settings: UpstreamSettings;
  readonly isMesh: boolean;
  readonly file: StateFile | undefined;
  /** Receives each list. While the agent cannot be read, the last list stays in use. */
  readonly onList: (list: InstanceList) => void;
  readonly connections: InstanceConnections;
}

/** Follows the instances until `signal` aborts. Never rejects. */
export async function followInstances(options: FollowOptions, signal: AbortSignal): Promise<void> {
  const { clock, random } = options.platform;
  await using saved = new SavedInstances(clock, options.file);
  // A disk that hangs must not keep the upstream from starting.
  let earlier: readonly Instance[] = [];
  await waitAtMost(
    clock,
    FIRST_ANSWER_MS / 2,
    saved.load().then((all) => void (earlier = all)),
  );
  const { connections } = options;
  const connected = () => connections.instances();
  const reader = new InstanceReader({ ...options, clock, connected }, earlier);
  const publisher = new Publisher(options);

  // The saved list can name a former primary, so it is used only if the agent does not answer.
  // Filtering fails in a sandbox that hides the machine's addresses. The loop reports that.
  const usable = await publisher.filter(earlier).catch(() => []);
  const savedList = { state: "saved", instances: usable } as const;
  const useSaved = (): void => {
    if (publisher.hasList || savedList.instances.length === 0) return;
    reader.noteOutage({ hasAgentAnswered: false });
    publisher.publish(savedList);
  };
  using _timer = clock.after(FIRST_ANSWER_MS, useSaved);

  // Without a leader, the list of any server is better than none.
  let allowsStale = false;
  let beganMs = clock.now();
  await followQuery(clock, signal, {
    read: async (index) => {
      beganMs = clock.now();
      const list = await reader.read({ index, allowsStale }, signal);
      publisher.publish({ state: list.state, instances: await publisher.filter(list.instances) });
      connections.cutOff(await list.findDemoted(), list.instances);
      // After a restart, saved instances would count as those that were healthy last.
      if (list.state !== "fail-open") await saved.save(list.instances);
      allowsStale = false;
      return list.index;
    },
    onResult: (index) => {
      const intervalMs = index === 0 ? POLL_INTERVAL_MS : QUERY_INTERVAL_MS;
      return pause(clock, beganMs + intervalMs - clock.now(), signal);
    },
    onError: (error) => {
      const isUnreachable = error instanceof RollcallError && error.code === "net/dial";
      reader.noteOutage({ hasAgentAnswered: !isUnreachable });
      useSaved();
      publisher.reportFailure(error);
      allowsStale = !publisher.hasList;
    },
    retryMs: (failureCount) => backoffMs(failureCount, RETRY) * (1 + random.float() / 4),
  });
}

/** Passes lists on, and logs each change of their state once. */
class Publisher {
  readonly #options: FollowOptions;
  readonly #fields: { readonly upstream: string };
  readonly #repeats: RepeatLimit;
  #state: InstanceList["state"] | undefined;
  #hasLoggedFailure = false;
  #hasSkipped = false;

  constructor(options: FollowOptions) {
    this.#options = options;
    this.#fields = { upstream: labelOf(options.settings) };
    this.#repeats = new RepeatLimit(options.platform.clock);
  }

  get hasList(): boolean {
    return this.#state !== undefined;
  }

  /** Leaves out the instances whose connections would come back to the listener. */
  async filter(instances: readonly Instance[]): Promise<readonly Instance[]> {
    const { platform, settings, logger } = this.#options;
    const others = await withoutListener(platform, settings.listen, instances);
    const skips = others.length < instances.length;
    if (skips && !this.#hasSkipped) {
      logger.warn("Skipping an instance that has the address of the local port", this.#fields);
    }
    this.#hasSkipped = skips;
    return others;
  }

  publish({ instances, state: given }: InstanceList): void {
    const { logger, onList } = this.#options;
    const state = instances.length === 0 && given !== "unknown" ? "unhealthy" : given;
    if (this.#hasLoggedFailure) logger.info("Reading the instances works again", this.#fields);
    this.#hasLoggedFailure = false;

    if (state !== this.#state && state !== "healthy") {
      logger.warn(problemOf(state, this.#options), this.#fields);
    } else if (state !== this.#state && this.hasList) {
      logger.info("Forwarding to healthy instances", { ...this.#fields, count: instances.length });
    }
    this.#state = state;
    onList({ state, instances });
  }

  reportFailure(error: unknown): void {
    // An agent also answers 403 if no server can resolve the token, which may well be valid.
    const reason = reasonOf(error);
    const isHidden = error instanceof RollcallError && error.code === "request/forbidden";
    const isDenied = isHidden || reason === "token-unknown" || reason === "permission-denied";
    const problem = isDenied
      ? "The ACL token was deleted or lacks permissions"
      : "Cannot read the instances from the agent";
    const admitted = this.#repeats.admit(problem);
    if (admitted === undefined) return;

    this.#hasLoggedFailure = true;
    const effect = this.hasList ? "keeping the last list" : "connections wait for a list";
    const fields = { ...this.#fields, error: messageOf(error), ...admitted };
    this.#options.logger.warn(`${problem}; ${effect}`, fields);
  }
}

function problemOf(
  state: Exclude<InstanceList["state"], "healthy">,
  { isMesh, settings }: FollowOptions,
): string {
  if (state === "saved") return "Using the saved instances until the agent answers";
  if (state === "warning") return "No instance is passing; using those with a warning";
  if (state === "fail-open") return "The service is failing open; using its failing instances";
  if (state === "last-healthy") {
    return "No instance is healthy; trying those that were healthy last";
  }
  if (isMesh) {
    return 'No healthy instance has a sidecar, and only those count in the mesh. To reach a service without sidecars, use "rollcall forward"';
  }
  if (state === "unhealthy") return "No instance is healthy; closing new connections";

  const problem = "No instance found: either the name is unknown, or the ACL token cannot see it";
  const mayMeanTag = settings.kind === "service" && settings.name.includes(".");
  return mayMeanTag ? `${problem}. To select a tag, use ${settings.name}.service` : problem;
}
