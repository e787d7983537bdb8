/**
 * Derives the agent's configuration from merged settings. The effect of each key (keys/) says
 * whether it is copied.
 */
import { mapValues } from "../collections/index.ts";
import { goQuote, PORT_MAX, SECOND } from "../encoding/go/index.ts";
import { isPlainMap } from "../encoding/hcl/index.ts";
import type { CheckDefinition, KvReplication, ServiceDefinition } from "../model/index.ts";
import type { Platform } from "../platform/index.ts";
import { AddressSettings, type TemplateExpander } from "./address-settings.ts";
import { deriveAddresses, type AddressFields } from "./addresses.ts";
import { combineErrors } from "./decode.ts";
import { deriveAcl } from "./derive-acl.ts";
import { defaultGrpcPorts, deriveTls, overruledKeyWarnings, wantsGrpcTls } from "./derive-tls.ts";
import { deriveAutoConfig } from "./derive-auto-config.ts";
import { deriveAudit } from "./derive-audit.ts";
import { deriveNotify } from "./derive-notify.ts";
import { deriveUi } from "./derive-ui.ts";
import { deriveConnect } from "./derive-connect.ts";
import {
  checkDefinition,
  repeatedIdWarnings,
  serviceDefinition,
  type Diagnostics,
  textOf,
} from "./definitions.ts";
import { parseDurationSetting, toMs } from "./durations.ts";
import { keyRow, KEYS } from "./keys/table.ts";
import type { KeyRow, RuntimePath } from "./keys/key-row.ts";
import {
  tokensInUse,
  type AclConfig,
  type LoadedConfig,
  type RuntimeConfig,
} from "./runtime-config.ts";
import { formatSettings, type Settings } from "./settings.ts";

export interface DeriveInput {
  readonly settings: Settings;
  readonly devMode: boolean;
  readonly platform: Pick<Platform, "network" | "host">;
  readonly expandTemplate: TemplateExpander;
}

/**
 * Computes the agent's runtime configuration from the merged settings, and validates it.
 *
 * @throws {RollcallError} `config/invalid`, with all errors found
 */
export async function deriveConfig({
  settings,
  devMode,
  platform,
  expandTemplate,
}: DeriveInput): Promise<LoadedConfig> {
  const findings: Diagnostics = { errors: [], warnings: [] };
  const expand = new AddressSettings(settings, expandTemplate, findings);
  const { pools, ...addresses } = await deriveAddresses(settings, expand, platform.network);
  const acl = deriveAcl(settings, findings.errors);
  const derived: Derived = {
    devMode,
    ...deriveIdentity(settings, platform.host.hostname, findings),
    ...deriveBootstrap(settings, devMode, findings),
    ...deriveLeaveBehavior(settings),
    ...deriveScriptChecks(settings, acl, findings),
    logLevel: deriveLogLevel(settings.text("log_level")),
    ui: deriveUi(settings, findings),
    ...addresses,
    services: deriveServices(settings, findings),
    checks: deriveChecks(settings, findings),
    replicate: deriveReplications(settings),
    tokens: tokensInUse(acl.tokens),
    acl,
    audit: deriveAudit(settings, findings),
    connect: deriveConnect(settings, findings.warnings),
    autoConfig: deriveAutoConfig(
      settings,
      expand.list("auto_config.server_addresses"),
      platform.host.env("CONSUL_INTRO_TOKEN") ?? "",
      findings.warnings,
    ),
  };

  // Most settings are copied as they are. The steps after the copy replace single values in it.
  const copied = copySettings(settings, findings.errors);
  if (settings.number("http_config.max_header_bytes") <= 0) {
    putAt(copied, "http.maxHeaderBytes", keyRow("http_config.max_header_bytes")?.default);
  }
  putAt(copied, "raft.takesEarlySnapshots", !settings.has("raft_snapshot_threshold"));
  warnOfIneffectiveAddresses(settings, findings);
  putAt(copied, "dns.recursion.recursors", [...new Set(expand.list("recursors"))]);
  putAt(copied, "gatewayFederation.primaryGateways", expand.list("primary_gateways"));
  putTlsAndGrpcPorts(copied, settings, derived, findings);
  const { receivers, expect } = deriveNotify(settings, findings);
  putAt(copied, "notify.receivers", receivers);
  putAt(copied, "notify.expect", expect);
  putFields(copied, "gossip.lan", pools.lan);
  putFields(copied, "gossip.wan", pools.wan);

  warnAboutFilterRules(settings, findings);
  if (findings.errors.length > 0) throw combineErrors(findings.errors);
  return {
    config: { ...copied, ...derived } as RuntimeConfig,
    debugConfig: () => formatSettings(settings),
    given: settings.given,
    warnings: [...findings.warnings, ...repeatedIdWarnings(derived)],
  };
}

type Derived = Pick<
  RuntimeConfig,
  | "tokens"
  | "acl"
  | "audit"
  | "autoConfig"
  | "connect"
  | "devMode"
  | "server"
  | "bootstrap"
  | "bootstrapExpect"
  | "isReadReplica"
  | "datacenter"
  | "primaryDatacenter"
  | "nodeName"
  | "leaveOnTerminate"
  | "skipLeaveOnInterrupt"
  | "enableLocalScriptChecks"
  | "enableRemoteScriptChecks"
  | "logLevel"
  | "ui"
  | Exclude<keyof AddressFields, "pools">
  | "services"
  | "checks"
  | "replicate"
>;

function warnOfIneffectiveAddresses(settings: Settings, { warnings }: Diagnostics): void {
  if (
    settings.texts("primary_gateways").length > 0 &&
    !settings.flag("connect.enable_mesh_gateway_wan_federation")
  ) {
    warnings.push(
      "primary_gateways has no effect without connect.enable_mesh_gateway_wan_federation",
    );
  }
  // A template that finds no address has a warning of its own.
  if (settings.text("client_addr").trim() === "") {
    warnings.push(
      'client_addr is empty: the agent serves HTTP, DNS and gRPC only where "addresses" has an address for them',
    );
  }
}

/** Puts the TLS settings into `copied`, and the default ports of gRPC, which depend on them. */
function putTlsAndGrpcPorts(
  copied: Record<string, unknown>,
  settings: Settings,
  { nodeName, connect, devMode }: Derived,
  { warnings }: Diagnostics,
): void {
  const tls = deriveTls(settings, nodeName);
  if (connect.signsClientAgents && !tls.rpc.verifyIncoming) {
    warnings.push(
      "if auto_encrypt.allow_tls is turned on, either verify_incoming or verify_incoming_rpc should be enabled. It is necessary to turn it off during a migration to TLS, but it should definitely be turned on afterwards.",
    );
  }
  warnings.push(...overruledKeyWarnings(tls, settings));
  putFields(copied, "tls", tls);

  const isTlsWanted = wantsGrpcTls(tls, settings);
  const acceptsPeers = settings.flag("peering.enabled") && connect.isEnabled;
  const grpcPorts = defaultGrpcPorts(settings, { isTlsWanted, acceptsPeers, devMode });
  putAt(copied, "isGrpcTlsOnlyForPeers", grpcPorts.grpcTls !== undefined && !isTlsWanted);
  putFields(copied, "ports", grpcPorts);
}

function deriveIdentity(
  settings: Settings,
  hostname: string,
  { warnings }: Diagnostics,
): Pick<RuntimeConfig, "datacenter" | "primaryDatacenter" | "nodeName"> {
  const datacenter = settings.text("datacenter").toLowerCase();
  const aclDatacenter = settings.text("acl_datacenter").toLowerCase();
  if (aclDatacenter !== "") {
    warnings.push(
      "The 'acl_datacenter' field is deprecated. Use the 'primary_datacenter' field instead.",
    );
  }
  if (settings.has("acl_enforce_version_8")) {
    warnings.push('config key "acl_enforce_version_8" is deprecated and should be removed');
  }
  const nodeName = settings.text("node_name") || hostname;
  const undiscoverable = `Node name ${goQuote(nodeName)} will not be discoverable via DNS due to`;
  if (!/^[A-Za-z0-9-]+$/.test(nodeName)) {
    warnings.push(
      `${undiscoverable} invalid characters. Valid characters include all alpha-numerics and dashes.`,
    );
  } else if (nodeName.length > 63) {
    warnings.push(`${undiscoverable} it being too long. Valid lengths are between 1 and 63 bytes.`);
  }
  const primary = settings.text("primary_datacenter").toLowerCase();
  return { datacenter, primaryDatacenter: primary || aclDatacenter || datacenter, nodeName };
}

const DEPLOYMENT_TABLE = "See https://www.consul.io/docs/internals/consensus.html#deployment-table";

function deriveBootstrap(
  settings: Settings,
  devMode: boolean,
  { warnings }: Diagnostics,
): Pick<RuntimeConfig, "server" | "bootstrap" | "bootstrapExpect" | "isReadReplica"> {
  const server = settings.flag("server");
  const expect = settings.number("bootstrap_expect");
  const bootstrap = settings.flag("bootstrap");
  const isWanted = settings.flag("read_replica") || settings.flag("non_voting_server");
  const isReadReplica = isWanted && server && !bootstrap && expect !== 1 && !devMode;
  if (isWanted && !isReadReplica) {
    warnings.push("read_replica has no effect on a client, or on a server that elects itself");
  }
  if (expect === 1 && server && !bootstrap) {
    warnings.push(
      "BootstrapExpect is set to 1; this is the same as Bootstrap mode.",
      "bootstrap = true: do not enable unless necessary",
    );
    return { server, bootstrap: true, bootstrapExpect: 0, isReadReplica };
  }
  if (expect === 2) {
    warnings.push(
      `bootstrap_expect = 2: A cluster with 2 servers will provide no failure tolerance. ${DEPLOYMENT_TABLE}`,
    );
  } else if (expect > 2 && expect % 2 === 0) {
    warnings.push(
      `bootstrap_expect is even number: A cluster with an even number of servers does not achieve optimum fault tolerance. ${DEPLOYMENT_TABLE}`,
    );
  }
  if (expect > 1) warnings.push(`bootstrap_expect > 0: expecting ${expect} servers`);
  if (bootstrap) warnings.push("bootstrap = true: do not enable unless necessary");
  return { server, bootstrap, bootstrapExpect: expect, isReadReplica };
}

/**
 * Derives on which signals the agent leaves the cluster. By default, clients leave on SIGTERM and
 * SIGINT, and servers on neither.
 */
function deriveLeaveBehavior(
  settings: Settings,
): Pick<RuntimeConfig, "leaveOnTerminate" | "skipLeaveOnInterrupt"> {
  const server = settings.flag("server");
  return {
    leaveOnTerminate: settings.flag("leave_on_terminate", !server),
    skipLeaveOnInterrupt: settings.flag("skip_leave_on_interrupt", server),
  };
}

function deriveScriptChecks(
  settings: Settings,
  acl: AclConfig,
  { warnings }: Diagnostics,
): Pick<RuntimeConfig, "enableLocalScriptChecks" | "enableRemoteScriptChecks"> {
  const remote = settings.flag("enable_script_checks");
  const isOpen = settings.list("http_config.allow_write_http_from").length === 0 && !acl.enabled;
  if (remote && isOpen) {
    warnings.push(
      "using enable-script-checks without ACLs and without allow_write_http_from is DANGEROUS, use enable-local-script-checks instead, see https://www.hashicorp.com/blog/protecting-consul-from-rce-risk-in-specific-configurations/",
    );
  }
  return {
    enableRemoteScriptChecks: remote,
    enableLocalScriptChecks: settings.flag("enable_local_script_checks", remote),
  };
}

const LOG_LEVELS: Readonly<Record<string, RuntimeConfig["logLevel"]>> = {
  TRACE: "TRACE",
  DEBUG: "DEBUG",
  INFO: "INFO",
  WARN: "WARN",
  ERR: "ERR",
  ERROR: "ERR",
};

/**
 * Parses the name of a log level, in upper or lower case.
 *
 * @returns undefined for an unknown name
 */
export function parseLogLevel(name: string): RuntimeConfig["logLevel"] | undefined {
  const upper = name.toUpperCase();
  return Object.hasOwn(LOG_LEVELS, upper) ? LOG_LEVELS[upper] : undefined;
}

/**
 * An unknown level is an error when the agent starts (validations.ts), not when a file is
 * validated.
 */
const deriveLogLevel = (name: string): RuntimeConfig["logLevel"] => parseLogLevel(name) ?? "INFO";

function deriveServices(settings: Settings, findings: Diagnostics): ServiceDefinition[] {
  return settings
    .list("services")
    .filter(isPlainMap)
    .map((block) => serviceDefinition(block, findings));
}

function deriveChecks(settings: Settings, findings: Diagnostics): CheckDefinition[] {
  return settings
    .list("checks")
    .filter(isPlainMap)
    .map((block) => checkDefinition(block, findings));
}

/** Derives the KV replications from the `replicate` blocks. validations.ts checks their values. */
function deriveReplications(settings: Settings): KvReplication[] {
  return settings
    .list("replicate")
    .filter(isPlainMap)
    .map(({ prefix, from, writable }) => ({
      prefix: textOf(prefix),
      from: textOf(from).toLowerCase(),
      writable: writable === true,
    }));
}

function warnAboutFilterRules(settings: Settings, { warnings }: Diagnostics): void {
  for (const rule of settings.texts("telemetry.prefix_filter")) {
    if (rule === "") warnings.push("Cannot have empty filter rule in prefix_filter");
    else if (!/^[+-]/.test(rule)) {
      warnings.push(`Filter rule must begin with either '+' or '-': ${goQuote(rule)}`);
    }
  }
}

/** Checks the values of the keys, and copies those with a path in RuntimeConfig. */
function copySettings(settings: Settings, errors: string[]): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  for (const row of KEYS) {
    if (row.effect.kind === "ignored" || row.effect.kind === "enterprise") continue;
    const into = "into" in row.effect ? row.effect.into : undefined;
    const value = convertValue(row, into, settings, errors);
    if (into !== undefined) putAt(result, into, value);
  }
  return result;
}

function convertValue(
  row: KeyRow,
  into: RuntimePath | undefined,
  settings: Settings,
  errors: string[],
): unknown {
  const { key, type } = row;
  switch (type) {
    case "port": {
      const port = settings.number(key);
      if (port > PORT_MAX) errors.push(`${key}: invalid port: ${port}`);
      return port <= 0 ? -1 : port;
    }
    case "duration":
      return convertUnit(parseDurationSetting(settings.text(key), key, errors), into);
    case "durations":
      return mapValues(settings.textMap(key), (text, name) =>
        convertUnit(parseDurationSetting(text, `${key}[${goQuote(name)}]`, errors), into),
      );
    case "map":
      return settings.textMap(key);
    case "text":
    case "flag":
    case "int":
    case "uint":
    case "uint32":
    case "uint64":
    case "float":
    case "texts":
    case "names":
    case "ints":
    case "counts":
    case "block":
    case "blocks":
    case "check":
    case "checks":
    case "service":
    case "services":
    case "replications":
    case "receivers":
      return settings.get(key);
  }
}

const convertUnit = (nanoseconds: number, into: RuntimePath | undefined): number =>
  into?.endsWith("Ms") === true ? toMs(nanoseconds) : nanoseconds / SECOND;

function putAt(target: Record<string, unknown>, path: RuntimePath, value: unknown): void {
  const [first = "", ...rest] = path.split(".");
  let at = target;
  let name = first;
  for (const part of rest) {
    at[name] ??= {};
    at = at[name] as Record<string, unknown>;
    name = part;
  }
  at[name] = value;
}

/** Puts each field of `fields` below the path `parent`, and keeps the other fields there. */
function putFields(target: Record<string, unknown>, parent: string, fields: object): void {
  for (const [name, value] of Object.entries(fields)) {
    putAt(target, `${parent}.${name}` as RuntimePath, value);
  }
}
