/** Requests to Vault or OpenBao, with a token that is renewed, or replaced by another login. */
import { tryParseJson } from "../../encoding/json/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import {
  fetchText,
  isRedirect,
  type TextRequest,
  type TextResponse,
} from "../../http-client/index.ts";
import { backoffMs, pause, type TlsOptions } from "../../platform/index.ts";
import { readTlsFiles } from "../../tls/index.ts";
import type { DatacenterOptions } from "./authority-state.ts";
import { loginRequest, type AuthMethod } from "./vault-login.ts";
import type { VaultSettings } from "./vault-settings.ts";

/**
 * The limits of a request to Vault. The timeout is long because Vault can need many seconds to
 * create an RSA key.
 */
const LIMITS = { timeoutMs: 20_000, bodyMaxBytes: 1024 * 1024 };
/**
 * The length of the longest quotation of a response in an error. The response can be a whole page
 * of a proxy.
 */
const ERROR_MAX_CHARS = 400;
const RENEWAL_MS = { min: 500, max: 60 * 60 * 1000 } as const;
const LOOKUP = { method: "GET", path: "auth/token/lookup-self" } as const;

export interface VaultRequest {
  readonly method: TextRequest["method"];
  /** The part of the URL's path after `/v1/`. */
  readonly path: string;
  readonly body?: object | undefined;
  /** The Vault namespace of the request. The default is the namespace of the token. */
  readonly namespace?: string;
}
export type Fields = Readonly<Partial<Record<string, unknown>>>;

export class VaultError extends RollcallError {
  /** The HTTP status of Vault's response, or 0 if there was no response. */
  readonly statusCode: number;
  /** Vault's own text. It can repeat parts of the request, so match only its start. */
  readonly reason: string;

  constructor(address: string, problem: string, statusCode = 0, reason = "") {
    super("request/refused", `Vault at ${address.replace(/\/\/[^/]*@/, "//")}: ${problem}`);
    this.statusCode = statusCode;
    this.reason = reason;
  }
}
export const hasStatus = (error: unknown, statusCode: number): boolean =>
  error instanceof VaultError && error.statusCode === statusCode;

/**
 * A client of Vault's HTTP API that logs in when it needs a token. All methods throw `VaultError`
 * if they fail.
 */
export class VaultClient {
  readonly #options: DatacenterOptions;
  readonly #settings: VaultSettings;
  /** Returns the signal that ends running requests. */
  readonly #signal: () => AbortSignal;
  #login: Promise<string> | undefined;
  #tls: TlsOptions | undefined;

  constructor(options: DatacenterOptions, settings: VaultSettings, signal: () => AbortSignal) {
    this.#options = options;
    this.#settings = settings;
    this.#signal = signal;
  }

  /** Returns the body of the response. */
  async text(request: VaultRequest): Promise<string> {
    const { authMethod, token } = this.#settings;
    if (authMethod === undefined) return this.#send(request, token);
    const login = this.#logIn(authMethod);
    const used = await login;
    try {
      return await this.#send(request, used);
    } catch (error) {
      if (!hasStatus(error, 403)) throw error;
      // Status 403 means either a missing permission, or a token that has expired or was revoked.
      // If the token can still look itself up, it is valid, and another login would not help.
      if (await this.#send(LOOKUP, used).then(Boolean, () => false)) throw error;
      if (this.#login === login) this.#login = undefined;
      return this.#send(request, await this.#logIn(authMethod));
    }
  }

  /** Returns a member of the response; no fields if it has none. */
  async fields(request: VaultRequest, member: "data" | "auth" = "data"): Promise<Fields> {
    return this.#memberOf(await this.text(request), member);
  }

  /** Renews the token after half of its lifetime, until the signal aborts. */
  async renewToken(signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#options;
    let failureCount = 0;
    while (!signal.aborted) {
      let waitMs;
      try {
        waitMs = (1000 * (await this.#renewOnce())) / 2;
        failureCount = 0;
      } catch (error) {
        if (!signal.aborted) {
          logger.error("cannot renew the CA's token", { error: messageOf(error) });
        }
        waitMs = backoffMs((failureCount += 1));
      }
      await pause(
        platform.clock,
        Math.min(Math.max(waitMs, RENEWAL_MS.min), RENEWAL_MS.max),
        signal,
      );
    }
  }

  /**
   * Renews the token, if Vault allows that.
   *
   * @returns the seconds for which the token is valid
   */
  async #renewOnce(): Promise<number> {
    const { ttl, creation_ttl, renewable } = await this.fields(LOOKUP);
    if (creation_ttl === 0) return Infinity;
    const renewal = { method: "PUT", path: "auth/token/renew-self", body: {} } as const;
    const leftS =
      Number(renewable === true ? (await this.fields(renewal, "auth"))["lease_duration"] : ttl) ||
      0;
    if (leftS > Number(creation_ttl) / 2) return leftS;
    // The token is near its maximum lifetime.
    if (this.#settings.authMethod === undefined) {
      const text = "the CA's Vault token cannot be renewed: set a new Token before it expires";
      this.#options.logger.warn(text, { seconds: leftS });
    } else {
      this.#login = undefined;
      await this.#logIn(this.#settings.authMethod);
    }
    return leftS;
  }

  /** Returns the token of the last login. Concurrent requests share one. */
  #logIn(method: AuthMethod): Promise<string> {
    const { address } = this.#settings;
    const context = { platform: this.#options.platform, signal: this.#signal(), address };
    const logIn = async (): Promise<string> => {
      const request = await loginRequest(method, context).catch((error: unknown) => {
        throw new VaultError(
          address,
          `cannot log in with auth method ${method.type}: ${messageOf(error)}`,
        );
      });
      const token = this.#memberOf(await this.#send({ method: "PUT", ...request }, ""), "auth")[
        "client_token"
      ];
      if (typeof token === "string" && token !== "") return token;
      throw new VaultError(address, "login response did not return client token");
    };
    this.#login ??= logIn().catch((error: unknown) => {
      this.#login = undefined;
      throw error;
    });
    return this.#login;
  }

  async #send(request: VaultRequest, token: string): Promise<string> {
    const { address } = this.#settings;
    const response = await this.#fetch(request, token).catch((error: unknown) => {
      // Load the TLS files again for the next request, because they may have been replaced.
      this.#tls = undefined;
      throw new VaultError(address, `no response: ${messageOf(error)}`);
    });
    const { statusCode, statusText, body } = response;
    if (statusCode >= 200 && statusCode < 300) return body;
    const errors = parseObject(body)?.["errors"];
    const reason = (Array.isArray(errors) ? errors.join("; ") : "")
      .replace(/\s+/g, " ")
      .replace(/^(?:1 error occurred: \*|error performing token check:) /, "")
      .slice(0, ERROR_MAX_CHARS);
    const problem = `${request.method} ${request.path}: ${statusCode} ${reason.trim() || statusText.toLowerCase()}`;
    throw new VaultError(address, problem, statusCode, reason);
  }

  async #fetch(request: VaultRequest, token: string): Promise<TextResponse> {
    const { platform } = this.#options;
    const { method, path, body, namespace = this.#settings.namespace } = request;
    const url = `${this.#settings.address}/v1/${path.split("/").map(encodeURIComponent).join("/")}`;
    const sent = {
      method,
      headers: {
        // Vault Agent can be configured to require this header.
        "x-vault-request": ["true"],
        ...(token === "" ? {} : { "x-vault-token": [token] }),
        ...(namespace === "" ? {} : { "x-vault-namespace": [namespace] }),
      },
      body: body === undefined ? "" : JSON.stringify(body),
      tls: (this.#tls ??= await this.#readTls()),
      signal: this.#signal(),
    };
    const response = await fetchText(platform, { ...sent, url }, LIMITS);
    const {
      statusCode,
      headers: { location },
    } = response;
    if (location === undefined || !isRedirect({ statusCode, location })) return response;
    // A standby node of Vault redirects to the active one.
    const active = new URL(location, url).href;
    if (url.startsWith("https:") && !active.startsWith("https:")) {
      throw new Error("redirect to an address without TLS");
    }
    return fetchText(platform, { ...sent, url: active }, LIMITS);
  }

  async #readTls(): Promise<TlsOptions> {
    const {
      tls: { serverName, ...files },
      skipsVerify,
    } = this.#settings;
    const defaults = {
      minVersion: "tls12",
      cipherSuites: [],
      ecdhCurves: [],
      prefersServerCiphers: false,
      verifyIncoming: false,
    };
    const { context } = await readTlsFiles(
      this.#options.platform.disk,
      { ...files, ...defaults },
      false,
    );
    return { context, skipVerify: skipsVerify, ...(serverName === "" ? {} : { serverName }) };
  }

  #memberOf(body: string, member: string): Fields {
    const document = body === "" ? {} : parseObject(body);
    if (document === undefined) {
      throw new VaultError(this.#settings.address, "the response is not JSON");
    }
    return (document[member] as Fields | null | undefined) ?? {};
  }
}

const parseObject = (text: string) => (tryParseJson(text) ?? undefined) as Fields | undefined;
