/**
 * The files of registrations in the data directory: JSON that Consul reads and writes.
 *
 *     services/<hash of the ID>      {"Token", "Service", "Source", "Checks"}
 *     checks/<hash of the ID>        {"Check", "ChkType", "Token", "Source"}; ChkType is null for maintenance
 *     checks/state/<hash of the ID>  {"CheckID", "Output", "Status", "Expires"}; of TTL checks, in Unix seconds
 *     expected/checks/<hash>         {"ServiceID", "Checks"}; for a check of the node, and for a configured service
 *
 * "Checks" lists the IDs of the checks that have files, so that a lost file is detected. Consul
 * ignores it.
 *
 * Consul skips a check whose ChkType has an unknown field, and the check's service then counts as
 * healthy. So options that it does not have are written to "Refined", which it ignores.
 *
 * Older files are named after the MD5 hash of the ID, which is deprecated in Consul, and have fewer
 * fields. The agent reads them, and replaces them.
 */
import { createHash } from "node:crypto";
import {
  bool,
  DEFAULT_SERVICE,
  duration,
  HealthCheck,
  int,
  jsonDecoder,
  jsonEncoder,
  list,
  map,
  NodeService,
  ProxyDefinition,
  nullableBool,
  omitEmpty,
  pointer,
  struct,
  text,
  validateCheckDefinition,
  zeroValue,
  type CheckDefinition,
  type CheckStatus,
  type Static,
} from "../../model/index.ts";
import type { CheckEntry, ServiceEntry } from "./local-state.ts";

/** The options that "Refined" can contain. Only older files have the first four there. */
const refinements = {
  DisableRedirects: omitEmpty(bool()),
  TCPUseTLS: omitEmpty(bool()),
  TLSServerName: omitEmpty(text()),
  FailuresBeforeWarning: omitEmpty(int()),
  StartPeriod: omitEmpty(duration()),
  InitialDelay: omitEmpty(duration()),
};
const Refined = struct("RefinedCheckType", refinements);

const ChkType = struct("CheckType", {
  CheckID: text(),
  Name: text(),
  Status: text(),
  Notes: text(),
  ScriptArgs: list(text()),
  HTTP: text(),
  Header: map(list(text())),
  Method: text(),
  Body: text(),
  TCP: text(),
  Interval: duration(),
  AliasNode: text(),
  AliasService: text(),
  DockerContainerID: text(),
  Shell: text(),
  GRPC: text(),
  GRPCUseTLS: bool(),
  TLSSkipVerify: bool(),
  Timeout: duration(),
  TTL: duration(),
  SuccessBeforePassing: int(),
  FailuresBeforeCritical: int(),
  ProxyHTTP: text(),
  ProxyGRPC: text(),
  DeregisterCriticalServiceAfter: duration(),
  OutputMaxSize: int(),
  UDP: omitEmpty(text()),
  H2PING: omitEmpty(text()),
  H2PingUseTLS: omitEmpty(nullableBool()),
  OSService: omitEmpty(text()),
  ...refinements,
});

const ServiceFile = struct("persistedService", {
  Token: text(),
  Service: struct("NodeService", {
    ...NodeService.properties,
    PeerName: omitEmpty(text()),
    Proxy: ProxyDefinition,
  }),
  Source: text(),
  LocallyRegisteredAsSidecar: omitEmpty(bool()),
  Checks: omitEmpty(list(text())),
});
const CheckListFile = struct("persistedCheckList", { ServiceID: text(), Checks: list(text()) });
const CheckFile = struct("persistedCheck", {
  Check: HealthCheck,
  ChkType: pointer(ChkType),
  Refined: omitEmpty(pointer(Refined)),
  Token: text(),
  Source: text(),
});
const StateFile = struct("persistedCheckState", {
  CheckID: text(),
  Output: text(),
  Status: text(),
  Expires: int(),
});

const encodeServiceFile = jsonEncoder(ServiceFile);
export const encodeTtlState = jsonEncoder(StateFile);
export const encodeCheckList = jsonEncoder(CheckListFile);
const readCheckListFile = jsonDecoder(CheckListFile, { unknown: "ignore" });
const readServiceFile = jsonDecoder(ServiceFile, { unknown: "ignore" });
const readCheckFile = jsonDecoder(CheckFile, { unknown: "ignore" });
const readStateFile = jsonDecoder(StateFile, { unknown: "ignore" });

/** Returns the name of the file for the service or check with this ID. */
export const fileNameOf = (id: string): string => createHash("sha256").update(id).digest("hex");

/** Returns the older name of that file, which is deprecated in Consul. */
export const oldFileNameOf = (id: string): string => createHash("md5").update(id).digest("hex");

export type PersistedService = Pick<ServiceEntry, "service" | "token" | "isSidecar">;
/**
 * The IDs of the checks of one service that had files. `serviceId` is "" for a check of the node.
 */
export interface CheckList {
  readonly serviceId: string;
  readonly checkIds: readonly string[];
}
export interface PersistedCheck {
  readonly check: HealthCheck;
  /** The definition from which the check runs. Undefined for maintenance mode. */
  readonly definition: CheckDefinition | undefined;
  readonly token: string;
}
export interface PersistedTtlState {
  readonly checkId: string;
  readonly status: CheckStatus;
  readonly output: string;
  /** When the TTL ends, in seconds since 1970. */
  readonly expiresS: number;
}

const SOURCE = "remote";

/**
 * Returns the content of a service's file. It omits the settings from config entries, which are
 * read again after a restart.
 */
export function encodeService(
  { registered, token, isSidecar }: ServiceEntry,
  checkIds: readonly string[],
): string {
  return encodeServiceFile({
    Token: token,
    Service: registered,
    Source: SOURCE,
    LocallyRegisteredAsSidecar: isSidecar,
    Checks: checkIds,
  });
}

/**
 * The fields of a check that its file contains. The agent stores the exposed port in another file.
 */
const { ExposedPort: _port, ...checkFields } = HealthCheck.properties;
const encodeCheckFile: (file: Static<typeof CheckFile>) => string = jsonEncoder(
  struct("persistedCheck", { ...CheckFile.properties, Check: struct("HealthCheck", checkFields) }),
);

/** Returns the options of a check that Consul does not have, or null if none of them is set. */
const refinedOf = ({ StartPeriod, InitialDelay }: CheckDefinition): Static<typeof Refined> | null =>
  StartPeriod === 0 && InitialDelay === 0
    ? null
    : { ...zeroValue(Refined), StartPeriod, InitialDelay };

/**
 * Returns the content of a check's file. It omits the status and the output, because a restart
 * discards them, except those of TTL checks.
 */
export function encodeCheck({ check, definition, token }: CheckEntry): string {
  return encodeCheckFile({
    Check: { ...check, Status: "critical", Output: "" },
    ChkType:
      definition === undefined
        ? null
        : { ...definition, StartPeriod: 0, InitialDelay: 0, ProxyHTTP: "", ProxyGRPC: "" },
    Refined: definition === undefined ? null : refinedOf(definition),
    Token: token,
    Source: definition === undefined ? "local" : SOURCE,
  });
}

/**
 * Decodes the file of a service.
 *
 * @throws {Error} with the reason why the text is invalid
 */
export function decodeService(json: string): PersistedService & Pick<CheckList, "checkIds"> {
  const { Service, Token, LocallyRegisteredAsSidecar: isSidecar, Checks } = readServiceFile(json);
  if (Service.ID === "" || Service.Service === "") throw new Error("the service has no ID or name");
  const { Passing, Warning } = Service.Weights;
  const Weights = Passing === 0 && Warning === 0 ? DEFAULT_SERVICE.Weights : Service.Weights;
  const service = { ...Service, Weights, CreateIndex: 0, ModifyIndex: 0 };
  return { service, token: Token, isSidecar, checkIds: Checks ?? [] };
}

/**
 * Decodes a file that lists the checks of a service.
 *
 * @throws {Error} with the reason why the text is invalid
 */
export function decodeCheckList(json: string): CheckList {
  const { ServiceID, Checks } = readCheckListFile(json);
  return { serviceId: ServiceID, checkIds: Checks ?? [] };
}

/**
 * Decodes the file of a check.
 *
 * @throws {Error} with the reason why the text is invalid
 */
export function decodeCheck(json: string): PersistedCheck {
  const { Check, ChkType: type, Refined: refined, Token } = readCheckFile(json);
  if (Check.CheckID === "") throw new Error("the check has no ID");
  if (type === null) {
    if (Check.Type !== "maintenance") throw new Error("the check has no type");
    return { check: Check, definition: undefined, token: Token };
  }
  const options = Object.entries(refined ?? {}).filter(([, value]) => Boolean(value));
  const definition = definitionOf({ ...type, ...Object.fromEntries(options) }, Check, Token);
  const fault = validateCheckDefinition(definition);
  if (fault !== undefined) throw new Error(fault);
  return { check: Check, definition, token: Token };
}

function definitionOf(
  { ProxyHTTP: _http, ProxyGRPC: _grpc, ...type }: Static<typeof ChkType>,
  { CheckID, Name, Notes, ServiceID }: HealthCheck,
  Token: string,
): CheckDefinition {
  return { ...type, CheckID, Name, Notes, ServiceID, Token };
}

const STATUSES: ReadonlySet<string> = new Set(["passing", "warning", "critical"]);
const isStatus = (status: string): status is CheckStatus => STATUSES.has(status);

/**
 * Decodes the file with the last state of a TTL check.
 *
 * @throws {Error} with the reason why the text is invalid
 */
export function decodeTtlState(json: string): PersistedTtlState {
  const { CheckID, Output, Status, Expires } = readStateFile(json);
  if (CheckID === "") throw new Error("the check has no ID");
  if (!isStatus(Status)) throw new Error(`invalid status "${Status}"`);
  return { checkId: CheckID, status: Status, output: Output, expiresS: Expires };
}
