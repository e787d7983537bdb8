/**
 * Registers the containers of the local Docker or Podman engine as services, and deregisters those
 * that have ended.
 *
 * Each event of the engine causes a comparison of all running containers with the registered
 * services, so a lost event or a restart of either program has no consequence. Registrations are
 * stored like those of the API: after a restart of this agent the first comparison removes the
 * services of containers that have ended meanwhile.
 *
 * The list of the engine is not enough to know whether a container can serve. It includes
 * containers that are paused or wait for a restart, has their health only in a text for people, and
 * in Docker 20.10 still shows a container as running after the event of its end. So each comparison
 * inspects the containers that have services. The engine answers that after it has stored the
 * change.
 */
import { messageOf } from "../../errors/index.ts";
import { daemonAddress } from "../../checks/index.ts";
import { roundTrip } from "../../http-client/index.ts";
import { sameRecord, type ServiceDefinition } from "../../model/index.ts";
import {
  deadlineSignal,
  dockerHostOf,
  pause,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import type { LocalServices } from "../local/local-services.ts";
import type { LocalState } from "../local/local-state.ts";
import { prepareService } from "../local/prepare-service.ts";
import {
  healthCheckIdOf,
  isContainerService,
  servicesOfContainer,
  withContainerHealth,
  type Container,
  type ContainerState,
} from "./container-services.ts";

export interface ContainerWatchOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly nodeName: string;
  /**
   * The address of the engine: `unix:///path` or `tcp://host:port`. With "", the environment
   * variable DOCKER_HOST applies, or else Docker's socket.
   */
  readonly host: string;
  /** Returns the present token for the services. */
  readonly token: () => string;
  readonly services: Pick<LocalServices, "registerService" | "deregisterService" | "updateTtl">;
  readonly state: Pick<LocalState, "services" | "checks">;
}

/**
 * The interval at which all containers are compared with the registrations. This also refreshes the
 * health of containers, whose checks have a TTL.
 */
const COMPARE_INTERVAL_MS = 30_000;
const RETRY_MS = 5000;
const LIST_TIMEOUT_MS = 10_000;
/**
 * The time limit for inspecting a container. One that hangs blocks its inspection, and delays the
 * next batch by this time.
 */
const INSPECT_TIMEOUT_MS = 3000;
/**
 * The number of containers that are inspected at the same time. One after the other, 30 that hang
 * would let the health checks of all containers expire.
 */
const INSPECT_BATCH_SIZE = 32;
const RESPONSE_MAX_BYTES = 32 * 1024 * 1024;
/**
 * The seconds before the first comparison from which events are requested, so that no change is
 * lost between the comparison and the stream of events.
 */
const OVERLAP_S = 2;
const EVENTS = {
  type: ["container"],
  event: ["start", "die", "died", "pause", "unpause", "rename", "health_status"],
};

/** The engine does not know the path, for example because it has removed that container. */
class NotFoundError extends Error {}

/** Keeps the agent's services in sync with the containers, until the result is disposed. */
export function watchContainers(options: ContainerWatchOptions): Disposable {
  const stopped = new AbortController();
  void new ContainerWatch(options).run(stopped.signal);
  return { [Symbol.dispose]: () => stopped.abort() };
}

class ContainerWatch {
  readonly #options: ContainerWatchOptions;
  /** Problems that were logged, so that each is logged once. */
  #reported = new Set<string>();

  constructor(options: ContainerWatchOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#options;
    let lastError = "";
    while (!signal.aborted) {
      using connection = new Connection(signal);
      try {
        const sinceS = Math.floor(platform.clock.wallMs() / 1000) - OVERLAP_S;
        const filters = encodeURIComponent(JSON.stringify(EVENTS));
        void this.#request(`/events?since=${sinceS}&filters=${filters}`, {
          signal: connection.signal,
          onData: () => connection.wake(),
        }).then(
          () => connection.end(new Error("the engine closed the event stream")),
          (error: unknown) => connection.end(error),
        );
        while (!connection.signal.aborted) {
          const isComplete = await this.#compare(connection.signal);
          if (lastError !== "") logger.info("Reconnected to the container engine");
          lastError = "";
          await connection.wait(platform, isComplete ? COMPARE_INTERVAL_MS : RETRY_MS);
        }
        throw connection.signal.reason;
      } catch (error) {
        if (signal.aborted) return;
        const text = messageOf(error);
        if (text !== lastError) {
          logger.warn(
            "Cannot list containers, so their services stay registered; check containers.host and the agent's access to the socket",
            {
              error: text,
            },
          );
        }
        lastError = text;
      }
      await pause(platform.clock, RETRY_MS, signal);
    }
  }

  /**
   * Registers and deregisters what has changed.
   *
   * @returns whether the engine has reported the state of each container
   */
  async #compare(signal: AbortSignal): Promise<boolean> {
    const { nodeName, services, state, logger } = this.#options;
    const containers = await this.#read<Container[]>("/containers/json", LIST_TIMEOUT_MS, signal);
    const wanted = new Set<string>();
    const problems = new Set<string>();
    let isComplete = true;
    const labeled = containers.flatMap((container) => {
      const found = servicesOfContainer(container, nodeName, containers);
      const label = { container: container.Names?.[0] ?? container.Id };
      const report = (problem: unknown): void => this.#report(problems, messageOf(problem), label);
      const hasLabels = found.services.length > 0 || found.problems.length > 0;
      return hasLabels ? [{ container, found, report }] : [];
    });

    for (let start = 0; start < labeled.length; start += INSPECT_BATCH_SIZE) {
      const batch = labeled.slice(start, start + INSPECT_BATCH_SIZE);
      const states = await Promise.all(
        batch.map(({ container, report }) => this.#inspect(container, signal).catch(report)),
      );
      for (const [index, { found, report }] of batch.entries()) {
        signal.throwIfAborted();
        const current = states[index];
        if (current !== undefined && current.Status !== "running") continue;
        for (const { ID } of found.services) wanted.add(ID);
        if (current === undefined) {
          // The container's state is unknown. Its services stay registered, and their checks
          // decide.
          isComplete = false;
          continue;
        }
        found.problems.forEach(report);
        for (const service of found.services) await this.#update(service, current).catch(report);
      }
    }
    this.#reported = problems;

    const ended = [...state.services]
      .filter(([id, { service }]) => isContainerService(service.Meta) && !wanted.has(id))
      .map(([id]) => id);
    for (const id of ended) {
      await services.deregisterService(id);
      logger.info("Deregistered a stopped container's service", { service: id });
    }
    return isComplete;
  }

  async #inspect({ Id }: Container, signal: AbortSignal): Promise<ContainerState> {
    const target = `/containers/${Id}/json`;
    try {
      return (await this.#read<{ State: ContainerState }>(target, INSPECT_TIMEOUT_MS, signal))
        .State;
    } catch (error) {
      if (error instanceof NotFoundError) return { Status: "removed" };
      throw error;
    }
  }

  /** Registers the service unless the agent has it, and reports the health of its container. */
  async #update(service: ServiceDefinition, current: ContainerState): Promise<void> {
    const { services, state, logger, token } = this.#options;
    // Labels, which a container also inherits from its image, can name any ID. The container would
    // get the traffic of that service, and remove the service at its end. So a container can
    // replace only the service of a container.
    const existing = state.services.get(service.ID)?.service;
    if (existing !== undefined && !isContainerService(existing.Meta)) {
      throw new Error(
        `the ID "${service.ID}" belongs to a service that no container has registered: change SERVICE_ID, or deregister that service`,
      );
    }
    const definition = { ...withContainerHealth(service, current), Token: token() };
    if (!this.#isRegistered(definition)) {
      await services.registerService(definition, { origin: "api", replaceExistingChecks: true });
      logger.info("Registered a container's service", { service: service.ID });
    }
    const health = definition.Checks?.find(
      ({ CheckID }) => CheckID === healthCheckIdOf(service.ID),
    );
    if (health === undefined) return;
    const status = health.Status === "passing" ? "passing" : "critical";
    await services.updateTtl(health.CheckID, status, `The container is ${current.Health?.Status}`);
  }

  /**
   * Returns whether the agent already has this service and its checks. It reads the local state,
   * because the API and `deregister_critical_service_after` also change the services of containers.
   */
  #isRegistered(definition: ServiceDefinition): boolean {
    const { state } = this.#options;
    const { service, checks } = prepareService(definition);
    const entry = state.services.get(service.ID);
    if (entry?.token !== definition.Token || !sameRecord(entry.registered, service)) return false;
    return checks.every((check) => {
      const known = state.checks.get(check.CheckID)?.definition;
      // The initial status of a check is not a change, so it is left out of the comparison.
      return known !== undefined && sameRecord(known, { ...check, Status: known.Status });
    });
  }

  #report(problems: Set<string>, problem: string, label: { readonly container: string }): void {
    const key = `${label.container}: ${problem}`;
    if (!this.#reported.has(key) && !problems.has(key)) {
      this.#options.logger.warn("Cannot register a container from its labels", {
        ...label,
        problem,
      });
    }
    problems.add(key);
  }

  async #read<T>(target: string, timeoutMs: number, signal: AbortSignal): Promise<T> {
    using deadline = deadlineSignal(this.#options.platform.clock, timeoutMs, {
      signal,
      timeoutError: () => new Error("the engine did not respond in time"),
    });
    const text = await this.#request(target, { signal: deadline.signal });
    return JSON.parse(text) as T;
  }

  /**
   * Sends a GET request to the engine, and returns the body.
   *
   * @throws {Error} if there is no successful response
   */
  async #request(
    target: string,
    { signal, onData }: { readonly signal: AbortSignal; readonly onData?: () => void },
  ): Promise<string> {
    const { platform, host } = this.#options;
    const engine = host || dockerHostOf(platform.host);
    const stream = await platform.network.connect(daemonAddress(engine), { signal });
    const response = await roundTrip(
      stream,
      { method: "GET", target, headers: { host: "docker" }, body: "" },
      {
        signal,
        bodyMaxBytes: onData === undefined ? RESPONSE_MAX_BYTES : 0,
        rejectsLongBody: onData === undefined,
        followsRedirects: false,
        ...(onData === undefined ? {} : { onData }),
      },
    );
    const text = new TextDecoder().decode(response.body);
    if (response.statusCode === 404) throw new NotFoundError(`status 404: ${text}`);
    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}: ${text}`);
    if (response.bodyProblem !== undefined) throw new Error(response.bodyProblem);
    return text;
  }
}

/** The connection that receives events. Each event ends the wait for the next comparison. */
class Connection {
  readonly #ended = new AbortController();
  readonly signal: AbortSignal;
  #wakeUp = new AbortController();

  constructor(stopped: AbortSignal) {
    this.signal = AbortSignal.any([stopped, this.#ended.signal]);
  }

  wake(): void {
    this.#wakeUp.abort();
  }

  end(reason: unknown): void {
    this.#ended.abort(reason);
  }

  /** Resolves after the next event, which may have arrived before this call, or after `maxMs`. */
  async wait({ clock }: Pick<Platform, "clock">, maxMs: number): Promise<void> {
    await pause(clock, maxMs, AbortSignal.any([this.signal, this.#wakeUp.signal]));
    this.#wakeUp = new AbortController();
  }

  [Symbol.dispose](): void {
    this.end(undefined);
  }
}
