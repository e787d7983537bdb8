/**
 * The auth methods of a server: checks their settings and their binding rules, and authenticates
 * logins.
 */
import { refused } from "../../errors/index.ts";
import { LimitError, LIMITS } from "../../limits/index.ts";
import type {
  AclAuthMethod,
  AclBindingRule,
  AclOidcAuthUrlParams,
  AclOidcCallbackParams,
} from "../../model/index.ts";
import type {
  AuthMethodType,
  Authenticator,
  BrowserLogin,
  Identity,
  LoginPlatform,
} from "./auth-method-type.ts";
import { bindingRuleFault, bindingsOf, type Binding } from "./binding.ts";
import { jwt } from "./jwt.ts";
import { kubernetes } from "./kubernetes.ts";
import { isOfferedAt, oidc } from "./oidc.ts";
import { ProviderError } from "./provider.ts";
import { unknownKeysFault, withKnownNames, type Settings } from "./settings.ts";

const TYPES: ReadonlyMap<string, AuthMethodType> = new Map<string, AuthMethodType>([
  ["jwt", jwt],
  ["kubernetes", kubernetes],
  ["oidc", oidc],
]);

/** The type of an auth method, and its settings. */
type LoginSettings = Pick<AclAuthMethod, "Type" | "Config">;

interface OpenMethod {
  readonly authenticator: Authenticator;
  pendingCount: number;
}

export class Logins {
  readonly #platform: LoginPlatform;
  /**
   * The auth methods that are ready for logins, by their record in the state store. A change
   * replaces that record, so the method is then opened again.
   */
  readonly #open = new WeakMap<LoginSettings, OpenMethod>();

  constructor(platform: LoginPlatform) {
    this.#platform = platform;
  }

  /** Returns an error text for an unknown type. */
  typeFault(type: string): string | undefined {
    return TYPES.has(type) ? undefined : `Type should be one of: [${[...TYPES.keys()].join(" ")}]`;
  }

  /** Returns an error text for invalid settings. Sends requests to the provider. */
  async findFault(method: AclAuthMethod): Promise<string | undefined> {
    const [type, settings] = [typeOf(method.Type), settingsOf(method)];
    return (
      unknownKeysFault(settings, type.settingNames) ?? type.findFault(settings, this.#platform)
    );
  }

  bindingRuleFault(rule: AclBindingRule, method: AclAuthMethod): string | undefined {
    return bindingRuleFault(rule, typeOf(method.Type), settingsOf(method));
  }

  /**
   * Returns what the matching binding rules grant to an identity.
   *
   * @throws {RollcallError} `request/refused`
   */
  bindingsOf(
    rules: readonly AclBindingRule[],
    { Type }: AclAuthMethod,
    identity: Identity,
  ): readonly Binding[] {
    return bindingsOf(rules, typeOf(Type), identity);
  }

  /**
   * Verifies the bearer token of a login, and returns the identity that it proves.
   *
   * @throws {RollcallError} `request/refused`
   */
  authenticate(method: LoginSettings, bearerToken: string): Promise<Identity> {
    return this.#use(method, (authenticator) => authenticator.authenticate(bearerToken));
  }

  /** Whether the web UI with this redirect URI may name an auth method of the type `oidc`. */
  isOfferedAt(method: LoginSettings, redirectUri: string): boolean {
    return isOfferedAt(settingsOf(method), redirectUri);
  }

  /**
   * Returns the page of the provider where a login starts.
   *
   * @throws {RollcallError} `request/refused`
   */
  authorizationUrl(method: AclAuthMethod, params: AclOidcAuthUrlParams): Promise<string> {
    return this.#use(method, (authenticator) =>
      browserOf(method, authenticator).authorizationUrl(params),
    );
  }

  /**
   * Completes a login in the browser with the code from the provider.
   *
   * @throws {RollcallError} `request/refused`
   */
  complete(
    method: AclAuthMethod,
    params: AclOidcCallbackParams,
  ): ReturnType<BrowserLogin["complete"]> {
    return this.#use(method, (authenticator) => browserOf(method, authenticator).complete(params));
  }

  async #use<T>(
    method: LoginSettings,
    run: (authenticator: Authenticator) => Promise<T>,
  ): Promise<T> {
    let open = this.#open.get(method);
    if (open === undefined) {
      const authenticator = typeOf(method.Type).open(settingsOf(method), this.#platform);
      open = { authenticator, pendingCount: 0 };
      this.#open.set(method, open);
    }
    if (open.pendingCount === LIMITS.waiting_requests.value) {
      const text = `${open.pendingCount} other logins are waiting for the identity provider; try again later`;
      throw new LimitError("waiting_requests", text);
    }
    open.pendingCount += 1;
    try {
      return await run(open.authenticator);
    } catch (error) {
      if (!(error instanceof ProviderError)) throw error;
      throw refused(`The login could not be checked, try again later: ${error.message}`);
    } finally {
      open.pendingCount -= 1;
    }
  }
}

/**
 * Returns the implementation of a type of auth method.
 *
 * @throws {RollcallError} `request/refused` for the types of later versions
 */
function typeOf(name: string): AuthMethodType {
  const type = TYPES.get(name);
  if (type === undefined) throw refused(`no auth method registered with type: ${name}`);
  return type;
}

const settingsOf = ({ Type, Config }: LoginSettings): Settings =>
  withKnownNames(Config ?? {}, typeOf(Type).settingNames);

function browserOf({ Name }: AclAuthMethod, { browser }: Authenticator): BrowserLogin {
  if (browser === undefined) throw refused(`the auth method ${Name} is not of type oidc`);
  return browser;
}
