/** Methods that create or delete a token without `acl:write`: bootstrap, login and logout. */
import { refused, RollcallError } from "../../errors/index.ts";
import { goQuote, MILLISECOND, timeAt } from "../../encoding/go/index.ts";
import {
  GLOBAL_MANAGEMENT_ID,
  jsonEncoder,
  map,
  text,
  tokenHash,
  validateUuid,
  ZERO_TOKEN,
  type AclAuthMethod,
  type AclToken,
} from "../../model/index.ts";
import type { Binding, Identity, Logins } from "../login/index.ts";
import { aclCommand, indexRow } from "../state/index.ts";
import { callerOf } from "./acl-caller.ts";
import { checkedIdentities, policyLookup, resolveLinks, roleLookup } from "./acl-links.ts";
import { newTokenIds } from "./acl-token-write.ts";
import { deleteTokens, markWriterOf } from "./deleted-secrets.ts";
import { aclOf, valueOf, type EndpointContext, type Handlers } from "./handler.ts";

export const aclLoginHandlers: Pick<
  Handlers<"ACL">,
  | "ACL.BootstrapTokens"
  | "ACL.Login"
  | "ACL.OIDCMethods"
  | "ACL.OIDCAuthURL"
  | "ACL.OIDCCallback"
  | "ACL.Logout"
  | "ACL.ReplicationStatus"
> = {
  "ACL.BootstrapTokens": async (context, { BootstrapSecret }) => {
    const { bootstrapReset } = aclOf(context);
    const { store, platform } = context;
    const lastIndex = store.indexes.index(indexRow.aclBootstrap);
    const resetIndex = (await bootstrapReset.read()) ?? 0;
    if (lastIndex > 0 && resetIndex !== lastIndex) {
      throw resetIndex === 0
        ? new RollcallError(
            "request/forbidden",
            `ACL bootstrap no longer allowed (reset index: ${lastIndex})`,
          )
        : refused(
            `Invalid bootstrap reset index (specified ${resetIndex}, reset index: ${lastIndex})`,
          );
    }
    const fault = BootstrapSecret === "" ? undefined : validateUuid(BootstrapSecret);
    if (fault !== undefined) throw refused(fault);
    if (store.view().acl.tokenBySecret(BootstrapSecret) !== undefined) {
      throw refused(
        "Provided token cannot be used because a token with that secret already exists.",
      );
    }
    const ids = { AccessorID: "", SecretID: BootstrapSecret };
    const token = managementToken({
      Description: "Bootstrap Token (Global Management)",
      ...newTokenIds(context, store.view().acl, ids),
      CreateTime: timeAt(platform.clock.wallMs()),
    });
    valueOf(await context.apply(aclCommand.bootstrap({ Token: token, ResetIndex: resetIndex })));
    if (resetIndex > 0) await bootstrapReset.remove();
    return store.view().acl.token(token.AccessorID) ?? token;
  },
  "ACL.Login": async (context, { Auth }) => {
    const method = authMethodOf(context, Auth);
    const logins = await aclOf(context).logins();
    const identity = await logins.authenticate(method, Auth?.BearerToken ?? "");
    // Build the description only after the authentication, because long metadata is slow to encode.
    const Description = describeLogin("token created via login", Auth?.Meta ?? {});
    return createLoginToken(context, logins, { method, identity, Description });
  },
  "ACL.OIDCMethods": async (context, { RedirectURI }) => {
    const methods = context.store
      .view()
      .acl.authMethods()
      .filter(({ Type }) => Type === "oidc");
    // A cluster without such methods does not load the code for logins.
    if (methods.length === 0) return [];
    const logins = await aclOf(context).logins();
    return methods
      .filter((method) => logins.isOfferedAt(method, RedirectURI))
      .map(({ Name, DisplayName }) => ({ Name, DisplayName }));
  },
  "ACL.OIDCAuthURL": async (context, { Auth }) => {
    const method = authMethodOf(context, Auth);
    const logins = await aclOf(context).logins();
    return logins.authorizationUrl(method, { ...Auth, AuthMethod: method.Name });
  },
  "ACL.OIDCCallback": async (context, { Auth }) => {
    const method = authMethodOf(context, Auth);
    const logins = await aclOf(context).logins();
    const { identity, meta } = await logins.complete(method, { ...Auth, AuthMethod: method.Name });
    const Description = describeLogin("token created via OIDC login", meta ?? {});
    return createLoginToken(context, logins, { method, identity, Description });
  },
  "ACL.Logout": async (context, { Token = "" }) => {
    const token = callerOf(context, Token);
    const { AccessorID, AuthMethod } = token;
    if (AuthMethod === "") {
      throw new RollcallError(
        "request/forbidden",
        "Permission denied: token wasn't created via login",
      );
    }
    await deleteTokens(markWriterOf(context, { accessorId: AccessorID }), [token]);
    return true;
  },
  "ACL.ReplicationStatus": (context) => aclOf(context).replicationStatus(),
};

/**
 * Returns the auth method that a login names.
 *
 * @throws {RollcallError} `request/forbidden`
 */
function authMethodOf(
  { store }: EndpointContext,
  auth: { readonly AuthMethod: string } | null,
): AclAuthMethod {
  const name = auth?.AuthMethod ?? "";
  const method = store.view().acl.authMethod(name);
  if (method !== undefined) return method;
  throw new RollcallError(
    "request/forbidden",
    `ACL not found: auth method ${goQuote(name)} not found`,
  );
}

const encodeMeta = jsonEncoder(map(text()));

const describeLogin = (title: string, meta: Readonly<Record<string, string>>): string =>
  Object.keys(meta).length === 0 ? title : `${title}: ${encodeMeta(meta)}`;

/**
 * Creates the token of a login, with the permissions that the binding rules give its identity.
 *
 * @throws {RollcallError} `request/forbidden` if no binding rule gives the identity permissions
 */
async function createLoginToken(
  context: EndpointContext,
  logins: Logins,
  {
    method,
    identity,
    Description,
  }: {
    readonly method: AclAuthMethod;
    readonly identity: Identity;
    readonly Description: string;
  },
): Promise<AclToken> {
  const { acl } = context.store.view();
  // The provider had time to respond. A token must not outlive its auth method, which deletes its
  // tokens.
  if (acl.authMethod(method.Name)?.ModifyIndex !== method.ModifyIndex) {
    throw refused("The auth method changed during login");
  }

  const bindings = logins.bindingsOf(acl.bindingRules(method.Name), method, identity);
  const namesOf = (type: Binding["type"]): readonly string[] =>
    bindings.filter((binding) => binding.type === type).map(({ name }) => name);
  // A role or policy that does not exist gives no permissions.
  const roles = namesOf("role")
    .map((name) => acl.roleByName(name))
    .filter((role) => role !== undefined);
  const policies = namesOf("policy")
    .map((name) => acl.policyByName(name))
    .filter((policy) => policy !== undefined);
  const [services, nodes] = [namesOf("service"), namesOf("node")];
  const templates = bindings.filter(({ type }) => type === "templated-policy");
  if ([roles, policies, services, nodes, templates].every(({ length }) => length === 0)) {
    throw new RollcallError("request/forbidden");
  }

  const Local = method.TokenLocality !== "global";
  const identities = {
    ServiceIdentities: services.map((ServiceName) => ({ ServiceName, Datacenters: null })),
    NodeIdentities: nodes.map((NodeName) => ({ NodeName, Datacenter: context.datacenter })),
    TemplatedPolicies: templates.map(({ name, variable }) => ({
      TemplateName: name,
      TemplateVariables: { Name: variable },
      Datacenters: null,
    })),
  };
  const nowMs = context.platform.clock.wallMs();
  const token: AclToken = {
    ...ZERO_TOKEN,
    ...newTokenIds(context, acl, ZERO_TOKEN),
    ...checkedIdentities(context, identities, Local ? "local token" : "token"),
    Policies: resolveLinks(policies, "policy", policyLookup(acl)),
    Roles: resolveLinks(roles, "role", roleLookup(acl)),
    Description,
    Local,
    AuthMethod: method.Name,
    CreateTime: timeAt(nowMs),
    ExpirationTime:
      method.MaxTokenTTL === 0 ? null : timeAt(nowMs + method.MaxTokenTTL / MILLISECOND),
  };

  valueOf(await context.apply(aclCommand.setToken({ ...token, Hash: tokenHash(token) })));
  return context.store.view().acl.token(token.AccessorID) ?? token;
}

/** Returns a token with all permissions. */
export function managementToken(
  identity: Pick<AclToken, "AccessorID" | "SecretID" | "CreateTime" | "Description">,
): AclToken {
  const token: AclToken = {
    ...ZERO_TOKEN,
    ...identity,
    Policies: [{ ID: GLOBAL_MANAGEMENT_ID, Name: "global-management" }],
  };
  return { ...token, Hash: tokenHash(token) };
}
