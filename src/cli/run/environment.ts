/** Turns settings into environment variables: `db/url` becomes `DB_URL`. */
import { isUtf8 } from "node:buffer";
import type { Settings } from "../../status/index.ts";

/**
 * Variables that make a loader, shell or runtime execute other code, or that redirect the app's
 * connections or its trust. Permission to write a key must not become permission to run code on
 * every instance. No such list is complete.
 */
const UNSAFE_NAMES = [
  /^(LD_|DYLD_|MALLOC_).*|^(GCONV_PATH|GLIBC_TUNABLES|LOCPATH|NLSPATH|HOSTALIASES|RES_OPTIONS)$/,
  /^(PATH|PATHEXT|COMSPEC|PSMODULEPATH|HOME|SHELL|SHELLOPTS|IFS|CDPATH|PS4|PROMPT_COMMAND|ZDOTDIR)$/,
  /^(BASH_|XDG_|GIT_(SSH|CONFIG|EXEC|ASKPASS)).*|^(BASHOPTS|BROWSER|EDITOR|PAGER)$/,
  /^NODE_(OPTIONS|PATH|EXTRA_CA_CERTS|TLS_REJECT_UNAUTHORIZED)$|^(NPM_CONFIG_|BUN_OPTIONS)/,
  /^(.*JAVA_(TOOL_)?OPTIONS|(JAVA|JVM|CATALINA|MAVEN|GRADLE)_OPTS|JAVA_HOME|CLASSPATH)$/,
  /^PYTHON(PATH|HOME|STARTUP|WARNINGS|USERBASE|BREAKPOINT|INSPECT|PLATLIBDIR|PYCACHEPREFIX)$/,
  /^(PERL5|LUA_|ERL_|ELIXIR_ERL_).*|^(PERLLIB|RUBYOPT|RUBYLIB|GEM_HOME|GEM_PATH|BUNDLE_GEMFILE)$/,
  /^(CORECLR_|COR_|COMPLUS_).*|^(DOTNET_(STARTUP_HOOKS|ADDITIONAL_DEPS|ROOT)|PHPRC|PHP_INI_SCAN_DIR)$/,
  /^(OPENSSL_|SSL_CERT_|CONSUL_|ROLLCALL_).*|^(SSLKEYLOGFILE|\w+_CA_BUNDLE|(HTTPS?|ALL)_PROXY)$/,
];

/** The size at which the operating system refuses a variable, including its name. */
const variableBytesOn = (os: string): number => (os === "windows" ? 32 : 128) * 1024 - 2;

const variableOf = (name: string): string => name.replaceAll(/\W/gu, "_").toUpperCase();

/** Returns why the settings cannot be passed as variables, without quoting any value. */
export function validateEnvironment({ values }: Settings, os: string): string | undefined {
  const owners = new Map<string, string>();

  for (const [name, value] of values) {
    const variable = variableOf(name);
    if (name.split("/").some((part) => ["", ".", ".."].includes(part))) {
      return `"${name}" is not a valid name for a setting`;
    }
    if (UNSAFE_NAMES.some((pattern) => pattern.test(variable))) {
      return `${name} would set ${variable}, which is not allowed. Set that variable where you start rollcall run`;
    }
    if (owners.has(variable)) return `${owners.get(variable)} and ${name} both set ${variable}`;
    owners.set(variable, name);

    if (value.includes(0) || !isUtf8(value)) return `${name} is not text. Use -config-dir`;
    if (variable.length + value.length > variableBytesOn(os)) {
      return `${name} is too large for an environment variable. Use -config-dir`;
    }
  }
  return undefined;
}

/** Returns the variables for valid settings. Each loses the newline that editors add to a file. */
export function toEnvironment({ values }: Settings): ReadonlyMap<string, string> {
  const textOf = (value: Uint8Array) => new TextDecoder().decode(value).replace(/\r?\n$/, "");
  return new Map([...values].map(([name, value]) => [variableOf(name), textOf(value)]));
}
