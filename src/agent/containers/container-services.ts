/**
 * The services that the labels of a container define. The labels are those of Registrator
 * (https://gliderlabs.github.io/registrator, "Container Overrides"): `SERVICE_NAME`,
 * `SERVICE_TAGS`, `SERVICE_CHECK_HTTP`, … With a port between (`SERVICE_8080_NAME`), a label
 * concerns only that port of the container.
 */
import { isLoopbackIp } from "../../config/index.ts";
import { SECOND, formatDuration, parseDuration } from "../../encoding/go/index.ts";
import { CheckDefinition, ServiceDefinition, zeroValue } from "../../model/index.ts";
import { hostPort } from "../../platform/index.ts";

/**
 * A container in the answer to `GET /containers/json` of the Docker Engine API. Its settings come
 * from its inspection, because Podman's list has no network mode, and only the first port of a
 * range.
 */
export interface Container {
  readonly Id: string;
  readonly Names?: readonly string[] | null;
  readonly Labels?: Readonly<Record<string, string>> | null;
}

/** The answer to `GET /containers/ID/json`. */
export interface Inspection {
  readonly State: ContainerState;
  readonly Config?: {
    readonly StopSignal?: string | number;
    /** The seconds between the stop signal and SIGKILL. */
    readonly StopTimeout?: number | null;
    /** Has keys such as `80/tcp`. */
    readonly ExposedPorts?: Readonly<Record<string, unknown>> | null;
  };
  readonly HostConfig?: {
    /** `host`, `container:ID` for the network of another container, or the name of a network. */
    readonly NetworkMode?: string;
    /** The ports to publish. */
    readonly PortBindings?: PortBindings | null;
    readonly PublishAllPorts?: boolean;
  };
  readonly NetworkSettings?: {
    /** The ports that are published now. */
    readonly Ports?: PortBindings | null;
    readonly Networks?: Readonly<Record<string, ContainerAddresses | null>> | null;
  };
  /** The inspection of the container whose network this one uses. The watch adds this field. */
  readonly networkOwner?: Inspection;
}
/** Has keys such as `80/tcp`. */
type PortBindings = Readonly<Record<string, readonly PortBinding[] | null>>;
interface PortBinding {
  readonly HostIp?: string;
  /** A port. Among the ports to publish, it can also be a range of ports, or "" for any port. */
  readonly HostPort?: string;
}
interface ContainerAddresses {
  readonly IPAddress?: string;
  readonly GlobalIPv6Address?: string;
}

export interface ContainerState {
  /**
   * The state of the container: `running`, or another word such as `paused`, `restarting` or
   * `exited`.
   */
  readonly Status: string;
  readonly ExitCode?: number;
  /** The time of the latest start, in the format of RFC 3339. */
  readonly StartedAt?: string;
  /**
   * The result of the container's own health check: `starting`, `healthy` or `unhealthy`. Without
   * such a check, it is missing, empty or `none`.
   */
  readonly Health?: { readonly Status?: string } | null;
}

export interface ContainerServices {
  readonly services: readonly ServiceDefinition[];
  /** The labels of the container that have no effect, each with the reason. */
  readonly problems: readonly string[];
  /** The ports of the container that have a service, but are published only on loopback. */
  readonly loopbackPorts: readonly string[];
}

/** The machine on which the containers run. */
export interface ContainerHost {
  readonly nodeName: string;
  /** The address at which checks probe a service that has the address of the node. */
  readonly checkAddress: string;
}

/**
 * Marks the services that this agent registered for containers. `external-source` has a meaning for
 * Consul's UI.
 */
export const CONTAINER_META = { source: "external-source", id: "container-id" } as const;
const SOURCE = "docker";

const DEFAULT_CHECK_INTERVAL_NS = 10 * SECOND;
/**
 * Time after which a container's own health counts as unknown if the Engine has not reported it.
 */
const HEALTH_TTL_NS = 90 * SECOND;
/**
 * The address of a restarting container that publishes no port. The name never resolves (RFC 6761),
 * whereas an empty address would stand for the node.
 */
const NO_ADDRESS = "restarting.invalid";
const ANY_ADDRESSES = new Set(["", "0.0.0.0", "::"]);
/**
 * Matches the names of labels that have a meaning of their own. All other labels become metadata.
 */
const RESERVED = /^(?:NAME|ID|TAGS|PORT|IGNORE|CHECK_.*)$/;

/** Returns whether a service with this metadata was registered for a container. */
export const isContainerService = (meta: Readonly<Record<string, string>> | null): boolean =>
  meta?.[CONTAINER_META.source] === SOURCE && meta[CONTAINER_META.id] !== undefined;

/** Returns whether a service with this metadata was registered for this container. */
export const belongsTo = (
  meta: Readonly<Record<string, string>> | null,
  { Id }: Container,
): boolean => meta?.[CONTAINER_META.id] === Id.slice(0, 12);

/** Returns the ID of the check with the container's own health. */
export const healthCheckIdOf = (serviceId: string): string => `container:${serviceId}`;

/** Returns the status and output of the container's check; undefined if it needs no such check. */
export function healthOf({
  Status,
  ExitCode,
  Health,
}: ContainerState):
  | { readonly status: "passing" | "critical"; readonly output: string }
  | undefined {
  if (Status === "restarting") {
    return {
      status: "critical",
      output: `The container exited with code ${ExitCode} and is restarting`,
    };
  }
  const health = Health?.Status ?? "";
  if (health === "" || health === "none") return undefined;
  return {
    status: health === "healthy" ? "passing" : "critical",
    output: `The container is ${health}`,
  };
}

/**
 * Returns the service with a check that has the health of its container; unchanged if the container
 * is running and has no health check.
 */
export function withContainerHealth(
  service: ServiceDefinition,
  state: ContainerState,
): ServiceDefinition {
  const health = healthOf(state);
  if (health === undefined) return service;
  const check: CheckDefinition = {
    ...zeroValue(CheckDefinition),
    CheckID: healthCheckIdOf(service.ID),
    Name: "Health of the container",
    // A new output reaches the catalog only after minutes, but notes do so with the registration.
    Notes: state.Status === "restarting" ? health.output : "",
    TTL: HEALTH_TTL_NS,
    Status: health.status,
  };
  return { ...service, Checks: [...(service.Checks ?? []), check] };
}

/** Returns the labels of a container that begin with `SERVICE_`, without that prefix. */
const serviceLabelsOf = ({ Labels }: Container): Map<string, string> =>
  new Map(
    Object.entries(Labels ?? {})
      .filter(([label]) => label.startsWith("SERVICE_"))
      .map(([label, value]) => [label.slice("SERVICE_".length), value]),
  );

/** Returns whether the labels of a container ask for a service. */
export function namesService(container: Container): boolean {
  const labels = serviceLabelsOf(container);
  const hasName = [...labels].some(([label, name]) => /(?:^|_)NAME$/.test(label) && name);
  return hasName && !isTrue(labels.get("IGNORE"));
}

/**
 * Returns one service for each named port of a container that `namesService` accepts.
 *
 * A container that waits for its restart has neither ports nor an address, so its settings say
 * which services it has. They lack the checks of the labels, so that no result from before the
 * crash counts after the restart.
 */
export function servicesOfContainer(
  container: Container,
  inspection: Inspection,
  { nodeName, checkAddress }: ContainerHost,
): ContainerServices {
  const labels = serviceLabelsOf(container);
  const problems: string[] = [];
  const isRestarting = inspection.State.Status === "restarting";
  const ports = isRestarting
    ? configuredPortsOf(inspection)
    : publishedPortsOf(inspection, labels.get("PORT"));
  const ownAddress = ownAddressOf(inspection) ?? (isRestarting ? NO_ADDRESS : undefined);
  const endpoints = endpointsOf(ports, labels, ownAddress).filter(
    ({ port }) => !isTrue(labels.get(`${port}_IGNORE`)),
  );
  const named = endpoints.flatMap((endpoint) => {
    const settings = labelsOfPort(labels, endpoint.port);
    const own = labels.get(`${endpoint.port}_NAME`);
    const shared = labels.get("NAME");
    const name = own ?? (endpoints.length > 1 && shared ? `${shared}-${endpoint.port}` : shared);
    return name ? [{ name, endpoint, settings }] : [];
  });
  if (named.length === 0) {
    problems.push(
      "the container publishes no such port: publish it, or set SERVICE_PORT and give the container an address",
    );
  }

  const services = named.map(({ name, endpoint, settings }): ServiceDefinition => {
    const ID = settings.get("ID") || `${nodeName}:${nameOf(container)}:${endpoint.id}`;
    const target = hostPort({ host: endpoint.address || checkAddress, port: endpoint.publicPort });
    const check = checkOf(target, settings, problems);
    return {
      ...zeroValue(ServiceDefinition),
      ID,
      Name: name,
      Tags: tagsOf(settings.get("TAGS") ?? ""),
      Address: endpoint.address,
      Port: endpoint.publicPort,
      Meta: {
        ...metaOf(settings),
        [CONTAINER_META.source]: SOURCE,
        [CONTAINER_META.id]: container.Id.slice(0, 12),
      },
      Checks: check === undefined || isRestarting ? [] : [check],
    };
  });
  const loopbackPorts = named
    .filter(({ endpoint }) => isLoopbackIp(endpoint.address))
    .map(({ endpoint }) => endpoint.id);
  return { services, problems, loopbackPorts };
}

/** Returns the ports that a container publishes when it runs. */
function configuredPortsOf({ Config, HostConfig }: Inspection): PortBindings {
  const bindings = HostConfig?.PortBindings ?? {};
  const exposed = HostConfig?.PublishAllPorts ? Config?.ExposedPorts : {};
  return Object.fromEntries(
    Object.keys({ ...exposed, ...bindings }).map((key) => [
      key,
      bindings[key]?.length ? bindings[key] : [{}],
    ]),
  );
}

/**
 * Returns the ports that a running container publishes. Podman reports all ports of a shared
 * network, such as a pod's, for each of its containers. `ownPort` then selects this container's.
 */
function publishedPortsOf(
  { NetworkSettings, networkOwner }: Inspection,
  ownPort: string | undefined,
): PortBindings {
  const prefix = networkOwner !== undefined && ownPort ? `${ownPort}/` : "";
  const ports = Object.entries(NetworkSettings?.Ports ?? {})
    .filter(([key]) => key.startsWith(prefix))
    // In a routed network of Docker, a binding has no port on the host.
    .map(([key, bindings]) => [key, bindings?.filter(({ HostPort }) => HostPort) ?? []] as const);
  return Object.fromEntries(ports);
}

interface Endpoint {
  /** The port on which the service listens inside the container. */
  readonly port: number;
  /** The address at which clients reach the port, or "" for the address of the node. */
  readonly address: string;
  /** It is 0 while the engine has yet to choose it. */
  readonly publicPort: number;
  /** The port as the IDs of Registrator have it, such as `8080` or `53:udp`. */
  readonly id: string;
}

/**
 * Returns the address of the container: "" if it uses the network of the node, and undefined if it
 * has none.
 */
function ownAddressOf(inspection: Inspection): string | undefined {
  const { HostConfig, NetworkSettings } = inspection.networkOwner ?? inspection;
  if (HostConfig?.NetworkMode === "host") return "";
  const networks = Object.values(NetworkSettings?.Networks ?? {});
  return [
    ...networks.map((network) => network?.IPAddress),
    ...networks.map((network) => network?.GlobalIPv6Address),
  ].find(Boolean);
}

/** Returns the published ports; without any, `SERVICE_PORT` at the container's own address. */
function endpointsOf(
  published: PortBindings,
  labels: ReadonlyMap<string, string>,
  ownAddress: string | undefined,
): Endpoint[] {
  const endpoints: Endpoint[] = [];
  for (const [key, bindings] of Object.entries(published)) {
    // A port has one binding for each of its addresses. The first one counts, unless it is a
    // loopback address and other machines can reach a later one.
    const binding = bindings?.find(({ HostIp = "" }) => !isLoopbackIp(HostIp)) ?? bindings?.[0];
    if (binding === undefined) continue;
    const { HostIp = "", HostPort } = binding;
    const [port = "", type = "tcp"] = key.split("/");
    endpoints.push({
      id: type === "tcp" ? port : `${port}:${type}`,
      port: Number(port),
      address: ANY_ADDRESSES.has(HostIp) ? "" : HostIp,
      publicPort: Number(HostPort) || 0,
    });
  }
  const own = Number(labels.get("PORT") ?? 0);
  if (endpoints.length > 0 || !Number.isInteger(own) || own < 1 || own > 65535) return endpoints;
  // Without an address, the service would get that of the node, where another program can have this
  // port.
  if (ownAddress === undefined) return [];
  return [{ id: String(own), port: own, address: ownAddress, publicPort: own }];
}

/**
 * Returns the labels that apply to a port, without their prefixes. Those of the port replace those
 * of the container.
 */
function labelsOfPort(labels: ReadonlyMap<string, string>, port: number): Map<string, string> {
  const prefix = `${port}_`;
  const shared = [...labels].filter(([label]) => !/^\d+_/.test(label));
  const own = [...labels].filter(([label]) => label.startsWith(prefix));
  return new Map([
    ...shared,
    ...own.map(([label, value]) => [label.slice(prefix.length), value] as const),
  ]);
}

/** Splits a list of tags at its commas. A comma after a backslash is a part of the tag. */
const tagsOf = (text: string): string[] =>
  text
    .split(/(?<!\\),/)
    .map((tag) => tag.trim().replaceAll("\\,", ","))
    .filter((tag) => tag !== "");

const metaOf = (settings: ReadonlyMap<string, string>): Record<string, string> =>
  Object.fromEntries(
    [...settings]
      .filter(([label]) => !RESERVED.test(label))
      .map(([label, value]) => [label.toLowerCase(), value]),
  );

/**
 * Returns the check that the labels describe. The target is the service's own address and port, so
 * that labels cannot reach others. A label with the value `false` turns off that of the image.
 */
function checkOf(
  target: string,
  settings: ReadonlyMap<string, string>,
  problems: string[],
): CheckDefinition | undefined {
  const duration = (label: string, initial: number): number => {
    const text = settings.get(label);
    if (text === undefined) return initial;
    const parsed = parseDuration(text);
    if (parsed !== undefined && parsed > 0) return parsed;
    problems.push(`SERVICE_${label}: invalid duration "${text}"; using ${formatDuration(initial)}`);
    return initial;
  };

  const url = (scheme: string, path: string): string =>
    `${scheme}://${target}${path.startsWith("/") ? "" : "/"}${path}`;
  const kinds: Readonly<Record<string, (value: string) => Partial<CheckDefinition>>> = {
    CHECK_HTTP: (path) => ({ HTTP: url("http", path) }),
    CHECK_HTTPS: (path) => ({ HTTP: url("https", path) }),
    CHECK_TCP: () => ({ TCP: target }),
    CHECK_GRPC: () => ({ GRPC: target }),
    CHECK_TTL: () => ({ TTL: duration("CHECK_TTL", 0), Interval: 0, Timeout: 0 }),
  };

  for (const script of ["CHECK_SCRIPT", "CHECK_CMD"]) {
    if (isTrue(settings.get(script))) {
      problems.push(`SERVICE_${script}: scripts are not supported; use SERVICE_CHECK_HTTP or _TCP`);
    }
  }

  const kind = Object.keys(kinds).find((label) => isTrue(settings.get(label)));
  if (kind === undefined) return undefined;
  return {
    ...zeroValue(CheckDefinition),
    Interval: duration("CHECK_INTERVAL", DEFAULT_CHECK_INTERVAL_NS),
    Timeout: duration("CHECK_TIMEOUT", 0),
    Method: settings.get("CHECK_HTTP_METHOD") ?? "",
    Status: settings.get("CHECK_INITIAL_STATUS") ?? "",
    DeregisterCriticalServiceAfter: duration("CHECK_DEREGISTER_AFTER", 0),
    ...kinds[kind]?.(settings.get(kind) ?? ""),
  };
}

/** Returns the name of a container without its leading slash, or else its short ID. */
const nameOf = ({ Names, Id }: Container): string =>
  (Names?.[0] ?? Id.slice(0, 12)).replace(/^\//, "");

const isTrue = (value: string | undefined): boolean =>
  value !== undefined && !/^(?:|0|false)$/i.test(value);
