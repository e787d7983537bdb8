/** Finds tokens, and reads the roles and policies that they link to. */
import { policyIdsOf, type PolicyRecords } from "../../acl/index.ts";
import { reasonOf } from "../../errors/index.ts";
import {
  ANONYMOUS_ACCESSOR_ID,
  ANONYMOUS_SECRET,
  type AclPolicy,
  type AclRole,
  type AclToken,
} from "../../model/index.ts";
import type { Delegate, QueryMeta, QueryOptions, TokenQuery } from "../../rpc/index.ts";
import type { HttpRequest } from "../request.ts";
import { aclNotFound } from "./acl-operation.ts";

/**
 * Finds a token with the caller's own one.
 *
 * @param accessor or `anonymous`; "": the caller's own token
 * @returns also the arguments with which the records that it links to can be read
 * @throws {RollcallError} `request/forbidden`
 */
export async function findToken(
  request: HttpRequest,
  options: QueryOptions,
  accessor: string,
): Promise<{ readonly token: AclToken; readonly args: QueryOptions; readonly meta: QueryMeta }> {
  const { config, context } = request;
  const own = options.Token || config.tokens.default || ANONYMOUS_SECRET;
  const wanted: Pick<TokenQuery, "TokenID" | "TokenIDType"> =
    accessor === ""
      ? { TokenID: own, TokenIDType: "secret" }
      : {
          TokenID: accessor === "anonymous" ? ANONYMOUS_ACCESSOR_ID : accessor,
          TokenIDType: "accessor",
        };
  const readFrom = async (Datacenter: string) => {
    const args = { ...options, Token: own, Datacenter };
    return { args, ...(await context.delegate.call("ACL.TokenRead", { ...args, ...wanted })) };
  };
  const mayAskPrimary = options.Datacenter === "";
  let found = await readFrom(options.Datacenter).catch((error: unknown) => {
    if (mayAskPrimary && reasonOf(error) === "acl-record-missing") return undefined;
    throw error;
  });
  // A datacenter without token replication has no global tokens, so ask the primary one.
  if (found === undefined || (found.value.Token === null && mayAskPrimary)) {
    found = await readFrom(config.primaryDatacenter);
  }
  const { args, meta, value } = found;
  if (value.Token === null) throw aclNotFound(request, meta, "token");
  return { token: value.Token, args, meta };
}

/**
 * The methods that read roles and policies. A caller may read those of its own token, and needs
 * `acl:read` for all others.
 */
const READERS = {
  own: { roles: "ACL.RoleResolve", policies: "ACL.PolicyResolve" },
  any: { roles: "ACL.RoleBatchRead", policies: "ACL.PolicyBatchRead" },
} as const;
export type RecordReader = keyof typeof READERS;

/** Reads the records that tokens link to, also through their roles. */
export async function readLinkedRecords(
  delegate: Delegate,
  args: QueryOptions,
  tokens: readonly AclToken[],
  reader: RecordReader,
): Promise<PolicyRecords> {
  const methods = READERS[reader];
  const RoleIDs = [...new Set(tokens.flatMap(({ Roles }) => (Roles ?? []).map(({ ID }) => ID)))];
  const roles = new Map<string, AclRole>();
  if (RoleIDs.length > 0) {
    const { value } = await delegate.call(methods.roles, { ...args, RoleIDs });
    for (const role of value.Roles) roles.set(role.ID, role);
  }
  const linked = tokens.flatMap((token) => policyIdsOf(token, rolesOf(token, roles)));
  const PolicyIDs = [...new Set(linked)];
  const policies = new Map<string, AclPolicy>();
  if (PolicyIDs.length > 0) {
    const { value } = await delegate.call(methods.policies, { ...args, PolicyIDs });
    for (const policy of value.Policies) policies.set(policy.ID, policy);
  }
  return {
    policy: (id) => policies.get(id),
    role: (id) => roles.get(id),
  };
}

const rolesOf = ({ Roles }: AclToken, known: ReadonlyMap<string, AclRole>): readonly AclRole[] =>
  (Roles ?? []).flatMap(({ ID }) => known.get(ID) ?? []);
