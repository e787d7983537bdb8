/**
 * Converts `service` and `check` blocks to the definitions that the agent registers: translates
 * names (`tls_skip_verify` ▶ TLSSkipVerify) and parses durations. Reports the errors that Consul
 * reports at this point. Others, such as a check without an interval, are reported at the
 * registration.
 */
import { mapValues } from "../collections/index.ts";
import { invalidConfig } from "../errors/index.ts";
import { goQuote } from "../encoding/go/index.ts";
import {
  checksOfService,
  sidecarDefinition,
  validateServiceDefinition,
  type CheckDefinition,
  type ConnectProxyConfig,
  type ServiceDefinition,
} from "../model/index.ts";
import { anyMap, listOf, mapOf, struct, type Shape, type StructShape } from "./decode.ts";
import { parseDurationSetting } from "./durations.ts";
import { isPlainMap, plainMap, type Plain, type PlainMap } from "../encoding/hcl/index.ts";

/** The aliases are the names of the HTTP API that Consul also accepts in files. */
export const checkShape: StructShape = struct(
  {
    id: "string",
    name: "string",
    notes: "string",
    service_id: "string",
    token: "string",
    status: "string",
    args: listOf("string"),
    http: "string",
    header: mapOf(listOf("string")),
    method: "string",
    body: "string",
    output_max_size: "int",
    disable_redirects: "bool",
    tcp: "string",
    tcp_use_tls: "bool",
    udp: "string",
    interval: "string",
    docker_container_id: "string",
    shell: "string",
    grpc: "string",
    grpc_use_tls: "bool",
    h2ping: "string",
    h2ping_use_tls: "bool",
    os_service: "string",
    tls_server_name: "string",
    tls_skip_verify: "bool",
    alias_node: "string",
    alias_service: "string",
    timeout: "string",
    ttl: "string",
    success_before_passing: "int",
    failures_before_warning: "int",
    failures_before_critical: "int",
    start_period: "string",
    initial_delay: "string",
    deregister_critical_service_after: "string",
  },
  {
    scriptargs: "args",
    serviceid: "service_id",
    dockercontainerid: "docker_container_id",
    tlsskipverify: "tls_skip_verify",
    deregistercriticalserviceafter: "deregister_critical_service_after",
  },
);

/** The keys of a block that configures KV replication, which Consul does not have. */
export const replicationShape: StructShape = struct({
  prefix: "string",
  from: "string",
  writable: "bool",
});

/** The keys of a receiver of notifications, which Consul does not have. */
export const receiverShape: StructShape = struct({
  url: "string",
  format: "string",
  header: mapOf(listOf("string")),
  level: "string",
  ignore: listOf("string"),
  services: listOf("string"),
  after: "string",
  include_output: "bool",
});

const meshGateway = struct({ mode: "string" });

const upstream = struct({
  destination_type: "string",
  destination_namespace: "string",
  destination_name: "string",
  datacenter: "string",
  local_bind_address: "string",
  local_bind_port: "int",
  config: anyMap,
  mesh_gateway: meshGateway,
  destination_peer: "string",
  destination_partition: "string",
  local_bind_socket_path: "string",
  local_bind_socket_mode: "string",
  destination_port: "string",
});

const proxy = struct({
  destination_service_name: "string",
  destination_service_id: "string",
  local_service_address: "string",
  local_service_port: "int",
  local_service_socket_path: "string",
  mode: "string",
  transparent_proxy: struct(
    { outbound_listener_port: "int", dialed_directly: "bool" },
    { outboundlistenerport: "outbound_listener_port", dialeddirectly: "dialed_directly" },
  ),
  mutual_tls_mode: "string",
  access_logs: struct(
    {
      enabled: "bool",
      disable_listener_logs: "bool",
      type: "string",
      path: "string",
      json_format: "string",
      text_format: "string",
    },
    {
      disablelistenerlogs: "disable_listener_logs",
      jsonformat: "json_format",
      textformat: "text_format",
    },
  ),
  envoy_extensions: listOf(anyMap),
  config: anyMap,
  upstreams: listOf(upstream),
  mesh_gateway: meshGateway,
  expose: struct({
    checks: "bool",
    // This key has no effect in Consul either.
    port: "int",
    paths: listOf(
      struct({
        path: "string",
        local_path_port: "int",
        listener_port: "int",
        protocol: "string",
      }),
    ),
  }),
});

const serviceFields = {
  kind: "string",
  id: "string",
  name: "string",
  tags: listOf("string"),
  address: "string",
  tagged_addresses: mapOf(struct({ address: "string", port: "int" })),
  meta: mapOf("string"),
  port: "int",
  ports: listOf(struct({ name: "string", port: "int", default: "bool" })),
  socket_path: "string",
  check: checkShape,
  checks: listOf(checkShape),
  token: "string",
  weights: struct({ passing: "int", warning: "int" }),
  enable_tag_override: "bool",
  proxy,
  locality: struct({ region: "string", zone: "string" }),
} as const satisfies Record<string, Shape>;

/** A sidecar of a sidecar is an error, which the validation reports. */
const sidecarShape = struct({
  ...serviceFields,
  connect: struct({ native: "bool", sidecar_service: anyMap }),
});

export const serviceShape: StructShape = struct({
  ...serviceFields,
  connect: struct({ native: "bool", sidecar_service: sidecarShape }),
});

/** Errors and warnings, collected to report all of them at once. */
export interface Diagnostics {
  readonly errors: string[];
  readonly warnings: string[];
}

export const textOf = (value: Plain | undefined): string =>
  typeof value === "string" ? value : "";
const intOf = (value: Plain | undefined): number => (typeof value === "number" ? value : 0);
const flag = (value: Plain | undefined): boolean => value === true;
const map = (value: Plain | undefined): PlainMap => (isPlainMap(value) ? value : plainMap([]));
const list = (value: Plain | undefined): readonly Plain[] =>
  Array.isArray(value) ? (value as readonly Plain[]) : [];
const texts = (value: Plain | undefined): readonly string[] | null =>
  value === undefined || value === null ? null : list(value).map(textOf);
const mapOrNull = (value: Plain | undefined): Readonly<Record<string, unknown>> | null =>
  isPlainMap(value) ? value : null;
/** Converts each block of a list. Returns null if the list is not set. */
const blocks = <T>(value: Plain | undefined, convert: (block: PlainMap) => T): T[] | null =>
  value === undefined ? null : list(value).map((item) => convert(map(item)));
const mapped = <T>(
  value: Plain | undefined,
  each: (item: Plain) => T,
): Readonly<Record<string, T>> | null => (isPlainMap(value) ? mapValues(value, each) : null);

export function checkDefinition(block: PlainMap, findings: Diagnostics): CheckDefinition {
  const duration = (key: string): number =>
    parseDurationSetting(
      textOf(block[key]),
      `check[${textOf(block["id"])}].${key}`,
      findings.errors,
    );

  return {
    CheckID: textOf(block["id"]),
    Name: textOf(block["name"]),
    Notes: textOf(block["notes"]),
    ServiceID: textOf(block["service_id"]),
    Token: textOf(block["token"]),
    Status: textOf(block["status"]),
    ScriptArgs: texts(block["args"]),
    HTTP: textOf(block["http"]),
    Header: mapped(block["header"], (values) => texts(values)),
    Method: textOf(block["method"]),
    Body: textOf(block["body"]),
    DisableRedirects: flag(block["disable_redirects"]),
    TCP: textOf(block["tcp"]),
    TCPUseTLS: flag(block["tcp_use_tls"]),
    UDP: textOf(block["udp"]),
    Interval: duration("interval"),
    AliasNode: textOf(block["alias_node"]),
    AliasService: textOf(block["alias_service"]),
    DockerContainerID: textOf(block["docker_container_id"]),
    Shell: textOf(block["shell"]),
    GRPC: textOf(block["grpc"]),
    GRPCUseTLS: flag(block["grpc_use_tls"]),
    H2PING: textOf(block["h2ping"]),
    H2PingUseTLS: block["h2ping_use_tls"] === undefined ? null : flag(block["h2ping_use_tls"]),
    OSService: textOf(block["os_service"]),
    TLSServerName: textOf(block["tls_server_name"]),
    TLSSkipVerify: flag(block["tls_skip_verify"]),
    Timeout: duration("timeout"),
    TTL: duration("ttl"),
    SuccessBeforePassing: intOf(block["success_before_passing"]),
    FailuresBeforeWarning: intOf(block["failures_before_warning"]),
    FailuresBeforeCritical: intOf(block["failures_before_critical"]),
    StartPeriod: duration("start_period"),
    InitialDelay: duration("initial_delay"),
    DeregisterCriticalServiceAfter: duration("deregister_critical_service_after"),
    OutputMaxSize: intOf(block["output_max_size"]),
  };
}

/**
 * Converts a `service` block of the configuration into a service definition.
 *
 * @throws {RollcallError} `config/invalid` for an invalid proxy
 */
export function serviceDefinition(block: PlainMap, findings: Diagnostics): ServiceDefinition {
  const connect = map(block["connect"]);
  const sidecar = connect["sidecar_service"];
  const definition: ServiceDefinition = {
    ...serviceFieldsOf(block, findings),
    Connect: isPlainMap(block["connect"])
      ? {
          Native: flag(connect["native"]),
          SidecarService: isPlainMap(sidecar) ? sidecarService(sidecar, findings) : null,
        }
      : null,
  };
  reportServiceProblem(definition, findings);
  return definition;
}

type SidecarService = NonNullable<NonNullable<ServiceDefinition["Connect"]>["SidecarService"]>;

function sidecarService(block: PlainMap, findings: Diagnostics): SidecarService {
  const connect = map(block["connect"]);
  return {
    ...serviceFieldsOf(block, findings),
    Connect: isPlainMap(block["connect"])
      ? { Native: flag(connect["native"]), SidecarService: connect["sidecar_service"] ?? null }
      : null,
  };
}

function serviceFieldsOf(
  block: PlainMap,
  findings: Diagnostics,
): Omit<ServiceDefinition, "Connect"> {
  const { locality } = block;
  const weights = map(block["weights"]);
  return {
    Kind: textOf(block["kind"]),
    ID: textOf(block["id"]),
    Name: textOf(block["name"]),
    Tags: texts(block["tags"]),
    Address: textOf(block["address"]),
    TaggedAddresses: mapped(block["tagged_addresses"], (address) => ({
      Address: textOf(map(address)["address"]),
      Port: intOf(map(address)["port"]),
    })),
    Meta: mapped(block["meta"], textOf),
    Port: intOf(block["port"]),
    Ports: blocks(block["ports"], (port) => ({
      Name: textOf(port["name"]),
      Port: intOf(port["port"]),
      Default: flag(port["default"]),
    })),
    SocketPath: textOf(block["socket_path"]),
    Check: isPlainMap(block["check"]) ? checkDefinition(block["check"], findings) : null,
    Checks: blocks(block["checks"], (check) => checkDefinition(check, findings)),
    Weights: {
      Passing: weights["passing"] === undefined ? 1 : intOf(weights["passing"]),
      Warning: weights["warning"] === undefined ? 1 : intOf(weights["warning"]),
    },
    Token: textOf(block["token"]),
    EnableTagOverride: flag(block["enable_tag_override"]),
    Proxy: isPlainMap(block["proxy"]) ? proxyConfig(block["proxy"]) : null,
    Locality: isPlainMap(locality)
      ? { Region: textOf(locality["region"]), Zone: textOf(locality["zone"]) }
      : null,
    AI: null,
  };
}

function reportServiceProblem(definition: ServiceDefinition, { errors }: Diagnostics): void {
  const problem = validateServiceDefinition(definition);
  if (problem === undefined) return;
  const { Name } = definition;
  switch (problem.aspect) {
    case "meta":
      errors.push(`invalid meta for service ${Name}: ${problem.text}`);
      return;
    case "weights":
      errors.push(`Invalid weight definition for service ${Name}: ${problem.text}`);
      return;
    case "proxy":
    case "ports":
      // Consul reports only this error. Its text is already a list of errors.
      throw invalidConfig(`service ${goQuote(Name)}: ${problem.text}`);
  }
}

function proxyConfig(block: PlainMap): ConnectProxyConfig {
  const expose = map(block["expose"]);
  const transparent = map(block["transparent_proxy"]);
  const logs = map(block["access_logs"]);
  return {
    DestinationServiceName: textOf(block["destination_service_name"]),
    DestinationServiceID: textOf(block["destination_service_id"]),
    LocalServiceAddress: textOf(block["local_service_address"]),
    LocalServicePort: intOf(block["local_service_port"]),
    Config: mapOrNull(block["config"]),
    Upstreams: blocks(block["upstreams"], upstreamOf),
    MeshGateway: meshGatewayOf(block["mesh_gateway"]),
    Expose: {
      Checks: flag(expose["checks"]),
      Paths: blocks(expose["paths"], exposedPathOf),
    },
    LocalServiceSocketPath: textOf(block["local_service_socket_path"]),
    Mode: textOf(block["mode"]),
    TransparentProxy: {
      OutboundListenerPort: intOf(transparent["outbound_listener_port"]),
      DialedDirectly: flag(transparent["dialed_directly"]),
    },
    MutualTLSMode: textOf(block["mutual_tls_mode"]),
    AccessLogs: {
      Enabled: flag(logs["enabled"]),
      DisableListenerLogs: flag(logs["disable_listener_logs"]),
      Type: textOf(logs["type"]),
      Path: textOf(logs["path"]),
      JSONFormat: textOf(logs["json_format"]),
      TextFormat: textOf(logs["text_format"]),
    },
    EnvoyExtensions: blocks(block["envoy_extensions"], envoyExtensionOf),
  };
}

const upstreamOf = (upstream: PlainMap) => ({
  DestinationType: textOf(upstream["destination_type"]) || "service",
  DestinationNamespace: textOf(upstream["destination_namespace"]),
  DestinationName: textOf(upstream["destination_name"]),
  Datacenter: textOf(upstream["datacenter"]),
  LocalBindAddress: textOf(upstream["local_bind_address"]),
  LocalBindPort: intOf(upstream["local_bind_port"]),
  Config: mapOrNull(upstream["config"]),
  MeshGateway: meshGatewayOf(upstream["mesh_gateway"]),
  DestinationPeer: textOf(upstream["destination_peer"]),
  DestinationPort: textOf(upstream["destination_port"]),
  DestinationPartition: textOf(upstream["destination_partition"]),
  LocalBindSocketPath: textOf(upstream["local_bind_socket_path"]),
  LocalBindSocketMode: textOf(upstream["local_bind_socket_mode"]),
  CentrallyConfigured: false,
});

const exposedPathOf = (path: PlainMap) => ({
  ListenerPort: intOf(path["listener_port"]),
  Path: textOf(path["path"]),
  LocalPathPort: intOf(path["local_path_port"]),
  Protocol: textOf(path["protocol"]),
  ParsedFromCheck: false,
});

const envoyExtensionOf = (extension: PlainMap) => ({
  Name: textOf(extension["name"]),
  Required: flag(extension["required"]),
  Arguments: mapOrNull(extension["arguments"]),
  ConsulVersion: textOf(extension["consul_version"]),
  EnvoyVersion: textOf(extension["envoy_version"]),
});

const meshGatewayOf = (value: Plain | undefined) => ({ Mode: textOf(map(value)["mode"]) });

/**
 * Returns a warning for each ID of several services or checks: the agent registers only one of
 * them.
 */
export function repeatedIdWarnings(definitions: {
  readonly services: readonly ServiceDefinition[];
  readonly checks: readonly CheckDefinition[];
}): readonly string[] {
  const services = definitions.services.flatMap((one) =>
    [one, sidecarDefinition(one) ?? []].flat(),
  );
  const checks = [...services.flatMap(checksOfService), ...definitions.checks];
  const warningsOf = (kind: string, ids: readonly string[]): string[] => {
    const seen = new Set<string>();
    const repeated = new Set(ids.filter((id) => id !== "" && seen.size === seen.add(id).size));
    return [...repeated].map(
      (id) => `more than one ${kind} has the ID ${goQuote(id)}: only the last one keeps it`,
    );
  };
  return [
    ...warningsOf(
      "service",
      services.map(({ ID, Name }) => ID || Name),
    ),
    ...warningsOf(
      "check",
      checks.map(({ CheckID, Name }) => CheckID || Name),
    ),
  ];
}
