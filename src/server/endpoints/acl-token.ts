/** ACL.Token*: reads and writes tokens. */
import { expandToken, requireAccess } from "../../acl/index.ts";
import { refused } from "../../errors/index.ts";
import {
  isExpired,
  matchesServiceIdentity,
  REDACTED_SECRET,
  validateUuid,
  ZERO_TOKEN,
  type AclToken,
  type AclTokenListStub,
} from "../../model/index.ts";
import { digestOfLinks, type TokenListQuery, type TokenQuery } from "../../rpc/index.ts";
import { aclCommand, indexRow, type IndexView } from "../state/index.ts";
import { missingRecord, requireLookupId } from "./acl-id.ts";
import { findAll, hasLink } from "./acl-links.ts";
import { requireDeletable, tokenToWrite } from "./acl-token-write.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { deleteTokens, markWriterOf } from "./deleted-secrets.ts";
import { aclOf, valueOf, type EndpointContext, type Handlers } from "./handler.ts";

const TOKEN_RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.aclTokens),
};

const readToken = queryHandler(({ TokenID, TokenIDType, Datacenter }: TokenQuery) => {
  if (TokenIDType === "accessor") requireLookupId(TokenID, "token");
  return {
    cacheKey: cacheKeyOf("ACL.TokenRead", TokenIDType, TokenID, Datacenter),
    evaluate: ({ acl }) => ({
      Token: (TokenIDType === "accessor" ? acl.token(TokenID) : acl.tokenBySecret(TokenID)) ?? null,
      Redacted: false,
      SourceDatacenter: Datacenter,
    }),
    ...TOKEN_RESULT,
  };
});

const readTokens = queryHandler(({ AccessorIDs }: BatchArgs) => ({
  cacheKey: cacheKeyOf("ACL.TokenBatchRead", JSON.stringify(AccessorIDs)),
  evaluate: ({ acl }) => ({
    Tokens: findAll(AccessorIDs, (id) => acl.token(id)),
    Redacted: false,
    Removed: false,
  }),
  ...TOKEN_RESULT,
}));
type BatchArgs = Parameters<Handlers<"ACL">["ACL.TokenBatchRead"]>[1];

const listTokens = queryHandler((args: TokenListQuery) => {
  const { IncludeGlobal, IncludeLocal, Policy, Role, AuthMethod, ServiceName = "" } = args;
  if ([Policy, Role, AuthMethod, ServiceName].filter((filter) => filter !== "").length > 1) {
    throw refused("can only filter by one of policy, role, serviceName, or methodName at a time");
  }
  const isListed = (token: AclToken): boolean =>
    (IncludeLocal === IncludeGlobal || token.Local === IncludeLocal) &&
    (Policy === "" || hasLink(token.Policies, Policy)) &&
    (Role === "" || hasLink(token.Roles, Role)) &&
    matchesServiceIdentity(token, ServiceName) &&
    (AuthMethod === "" || token.AuthMethod.toLowerCase() === AuthMethod.toLowerCase());
  const scope = `${IncludeGlobal} ${IncludeLocal}`;
  return {
    cacheKey: cacheKeyOf("ACL.TokenList", scope, Policy, Role, AuthMethod, ServiceName),
    evaluate: ({ acl }) => ({ Tokens: acl.tokens(isListed, Policy || Role).map(stubOf) }),
    ...TOKEN_RESULT,
  };
});

function stubOf(token: AclToken): AclTokenListStub {
  return {
    AccessorID: token.AccessorID,
    SecretID: token.SecretID,
    Description: token.Description,
    Policies: token.Policies,
    Roles: token.Roles,
    ServiceIdentities: token.ServiceIdentities,
    NodeIdentities: token.NodeIdentities,
    TemplatedPolicies: token.TemplatedPolicies,
    Local: token.Local,
    AuthMethod: token.AuthMethod,
    ExpirationTime: token.ExpirationTime,
    CreateTime: token.CreateTime,
    Hash: token.Hash,
    CreateIndex: token.CreateIndex,
    ModifyIndex: token.ModifyIndex,
    Legacy: token.Rules !== "",
  };
}

export const aclTokenHandlers: Handlers<"ACL.Token"> = {
  "ACL.TokenRead": async (context, args, signal) => {
    const isByAccessor = args.TokenIDType === "accessor";
    const authorize = async (): Promise<void> =>
      requireAccess(await aclOf(context).tokens.resolve(args.Token), "acl", "", "read");
    if (isByAccessor) await authorize();
    // Wait until a new token is replicated. If the wait fails, the reply is "not found" instead of
    // the error. A client agent then asks the leader, whereas it applies its down policy after an
    // error.
    else {
      await aclOf(context)
        .tokens.waitForReplication(args.TokenID)
        ?.catch(() => {});
    }
    const answer = await readToken(context, args, signal);
    // Authorize again, because the caller can have lost its permission while the query waited.
    if (isByAccessor && args.MinQueryIndex > 0) await authorize();
    const { Token } = answer.value;
    if (Token === null || isExpired(Token, context.platform.clock.wallMs())) {
      throw missingRecord("token");
    }
    // The secret also permits reading the roles and policies, so this reply reveals nothing more.
    if (!isByAccessor && args.LinksDigest !== undefined && args.Expanded !== true) {
      const HasSameLinks = args.LinksDigest === digestOfLinks(context.store.view().acl, Token);
      return { ...answer, value: { ...answer.value, HasSameLinks } };
    }
    // A client that knows the secret of a token may read that token.
    const Redacted = isByAccessor && !(await maySeeSecrets(context, args.Token));
    if (!Redacted && args.Expanded !== true) return answer;
    const value = { ...answer.value, Token: Redacted ? redacted(Token) : Token, Redacted };
    if (args.Expanded !== true) return { ...answer, value };
    const Expansion = {
      ...expandToken(context.store.view().acl, Token),
      ...aclOf(context).describeResolver(),
    };
    return { ...answer, value: { ...value, Expansion } };
  },
  "ACL.TokenBatchRead": async (context, args, signal) => {
    const answer = await readTokens(context, args, signal);
    const wallMs = context.platform.clock.wallMs();
    const Tokens = answer.value.Tokens.filter((token) => !isExpired(token, wallMs));
    const Redacted = !(await maySeeSecrets(context, args.Token));
    const value = { Tokens: Redacted ? Tokens.map(redacted) : Tokens, Redacted, Removed: false };
    return { ...answer, value };
  },
  "ACL.TokenList": async (context, args, signal) => {
    const answer = await listTokens(context, args, signal);
    const wallMs = context.platform.clock.wallMs();
    const { Tokens } = answer.value;
    const isRedacted = !(await maySeeSecrets(context, args.Token));
    // The leader deletes expired tokens within a second, so the list usually needs no filtering.
    if (!isRedacted && !Tokens.some((token) => isExpired(token, wallMs))) return answer;
    const valid = Tokens.filter((token) => !isExpired(token, wallMs));
    return { ...answer, value: { Tokens: isRedacted ? valid.map(redacted) : valid } };
  },
  "ACL.TokenSet": (context, { ACLToken, Create }) =>
    writeToken(context, tokenToWrite(context, ACLToken, Create)),
  "ACL.TokenClone": (context, { ACLToken: { AccessorID, Description } }) => {
    requireLookupId(AccessorID, "token");
    const source = context.store.view().acl.token(AccessorID);
    if (source === undefined || isExpired(source, context.platform.clock.wallMs())) {
      throw missingRecord("token");
    }
    if (source.AuthMethod !== "") {
      throw refused("Cannot clone a token created from an auth method");
    }
    if (source.Rules !== "") throw refused("Cannot clone a legacy ACL with this endpoint");
    const { Policies, Roles, ServiceIdentities, NodeIdentities, TemplatedPolicies } = source;
    const clone: AclToken = {
      ...ZERO_TOKEN,
      Policies,
      Roles,
      ServiceIdentities,
      NodeIdentities,
      TemplatedPolicies,
      Local: source.Local,
      ExpirationTime: source.ExpirationTime,
      Description: Description === "" ? source.Description : Description,
    };
    return writeToken(context, tokenToWrite(context, clone, true, source));
  },
  "ACL.TokenDelete": async (context, { TokenID, Token = "" }) => {
    if (validateUuid(TokenID) !== undefined) {
      throw refused("Accessor ID is missing or an invalid UUID");
    }
    const { accessor } = await aclOf(context).tokens.resolve(Token);
    requireDeletable(TokenID, accessor);
    const token = context.store.view().acl.token(TokenID);
    if (token === undefined) throw missingRecord("token");
    await deleteTokens(markWriterOf(context), [token]);
    return TokenID;
  },
};

/**
 * Stores a token through Raft.
 *
 * @returns the token as stored, with the current names of its links
 */
export async function writeToken(context: EndpointContext, token: AclToken): Promise<AclToken> {
  valueOf(await context.apply(aclCommand.setToken(token)));
  return context.store.view().acl.token(token.AccessorID) ?? token;
}

async function maySeeSecrets(context: EndpointContext, secret: string): Promise<boolean> {
  const { authorizer } = await aclOf(context).tokens.resolve(secret);
  return authorizer.allows("acl", "", "write");
}

const redacted = <T extends AclToken | AclTokenListStub>(token: T): T => ({
  ...token,
  SecretID: REDACTED_SECRET,
});
