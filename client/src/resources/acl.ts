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
import { unlessMissing } from "../errors.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/**
 * Access control. A request presents a token, and the policies of that token say what the request
 * may do.
 *
 * @example
 *   const { ID } = await client.acl.policy.create({
 *     Name: "read-app",
 *     Rules: 'key_prefix "app/" { policy = "read" }',
 *   });
 *   const { SecretID } = await client.acl.token.create({ Policies: [{ ID }] });
 */
export class Acl {
  readonly #transport: Transport;
  /** The tokens, which requests present. */
  readonly token: AclTokens;
  /** The policies, which are named sets of rules. */
  readonly policy: AclPolicies;
  /** The roles, which are named sets of policies. */
  readonly role: AclRoles;
  /** The auth methods, which are the identity providers that logins can use. */
  readonly authMethod: AclAuthMethods;
  /** The binding rules, which say what the token of a login may do. */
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
   * Returns the rule that allows or denies an access, such as `{ resource: "key", name: "a",
   * access: "write" }`. Needs `acl:read` to explain another token than that of the client.
   */
  async explain(options: Options<"GET /v1/acl/explain">): Promise<ACLExplanation> {
    return (await this.#transport.call("GET /v1/acl/explain", options)).value;
  }

  /** Returns the tokens that allow an access. Needs `acl:read`. */
  async tokensWithPermission(
    options: Options<"GET /v1/acl/explain/tokens">,
  ): Promise<readonly ACLExplanation[]> {
    return (await this.#transport.call("GET /v1/acl/explain/tokens", options)).value ?? [];
  }

  /**
   * Records which permissions a token uses, until the duration `for` has passed after the last
   * call. Needs `acl:write`.
   *
   * @returns the smallest policy that allows all requests since the start of the recording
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
   * @throws {ApiError} if the token does not come from a login
   */
  async logout(options: Options<"POST /v1/acl/logout"> = {}): Promise<void> {
    await this.#transport.call("POST /v1/acl/logout", options);
  }
}

/**
 * The tokens. Each has a secret, which requests present, and a public ID, its accessor. Reads need
 * `acl:read`, and writes need `acl:write`. Without `acl:write`, each read except `self` hides the
 * secrets.
 *
 * @example
 *   const token = await client.acl.token.create({ Policies: [{ Name: "read-app" }] });
 *   await client.acl.token.delete(token.AccessorID);
 */
export class AclTokens {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns all tokens. */
  async list(options: Options<"GET /v1/acl/tokens"> = {}): Promise<readonly ACLTokenListStub[]> {
    return (await this.#transport.call("GET /v1/acl/tokens", options)).value ?? [];
  }

  /** Creates a token, and returns it with its accessor and its secret. */
  async create(
    token: ACLTokenInput,
    options: Options<"PUT /v1/acl/token"> = {},
  ): Promise<ACLToken> {
    return (await this.#transport.call("PUT /v1/acl/token", { ...options, body: token })).value;
  }

  /** Returns the client's own token. Needs no permission. */
  async self(options: Options<"GET /v1/acl/token/self"> = {}): Promise<ACLToken> {
    return (await this.#transport.call("GET /v1/acl/token/self", options)).value;
  }

  /**
   * Returns the token with an accessor.
   *
   * @throws {ApiError} `ACL not found` for an unknown accessor
   */
  async get(
    accessor: string,
    options: Options<"GET /v1/acl/token/:accessor"> = {},
  ): Promise<ACLToken> {
    const request = { ...options, path: accessor };
    return (await this.#transport.call("GET /v1/acl/token/:accessor", request)).value;
  }

  /**
   * Replaces all fields of a token except its IDs, its locality and its expiration, and returns the
   * changed token.
   */
  async update(
    accessor: string,
    token: ACLTokenInput,
    options: Options<"PUT /v1/acl/token/:accessor"> = {},
  ): Promise<ACLToken> {
    const request = { ...options, path: accessor, body: token };
    return (await this.#transport.call("PUT /v1/acl/token/:accessor", request)).value;
  }

  /** Creates a token with the same permissions as another one, and returns the new token. */
  clone(
    accessor: string,
    description = "",
    options: Options<"PUT /v1/acl/token/:accessor"> = {},
  ): Promise<ACLToken> {
    return this.update(`${accessor}/clone`, { Description: description }, options);
  }

  /**
   * Deletes a token. An agent that has cached the token can accept it until `acl.token_ttl` has
   * passed.
   */
  async delete(
    accessor: string,
    options: Options<"DELETE /v1/acl/token/:accessor"> = {},
  ): Promise<void> {
    const request = { ...options, path: accessor };
    await this.#transport.call("DELETE /v1/acl/token/:accessor", request);
  }
}

/**
 * The policies: named sets of rules that allow or deny access. Reads need `acl:read`, and writes
 * need `acl:write`.
 *
 * @example
 *   const { Rules } = await client.acl.policy.getByName("global-management");
 */
export class AclPolicies {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns all policies, without their rules. */
  async list(options: Options<"GET /v1/acl/policies"> = {}): Promise<readonly ACLPolicyListStub[]> {
    return (await this.#transport.call("GET /v1/acl/policies", options)).value ?? [];
  }

  /**
   * Creates a policy, and returns it with its ID.
   *
   * @throws {ApiError} if the name is in use, or the rules are invalid
   */
  async create(
    policy: ACLPolicyInput,
    options: Options<"PUT /v1/acl/policy"> = {},
  ): Promise<ACLPolicy> {
    return (await this.#transport.call("PUT /v1/acl/policy", { ...options, body: policy })).value;
  }

  /**
   * Returns the policy with an ID.
   *
   * @throws {ApiError} `ACL not found` for an unknown ID
   */
  async get(id: string, options: Options<"GET /v1/acl/policy/:policy"> = {}): Promise<ACLPolicy> {
    const request = { ...options, path: id };
    return (await this.#transport.call("GET /v1/acl/policy/:policy", request)).value;
  }

  /**
   * Returns the policy with a name.
   *
   * @throws {ApiError} `ACL not found` for an unknown name
   */
  async getByName(
    name: string,
    options: Options<"GET /v1/acl/policy/name/:name"> = {},
  ): Promise<ACLPolicy> {
    const request = { ...options, path: name };
    return (await this.#transport.call("GET /v1/acl/policy/name/:name", request)).value;
  }

  /**
   * Replaces a policy, and returns the changed policy. The new rules apply to all of its tokens.
   */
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

/**
 * The roles: named sets of policies, which several tokens can share. Reads need `acl:read`, and
 * writes need `acl:write`.
 *
 * @example
 *   await client.acl.role.create({ Name: "developer", Policies: [{ Name: "read-app" }] });
 */
export class AclRoles {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns all roles. */
  async list(options: Options<"GET /v1/acl/roles"> = {}): Promise<readonly ACLRole[]> {
    return (await this.#transport.call("GET /v1/acl/roles", options)).value ?? [];
  }

  /**
   * Creates a role, and returns it with its ID.
   *
   * @throws {ApiError} if the name is in use, or one of its policies is unknown
   */
  async create(role: ACLRoleInput, options: Options<"PUT /v1/acl/role"> = {}): Promise<ACLRole> {
    return (await this.#transport.call("PUT /v1/acl/role", { ...options, body: role })).value;
  }

  /** Returns the role with an ID, or undefined if there is none. */
  async get(
    id: string,
    options: Options<"GET /v1/acl/role/:role"> = {},
  ): Promise<ACLRole | undefined> {
    const answer = await unlessMissing(
      this.#transport.call("GET /v1/acl/role/:role", { ...options, path: id }),
    );
    return answer?.value;
  }

  /** Returns the role with a name, or undefined if there is none. */
  async getByName(
    name: string,
    options: Options<"GET /v1/acl/role/name/:name"> = {},
  ): Promise<ACLRole | undefined> {
    const request = { ...options, path: name };
    const answer = await unlessMissing(
      this.#transport.call("GET /v1/acl/role/name/:name", request),
    );
    return answer?.value;
  }

  /** Replaces a role, and returns the changed role. */
  async update(
    id: string,
    role: ACLRoleInput,
    options: Options<"PUT /v1/acl/role/:role"> = {},
  ): Promise<ACLRole> {
    const request = { ...options, path: id, body: role };
    return (await this.#transport.call("PUT /v1/acl/role/:role", request)).value;
  }

  /** Deletes a role. The tokens with this role lose its permissions. */
  async delete(id: string, options: Options<"DELETE /v1/acl/role/:role"> = {}): Promise<void> {
    await this.#transport.call("DELETE /v1/acl/role/:role", { ...options, path: id });
  }
}

/**
 * The auth methods: the identity providers, such as Kubernetes, whose identities can log in. Reads
 * need `acl:read`, and writes need `acl:write`.
 *
 * @example
 *   const names = (await client.acl.authMethod.list()).map(({ Name }) => Name);
 */
export class AclAuthMethods {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns all auth methods, without their settings. */
  async list(
    options: Options<"GET /v1/acl/auth-methods"> = {},
  ): Promise<readonly ACLAuthMethodListStub[]> {
    return (await this.#transport.call("GET /v1/acl/auth-methods", options)).value ?? [];
  }

  /** Creates or replaces an auth method, and returns it. */
  async set(
    method: ACLAuthMethodInput,
    options: Options<"PUT /v1/acl/auth-method"> = {},
  ): Promise<ACLAuthMethod> {
    const request = { ...options, body: method };
    return (await this.#transport.call("PUT /v1/acl/auth-method", request)).value;
  }

  /** Returns an auth method with its settings, or undefined for an unknown name. */
  async get(
    name: string,
    options: Options<"GET /v1/acl/auth-method/:method"> = {},
  ): Promise<ACLAuthMethod | undefined> {
    const request = { ...options, path: name };
    const answer = await unlessMissing(
      this.#transport.call("GET /v1/acl/auth-method/:method", request),
    );
    return answer?.value;
  }

  /** Deletes an auth method with its binding rules and the tokens of its logins. */
  async delete(
    name: string,
    options: Options<"DELETE /v1/acl/auth-method/:method"> = {},
  ): Promise<void> {
    await this.#transport.call("DELETE /v1/acl/auth-method/:method", { ...options, path: name });
  }
}

/**
 * The binding rules, which give roles and identities to the token of a login. Reads need
 * `acl:read`, and writes need `acl:write`.
 *
 * @example
 *   await client.acl.bindingRule.create({
 *     AuthMethod: "company",
 *     BindType: "role",
 *     BindName: "developer",
 *   });
 */
export class AclBindingRules {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns all binding rules, or with `authmethod` those of one auth method. */
  async list(
    options: Options<"GET /v1/acl/binding-rules"> = {},
  ): Promise<readonly ACLBindingRule[]> {
    return (await this.#transport.call("GET /v1/acl/binding-rules", options)).value ?? [];
  }

  /** Creates a binding rule, and returns it with its ID. */
  async create(
    rule: ACLBindingRuleInput,
    options: Options<"PUT /v1/acl/binding-rule"> = {},
  ): Promise<ACLBindingRule> {
    const request = { ...options, body: rule };
    return (await this.#transport.call("PUT /v1/acl/binding-rule", request)).value;
  }

  /** Returns the binding rule with an ID, or undefined if there is none. */
  async get(
    id: string,
    options: Options<"GET /v1/acl/binding-rule/:rule"> = {},
  ): Promise<ACLBindingRule | undefined> {
    const request = { ...options, path: id };
    const answer = await unlessMissing(
      this.#transport.call("GET /v1/acl/binding-rule/:rule", request),
    );
    return answer?.value;
  }

  /** Replaces a binding rule, and returns the changed rule. It applies to later logins. */
  async update(
    id: string,
    rule: ACLBindingRuleInput,
    options: Options<"PUT /v1/acl/binding-rule/:rule"> = {},
  ): Promise<ACLBindingRule> {
    const request = { ...options, path: id, body: rule };
    return (await this.#transport.call("PUT /v1/acl/binding-rule/:rule", request)).value;
  }

  /** Deletes a binding rule. The tokens of earlier logins keep their permissions. */
  async delete(
    id: string,
    options: Options<"DELETE /v1/acl/binding-rule/:rule"> = {},
  ): Promise<void> {
    await this.#transport.call("DELETE /v1/acl/binding-rule/:rule", { ...options, path: id });
  }
}
