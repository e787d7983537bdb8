/** Derives the settings of the service mesh from `connect.*`. */
import { isPlainMap } from "../encoding/hcl/index.ts";
import { BUILT_IN_CA_FIELDS, CA_FIELDS, VAULT_CA_FIELDS } from "./keys/block-fields.ts";
import type { RuntimeConfig } from "./runtime-config.ts";
import type { Settings } from "./settings.ts";

/**
 * The settings of `connect.ca_config` by provider, with their names in the API. Files can also have
 * them in snake_case.
 */
const API_NAMES: Readonly<Record<string, readonly string[]>> = {
  consul: Object.keys({ ...CA_FIELDS, ...BUILT_IN_CA_FIELDS }),
  vault: Object.keys({ ...CA_FIELDS, ...VAULT_CA_FIELDS }),
};

export function deriveConnect(settings: Settings, warnings: string[]): RuntimeConfig["connect"] {
  const signsClientAgents = settings.flag("server") && settings.flag("auto_encrypt.allow_tls");
  // The servers issue the certificates of client agents also without the service mesh.
  const isRequested =
    settings.flag("connect.enabled") ||
    signsClientAgents ||
    settings.flag("auto_config.authorization.enabled");
  const isEnabled = isRequested || isEnabledByDefault(settings);
  const caProvider = settings.text("connect.ca_provider") || "consul";
  return {
    isEnabled,
    isRequested,
    signsClientAgents,
    caProvider,
    caConfig: deriveCaConfig(settings, caProvider, warnings),
  };
}

function deriveCaConfig(
  settings: Settings,
  provider: string,
  warnings: string[],
): Record<string, unknown> {
  const block = settings.get("connect.ca_config");
  const names = Object.hasOwn(API_NAMES, provider) ? API_NAMES[provider] : [];
  const entries = Object.entries(isPlainMap(block) ? block : {}).map(([given, value]) => {
    const name = names?.find(
      (one) => one.toLowerCase() === given.toLowerCase().replaceAll("_", ""),
    );
    if (name === undefined) {
      warnings.push(
        `connect.ca_config.${given} has no effect in this version: the ${provider} provider has no such setting`,
      );
    }
    return [name ?? given, value] as const;
  });
  return Object.fromEntries(entries);
}

/**
 * Whether the service mesh is enabled only by default, as it is since Consul 1.14. Servers then
 * create their certificate authority at the first request for its roots or for a certificate.
 */
const isEnabledByDefault = (settings: Settings): boolean => !settings.has("connect.enabled");
