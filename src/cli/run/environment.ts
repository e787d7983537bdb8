/** Turns settings into environment variables: `db/url` becomes `DB_URL`. */
import { isUtf8 } from "node:buffer";
import type { Settings } from "../../status/index.ts";
import { Failure } from "../base/command.ts";

/**
 * Variables that make a loader, shell or runtime execute other code, or that redirect the app's
 * connections or its trust. The list catches mistakes. It can't be complete, so only `-env` keeps
 * the writer of a key from running code as the app.
 */
const UNSAFE_NAMES = [
  /^LD_(32_|64_)?(PRELOAD|LIBRARY_|LIBMAP|AUDIT|DEBUG|PROFILE|ORIGIN_PATH|TRACE_|ELF_HINTS_PATH)/,
  /^(DYLD_|MALLOC_).*|^(GCONV_PATH|GLIBC_TUNABLES|LOCPATH|NLSPATH|HOSTALIASES|RES_OPTIONS)$/,
  /^(PATH|PATHEXT|COMSPEC|PSMODULEPATH|HOME|SHELL|SHELLOPTS|IFS|CDPATH|PS4|PROMPT_COMMAND|ZDOTDIR)$/,
  /^(BASH_|XDG_).*|^(BASHOPTS|BROWSER|EDITOR|PAGER)$/,
  /^GIT_(SSH(_COMMAND)?|EXEC_PATH|ASKPASS|CONFIG(_(GLOBAL|SYSTEM|PARAMETERS|COUNT|(KEY|VALUE)_\d+))?)$/,
  /^CONSUL_((HTTP|GRPC|CLIENT|TLS)_.*|CACERT|CAPATH)$/,
  /^NODE_(OPTIONS|PATH|EXTRA_CA_CERTS|TLS_REJECT_UNAUTHORIZED)$|^(NPM_CONFIG_|BUN_OPTIONS)/,
  /^(.*JAVA_(TOOL_)?OPTIONS|(JAVA|JVM|CATALINA|MAVEN|GRADLE)_OPTS|JAVA_HOME|CLASSPATH)$/,
  /^PYTHON(PATH|HOME|STARTUP|WARNINGS|USERBASE|BREAKPOINT|INSPECT|PLATLIBDIR|PYCACHEPREFIX)$/,
  /^(PERL5|LUA_|ERL_|ELIXIR_ERL_).*|^(PERLLIB|RUBYOPT|RUBYLIB|GEM_HOME|GEM_PATH|BUNDLE_GEMFILE)$/,
  /^(CORECLR_|COR_|COMPLUS_).*|^(DOTNET_(STARTUP_HOOKS|ADDITIONAL_DEPS|ROOT)|PHPRC|PHP_INI_SCAN_DIR)$/,
  /^(OPENSSL_|SSL_CERT_|ROLLCALL_).*|^(SSLKEYLOGFILE|\w+_CA_BUNDLE|(HTTPS?|ALL)_PROXY)$/,
];

/** The size at which the operating system refuses a variable, including its name. */
const variableBytesOn = (os: string): number => (os === "windows" ? 32 : 128) * 1024 - 2;

const variableOf = (name: string): string => name.replaceAll(/\W/gu, "_").toUpperCase();

export class SettingsEnvironment {
  readonly #os: string;
  /** Matches the variables that `-env` allows. It is undefined without that flag. */
  readonly #allowed: RegExp | undefined;

  /**
   * @param patterns the values of `-env`: names of variables, in which `*` matches any text
   * @throws {Failure} if a pattern could match no variable
   */
  constructor(patterns: readonly string[], os: string) {
    const invalid = patterns.find((pattern) => !/^[A-Z\d_*]+$/.test(pattern));
    if (invalid !== undefined) {
      throw new Failure(
        `Error: -env must be a variable's name in upper case, such as DB_URL or DB_*, not ${JSON.stringify(invalid)}`,
      );
    }
    const choices = patterns.join("|").replaceAll(/\*+/g, ".*");
    this.#allowed = patterns.length === 0 ? undefined : new RegExp(`^(${choices})$`);
    this.#os = os;
  }

  /** Returns why a setting becomes no variable, or undefined if it becomes one. */
  whyIgnored(name: string): string | undefined {
    // Shells drop variables with other letters, and replacing the letters would hide the mistake.
    if (/\P{ASCII}/u.test(name)) return `${name} isn't ASCII, so it can't name a variable`;

    const variable = variableOf(name);
    return this.#allowed?.test(variable) === false ? `-env doesn't allow ${variable}` : undefined;
  }

  /** Returns why the settings cannot be passed as variables, without quoting any value. */
  validate(settings: Settings): string | undefined {
    const owners = new Map<string, string>();

    for (const [name, value] of this.#passedOf(settings)) {
      const variable = variableOf(name);
      if (name.split("/").some((part) => ["", ".", ".."].includes(part))) {
        return `"${name}" is not a valid name for a setting`;
      }
      if (this.#allowed === undefined && UNSAFE_NAMES.some((pattern) => pattern.test(variable))) {
        return `${name} would set ${variable}, which is not allowed without -env`;
      }
      if (owners.has(variable)) return `${owners.get(variable)} and ${name} both set ${variable}`;
      owners.set(variable, name);

      if (value.includes(0) || !isUtf8(value)) return `${name} is not text. Use -config-dir`;
      if (variable.length + value.length > variableBytesOn(this.#os)) {
        return `${name} is too large for an environment variable. Use -config-dir`;
      }
    }
    return undefined;
  }

  /** Returns the variables for valid settings. Each loses the final newline that editors add. */
  variablesOf(settings: Settings): Record<string, string> {
    const textOf = (value: Uint8Array) => new TextDecoder().decode(value).replace(/\r?\n$/, "");
    const passed = this.#passedOf(settings);
    return Object.fromEntries(passed.map(([name, value]) => [variableOf(name), textOf(value)]));
  }

  #passedOf({ values }: Settings): readonly (readonly [string, Uint8Array])[] {
    return [...values].filter(([name]) => this.whyIgnored(name) === undefined);
  }
}
