/**
 * Registers the containers of the local Docker or Podman engine as services, and deregisters those
 * that have ended or have been told to stop.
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
import { isAnyAddress, isLoopbackIp } from "../../config/index.ts";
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
  belongsTo,
  healthCheckIdOf,
  healthOf,
  isContainerService,
  namesService,
  servicesOfContainer,
  withContainerHealth,
  type Container,
  type ContainerHost,
  type ContainerState,
  type Inspection,
} from "./container-services.ts";
import { StopSignals } from "./stop-signals.ts";

export interface ContainerWatchOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly nodeName: string;
  /** The address of the node, which lookups return for a service without an address. */
  readonly advertiseAddr: string;
  readonly bindAddr: string;
  /**
   * The address of the engine: `unix:///path` or `tcp://host:port`. With "", the environment
   * variable DOCKER_HOST applies, or else Docker's socket.
   */
  readonly host: string;
  /** Returns the present token for the services. */
  readonly token: () => string;
  readonly services: Pick<LocalServices, "registerService" | "deregisterService" | "updateTtl">;
  readonly state: Pick<LocalState, "services" | "checks" | "checksOfService">;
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
  // A container that is stopped or removed while it waits for a restart has no `die` event.
  event: "start kill die died stop destroy pause unpause rename health_status".split(" "),
};

const CANNOT_REGISTER = "Cannot register a container from its labels";
const ON_LOOPBACK =
  "A container's port is published only on loopback, so other machines can't reach its service; publish the port on the node's address";

/** One comparison of the containers with the registered services. */
interface Comparison {
  readonly host: ContainerHost;
  /** The IDs of the services that stay registered. */
  readonly wanted: Set<string>;
  readonly warnings: Set<string>;
  /** False if the next comparison should follow soon, even without an event. */
  isSettled: boolean;
}

/** The engine does not know the path, for example because it has removed that container. */
class NotFoundError extends Error {}

/** Keeps the agent's services in sync with the containers, until the result is disposed. */
export function watchContainers(options: ContainerWatchOptions): Disposable {
  const stopped = new AbortController();
  void new ContainerWatch(options).run(stopped.signal);
  return { [Symbol.dispose]: () => stopped.abort() };
}

/**
 * Returns the address at which checks probe published ports. On loopback, Docker's userland proxy
 * accepts connections even if nothing listens in the container. So checks use the address that
 * callers get or, behind NAT, the address at which their connections arrive.
 */
async function findCheckAddress({
  platform: { network },
  advertiseAddr,
  bindAddr,
}: ContainerWatchOptions): Promise<string> {
  const isOwn = network.interfaces().some(({ address }) => address === advertiseAddr);
  if (isOwn || isLoopbackIp(advertiseAddr)) return advertiseAddr;
  if (!isAnyAddress(bindAddr)) return bindAddr;
  return (await network.sourceAddressFor(advertiseAddr)) ?? "127.0.0.1";
}

class ContainerWatch {
  readonly #options: ContainerWatchOptions;
  readonly #stopSignals: StopSignals;
  /** Problems that were logged, so that each is logged once. */
  #reported = new Set<string>();

  constructor(options: ContainerWatchOptions) {
    this.#options = options;
    this.#stopSignals = new StopSignals(options.platform.clock);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#options;
    let lastError = "";
    while (!signal.aborted) {
      using connection = new Connection(signal);
      try {
        const checkAddress = await findCheckAddress(this.#options);
        const readEvents = this.#stopSignals.createReader();
        const sinceS = Math.floor(platform.clock.wallMs() / 1000) - OVERLAP_S;
        const filters = encodeURIComponent(JSON.stringify(EVENTS));
        void this.#request(`/events?since=${sinceS}&filters=${filters}`, {
          signal: connection.signal,
          onData: (bytes) => {
            readEvents(bytes);
            connection.wake();
          },
        }).then(
          () => connection.end(new Error("the engine closed the event stream")),
          (error: unknown) => connection.end(error),
        );
        while (!connection.signal.aborted) {
          const isSettled = await this.#compare(checkAddress, connection.signal);
          if (lastError !== "") logger.info("Reconnected to the container engine");
          lastError = "";
          await connection.wait(platform, isSettled ? COMPARE_INTERVAL_MS : RETRY_MS);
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
   * @returns whether the state of each container is known, and changes only with an event
   */
  async #compare(checkAddress: string, signal: AbortSignal): Promise<boolean> {
    const { nodeName, services, state, logger, platform } = this.#options;
    const listedMs = platform.clock.now();
    const containers = await this.#read<Container[]>("/containers/json", LIST_TIMEOUT_MS, signal);
    this.#stopSignals.retain(new Set(containers.map(({ Id }) => Id)), listedMs);
    const comparison: Comparison = {
      host: { nodeName, checkAddress },
      wanted: new Set(),
      warnings: new Set(),
      isSettled: true,
    };
    const labeled = containers.filter(namesService);

    for (let start = 0; start < labeled.length; start += INSPECT_BATCH_SIZE) {
      const batch = labeled.slice(start, start + INSPECT_BATCH_SIZE);
      const inspections = await Promise.all(
        batch.map((container) =>
          this.#inspect(container.Id, signal).catch((error: unknown) => {
            this.#warn(comparison, container, CANNOT_REGISTER, { problem: messageOf(error) });
            return undefined;
          }),
        ),
      );
      for (const [index, container] of batch.entries()) {
        signal.throwIfAborted();
        await this.#compareContainer(comparison, container, inspections[index]);
      }
    }
    this.#reported = comparison.warnings;

    const ended = [...state.services]
      .filter(([id, { service }]) => isContainerService(service.Meta) && !comparison.wanted.has(id))
      .map(([id]) => id);
    for (const id of ended) {
      await services.deregisterService(id);
      logger.info("Deregistered a stopped container's service", { service: id });
    }
    return comparison.isSettled;
  }

  /** Registers the services that a container should have, and adds them to the comparison. */
  async #compareContainer(
    comparison: Comparison,
    container: Container,
    inspection: Inspection | undefined,
  ): Promise<void> {
    if (inspection === undefined) {
      // The container's state is unknown. Its services stay registered, and their checks decide.
      for (const [id, { service }] of this.#options.state.services) {
        if (belongsTo(service.Meta, container)) comparison.wanted.add(id);
      }
      comparison.isSettled = false;
      return;
    }
    const status = inspection.State.Status;
    if (status !== "running" && status !== "restarting") return;
    if (status === "running" && this.#stopSignals.isStopping(container.Id, inspection)) {
      comparison.isSettled = false;
      return;
    }

    const found = servicesOfContainer(container, inspection, comparison.host);
    const report = (problem: unknown): void =>
      this.#warn(comparison, container, CANNOT_REGISTER, { problem: messageOf(problem) });
    found.problems.forEach(report);
    for (const port of found.loopbackPorts) {
      this.#warn(comparison, container, ON_LOOPBACK, { port });
    }
    for (const service of found.services) {
      comparison.wanted.add(service.ID);
      await this.#update(service, inspection.State).catch(report);
    }
  }

  /**
   * Inspects a container, and the container whose network it uses.
   *
   * @param users the containers through which this one was reached, which end a cycle
   */
  async #inspect(
    id: string,
    signal: AbortSignal,
    users: readonly string[] = [],
  ): Promise<Inspection> {
    try {
      const own = await this.#read<Inspection>(
        `/containers/${id}/json`,
        INSPECT_TIMEOUT_MS,
        signal,
      );
      const ownerId = /^container:([\w.-]+)$/.exec(own.HostConfig?.NetworkMode ?? "")?.[1];
      if (ownerId === undefined || users.includes(ownerId)) return own;
      const owner = await this.#inspect(ownerId, signal, [...users, id]);
      return { ...own, networkOwner: owner.networkOwner ?? owner };
    } catch (error) {
      if (error instanceof NotFoundError) return { State: { Status: "removed" } };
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

    const health = healthOf(current);
    const checkId = healthCheckIdOf(service.ID);
    // A registration writes the check's present output to the catalog, whereas a later change of
    // only the output is deferred. So the reason for a failure is stored first.
    if (health?.status === "critical" && state.checks.get(checkId)?.check.Status === "critical") {
      await services.updateTtl(checkId, health.status, health.output);
    }

    const definition = { ...withContainerHealth(service, current), Token: token() };
    if (!this.#isRegistered(definition)) {
      await services.registerService(definition, { origin: "api", replaceExistingChecks: true });
      logger.info("Registered a container's service", { service: service.ID });
    }
    if (health !== undefined) await services.updateTtl(checkId, health.status, health.output);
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

    // Checks come and go with a restart. Those that someone has added through the API can stay.
    const hasOldCheck = state.checksOfService(service.ID).some(({ check: { CheckID: id } }) => {
      const isOwn = id === healthCheckIdOf(service.ID) || id.startsWith(`service:${service.ID}`);
      return isOwn && !checks.some(({ CheckID }) => CheckID === id);
    });
    if (hasOldCheck) return false;

    return checks.every((check) => {
      const known = state.checks.get(check.CheckID)?.definition;
      // The initial status of a check is not a change, so it is left out of the comparison.
      return known !== undefined && sameRecord(known, { ...check, Status: known.Status });
    });
  }

  /** Logs a warning about a container, unless this comparison or the previous one has logged it. */
  #warn(
    { warnings }: Comparison,
    { Names, Id }: Container,
    message: string,
    details: Readonly<Record<string, string>>,
  ): void {
    const fields = { container: Names?.[0] ?? Id, ...details };
    const key = JSON.stringify(fields);
    if (!this.#reported.has(key) && !warnings.has(key)) this.#options.logger.warn(message, fields);
    warnings.add(key);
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
    {
      signal,
      onData,
    }: { readonly signal: AbortSignal; readonly onData?: (bytes: Uint8Array) => void },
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
