/** The handlers of a server with access control, whose leader has created the initial records. */
import {
  AccessRecorder,
  createAuthorizer,
  parsePolicy,
  type ResolvedToken,
} from "../../acl/index.ts";
import { testConfig } from "../../config/testkit.ts";
import type { AclConfig } from "../../config/index.ts";
import { testMemory } from "../../limits/testkit.ts";
import {
  ZERO_POLICY,
  ZERO_REPLICATION_STATUS,
  ZERO_TOKEN,
  type Command,
} from "../../model/index.ts";
import { noLogger, type Platform } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { MethodName, Methods } from "../../rpc/index.ts";
import { loadLogins } from "../start/acl-context.ts";
import { recordToken } from "../monitoring/token-recording.ts";
import { caContextOf } from "../ca/testkit.ts";
import type { AclContext, AutoConfigContext } from "../endpoints/index.ts";
import { endpointsUnderTest, type EndpointsUnderTest } from "../endpoints/testkit.ts";
import { createInitialAcls } from "../leader/initial-acls.ts";
import { Store } from "../state/index.ts";
import type { AccessContext } from "./access-rule.ts";
import { FilteredValues } from "./filtered-values.ts";
import { PendingOwners } from "./pending-owners.ts";
import { TokenResolver } from "./token-resolver.ts";

/** The secret of the token that `ACL_CONFIG` defines. */
export const MANAGEMENT_SECRET = "11111111-2222-4333-8444-555555555555";

export const ACL_CONFIG: AclConfig = {
  ...testConfig.acl,
  enabled: true,
  defaultPolicy: "deny",
  tokens: { ...testConfig.acl.tokens, initialManagement: MANAGEMENT_SECRET },
};

export interface AclUnderTest extends EndpointsUnderTest {
  readonly managementSecret: string;
  readonly context: AclContext;
  /** The content of the file that allows another bootstrap. */
  readonly reset: { index: number | undefined };
  /** Calls a method with the management token. */
  call<M extends MethodName>(
    method: M,
    args: Omit<Methods[M]["args"], "Datacenter">,
  ): Promise<Methods[M]["reply"]>;
}

type Parts = Pick<EndpointsUnderTest, "platform" | "store">;

interface AclContextOptions {
  readonly config?: AclConfig;
  readonly reset?: AclUnderTest["reset"];
  readonly pending?: PendingOwners;
  readonly loginPlatform?: Platform | undefined;
}

/** Returns the `acl` of an `EndpointContext`, for `endpointsUnderTest`. */
export function aclContextOf(
  { platform, store }: Parts,
  options: AclContextOptions = {},
): AclContext {
  const { config = ACL_CONFIG, reset = { index: undefined }, loginPlatform } = options;
  const { pending = new PendingOwners(store) } = options;
  const recorder = new AccessRecorder(() => platform.clock.now());
  return {
    tokens: new TokenResolver({
      memory: testMemory(2 ** 28),
      clock: platform.clock,
      store,
      datacenter: "dc1",
      config,
      defaultPolicy: () => config.defaultPolicy,
      recorder,
    }),
    pending,
    filtered: new FilteredValues(testMemory(2 ** 28)),
    record: (query) =>
      recordToken(
        { recorder, nodeName: "n1", servers: () => [], call: () => Promise.reject(new Error()) },
        query,
      ),
    describeResolver: () => ({
      ResolvedByAgent: "n1",
      AgentACLDefaultPolicy: config.defaultPolicy,
      AgentACLDownPolicy: config.downPolicy,
    }),
    replicationStatus: () => ZERO_REPLICATION_STATUS,
    requiresKeyList: config.enableKeyListPolicy,
    bootstrapReset: {
      read: () => Promise.resolve(reset.index),
      remove: () => {
        reset.index = undefined;
        return Promise.resolve();
      },
    },
    logins: loadLogins(loginPlatform ?? platform),
  };
}

/**
 * @param loginPlatform how logins reach identity providers; by default that of the handlers
 * @param consulServer keeps all gates closed
 */
export async function aclUnderTest(
  config: AclConfig = ACL_CONFIG,
  loginPlatform?: Platform,
  autoConfig?: AutoConfigContext,
  consulServer?: string,
): Promise<AclUnderTest> {
  const reset: AclUnderTest["reset"] = { index: undefined };
  const state = new Store();
  const pending = new PendingOwners(state);
  const contextOf = (parts: Parts): AclContext =>
    aclContextOf(parts, { config, reset, pending, loginPlatform });
  // Loading takes real time, and virtual time would pass meanwhile.
  await import("../login/index.ts");
  const endpoints = endpointsUnderTest(1, state, contextOf, caContextOf, autoConfig);
  const { platform, store, delegate } = endpoints;
  endpoints.others.consulServer = consulServer;
  await createInitialAcls({
    platform,
    logger: noLogger,
    store,
    config,
    isPrimary: true,
    apply: async (command) => {
      const result = endpoints.apply(command);
      if (result.kind === "refused") throw result.error;
    },
  });
  return {
    ...endpoints,
    managementSecret: config.tokens.initialManagement,
    context: contextOf(endpoints),
    reset,
    call: (method, args) =>
      delegate.call(method, { Datacenter: "", ...args, Token: MANAGEMENT_SECRET }),
  };
}

/**
 * Returns a token with only these permissions. Each has the form `service:web:read`, `key:a/*:list`
 * for a prefix, or `acl:read` for a resource without names.
 */
export function callerWith(permissions: string): ResolvedToken {
  const rules = permissions.split(" ").map((permission) => {
    const [resource, name = "", level] = permission.split(":");
    if (level === undefined) return name === "" ? "" : `${resource} = "${name}"`;
    const [keyword, body] =
      resource === "intention"
        ? ["service", `policy = "deny" intentions = "${level}"`]
        : [resource, `policy = "${level}"`];
    return name.endsWith("*")
      ? `${keyword}_prefix "${name.slice(0, -1)}" { ${body} }`
      : `${keyword} "${name}" { ${body} }`;
  });
  const policy = { id: "p", name: "p", rules: parsePolicy(rules.join("\n")) };
  return { accessor: "caller", authorizer: createAuthorizer([policy], "deny") };
}

/** Returns the context of access rules on a server that has applied these commands. */
export function contextAfter(...commands: readonly Command[]): AccessContext {
  const store = new Store();
  for (const command of commands) store.apply(store.lastIndex + 1, command);
  return {
    view: store.view(),
    pending: new PendingOwners(store),
    scheduler: simPlatform({ seed: 1 }).scheduler,
    requiresKeyList: false,
  };
}

/** Creates a policy named "p" with these rules, and returns the secret of a new token with it. */
export async function tokenWith(acl: AclUnderTest, Rules: string): Promise<string> {
  const policy = await acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "p", Rules } });
  const ACLToken = { ...ZERO_TOKEN, Policies: [policy] };
  return (await acl.call("ACL.TokenSet", { ACLToken, Create: true })).SecretID;
}
