/**
 * Validates definitions of services and checks with Consul's error texts, and completes the checks
 * of a service. Used for the HTTP API and for configuration files. Callers add their own prefix
 * (`Invalid check: …`).
 */
import { formatErrorList } from "../../errors/index.ts";
import { serviceOfMaintenance, type ConnectProxyConfig, type Weights } from "./catalog.ts";
import { foldCase } from "./fold-case.ts";
import type { CheckDefinition, ServiceDefinition } from "./definitions.ts";
import { validateServiceMeta } from "./metadata.ts";
import { validatePorts } from "./service-ports.ts";
import { exposeProblems, upstreamProblems } from "./validate-upstreams.ts";

export type CheckType =
  | "script"
  | "http"
  | "tcp"
  | "udp"
  | "ttl"
  | "grpc"
  | "h2ping"
  | "os_service"
  | "docker"
  | "alias";

/**
 * Returns the type of check that a definition selects.
 *
 * @returns undefined if no type is selected; types other than TTL and alias require an interval
 */
export function checkTypeOf(def: CheckDefinition): CheckType | undefined {
  const isScheduled = def.Interval > 0;
  const script = hasScript(def);
  if (def.GRPC !== "" && isScheduled) return "grpc";
  if (def.HTTP !== "" && isScheduled) return "http";
  if (def.TTL > 0) return "ttl";
  if (def.TCP !== "" && isScheduled) return "tcp";
  if (def.UDP !== "" && isScheduled) return "udp";
  if (isAlias(def)) return "alias";
  if (script && def.DockerContainerID !== "" && isScheduled) return "docker";
  if (script && isScheduled) return "script";
  if (def.H2PING !== "" && isScheduled) return "h2ping";
  return def.OSService !== "" && isScheduled ? "os_service" : undefined;
}

/**
 * Checks the definition of a health check.
 *
 * @returns an error text, or undefined
 */
export function validateCheckDefinition(def: CheckDefinition): string | undefined {
  const targets = [def.HTTP, def.TCP, def.GRPC, def.UDP, def.H2PING, def.OSService];
  const isScheduled = hasScript(def) || targets.some((target) => target !== "");
  const maintained = serviceOfMaintenance(def.CheckID || def.Name) ?? def.ServiceID;
  if (foldCase(maintained) !== foldCase(def.ServiceID)) {
    return "the ID is reserved for the maintenance mode of another service";
  }
  if (def.Interval > 0 && def.TTL > 0) return "Interval and TTL cannot both be specified";
  if (isScheduled && def.Interval <= 0) {
    return "Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or OSService checks";
  }
  if (isAlias(def) && isScheduled) {
    return "Interval cannot be set for Alias checks";
  }
  if (isAlias(def) && def.TTL > 0) return "TTL must be not be set for Alias checks";
  if (!isScheduled && !isAlias(def) && def.TTL <= 0) return "TTL must be > 0 for TTL checks";
  if (def.OutputMaxSize < 0) return "MaxOutputMaxSize must be positive";
  if (def.FailuresBeforeWarning > Math.max(0, def.FailuresBeforeCritical)) {
    return "FailuresBeforeWarning can't be higher than FailuresBeforeCritical";
  }
  if (def.StartPeriod < 0) return "StartPeriod must be positive";
  if (def.StartPeriod > 0 && isAlias(def)) return "StartPeriod cannot be set for Alias checks";
  if (def.InitialDelay < 0) return "InitialDelay must be positive";
  if (def.InitialDelay > 0 && !isScheduled) {
    return "InitialDelay can only be set for checks with an Interval";
  }
  return undefined;
}

const hasScript = (def: CheckDefinition): boolean => (def.ScriptArgs ?? []).length > 0;
const isAlias = (def: CheckDefinition): boolean => def.AliasNode !== "" || def.AliasService !== "";

/**
 * The invalid part of a service definition, which determines the caller's prefix, and the error
 * text.
 */
export interface ServiceProblem {
  readonly aspect: "meta" | "weights" | "proxy" | "ports";
  readonly text: string;
}

/**
 * Returns the first problem of a service definition, or undefined. It does not validate the checks:
 * see `checksOfService` and `validateCheckDefinition`.
 */
export function validateServiceDefinition(def: ServiceDefinition): ServiceProblem | undefined {
  const meta = validateServiceMeta(def);
  if (meta !== undefined) return { aspect: "meta", text: meta };
  const weights = def.Weights === null ? undefined : validateWeights(def.Weights);
  if (weights !== undefined) return { aspect: "weights", text: weights };
  const proxy = validateMeshFields(def);
  if (proxy !== undefined) return { aspect: "proxy", text: proxy };
  const ports = validatePorts(def);
  return ports === undefined ? undefined : { aspect: "ports", text: ports };
}

type MeshFields = Pick<ServiceDefinition, "Kind" | "Port" | "SocketPath"> & {
  readonly Proxy: ConnectProxyConfig | null;
  readonly Connect: { readonly Native: boolean; readonly SidecarService?: unknown } | null;
};

/**
 * Checks the fields of a proxy, a gateway or a sidecar. The catalog uses these rules too.
 *
 * @returns a text with all errors, or undefined
 */
export function validateMeshFields(def: MeshFields): string | undefined {
  const problems = [
    ...(def.Kind === "connect-proxy" ? proxyProblems(def) : []),
    ...(GATEWAY_KINDS.has(def.Kind) ? gatewayProblems(def) : []),
    ...sidecarProblems(def.Connect?.SidecarService),
  ];
  return problems.length === 0 ? undefined : formatErrorList(problems);
}

function* proxyProblems({ Port, SocketPath, Proxy, Connect }: MeshFields): Iterable<string> {
  if (Port === 0 && SocketPath === "") yield "Port or SocketPath must be set for a connect-proxy";
  if ((Proxy?.DestinationServiceName ?? "").trim() === "") {
    yield "Proxy.DestinationServiceName must be non-empty for Connect proxy services";
  }
  if (Proxy?.DestinationServiceName === "*") {
    yield "Proxy.DestinationServiceName must not be a wildcard for Connect proxy services";
  }
  if (Connect?.Native === true) {
    yield "A Proxy cannot also be Connect Native, only typical services";
  }
  if (Proxy === null) return;
  yield* upstreamProblems(Proxy.Upstreams ?? []);
  yield* exposeProblems(Proxy.Expose);
}

const GATEWAY_KINDS: ReadonlySet<string> = new Set([
  "api-gateway",
  "ingress-gateway",
  "mesh-gateway",
  "terminating-gateway",
]);

/**
 * Whether instances of this kind forward requests to other services, as sidecars and gateways do.
 */
export const isProxyKind = (kind: string): boolean =>
  kind === "connect-proxy" || GATEWAY_KINDS.has(kind);

/** The fields of `Proxy` that only sidecars have. */
const SIDECAR_FIELDS = [
  "DestinationServiceName",
  "DestinationServiceID",
  "LocalServiceAddress",
  "LocalServicePort",
  "LocalServiceSocketPath",
  "Upstreams",
] as const satisfies readonly (keyof ConnectProxyConfig)[];

function* gatewayProblems({ Kind, Port, Proxy, Connect }: MeshFields): Iterable<string> {
  const hasListeners = Kind === "ingress-gateway" || Kind === "api-gateway";
  if (Port === 0 && !hasListeners) yield `Port must be non-zero for a ${Kind}`;
  if ((Connect?.SidecarService ?? null) !== null) {
    yield `A ${Kind} cannot have a sidecar service defined`;
  }
  for (const field of SIDECAR_FIELDS) {
    const value = Proxy?.[field] ?? "";
    const isEmpty = typeof value === "object" ? value.length === 0 : !value;
    if (!isEmpty) yield `The Proxy.${field} configuration is invalid for a ${Kind}`;
  }
}

function* sidecarProblems(sidecar: unknown): Iterable<string> {
  const { ID, Connect } = (sidecar ?? {}) as Partial<ServiceDefinition>;
  if ((ID ?? "") !== "") {
    yield "A SidecarService cannot specify an ID as this is managed by the agent";
  }
  if ((Connect?.SidecarService ?? null) !== null) {
    yield "A SidecarService cannot have a nested SidecarService";
  }
}

/** The weight of an SRV record has 16 bits. */
export const WEIGHT_MAX = 65535;

function validateWeights({ Passing, Warning }: Weights): string | undefined {
  if (Passing < 1) return "Passing must be greater than 0";
  if (Warning < 0) return "Warning must be greater or equal than 0";
  if (Passing > WEIGHT_MAX || Warning > WEIGHT_MAX) {
    return `DNS Weight must be between 0 and ${WEIGHT_MAX}`;
  }
  return undefined;
}

/**
 * Returns the checks of a service definition, `Check` first, with default IDs, names and tokens.
 * The ID is `service:web`, or `service:web:1` and so on for several checks. A check with its own ID
 * also uses a number.
 */
export function checksOfService(def: ServiceDefinition): CheckDefinition[] {
  if (def.Check === null && def.Checks === null) return [];
  const serviceId = def.ID === "" ? def.Name : def.ID;
  const single = def.Check === null || isBlank(def.Check) ? [] : [def.Check];
  const all = [...single, ...(def.Checks ?? [])];
  return all.map((check, i) => ({
    ...check,
    CheckID: check.CheckID || `service:${serviceId}${all.length > 1 ? `:${i + 1}` : ""}`,
    Name: check.Name || `Service '${def.Name}' check`,
    ServiceID: serviceId,
    Token: check.Token || def.Token,
  }));
}

const isBlank = (check: CheckDefinition): boolean =>
  Object.values(check).every(
    (value) => value === null || value === "" || value === 0 || value === false,
  );
