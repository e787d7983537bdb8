/** Access control: tokens, policies, roles, auth methods and binding rules (`/v1/acl`). */
import type {
  ACLAuthMethod,
  ACLAuthMethodInput,
  ACLAuthMethodListStub,
  ACLBindingRule,
  ACLBindingRuleInput,
  ACLExplanation,
  ACLLoginParams,
  ACLOIDCAuthURLParams,
  ACLOIDCCallbackParams,
  ACLPolicy,
  ACLPolicyInput,
  ACLPolicyListStub,
  ACLRecording,
  ACLRole,
  ACLRoleInput,
  ACLToken,
  ACLTokenInput,
  ACLTokenListStub,
  AclBootstrapResponse,
} from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

export class Acl {
  readonly #transport: Transport;
  readonly token: AclTokens;
  readonly policy: AclPolicies;
  readonly role: AclRoles;
  readonly authMethod: AclAuthMethods;
  readonly bindingRule: AclBindingRules;

  constructor(transport: Transport) {
    this.#transport = transport;
    this.token = new AclTokens(transport);
    this.policy = new AclPolicies(transport);
    this.role = new AclRoles(transport);
    this.authMethod = new AclAuthMethods(transport);
    this.bindingRule = new AclBindingRules(transport);
  }

  /**
   * Creates the first token, which has all permissions.
   *
   * @throws {ApiError} with status 403 if it was created before
   */
  async bootstrap(
    secret = "",
    options: Options<"PUT /v1/acl/bootstrap"> = {},
  ): Promise<AclBootstrapResponse> {
    // Consul accepts a body since version 1.15.
    const body = secret === "" ? {} : { BootstrapSecret: secret };
    return (await this.#transport.call("PUT /v1/acl/bootstrap", { ...options, body })).value;
  }

  /** Logs in with an auth method. Returns a new token for the identity. */
  async login(
    identity: ACLLoginParams,
    options: Options<"POST /v1/acl/login"> = {},
  ): Promise<ACLToken> {
    const request = { ...options, body: identity };
    return (await this.#transport.call("POST /v1/acl/login", request)).value;
  }

  /** Starts a login with an auth method of type `oidc`. Returns the page to open in the browser. */
  async startBrowserLogin(
    login: ACLOIDCAuthURLParams,
    options: Options<"POST /v1/acl/oidc/auth-url"> = {},
  ): Promise<string> {
    const request = { ...options, body: login };
    return (await this.#transport.call("POST /v1/acl/oidc/auth-url", request)).value.AuthURL;
  }

  /**
   * Completes a login in the browser, with the state and the code that the provider adds to the
   * redirect URI.
   */
  async completeBrowserLogin(
    login: ACLOIDCCallbackParams,
    options: Options<"POST /v1/acl/oidc/callback"> = {},
  ): Promise<ACLToken> {
    const request = { ...options, body: login };
    return (await this.#transport.call("POST /v1/acl/oidc/callback", request)).value;
  }

  /**
   * Returns which rule allows or denies an access: `{ resource: "key", name: "a", access: "write"
   * }`.
   */
  async explain(options: Options<"GET /v1/acl/explain">): Promise<ACLExplanation> {
    return (await this.#transport.call("GET /v1/acl/explain", options)).value;
  }

  /** Lists the tokens that allow an access. */
  async tokensWithPermission(
    options: Options<"GET /v1/acl/explain/tokens">,
  ): Promise<readonly ACLExplanation[]> {
    return (await this.#transport.call("GET /v1/acl/explain/tokens", options)).value ?? [];
  }

  /**
   * Records what a token uses, until `for` has passed after the last call. Returns the smallest
   * policy since the start.
   */
  async record(
    accessor: string,
    options: Options<"PUT /v1/acl/record/:accessor"> = {},
  ): Promise<ACLRecording> {
    const request = { ...options, path: accessor };
    return (await this.#transport.call("PUT /v1/acl/record/:accessor", request)).value;
  }

  /**
   * Deletes the client's token.
   *
   * @throws {ApiError} if a login did not create it
   */
  async logout(options: Options<"POST /v1/acl/logout"> = {}): Promise<void> {
    await this.#transport.call("POST /v1/acl/logout", options);
  }
}

export class AclTokens {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  async list(options: Options<"GET /v1/acl/tokens"> = {}): Promise<readonly ACLTokenListStub[]> {
    return (await this.#transport.call("GET /v1/acl/tokens", options)).value ?? [];
  }

  /** @returns the token with its secret */
  async create(
    token: ACLTokenInput,
    options: Options<"PUT /v1/acl/token"> = {},
  ): Promise<ACLToken> {
    return (await this.#transport.call("PUT /v1/acl/token", { ...options, body: token })).value;
  }

  /** Returns the client's own token. */
  async self(options: Options<"GET /v1/acl/token/self"> = {}): Promise<ACLToken> {
    return (await this.#transport.call("GET /v1/acl/token/self", options)).value;
  }

  /** @throws {ApiError} `ACL not found` for an unknown accessor */
  async get(
    accessor: string,
    options: Options<"GET /v1/acl/token/:accessor"> = {},
  ): Promise<ACLToken> {
    const request = { ...options, path: accessor };
    return (await this.#transport.call("GET /v1/acl/token/:accessor", request)).value;
  }

  /** Replaces everything except the IDs, the locality and the expiration. */
  async update(
    accessor: string,
    token: ACLTokenInput,
    options: Options<"PUT /v1/acl/token/:accessor"> = {},
  ): Promise<ACLToken> {
    const request = { ...options, path: accessor, body: token };
    return (await this.#transport.call("PUT /v1/acl/token/:accessor", request)).value;
  }

  /** Creates a token with the same permissions. */
  clone(
    accessor: string,
    description = "",
    options: Options<"PUT /v1/acl/token/:accessor"> = {},
  ): Promise<ACLToken> {
    return this.update(`${accessor}/clone`, { Description: description }, options);
  }

  async delete(
    accessor: string,
    options: Options<"DELETE /v1/acl/token/:accessor"> = {},
  ): Promise<void> {
    const request = { ...options, path: accessor };
    await this.#transport.call("DELETE /v1/acl/token/:accessor", request);
  }
}

export class AclPolicies {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  async list(options: Options<"GET /v1/acl/policies"> = {}): Promise<readonly ACLPolicyListStub[]> {
    return (await this.#transport.call("GET /v1/acl/policies", options)).value ?? [];
  }

  async create(
    policy: ACLPolicyInput,
    options: Options<"PUT /v1/acl/policy"> = {},
  ): Promise<ACLPolicy> {
    return (await this.#transport.call("PUT /v1/acl/policy", { ...options, body: policy })).value;
  }

  /** @throws {ApiError} `ACL not found` for an unknown ID */
  async get(id: string, options: Options<"GET /v1/acl/policy/:policy"> = {}): Promise<ACLPolicy> {
    const request = { ...options, path: id };
    return (await this.#transport.call("GET /v1/acl/policy/:policy", request)).value;
  }

  /** @throws {ApiError} `ACL not found` for an unknown name */
  async getByName(
    name: string,
    options: Options<"GET /v1/acl/policy/name/:name"> = {},
  ): Promise<ACLPolicy> {
    const request = { ...options, path: name };
    return (await this.#transport.call("GET /v1/acl/policy/name/:name", request)).value;
  }

  async update(
    id: string,
    policy: ACLPolicyInput,
    options: Options<"PUT /v1/acl/policy/:policy"> = {},
  ): Promise<ACLPolicy> {
    const request = { ...options, path: id, body: policy };
    return (await this.#transport.call("PUT /v1/acl/policy/:policy", request)).value;
  }

  /** Deletes a policy. Tokens and roles with the policy lose its permissions. */
  async delete(id: string, options: Options<"DELETE /v1/acl/policy/:policy"> = {}): Promise<void> {
    await this.#transport.call("DELETE /v1/acl/policy/:policy", { ...options, path: id });
  }
}

export class AclRoles {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  async list(options: Options<"GET /v1/acl/roles"> = {}): Promise<readonly ACLRole[]> {
    return (await this.#transport.call("GET /v1/acl/roles", options)).value ?? [];
  }

  async create(role: ACLRoleInput, options: Options<"PUT /v1/acl/role"> = {}): Promise<ACLRole> {
    return (await this.#transport.call("PUT /v1/acl/role", { ...options, body: role })).value;
  }

  /** Returns undefined for an unknown ID. */
  async get(
    id: string,
    options: Options<"GET /v1/acl/role/:role"> = {},
  ): Promise<ACLRole | undefined> {
    const answer = await this.#transport.call("GET /v1/acl/role/:role", { ...options, path: id });
    return answer.status === 404 ? undefined : answer.value;
  }

  /** Returns undefined for an unknown name. */
  async getByName(
    name: string,
    options: Options<"GET /v1/acl/role/name/:name"> = {},
  ): Promise<ACLRole | undefined> {
    const request = { ...options, path: name };
    const answer = await this.#transport.call("GET /v1/acl/role/name/:name", request);
    return answer.status === 404 ? undefined : answer.value;
  }

  async update(
    id: string,
    role: ACLRoleInput,
    options: Options<"PUT /v1/acl/role/:role"> = {},
  ): Promise<ACLRole> {
    const request = { ...options, path: id, body: role };
    return (await this.#transport.call("PUT /v1/acl/role/:role", request)).value;
  }

  async delete(id: string, options: Options<"DELETE /v1/acl/role/:role"> = {}): Promise<void> {
    await this.#transport.call("DELETE /v1/acl/role/:role", { ...options, path: id });
  }
}

export class AclAuthMethods {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  async list(
    options: Options<"GET /v1/acl/auth-methods"> = {},
  ): Promise<readonly ACLAuthMethodListStub[]> {
    return (await this.#transport.call("GET /v1/acl/auth-methods", options)).value ?? [];
  }

  /** Creates or replaces an auth method. */
  async set(
    method: ACLAuthMethodInput,
    options: Options<"PUT /v1/acl/auth-method"> = {},
  ): Promise<ACLAuthMethod> {
    const request = { ...options, body: method };
    return (await this.#transport.call("PUT /v1/acl/auth-method", request)).value;
  }

  /** Returns undefined for an unknown name. */
  async get(
    name: string,
    options: Options<"GET /v1/acl/auth-method/:method"> = {},
  ): Promise<ACLAuthMethod | undefined> {
    const request = { ...options, path: name };
    const answer = await this.#transport.call("GET /v1/acl/auth-method/:method", request);
    return answer.status === 404 ? undefined : answer.value;
  }

  /** Deletes an auth method with its binding rules and the tokens of its logins. */
  async delete(
    name: string,
    options: Options<"DELETE /v1/acl/auth-method/:method"> = {},
  ): Promise<void> {
    await this.#transport.call("DELETE /v1/acl/auth-method/:method", { ...options, path: name });
  }
}

export class AclBindingRules {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  async list(
    options: Options<"GET /v1/acl/binding-rules"> = {},
  ): Promise<readonly ACLBindingRule[]> {
    return (await this.#transport.call("GET /v1/acl/binding-rules", options)).value ?? [];
  }

  async create(
    rule: ACLBindingRuleInput,
    options: Options<"PUT /v1/acl/binding-rule"> = {},
  ): Promise<ACLBindingRule> {
    const request = { ...options, body: rule };
    return (await this.#transport.call("PUT /v1/acl/binding-rule", request)).value;
  }

  /** Returns undefined for an unknown ID. */
  async get(
    id: string,
    options: Options<"GET /v1/acl/binding-rule/:rule"> = {},
  ): Promise<ACLBindingRule | undefined> {
    const request = { ...options, path: id };
    const answer = await this.#transport.call("GET /v1/acl/binding-rule/:rule", request);
    return answer.status === 404 ? undefined : answer.value;
  }

  async update(
    id: string,
    rule: ACLBindingRuleInput,
    options: Options<"PUT /v1/acl/binding-rule/:rule"> = {},
  ): Promise<ACLBindingRule> {
    const request = { ...options, path: id, body: rule };
    return (await this.#transport.call("PUT /v1/acl/binding-rule/:rule", request)).value;
  }

  async delete(
    id: string,
    options: Options<"DELETE /v1/acl/binding-rule/:rule"> = {},
  ): Promise<void> {
    await this.#transport.call("DELETE /v1/acl/binding-rule/:rule", { ...options, path: id });
  }
}
