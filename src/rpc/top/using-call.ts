/**
 * A call as the record of usage sees it (`rollcall usage`). Unlike `top`, usage needs all subjects
 * of a call, and its start if it waits.
 */
import { unreachable } from "../../errors/index.ts";
import { keyGroupOf, type TxnOp } from "../../model/index.ts";
import { subjectOf } from "./answered-call.ts";

/**
 * The services that a call can return. `rollcall usage` records calls by this declaration, and
 * `test/sim/agent/service-declarations.test.ts` fails for a method or a route that lacks it.
 *
 * - `named`: the service that the call names.
 * - `all`: any service, in a listing.
 * - `of-node`: a listing of the services on the node that the call names.
 * - `of-query`: the service of a prepared query.
 * - `of-transaction`: the instances and checks that the operations of a transaction read.
 * - `configured`: only gateways and services in config entries, which are never unused.
 */
export type ReturnedServices =
  | "named"
  | "all"
  | "of-node"
  | "of-query"
  | "of-transaction"
  | "configured";

export interface UsingCall {
  /** The IP address of the caller; "" for this agent. Undefined if this server does not know it. */
  readonly source: string | undefined;
  /** The secret of the caller's token. */
  readonly token: string;
  /** The datacenter of the subjects; "" for this one. */
  readonly datacenter: string;
  /**
   * The records that the call uses, such as `service web`, `query nearest-db` or `key app/config/`.
   * A subject such as `prefix app/` stands for all keys with a shorter prefix, `listing` for all
   * services, and `listing n1` for the services on a node.
   */
  subjects: readonly string[];
  readonly isDns: boolean;
  /**
   * Whether a person reads in the web UI. A visit is a use of its token, but not of its subjects.
   */
  isVisit?: boolean;
  /**
   * Whether an agent only keeps its cache current. That is a use of the subjects, because clients
   * may read them from the cache, but it does not show that any client does so.
   */
  readonly isRefresh?: boolean;
  /** Whether an agent reports the subjects for its clients, whose permissions it has checked. */
  readonly isReport?: boolean;
  /** Whether the call is a blocking query or a subscription. */
  readonly isWaiting: boolean;
}

export interface UsageSink {
  /**
   * Records the start of a call that waits, which counts from now on until its `end`. Other calls
   * need no start.
   */
  start(call: UsingCall): void;
  /** Records the end of a call. A denied call counts only for its token. */
  end(call: UsingCall, isDenied?: boolean): void;
}

const NO_SUBJECTS: readonly string[] = [];

/** The subject of a listing of all services. */
export const LISTING = "listing";

/** Returns the subject of a listing of the services on a node, or "" without a node. */
export const listingOfNode = (node: unknown): string =>
  typeof node === "string" && node !== "" ? `${LISTING} ${node}` : "";

/** Returns the use of a token by a call that has no subject, and whose source is not known. */
export const useOfToken = (token: string): UsingCall => ({
  source: undefined,
  token,
  datacenter: "",
  subjects: NO_SUBJECTS,
  isDns: false,
  isWaiting: false,
});

/**
 * Returns the subject of a call for keys, or "". A list of `names` is how people browse and search.
 * It has a subject only within one group of keys, because otherwise one visit to the web UI would
 * mark all keys as used.
 */
export function subjectOfKeys(key: string, scope: "key" | "tree" | "names"): string {
  const isWithinGroup = key.includes("/", key.indexOf("/") + 1);
  if (scope === "key" || isWithinGroup) return `key ${keyGroupOf(key)}`;
  return scope === "tree" ? `prefix ${key}` : "";
}

const subjectOfKeyOp = (verb: string, key: string): string =>
  subjectOfKeys(key, verb.endsWith("-tree") ? "tree" : "key");

/** An operation names an instance or a check by its ID, so it counts as a listing of its node. */
function subjectOfOp({ KV, Service, Check }: TxnOp): string {
  if (KV) return subjectOfKeyOp(KV.Verb, KV.DirEnt.Key);
  if (Service?.Verb === "get") return listingOfNode(Service.Node);
  return Check?.Verb === "get" ? listingOfNode(Check.Check.Node) : "";
}

export const subjectsOfOps = (ops: readonly TxnOp[]): readonly string[] => ops.map(subjectOfOp);

/** The fields that matter, in our arguments and in Consul's structs. */
interface Args {
  readonly Token?: unknown;
  readonly TokenID?: unknown;
  readonly Datacenter?: unknown;
  readonly MinQueryIndex?: number;
  readonly IsVisit?: unknown;
  readonly IsRefresh?: unknown;
  readonly IsDns?: unknown;
  readonly PeerName?: string;
  readonly Status?: string;
  readonly ServiceName?: string;
  readonly UseServiceKind?: boolean;
  readonly ServiceKind?: string;
  readonly Node?: unknown;
  readonly Lookups?: readonly string[] | null;
  readonly QueryIDOrName?: string;
  readonly Query?: { readonly Service: { readonly Service: string } } | null;
  readonly Key?: string;
  readonly Prefix?: string;
  readonly Seperator?: string;
  readonly Search?: string;
  readonly Op?: string;
  readonly DirEnt?: { readonly Key: string } | null;
  readonly Ops?: readonly TxnOp[] | null;
}

function subjectsOfServices(returned: ReturnedServices, args: Args): readonly string[] {
  if (args.PeerName) return NO_SUBJECTS;
  switch (returned) {
    case "named":
      return [subjectOf("service", args.ServiceName)];
    case "all":
      // The proxies of Consul's agents ask only for the gateways.
      return args.UseServiceKind && args.ServiceKind ? NO_SUBJECTS : [LISTING];
    case "of-node":
      return [listingOfNode(args.Node)];
    case "of-query":
      // Another datacenter sends the whole query when it fails over.
      return args.Query
        ? [subjectOf("service", args.Query.Service.Service)]
        : [`query ${args.QueryIDOrName}`];
    case "of-transaction":
      return subjectsOfOps(args.Ops ?? []);
    case "configured":
      return NO_SUBJECTS;
    default:
      return unreachable(returned);
  }
}

function subjectsOfKeyCall(method: string, args: Args): readonly string[] {
  if (method === "KVS.ListKeys") {
    return [subjectOfKeys(args.Prefix ?? "", args.Seperator || args.Search ? "names" : "tree")];
  }
  if (method === "KVS.List") return [subjectOfKeys(args.Key ?? "", "tree")];
  if (method.startsWith("KVS.")) {
    return [subjectOfKeyOp(args.Op ?? "", args.DirEnt?.Key ?? args.Key ?? "")];
  }
  return NO_SUBJECTS;
}

/**
 * Describes what an RPC call uses, for the record of usage. Returns undefined for the calls between
 * servers that have no token, and for an agent's question whether an unused token still exists.
 *
 * @param given those of an unsupported method can be any value
 */
export function useOfRpc(
  method: string,
  returned: ReturnedServices | undefined,
  given: unknown,
  source: string | undefined,
): UsingCall | undefined {
  if (method.startsWith("Status.") || method === "Internal.HandOverUsage") return undefined;
  const args: Args = given ?? {};
  if (method === "ACL.TokenRead" && args.IsRefresh === true && args.TokenID === args.Token) {
    return undefined;
  }
  const use = {
    source,
    token: typeof args.Token === "string" ? args.Token : "",
    datacenter: typeof args.Datacenter === "string" ? args.Datacenter : "",
    subjects: returned ? subjectsOfServices(returned, args) : subjectsOfKeyCall(method, args),
    // Only the DNS server of a Rollcall agent asks for this status.
    isDns: args.Status === "not-critical" || args.IsDns === true,
    isVisit: args.IsVisit === true,
    // A subscription for DNS answers no lookups of a service without instances.
    isRefresh: args.IsRefresh === true || args.IsDns === true,
    isWaiting: method === "Health.Feed" || Number(args.MinQueryIndex) > 0,
  };
  if (method !== "Catalog.NodeServices" || !args.Lookups?.length) return use;
  const subjects = args.Lookups.map((name) => subjectOf("service", name));
  return { ...use, subjects, isVisit: false, isRefresh: true, isReport: true };
}
