/**
 * Loads and validates the configuration. Sources, in increasing precedence like in Consul:
 * defaults, `-dev` defaults, list flags, files, other flags, `-hcl` fragments.
 */
import { invalidConfig, messageOf } from "../errors/index.ts";
import { goQuote } from "../encoding/go/index.ts";
import type { CheckDefinition, ServiceDefinition } from "../model/index.ts";
import type { Disk, Platform } from "../platform/index.ts";
import { loadTemplateExpander } from "./address-settings.ts";
import { agentFlags, CONFIG_PATHS } from "./agent-flags.ts";
import { combineErrors } from "./decode.ts";
import {
  checkDefinition,
  repeatedIdWarnings,
  serviceDefinition,
  type Diagnostics,
} from "./definitions.ts";
import { deriveConfig } from "./derive-config.ts";
import { parseFlags, type Flags } from "./flags.ts";
import { unusedKeyWarnings } from "./keys-without-effect.ts";
import type { LoadedConfig } from "./runtime-config.ts";
import { mergeFragments, type Fragment, type Settings } from "./settings.ts";
import { parseFragment, readPaths, type Format } from "./sources.ts";
import { findConfigError } from "./validations.ts";
import { isPlainMap, plainMap, type Plain } from "../encoding/hcl/index.ts";

export type ConfigPlatform = Pick<Platform, "disk" | "network" | "host">;

export type ReceivedSettings = Readonly<Record<string, unknown>>;

export type LoadOptions = Readonly<{
  platform: ConfigPlatform;
  /** Settings with the keys of configuration files. They override all other sources. */
  settings?: Readonly<Record<string, unknown>>;
  /** Settings that the servers sent (`auto_config`). All other sources override them. */
  received?: ReceivedSettings | undefined;
}> &
  /** The command line, parsed or not. `argv` contains the arguments after `agent`. */
  (Readonly<{ argv: readonly string[] }> | Readonly<{ flags: Flags }>);

/**
 * Loads the agent's configuration from its flags and the files that they name.
 *
 * @throws {RollcallError} `config/invalid` with Consul's text, without the prefix `==> `
 */
export async function loadConfig(options: LoadOptions): Promise<LoadedConfig> {
  const flags = "flags" in options ? options.flags : parseFlags(agentFlags, options.argv);
  if (flags.rest.length > 0) {
    throw invalidConfig(`Unexpected extra arguments: [${flags.rest.join(" ")}]`);
  }
  const devMode = flags.bool("dev") ?? false;
  const files = await readPaths(
    flags.list(CONFIG_PATHS),
    readFormat(flags.text("config-format")),
    options.platform.disk,
  );
  const { lists, scalars } = flagFragments(flags);
  const fragments = [
    parseFragment("auto-config.json", JSON.stringify(options.received ?? {}), "json"),
    lists,
    ...files.fragments,
    scalars,
    ...flags.list("hcl").map((text, i) => parseFragment(`flags-${i}.hcl`, text, "hcl")),
    parseFragment("settings", JSON.stringify(options.settings ?? {}), "json"),
  ];
  const loaded = await mergeAndValidate({
    fragments,
    devMode,
    platform: options.platform,
  });
  return { ...loaded, warnings: [...files.warnings, ...loaded.warnings] };
}

/**
 * Loads configuration files without flags, for the `validate` command.
 *
 * @throws {RollcallError} `config/invalid`, with the text of `loadConfig`
 */
export async function loadConfigFiles(
  paths: readonly string[],
  options: { readonly format?: string; readonly platform: ConfigPlatform },
): Promise<LoadedConfig> {
  const { platform } = options;
  const files = await readPaths(paths, readFormat(options.format), platform.disk);
  const loaded = await mergeAndValidate({ fragments: files.fragments, devMode: false, platform });
  return { ...loaded, warnings: [...files.warnings, ...loaded.warnings] };
}

/**
 * Loads the services and checks of configuration files, for `services register`. It only names the
 * other keys.
 */
export async function loadDefinitions(
  paths: readonly string[],
  disk: Disk,
): Promise<{
  services: readonly ServiceDefinition[];
  checks: readonly CheckDefinition[];
  otherKeys: readonly string[];
  warnings: readonly string[];
}> {
  const files = await readPaths(paths, undefined, disk);
  const settings = mergeFragments(files.fragments);
  const findings: Diagnostics = { errors: [], warnings: [] };
  const services = settings.list("services").filter(isPlainMap);
  const checks = settings.list("checks").filter(isPlainMap);
  const definitions = {
    services: services.map((block) => serviceDefinition(block, findings)),
    checks: checks.map((block) => checkDefinition(block, findings)),
  };
  if (findings.errors.length > 0) throw combineErrors(findings.errors);
  const repeatedKeys = files.fragments.flatMap(({ warnings = [] }) => warnings);
  const warnings = [...files.warnings, ...repeatedKeys, ...repeatedIdWarnings(definitions)];
  const otherKeys = [...settings.given.keys()].filter((key) => !(key in definitions));
  return { ...definitions, otherKeys, warnings };
}

interface Sources {
  readonly fragments: readonly Fragment[];
  readonly devMode: boolean;
  readonly platform: ConfigPlatform;
}

async function mergeAndValidate({ fragments, devMode, platform }: Sources): Promise<LoadedConfig> {
  const settings = mergeFragments([...(devMode ? [DEV_DEFAULTS] : []), ...fragments]);
  const expandTemplate = await loadTemplateExpander(settings, platform.network);
  const loaded = await deriveConfig({ settings, devMode, platform, expandTemplate });
  const error =
    findConfigError(loaded.config, settings) ??
    (await findDataDirError(settings, devMode, platform));
  if (error !== undefined) throw invalidConfig(error);
  return {
    ...loaded,
    warnings: [
      ...fragments.flatMap(({ warnings = [] }) => warnings),
      ...loaded.warnings,
      ...unusedKeyWarnings(mergeFragments(fragments)),
    ],
  };
}

/**
 * Returns the error text if the data directory cannot be used, or undefined. A missing directory is
 * valid: the agent creates it.
 */
async function findDataDirError(
  settings: Settings,
  devMode: boolean,
  { disk }: ConfigPlatform,
): Promise<string | undefined> {
  const path = settings.text("data_dir");
  if (devMode || path === "") return undefined;
  try {
    await disk.list(path);
    return undefined;
  } catch (error) {
    const reason = messageOf(error);
    return reason.endsWith("not a directory")
      ? `data_dir ${goQuote(path)} is not a directory`
      : `Error getting info on data_dir: ${reason}`;
  }
}

export const DEV_DEFAULTS: Fragment = {
  values: new Map<string, Plain>([
    ["bind_addr", "127.0.0.1"],
    ["server", true],
    ["ui", true],
    ["connect.enabled", true],
    ["enable_debug", true],
    ["log_level", "DEBUG"],
    ["performance.raft_multiplier", 1],
    ["disable_keyring_file", true],
    ...["gossip_lan", "gossip_wan"].flatMap((pool): [string, Plain][] => [
      [`${pool}.gossip_interval`, "100ms"],
      [`${pool}.probe_interval`, "100ms"],
      [`${pool}.probe_timeout`, "100ms"],
      [`${pool}.suspicion_mult`, 3],
    ]),
  ]),
};

/** Lists from flags precede those from files. Other flags override files. */
function flagFragments(flags: Flags): { lists: Fragment; scalars: Fragment } {
  const lists = new Map<string, Plain>();
  const scalars = new Map<string, Plain>();
  for (const { name, key, kind } of agentFlags) {
    const value = flags.get(name);
    if (key === undefined || value === undefined) continue;
    if (kind === "list") lists.set(key, flags.list(name));
    else if (kind === "pairs") scalars.set(key, plainMap(flags.pairs(name)));
    else scalars.set(key, value as Plain);
  }
  return {
    lists: { values: lists },
    scalars: { values: scalars },
  };
}

function readFormat(text: string | undefined): Format | undefined {
  if (text === undefined || text === "") return undefined;
  if (text === "hcl" || text === "json") return text;
  throw invalidConfig("config: -config-format must be either 'hcl' or 'json'");
}
