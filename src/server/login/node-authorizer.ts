/**
 * Authorizes client agents that request their configuration with a JSON Web Token
 * (`auto_config.authorization`). Besides the signature, assertions about its claims must hold: they
 * are filters, in which `${node}` is the name of the requested node.
 */
import { reasonOf, RollcallError } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import { compileFilter } from "../../model/filter/index.ts";
import { findSelectorFault, VARIABLE } from "./binding.ts";
import { jwt, settingsFault } from "./jwt.ts";
import type { Logins } from "./logins.ts";
import type { Settings } from "./settings.ts";

export interface NodeAuthorization {
  /** The settings of an auth method of type `jwt`. */
  readonly jwt: Settings;
  readonly claimAssertions: readonly string[];
}

/**
 * Matches the node names that may be inserted into an assertion. Other characters could change its
 * meaning.
 */
const SAFE_NODE_NAME = /^[\w.-]+$/;
const EXAMPLE = "fake";

/**
 * Returns an error text for settings that a server cannot use. Does not request the keys of a
 * remote provider.
 */
export function authorizationFault(authorization: NodeAuthorization): string | undefined {
  const key = "auto_config.authorization.static";
  const fault = settingsFault(authorization.jwt);
  if (fault !== undefined) return `${key} has invalid configuration: ${fault}`;
  for (const assertion of authorization.claimAssertions) {
    const reason = assertionFault(assertion);
    if (reason !== undefined) {
      return `${key}.claim_assertion ${goQuote(assertion)} is invalid: ${reason}`;
    }
  }
  return undefined;
}

function assertionFault(assertion: string): string | undefined {
  for (const { 1: variable = "", index } of assertion.matchAll(VARIABLE)) {
    if (variable.trim() === "node" || CONSTANTS.has(variable.trim())) continue;
    return `1:${index + 3}: unknown variable accessed: ${variable}`;
  }
  const example = insertNode(assertion, EXAMPLE);
  if (example.includes("${")) return "parse error: syntax error";
  if (example.trim() === "") return "it is empty";
  return findSelectorFault(example, jwt);
}

/**
 * The variables besides `node` that assertions can use. Their values are fixed, because there are
 * no network segments and no other partitions.
 */
const CONSTANTS: ReadonlyMap<string, string> = new Map([
  ["segment", ""],
  ["partition", "default"],
]);

/**
 * Replaces the variables in a claim assertion. As in Consul, the node name is inserted in lower
 * case.
 */
const insertNode = (assertion: string, node: string): string =>
  assertion.replace(
    VARIABLE,
    (_, variable: string) => CONSTANTS.get(variable.trim()) ?? node.toLowerCase(),
  );

export class NodeAuthorizer {
  readonly #authorization: NodeAuthorization;
  readonly #logins: Logins;
  readonly #method: Parameters<Logins["authenticate"]>[0];

  /**
   * Creates the authorizer from the settings of `auto_config.authorization`.
   *
   * @param authorization without faults
   */
  constructor(authorization: NodeAuthorization, logins: Logins) {
    this.#authorization = authorization;
    this.#logins = logins;
    this.#method = { Type: "jwt", Config: authorization.jwt };
  }

  /**
   * Checks that a JSON Web Token is valid, and that its claims satisfy the assertions for this
   * node.
   *
   * @throws {RollcallError} `request/forbidden`, with Consul's texts
   */
  async authorize(node: string, token: string): Promise<void> {
    const identity = await this.#logins
      .authenticate(this.#method, token)
      .catch((error: unknown) => {
        if (!(error instanceof RollcallError)) throw error;
        // These errors do not show that the token is wrong.
        const isOverloaded = error.code === "request/overloaded";
        if (isOverloaded || reasonOf(error) === "login-unavailable") throw error;
        throw denied(`Failed JWT authorization: ${error.message}`);
      });
    if (!SAFE_NODE_NAME.test(node)) {
      throw denied(`Invalid request field. node = ${goQuote(node)}`);
    }
    const holds = this.#authorization.claimAssertions.every((assertion) =>
      compileFilter(insertNode(assertion, node), jwt.selectable)(identity.selectable),
    );
    if (!holds) throw denied("Failed JWT claim assertion");
  }
}

const denied = (reason: string): RollcallError =>
  new RollcallError("request/forbidden", `Permission denied: ${reason}`);
