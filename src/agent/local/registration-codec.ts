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
 * healthy. So options that it does not have are written to "Refined", which it ignores. Check types
 * that Consul 1.8 does not have are always written to ChkType: it skips these files, and does not
 * delete them.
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
  sameRecord,
  struct,
  text,
  validateCheckDefinition,
  zeroValue,
  type CheckDefinition,
  type CheckStatus,
  type Static,
} from "../../model/index.ts";
import type { CheckEntry, ServiceEntry } from "./local-state.ts";

/** The options of a check that Consul 1.8 does not have. */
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
  // Consul 1.8 refuses the fields of later versions, even empty ones.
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

/**
 * The differences between versions of Consul. Files of each format are read, and replaced by those
 * of the agent's format.
 */
export interface FileFormat {
  readonly nameOf: (id: string) => string;
  /**
   * Encodes a check without its status and output: a restart discards them, except those of TTL
   * checks.
   */
  readonly encodeCheck: (entry: CheckEntry) => string;
}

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

const UNREFINED = zeroValue(Refined);

/**
 * Creates the format in which one version of Consul names and encodes its files.
 *
 * @param unknown the options that this version does not have, with their defaults
 */
function fileFormat(
  hash: string,
  unknown: Partial<Static<typeof Refined>>,
  checkFields: Partial<typeof HealthCheck.properties>,
): FileFormat {
  const encode: (file: Static<typeof CheckFile>) => string = jsonEncoder(
    struct("persistedCheck", {
      ...CheckFile.properties,
      Check: struct("HealthCheck", checkFields),
    }),
  );
  const refinedOf = (definition: Static<typeof Refined>): Static<typeof Refined> | null => {
    const names = Object.keys(unknown) as (keyof typeof unknown)[];
    const options = Object.fromEntries(names.map((name) => [name, definition[name]]));
    return sameRecord(options, unknown) ? null : { ...UNREFINED, ...options };
  };
  return {
    nameOf: (id) => createHash(hash).update(id).digest("hex"),
    encodeCheck: ({ check, definition, token }) =>
      encode({
        Check: { ...check, Status: "critical", Output: "" },
        ChkType:
          definition === undefined
            ? null
            : { ...definition, ...unknown, ProxyHTTP: "", ProxyGRPC: "" },
        Refined: definition === undefined ? null : refinedOf(definition),
        Token: token,
        Source: definition === undefined ? "local" : SOURCE,
      }),
  };
}

/**
 * The fields of a check that its file contains. The agent derives the omitted fields from the
 * definition, or stores them elsewhere.
 */
const { ExposedPort: _port, ...checkFields } = HealthCheck.properties;
const { Interval: _interval, Timeout: _timeout, ...legacyCheckFields } = checkFields;

/** The format of the files for each value of `api_compatibility`. */
export const FILE_FORMATS = {
  current: fileFormat("sha256", { StartPeriod: 0, InitialDelay: 0 }, checkFields),
  "1.8": fileFormat("md5", UNREFINED, legacyCheckFields),
} as const;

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
