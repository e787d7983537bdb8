/** The interface of all types of auth methods. */
import type { AclOidcAuthUrlParams, AclOidcCallbackParams, TSchema } from "../../model/index.ts";
import type { Platform } from "../../platform/index.ts";
import type { Settings } from "./settings.ts";

/** The part of the platform that logins use. */
export type LoginPlatform = Pick<Platform, "clock" | "random" | "network" | "host">;

/** The statements of an identity provider about the subject of a login. */
export interface Identity {
  /** The selectors of binding rules filter this record. Its schema is that of the type. */
  readonly selectable: object;
  /** Values by the names that `BindName` uses, such as `value.name`. A missing one is empty. */
  readonly variables: ReadonlyMap<string, string>;
}

/** Checks the credentials of logins with one auth method, and caches what it needs for that. */
export interface Authenticator {
  /**
   * Verifies the bearer token of a login, and returns the identity that it proves.
   *
   * @throws {RollcallError} `request/refused` for invalid credentials, or if the provider does not
   *   respond
   */
  authenticate(bearerToken: string): Promise<Identity>;
  /**
   * The steps of a login in the browser. Only the types of auth methods that use a browser have
   * them.
   */
  readonly browser?: BrowserLogin;
}

/**
 * A login of a person at an identity provider. All methods throw {RollcallError} `request/refused`.
 */
export interface BrowserLogin {
  /** Returns the page of the provider where the login starts. */
  authorizationUrl(params: AclOidcAuthUrlParams): Promise<string>;
  /**
   * Completes a login with the code from the provider. Returns the identity, and the metadata of
   * both requests of the login.
   */
  complete(
    params: AclOidcCallbackParams,
  ): Promise<{ readonly identity: Identity; readonly meta: AclOidcCallbackParams["Meta"] }>;
}

export interface AuthMethodType {
  /** The names of all settings. The other members get the settings under these names. */
  readonly settingNames: ReadonlySet<string>;
  /** Returns an error text for invalid settings. Requests the keys of a remote provider. */
  findFault(settings: Settings, platform: LoginPlatform): Promise<string | undefined>;
  /** The schema of `Identity.selectable`. */
  readonly selectable: TSchema;
  /** Returns the names that `BindName` can use. */
  readonly variablesOf: (settings: Settings) => readonly string[];
  /**
   * Creates the authenticator for an auth method.
   *
   * @param settings without faults
   */
  open(settings: Settings, platform: LoginPlatform): Authenticator;
}
