/**
 * The methods that a secondary datacenter forwards to the primary one, which owns all config
 * entries, intentions, policies, roles and global tokens. Local tokens exist only in their
 * datacenter.
 */
import type { AclConfig } from "../../config/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import type { Conditional, Delegate, MethodName, Methods } from "../../rpc/index.ts";
import type { TokenResolver } from "../access/index.ts";
import type { AclView, Store } from "../state/index.ts";

interface SecondaryState {
  readonly acl: AclView;
  /**
   * Whether this secondary datacenter has the ACL tokens in its own store. If not, reads of tokens
   * go to the primary datacenter.
   */
  readonly hasTokens: boolean;
  readonly allowsLocalTokens: boolean;
}

/**
 * Returns the arguments with which a call is forwarded to the primary datacenter, or undefined if
 * this datacenter handles the call.
 */
type ForwardingRule<M extends MethodName> = (
  args: Methods[M]["args"],
  state: SecondaryState,
) => Methods[M]["args"] | undefined;

const forwardAlways = <A>(args: A): A => args;
const forwardIfNoTokens = <A>(args: A, { hasTokens }: SecondaryState): A | undefined =>
  hasTokens ? undefined : args;
const isLocal = ({ acl }: SecondaryState, accessor: string): boolean =>
  acl.token(accessor)?.Local === true;

/**
 * Refuses a login that a secondary datacenter cannot handle. Logins are never forwarded, because a
 * secondary datacenter has its own auth methods, and creates only local tokens with them.
 */
function checkLocalLogin(
  { Auth }: { readonly Auth: { readonly AuthMethod: string } | null },
  { acl, allowsLocalTokens }: SecondaryState,
): undefined {
  if (!allowsLocalTokens) throw refused("Local tokens are disabled");
  if (acl.authMethod(Auth?.AuthMethod ?? "")?.TokenLocality === "global") {
    throw refused("Logins create global tokens only in the primary datacenter");
  }
  return undefined;
}

type Rules = { readonly [M in MethodName]?: ForwardingRule<M> };

const MESH_RULES: Rules = {
  // A forwarded `exported-services` entry would apply only to the primary datacenter, although the
  // caller addressed this datacenter. So the write is refused.
  "ConfigEntry.Apply": (args) => {
    if (args.Entry?.Kind !== "exported-services") return args;
    throw refused("exported-services writes must not target secondary datacenters.");
  },
  "ConfigEntry.Delete": forwardAlways,
  "FederationState.Apply": forwardAlways,
  "Intention.Apply": forwardAlways,
};

const ACL_RULES: Rules = {
  "ACL.BootstrapTokens": () => {
    throw new RollcallError("feature/disabled", "ACL support disabled");
  },
  "ACL.PolicySet": forwardAlways,
  "ACL.PolicyDelete": forwardAlways,
  "ACL.RoleSet": forwardAlways,
  "ACL.RoleDelete": forwardAlways,
  // This call undoes a change from the history (`rollcall undo`). An undo of a policy or role is
  // refused instead of forwarded, because it refers to Raft indexes of this datacenter, which mean
  // nothing in the primary datacenter. Each datacenter has its own binding rules, so their undo is
  // handled here.
  "ACL.Restore": ({ Restore }) => {
    if (Restore.BindingRule !== null) return undefined;
    throw refused(
      "policies and roles belong to the primary datacenter. Run history and undo there, with -datacenter",
    );
  },
  "ACL.TokenSet": (args, { allowsLocalTokens }) => {
    if (!args.ACLToken.Local) return args;
    if (allowsLocalTokens) return undefined;
    throw refused("Local tokens are disabled");
  },
  "ACL.TokenClone": (args, state) => (isLocal(state, args.ACLToken.AccessorID) ? undefined : args),
  "ACL.TokenDelete": (args, state) => (isLocal(state, args.TokenID) ? undefined : args),
  "ACL.Login": checkLocalLogin,
  "ACL.OIDCAuthURL": checkLocalLogin,
  "ACL.OIDCCallback": checkLocalLogin,
  "ACL.Logout": (args, { acl }) =>
    acl.tokenBySecret(args.Token ?? "")?.Local === true ? undefined : args,
  "ACL.TokenRead": forwardIfNoTokens,
  "ACL.TokenBatchRead": forwardIfNoTokens,
  "ACL.TokenList": (args, { hasTokens }) =>
    hasTokens ? undefined : { ...args, IncludeLocal: false },
  "ACL.PolicyResolve": forwardIfNoTokens,
  "ACL.RoleResolve": forwardIfNoTokens,
};

export interface SecondaryOptions {
  readonly primaryDatacenter: string;
  readonly config: Pick<AclConfig, "enableTokenReplication">;
  readonly store: Store;
  /** Tells whether this datacenter's store has the ACL tokens. Undefined if ACLs are disabled. */
  readonly tokens: Pick<TokenResolver, "hasTokens"> | undefined;
  /** Calls the primary datacenter. */
  readonly primary: Delegate;
}

/**
 * Returns the handler of calls in a secondary datacenter. It forwards the calls that only the
 * primary datacenter may handle.
 *
 * @param local handles all other calls, with this server's own state
 */
export function secondaryDelegate(options: SecondaryOptions, local: Delegate): Delegate {
  const { primaryDatacenter: Datacenter, config, store, tokens, primary } = options;
  const rules = tokens === undefined ? MESH_RULES : { ...MESH_RULES, ...ACL_RULES };
  return {
    call: (method, args, callOptions) => {
      const rule: ForwardingRule<typeof method> | undefined = rules[method];
      if (rule === undefined) return local.call(method, args, callOptions);
      try {
        const forwarded = rule(args, {
          acl: store.view().acl,
          hasTokens: tokens?.hasTokens === true,
          allowsLocalTokens: config.enableTokenReplication,
        });
        // A replica has the indexes of this datacenter, which mean nothing in the primary one.
        if ((forwarded as Conditional | undefined)?.isConditional) {
          const text = `Check-and-set needs the primary datacenter "${Datacenter}": read and write the record there`;
          throw new RollcallError("request/conflict", text);
        }
        return forwarded === undefined
          ? local.call(method, args, callOptions)
          : primary.call(method, { ...forwarded, Datacenter }, callOptions);
      } catch (error) {
        return Promise.reject(error);
      }
    },
  };
}
