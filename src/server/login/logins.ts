/** The auth methods of a server: checks their settings and their binding rules, and authenticates logins. */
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
import { oidc } from "./oidc.ts";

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
  /** By the record of the state store, which a change replaces. */
  readonly #open = new WeakMap<LoginSettings, OpenMethod>();

  constructor(platform: LoginPlatform) {
    this.#platform = platform;
  }

  /** Returns an error text for an unknown type. */
  typeFault(type: string): string | undefined {
    return TYPES.has(type) ? undefined : `Type should be one of: [${[...TYPES.keys()].join(" ")}]`;
  }

  /** Returns an error text for invalid settings. Sends requests to the provider. */
  findFault({ Type, Config }: AclAuthMethod): Promise<string | undefined> {
    return typeOf(Type).findFault(Config ?? {}, this.#platform);
  }

  bindingRuleFault(rule: AclBindingRule, { Type, Config }: AclAuthMethod): string | undefined {
    return bindingRuleFault(rule, typeOf(Type), Config ?? {});
  }

  /** @throws {RollcallError} `request/refused` */
  bindingsOf(
    rules: readonly AclBindingRule[],
    { Type }: AclAuthMethod,
    identity: Identity,
  ): readonly Binding[] {
    return bindingsOf(rules, typeOf(Type), identity);
  }

  /** @throws {RollcallError} `request/refused` */
  authenticate(method: LoginSettings, bearerToken: string): Promise<Identity> {
    return this.#use(method, (authenticator) => authenticator.authenticate(bearerToken));
  }

  /** Returns the page of the provider where a login starts. @throws {RollcallError} `request/refused` */
  authorizationUrl(method: AclAuthMethod, params: AclOidcAuthUrlParams): Promise<string> {
    return this.#use(method, (authenticator) =>
      browserOf(method, authenticator).authorizationUrl(params),
    );
  }

  /** @throws {RollcallError} `request/refused` */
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
      const authenticator = typeOf(method.Type).open(method.Config ?? {}, this.#platform);
      open = { authenticator, pendingCount: 0 };
      this.#open.set(method, open);
    }
    if (open.pendingCount === LIMITS.waiting_requests.value) {
      const text = `${open.pendingCount} other logins wait for the identity provider; try again later`;
      throw new LimitError("waiting_requests", text);
    }
    open.pendingCount += 1;
    try {
      return await run(open.authenticator);
    } finally {
      open.pendingCount -= 1;
    }
  }
}

/** @throws {RollcallError} `request/refused` for the types of later versions */
function typeOf(name: string): AuthMethodType {
  const type = TYPES.get(name);
  if (type === undefined) throw refused(`no auth method registered with type: ${name}`);
  return type;
}

function browserOf({ Name }: AclAuthMethod, { browser }: Authenticator): BrowserLogin {
  if (browser === undefined) throw refused(`the auth method ${Name} is not of type oidc`);
  return browser;
}
