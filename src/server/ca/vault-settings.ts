/**
 * The settings of the provider "vault", with Consul's names and error texts (Consul docs: "Vault as
 * a Service Mesh Certificate Authority").
 */
import { refused } from "../../errors/index.ts";
import { parseUrl } from "../../http-client/index.ts";
import { sameRecord, type CaConfiguration } from "../../model/index.ts";
import {
  flagIn,
  invalid,
  parseCaSettings,
  textIn,
  undecodable,
  valueIn,
  type Config,
} from "./ca-settings.ts";
import { credentialsOf, requireValidLogin, type AuthMethod } from "./vault-login.ts";

/** The place at which a PKI secrets engine is mounted in Vault. */
export interface Mount {
  /** The path of the mount, without slashes at its ends. */
  readonly path: string;
  readonly namespace: string;
}

export interface VaultSettings {
  /** The URL of Vault, without a final slash. */
  readonly address: string;
  /** The token for Vault, or "" if an auth method logs in instead. */
  readonly token: string;
  readonly authMethod: AuthMethod | undefined;
  /** The Vault namespace to which the token belongs. */
  readonly namespace: string;
  readonly root: Mount;
  readonly intermediate: Mount;
  readonly tls: Readonly<
    Record<"caFile" | "caPath" | "certFile" | "keyFile" | "serverName", string>
  >;
  readonly skipsVerify: boolean;
}

/**
 * The environment variables that Vault's client reads in Consul, by the setting that they are the
 * default of.
 */
const VARIABLES: Readonly<Record<string, string>> = {
  Namespace: "VAULT_NAMESPACE",
  CAFile: "VAULT_CACERT",
  CAPath: "VAULT_CAPATH",
  CertFile: "VAULT_CLIENT_CERT",
  KeyFile: "VAULT_CLIENT_KEY",
  TLSServerName: "VAULT_TLS_SERVER_NAME",
  TLSSkipVerify: "VAULT_SKIP_VERIFY",
};

/**
 * Reads the settings of the Vault provider from a CA configuration, and from environment variables.
 *
 * @throws {RollcallError} `request/refused`
 */
export function parseVaultSettings(
  given: Config,
  env: (name: string) => string | undefined = () => undefined,
): VaultSettings {
  const config = { ...given };
  for (const [name, variable] of Object.entries(VARIABLES)) {
    const isReplaced = name === "CAFile" && textIn(given, "CAPath") !== "";
    config[name] = valueIn(given, name) || (isReplaced ? "" : (env(variable) ?? ""));
  }
  const namespace = textIn(config, "Namespace");
  const mountOf = (name: string): Mount => ({
    path: trimSlashes(textIn(config, `${name}PKIPath`)),
    namespace: textIn(config, `${name}PKINamespace`) || namespace,
  });
  return {
    address: textIn(config, "Address").replace(/\/$/, ""),
    token: textIn(config, "Token"),
    authMethod: authMethodIn(config),
    namespace,
    root: mountOf("Root"),
    intermediate: mountOf("Intermediate"),
    tls: {
      caFile: textIn(config, "CAFile"),
      caPath: textIn(config, "CAPath"),
      certFile: textIn(config, "CertFile"),
      keyFile: textIn(config, "KeyFile"),
      serverName: textIn(config, "TLSServerName"),
    },
    skipsVerify: flagIn(config, "TLSSkipVerify"),
  };
}

/**
 * Checks the Vault settings of a new CA configuration.
 *
 * @throws {RollcallError} `request/refused`
 */
export function requireValidVaultSettings(config: Config): void {
  const { address, token, authMethod, root, intermediate, tls } = parseVaultSettings(config);
  const isUrl = /^https?:\/\/./.test(address) && parseUrl(address).kind !== "invalid";
  const faults = [
    [
      token === "" && authMethod === undefined,
      "must provide a Vault token or configure a Vault auth method",
    ],
    [
      token !== "" && authMethod !== undefined,
      "only one of Vault token or Vault auth method can be provided, but not both",
    ],
    [!/^[!-~]*$/.test(token), "Token must not contain spaces or line breaks"],
    [root.path === "", "must provide a valid path to a root PKI backend"],
    [intermediate.path === "", "must provide a valid path for the intermediate PKI backend"],
    [isSameMount(root, intermediate), "RootPKIPath and IntermediatePKIPath must differ"],
    [!isUrl, "Address must be a Vault URL, such as https://vault.example.com:8200"],
    [
      (tls.certFile === "") !== (tls.keyFile === ""),
      "both client cert and client key must be provided",
    ],
  ] as const;
  const [, fault] = faults.find(([isFound]) => isFound) ?? [];
  if (fault !== undefined) throw invalid(fault);
  if (authMethod !== undefined) requireValidLogin(authMethod);
}

/**
 * Checks settings from the API against the earlier ones.
 *
 * @param ofFiles `connect.ca_config` of this server
 * @throws {RollcallError} `request/refused`
 */
export function requireValidVaultChange(
  next: Config,
  current: CaConfiguration,
  ofFiles: Config,
): void {
  const previous = current.Provider === "vault" ? current.Config : null;
  const [stored, given] = [parseVaultSettings(previous), parseVaultSettings(next)];
  const isSameLogin =
    stored.address === given.address && sameRecord(stored.authMethod ?? {}, given.authMethod ?? {});
  const permitted = credentialsOf(authMethodIn(ofFiles));
  // A new login may use only the credentials that the configuration files name. Without this rule,
  // a token with `operator:write` could send any secret of the leader to any address.
  const secret = credentialsOf(given.authMethod).find((one) => !permitted.includes(one));
  if (secret !== undefined && !isSameLogin) {
    throw invalid(
      `a login cannot use ${secret}: name it in the auth_method of connect.ca_config on all servers`,
    );
  }
  if (!isSameMount(stored.root, given.root)) return;
  const [before, after] = [parseCaSettings(previous).key, parseCaSettings(next).key];
  const hasOtherType = before.type !== "ec" && before.type !== after.type;
  if (!hasOtherType && (before.bits === 256 || before.bits === after.bits)) return;
  throw refused(
    `new configuration is incompatible with previous configuration: cannot update the PrivateKey${hasOtherType ? "Type" : "Bits"} field without changing RootPKIPath`,
  );
}

const isSameMount = (a: Mount, b: Mount): boolean =>
  a.path === b.path && trimSlashes(a.namespace) === trimSlashes(b.namespace);

/**
 * Returns the auth method of the settings, if there is one. Names such as `auth_method` are
 * accepted too, because Consul stores the spelling of a configuration file unchanged, and also
 * accepts it in the API.
 */
function authMethodIn(config: Config): AuthMethod | undefined {
  const block = blockIn(config, "AuthMethod") ?? blockIn(config, "auth_method");
  if (block === null) return undefined;
  const type = textIn(block, "Type");
  const mountPath = textIn(block, "MountPath") || textIn(block, "mount_path") || type;
  return { type, mountPath: trimSlashes(mountPath), params: blockIn(block, "Params") ?? {} };
}

/** Returns a setting that is a block. HCL writes a block as a list of one object. */
function blockIn(config: Config, name: string): Config {
  const value = valueIn(config, name) ?? null;
  const block: unknown = Array.isArray(value) && value.length === 1 ? value[0] : value;
  if (typeof block !== "object" || Array.isArray(block)) throw undecodable(name);
  return block as Config;
}

const trimSlashes = (path: string): string => path.split("/").filter(Boolean).join("/");
