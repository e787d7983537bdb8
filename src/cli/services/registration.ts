/** Service definitions from configuration files, and their registration through the HTTP API. */
import { groupBy } from "../../collections/index.ts";
import { loadDefinitions } from "../../config/index.ts";
import { hostPort } from "../../platform/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import {
  bool,
  checksOfService,
  duration,
  int,
  jsonDecoder,
  jsonEncoder,
  list,
  Locality,
  map,
  nullableBool,
  omitEmpty,
  pointer,
  ProxyDefinition,
  ServiceAddress,
  ServicePort,
  struct,
  text,
  Weights,
  type CheckDefinition,
  type ServiceDefinition,
  type Static,
} from "../../model/index.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import type { CheckTarget } from "./instance-flags.ts";

type Definitions = Awaited<ReturnType<typeof loadDefinitions>>;

/**
 * Returns the definitions in configuration files, in the order in which an agent registers them.
 * Warns about the parts that only an agent uses, because the files may be its own.
 *
 * @throws {Failure} `Error: failed to parse web.hcl: At 2:2: …`, or if the files have no service
 */
export async function readDefinitions(
  paths: readonly string[],
  { platform, stderr }: CommandContext,
): Promise<Definitions> {
  const definitions = await loadDefinitions(paths, platform.disk).catch((error: unknown) => {
    throw error instanceof RollcallError ? new Failure(`Error: ${messageOf(error)}`) : error;
  });
  const { services, otherKeys, warnings } = definitions;
  for (const warning of warnings) stderr(`${warning}\n`);
  if (services.length === 0) {
    const verb = paths.length === 1 ? "defines" : "define";
    throw new Failure(`Error: ${paths.join(", ")} ${verb} no service. Add a "service" block.`);
  }
  if (otherKeys.length > 0) stderr(`Warning: ignoring agent settings: ${otherKeys.join(", ")}\n`);
  return definitions;
}

export const idOf = ({ ID, Name }: Pick<ServiceDefinition, "ID" | "Name">): string => ID || Name;

/** Returns the IDs of the top-level checks that belong to none of the services. */
export function strayChecksOf({
  services,
  checks,
}: Pick<Definitions, "services" | "checks">): string[] {
  const ids = new Set(services.map(idOf));
  return checks
    .filter(({ ServiceID }) => ServiceID === "" || !ids.has(ServiceID))
    .map(({ CheckID, Name }) => CheckID || Name);
}

/**
 * Returns the services in configuration files, each with the checks that stand beside it. One
 * request then registers both, so the service is never healthy for lack of its check.
 *
 * @param hasAgentIds whether such checks get the IDs that an agent gives them when it loads the
 *   files. Otherwise their default IDs follow from the ID under which the service is registered.
 * @throws {Failure} as `readDefinitions` does, or if a check belongs to none of the services
 */
export async function readServiceFiles(
  paths: readonly string[],
  context: CommandContext,
  { hasAgentIds = false } = {},
): Promise<readonly ServiceDefinition[]> {
  const { services, checks } = await readDefinitions(paths, context);
  const [stray] = strayChecksOf({ services, checks });
  if (stray !== undefined) {
    throw new Failure(
      `Error: the ${JSON.stringify(stray)} check belongs to no service in these files. Move it into a "service" block, or set its service_id. To define a node check, use the agent's configuration.`,
    );
  }
  if ([...services, ...services.flatMap(checksOfService), ...checks].some(({ Token }) => Token)) {
    context.stderr("Warning: ignoring the token in the file. Pass it with -token instead.\n");
  }

  const checksById = groupBy(checks, ({ ServiceID }) => ServiceID);
  return services.map((service) => {
    const beside = checksById.get(idOf(service));
    if (beside === undefined) return service;
    if (!hasAgentIds) return { ...service, Checks: [...(service.Checks ?? []), ...beside] };
    const named = beside.map((check) => ({ ...check, CheckID: check.CheckID || check.Name }));
    return { ...service, Check: null, Checks: [...checksOfService(service), ...named] };
  });
}

const goDuration = omitEmpty(duration({ output: "string" }));

const Check = struct("AgentServiceCheck", {
  CheckID: omitEmpty(text()),
  Name: omitEmpty(text()),
  ScriptArgs: omitEmpty(list(text())),
  DockerContainerID: omitEmpty(text()),
  Shell: omitEmpty(text()),
  Interval: goDuration,
  Timeout: goDuration,
  TTL: goDuration,
  HTTP: omitEmpty(text()),
  Header: omitEmpty(map(list(text()))),
  Method: omitEmpty(text()),
  Body: omitEmpty(text()),
  DisableRedirects: omitEmpty(bool()),
  TCP: omitEmpty(text()),
  TCPUseTLS: omitEmpty(bool()),
  UDP: omitEmpty(text()),
  Status: omitEmpty(text()),
  Notes: omitEmpty(text()),
  TLSServerName: omitEmpty(text()),
  TLSSkipVerify: omitEmpty(bool()),
  GRPC: omitEmpty(text()),
  GRPCUseTLS: omitEmpty(bool()),
  H2PING: omitEmpty(text()),
  H2PingUseTLS: omitEmpty(nullableBool()),
  OSService: omitEmpty(text()),
  AliasNode: omitEmpty(text()),
  AliasService: omitEmpty(text()),
  SuccessBeforePassing: omitEmpty(int()),
  FailuresBeforeWarning: omitEmpty(int()),
  FailuresBeforeCritical: omitEmpty(int()),
  StartPeriod: goDuration,
  InitialDelay: goDuration,
  DeregisterCriticalServiceAfter: goDuration,
  OutputMaxSize: omitEmpty(int()),
});

/** Returns the check with which the agent probes a target. */
export function checkOf({ host, port, url }: CheckTarget): Static<typeof Check> {
  const probe = url === undefined ? { TCP: hostPort({ host, port }) } : { HTTP: url };
  return { ...decodeCheck('{ "Interval": "5s", "Timeout": "3s" }'), ...probe };
}
const decodeCheck = jsonDecoder(Check, { unknown: "refuse" });

const fields = {
  Kind: omitEmpty(text()),
  ID: omitEmpty(text()),
  Name: omitEmpty(text()),
  Tags: omitEmpty(list(text())),
  Port: omitEmpty(int()),
  Ports: omitEmpty(list(ServicePort)),
  Address: omitEmpty(text()),
  SocketPath: omitEmpty(text()),
  TaggedAddresses: omitEmpty(map(ServiceAddress)),
  EnableTagOverride: omitEmpty(bool()),
  Meta: omitEmpty(map(text())),
  Weights: omitEmpty(pointer(Weights)),
  Check: pointer(Check),
  Checks: list(Check),
  Proxy: omitEmpty(pointer(ProxyDefinition)),
  Locality: omitEmpty(pointer(Locality)),
};

/** The body of `/v1/agent/service/register`, as Consul's client writes it: without empty fields. */
const Registration = struct("AgentServiceRegistration", {
  ...fields,
  Connect: omitEmpty(
    pointer(
      struct("AgentServiceConnect", {
        Native: omitEmpty(bool()),
        SidecarService: omitEmpty(pointer(struct("AgentServiceRegistration", fields))),
      }),
    ),
  ),
});
export type Registration = Static<typeof Registration>;

/** Returns a registration as JSON. It ends with a newline, like the output of Go's encoder. */
export function encodeRegistration(registration: Registration): string {
  return `${encode(registration)}\n`;
}
const encode = jsonEncoder(Registration);

/** Omits the definition's token: the token of the request applies. */
export function toRegistration(definition: ServiceDefinition): Registration {
  const { Connect } = definition;
  const sidecar = Connect?.SidecarService ?? null;
  return {
    ...fieldsOf(definition),
    Connect: Connect && {
      Native: Connect.Native,
      SidecarService: sidecar && fieldsOf({ ...sidecar, Connect: null }),
    },
  };
}

function fieldsOf(definition: ServiceDefinition): Omit<Registration, "Connect"> {
  const { Check: single, Checks, Token: _token, Connect: _connect, ...rest } = definition;
  const checks = [...(single === null ? [] : [single]), ...(Checks ?? [])];
  return {
    ...rest,
    Weights: definition.Weights ?? { Passing: 1, Warning: 1 },
    Check: null,
    Checks: checks.length === 0 ? null : checks.map(toServiceCheck),
  };
}

/** Omits the fields that a check inherits from its service. */
function toServiceCheck(check: CheckDefinition): Static<typeof Check> {
  const { ServiceID: _service, Token: _token, ...rest } = check;
  return rest;
}
