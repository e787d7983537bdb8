/**
 * `expose { checks = true }`: runs the HTTP and gRPC checks of a service through its proxy, for services that the agent cannot
 * reach. Each check gets a port between `ports.expose_min_port` and `ports.expose_max_port`, on which the proxy serves only its path.
 */
import { GRPC_HEALTH_PATH } from "../../checks/index.ts";
import { endpointOf, parseDialAddress, parseUrl } from "../../http-client/index.ts";
import { sameRecord, type CheckDefinition, type NodeService } from "../../model/index.ts";
import type { IpAddress } from "../../platform/index.ts";
import type { CheckPath } from "./local-state.ts";
import type { RegistrationContext } from "./registration-context.ts";

interface Exposure {
  readonly proxy: NodeService;
  readonly path: CheckPath;
}
type Target = Pick<CheckPath, "Path" | "LocalPathPort" | "Protocol">;

export class ExposedChecks {
  readonly #context: RegistrationContext;
  /** By check ID. */
  #exposures: ReadonlyMap<string, Exposure> = new Map();
  #withoutPortCount = 0;

  constructor(context: RegistrationContext) {
    this.#context = context;
  }

  /** Returns the address of the proxy through which a check runs; undefined if it runs directly. */
  addressOf(checkId: string): IpAddress | undefined {
    const { proxy, path } = this.#exposures.get(checkId) ?? {};
    return path && { host: proxy?.Address || "127.0.0.1", port: path.ListenerPort };
  }

  /** Assigns and releases ports after registrations have changed. A check keeps its port. */
  update(): void {
    const { state, logger } = this.#context;
    const previous = this.#exposures;
    if (previous.size === 0 && state.exposingProxies.size === 0) return;
    const wanted = this.#wanted();
    const free = this.#freePorts(wanted);
    const exposures = new Map<string, Exposure>();
    for (const [id, { proxy, target }] of wanted) {
      const ListenerPort = previous.get(id)?.path.ListenerPort ?? free.next().value;
      if (ListenerPort === undefined) continue;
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
  }

  /** Writes the ports to the checks, and the paths to the proxies. */
  #publish(previous: ReadonlyMap<string, Exposure>): void {
    const { state } = this.#context;
    const paths = new Map([...previous.values()].map(({ proxy }) => [proxy.ID, [] as CheckPath[]]));
    for (const id of previous.keys()) if (!this.#exposures.has(id)) state.setExposedPort(id, 0);
    for (const [id, { proxy, path }] of this.#exposures) {
      state.setExposedPort(id, path.ListenerPort);
      paths.set(proxy.ID, [...(paths.get(proxy.ID) ?? []), path]);
    }
    for (const [id, ofProxy] of paths) {
      if (!sameRecord(state.checkPathsOf(id), ofProxy)) state.setCheckPaths(id, ofProxy);
    }
  }

  /** Returns the checks to expose, by ID. Of several proxies of a service, the first one exposes them. */
  #wanted(): ReadonlyMap<string, { readonly proxy: NodeService; readonly target: Target }> {
    const { state } = this.#context;
    const wanted = new Map<string, { proxy: NodeService; target: Target }>();
    const exposed = new Set<string>();
    for (const id of state.exposingProxies) {
      const proxy = state.services.get(id)?.service;
      if (proxy === undefined) continue;
      const { DestinationServiceID, DestinationServiceName } = proxy.Proxy;
      // The registration needed permission only for the name. With another ID, it could decide the health of any service.
      if (state.services.get(DestinationServiceID)?.service.Service !== DestinationServiceName)
        continue;
      if (exposed.has(DestinationServiceID)) continue;
      exposed.add(DestinationServiceID);
      for (const { check, definition } of state.checksOfService(DestinationServiceID)) {
        const target = definition && targetOf(definition);
        if (target) wanted.set(check.CheckID, { proxy, target });
      }
    }
    return wanted;
  }

  /** @param wanted checks that keep their ports */
  *#freePorts(wanted: ReadonlyMap<string, unknown>): Generator<number, undefined> {
    const { state, config } = this.#context;
    const used = new Set(
      [...wanted.keys()].map((id) => this.#exposures.get(id)?.path.ListenerPort),
    );
    for (const { service } of state.services.values()) {
      used.add(service.Port);
      for (const { ListenerPort } of service.Proxy.Expose.Paths ?? []) used.add(ListenerPort);
    }
    const { exposeMin, exposeMax } = config().ports;
    for (let port = Math.max(1, exposeMin); port <= exposeMax; port++) {
      if (!used.has(port)) yield port;
    }
  }
}

/** Returns undefined for other types, and for checks with TLS: a proxy cannot see their paths. */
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
