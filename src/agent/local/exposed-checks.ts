/**
 * `expose { checks = true }`: runs the HTTP and gRPC checks of a service through its proxy, for
 * services that the agent cannot reach. Each check gets a port between `ports.expose_min_port` and
 * `ports.expose_max_port`, on which the proxy serves only its path. It keeps the port after a
 * restart of the agent, because the rules of `connect redirect-traffic` contain it.
 */
import { GRPC_HEALTH_PATH } from "../../checks/index.ts";
import { getOrCreate } from "../../collections/index.ts";
import { endpointOf, parseDialAddress, parseUrl } from "../../http-client/index.ts";
import { oncePer, sameRecord, type CheckDefinition, type NodeService } from "../../model/index.ts";
import type { IpAddress } from "../../platform/index.ts";
import type { CheckPath } from "./local-state.ts";
import type { RegistrationContext } from "./registration-context.ts";
import type { RegistrationStore } from "./registration-store.ts";

interface Exposure {
  readonly proxy: NodeService;
  readonly path: CheckPath;
}
type Target = Pick<CheckPath, "Path" | "LocalPathPort" | "Protocol">;

interface ExposedChecksOptions extends RegistrationContext {
  readonly store: Pick<RegistrationStore, "exposedPorts" | "saveExposedPorts">;
}

export class ExposedChecks {
  readonly #context: ExposedChecksOptions;
  /**
   * Ports from before the restart, by the ID of checks that are not exposed again yet. Their config
   * entries can be unknown.
   */
  readonly #reserved: Map<string, number>;
  /** The proxy and the path through which each exposed check runs, by check ID. */
  #exposures: ReadonlyMap<string, Exposure> = new Map();
  #withoutPortCount = 0;

  constructor(context: ExposedChecksOptions) {
    this.#context = context;
    this.#reserved = new Map(context.store.exposedPorts);
  }

  /** Returns the address of the proxy through which a check runs; undefined if it runs directly. */
  addressOf(checkId: string): IpAddress | undefined {
    const { proxy, path } = this.#exposures.get(checkId) ?? {};
    return path && { host: proxy?.Address || "127.0.0.1", port: path.ListenerPort };
  }

  /** Assigns and releases ports after registrations have changed. A check keeps its port. */
  update(): void {
    const { state, logger, store } = this.#context;
    const previous = this.#exposures;
    if (previous.size === 0 && this.#reserved.size === 0 && state.exposingProxies.size === 0) {
      return;
    }
    const taken = this.#portsOfServices();
    this.#releaseReserved(taken);
    const wanted = this.#wanted();
    const kept = [...wanted.keys()].map((id) => previous.get(id)?.path.ListenerPort);
    const free = this.#freePorts(new Set([...taken, ...kept, ...this.#reserved.values()]));
    const exposures = new Map<string, Exposure>();
    for (const [id, { proxy, target }] of wanted) {
      const ListenerPort =
        previous.get(id)?.path.ListenerPort ?? this.#reserved.get(id) ?? free.next().value;
      if (ListenerPort === undefined) continue;
      this.#reserved.delete(id);
      exposures.set(id, { proxy, path: { ...target, ListenerPort, ParsedFromCheck: true } });
    }
    const count = wanted.size - exposures.size;
    if (count > this.#withoutPortCount) {
      logger.warn(
        "No port is free to expose checks, so they run directly; raise ports.expose_max_port",
        { count },
      );
    }
    this.#withoutPortCount = count;
    this.#exposures = exposures;
    this.#publish(previous);
    const ports = [...exposures].map(([id, { path }]) => [id, path.ListenerPort] as const);
    store.saveExposedPorts(new Map([...this.#reserved, ...ports]));
  }

  /**
   * Releases the ports of checks that are gone, and those that the configuration no longer permits.
   */
  #releaseReserved(taken: ReadonlySet<number>): void {
    const { state, config } = this.#context;
    const { exposeMin, exposeMax } = config().ports;
    for (const [id, port] of this.#reserved) {
      const isFree = port >= Math.max(1, exposeMin) && port <= exposeMax && !taken.has(port);
      if (!isFree || !state.checks.has(id)) this.#reserved.delete(id);
    }
  }

  #portsOfServices(): ReadonlySet<number> {
    const ports = new Set<number>();
    for (const { service } of this.#context.state.services.values()) {
      ports.add(service.Port);
      for (const { ListenerPort } of service.Proxy.Expose.Paths ?? []) ports.add(ListenerPort);
    }
    return ports;
  }

  /** Writes the ports to the checks, and the paths to the proxies. */
  #publish(previous: ReadonlyMap<string, Exposure>): void {
    const { state } = this.#context;
    const paths = new Map([...previous.values()].map(({ proxy }) => [proxy.ID, [] as CheckPath[]]));
    for (const id of previous.keys()) if (!this.#exposures.has(id)) state.setExposedPort(id, 0);
    for (const [id, { proxy, path }] of this.#exposures) {
      state.setExposedPort(id, path.ListenerPort);
      getOrCreate(paths, proxy.ID, () => []).push(path);
    }
    for (const [id, ofProxy] of paths) {
      if (!sameRecord(state.checkPathsOf(id), ofProxy)) state.setCheckPaths(id, ofProxy);
    }
  }

  /**
   * Returns the checks to expose, by ID. Of several proxies of a service, the first one exposes
   * them.
   */
  #wanted(): ReadonlyMap<string, { readonly proxy: NodeService; readonly target: Target }> {
    const { state } = this.#context;
    const wanted = new Map<string, { proxy: NodeService; target: Target }>();
    const exposed = new Set<string>();
    for (const id of state.exposingProxies) {
      const proxy = state.services.get(id)?.service;
      if (proxy === undefined) continue;
      const { DestinationServiceID, DestinationServiceName } = proxy.Proxy;
      // The registration needed permission only for the name. With another ID, it could decide the
      // health of any service.
      if (state.services.get(DestinationServiceID)?.service.Service !== DestinationServiceName) {
        continue;
      }
      if (exposed.has(DestinationServiceID)) continue;
      exposed.add(DestinationServiceID);
      for (const { check, definition } of state.checksOfService(DestinationServiceID)) {
        const target = definition && cachedTargetOf(definition);
        if (target) wanted.set(check.CheckID, { proxy, target });
      }
    }
    return wanted;
  }

  *#freePorts(used: ReadonlySet<number | undefined>): Generator<number, undefined> {
    const { exposeMin, exposeMax } = this.#context.config().ports;
    for (let port = Math.max(1, exposeMin); port <= exposeMax; port++) {
      if (!used.has(port)) yield port;
    }
  }
}

/**
 * Returns the target of a check, and caches it. Each sync needs the targets of all checks, whose
 * URLs can be long.
 */
const cachedTargetOf = oncePer(targetOf);

/**
 * Returns the address and the path that an HTTP or gRPC check calls. Returns undefined for other
 * types, and for checks with TLS: a proxy cannot see their paths.
 */
function targetOf({ HTTP, GRPC, GRPCUseTLS }: CheckDefinition): Target | undefined {
  if (GRPC !== "") {
    const parsed = parseDialAddress(GRPC.split("/", 1)[0] ?? "");
    if (GRPCUseTLS || parsed.kind === "invalid" || !("port" in parsed.address)) return undefined;
    return { Path: GRPC_HEALTH_PATH, LocalPathPort: parsed.address.port, Protocol: "http2" };
  }
  const parsed = HTTP === "" ? undefined : parseUrl(HTTP);
  if (parsed?.kind !== "url" || parsed.url.scheme !== "http") return undefined;
  const endpoint = endpointOf(parsed.url);
  if (typeof endpoint === "string") return undefined;
  return { Path: parsed.url.path || "/", LocalPathPort: endpoint.port, Protocol: "http" };
}
