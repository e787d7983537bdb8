/**
 * Derives the settings of `auto_config`: those of client agents that request their configuration,
 * and of servers.
 */
import { parseDurationSetting } from "./durations.ts";
import type { AutoConfigSettings } from "./runtime-config.ts";
import type { Settings } from "./settings.ts";

const STATIC = "auto_config.authorization.static";
/** The names that auth methods have for these settings. */
const JWT_SETTINGS = {
  texts: {
    jwks_url: "JWKSURL",
    jwks_ca_cert: "JWKSCACert",
    oidc_discovery_url: "OIDCDiscoveryURL",
    oidc_discovery_ca_cert: "OIDCDiscoveryCACert",
    bound_issuer: "BoundIssuer",
  },
  lists: {
    jwt_validation_pub_keys: "JWTValidationPubKeys",
    bound_audiences: "BoundAudiences",
    jwt_supported_algs: "JWTSupportedAlgs",
  },
  maps: { claim_mappings: "ClaimMappings", list_claim_mappings: "ListClaimMappings" },
  durations: {
    expiration_leeway: "ExpirationLeeway",
    not_before_leeway: "NotBeforeLeeway",
    clock_skew_leeway: "ClockSkewLeeway",
  },
} as const;

/**
 * Computes the settings of `auto_config`.
 *
 * @param environmentToken the variable `CONSUL_INTRO_TOKEN`, which overrides the configured token
 */
export function deriveAutoConfig(
  settings: Settings,
  serverAddresses: readonly string[],
  environmentToken: string,
  warnings: string[],
): AutoConfigSettings {
  const isEnabled = settings.flag("auto_config.enabled");
  const introToken = environmentToken || settings.text("auto_config.intro_token");
  const introTokenFile = settings.text("auto_config.intro_token_file");
  if (isEnabled && introToken !== "" && introTokenFile !== "") {
    warnings.push(
      "Both an intro token and intro token file are set. The intro token will be used instead of the file",
    );
  }
  const client = {
    isEnabled,
    introToken,
    introTokenFile,
    serverAddresses,
  };
  if (!settings.flag("auto_config.authorization.enabled")) return client;
  const claimAssertions = settings.texts(`${STATIC}.claim_assertions`);
  if (!claimAssertions.some((assertion) => assertion.includes("${node}"))) {
    warnings.push(
      `${STATIC}.claim_assertions does not contain \${node}: with any valid JWT, a client gets the token and certificate of any node`,
    );
  }
  return { ...client, authorization: { jwt: jwtSettings(settings), claimAssertions } };
}

function jwtSettings(settings: Settings): Readonly<Record<string, unknown>> {
  const convert = <T>(names: Readonly<Record<string, string>>, read: (key: string) => T) =>
    Object.entries(names).map(([key, name]) => [name, read(`${STATIC}.${key}`)] as const);
  return Object.fromEntries([
    ...convert(JWT_SETTINGS.texts, (key) => settings.text(key)),
    ...convert(JWT_SETTINGS.lists, (key) => settings.texts(key)),
    ...convert(JWT_SETTINGS.maps, (key) => settings.textMap(key)),
    // Errors are ignored here, because invalid durations have been reported already.
    ...convert(JWT_SETTINGS.durations, (key) => parseDurationSetting(settings.text(key), key, [])),
  ]);
}
