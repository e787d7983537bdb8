/**
 * Ties what this datacenter copies to the cluster from which it came. A source that has lost its
 * data is another cluster under the same name, and following it would destroy the last copy.
 *
 * The source names its identity, and this datacenter stores it in its system metadata.
 * A reply is used only if the source still has that identity afterward, or if it comes from the
 * process that has last confirmed it. That saves a round trip between the datacenters.
 */
import { reasonOf, RollcallError } from "../../errors/index.ts";
import {
  latestEpoch,
  replacesEpoch,
  SYSTEM_METADATA,
  SourceIdentity,
  zeroValue,
  type Command,
} from "../../model/index.ts";
import { DEFAULT_QUERY, isUnknownMethod, type Delegate } from "../../rpc/index.ts";
import { systemMetadataCommand, type Store } from "../state/index.ts";

interface Writer {
  readonly store: Store;
  readonly apply: (command: Command) => Promise<void>;
}
interface Caller {
  readonly delegate: Delegate;
  /** Without it, every reply needs a confirmation. See `LeaderContext`. */
  readonly routeTo?: (datacenter: string) => string;
}
type CallOptions = Parameters<Delegate["call"]>[2];

/** The refusal to use a reply of another cluster. */
export class OtherSourceError extends RollcallError {
  constructor(source: string) {
    super(
      "request/refused",
      `${source} is not the cluster that the copy came from, so the copy is kept. Restore ${source} from a backup, or run "rollcall operator accept-source ${source}" here to replace the copy`,
    );
  }
}

/**
 * Returns this datacenter's identity as a source. The first call stores the cluster ID in the
 * state, so that backups have it.
 */
export async function ownIdentity(
  { store, apply }: Writer,
  { ClusterID, Epoch = "" }: { readonly ClusterID: string; readonly Epoch?: string },
): Promise<SourceIdentity> {
  const stored = store.view().systemMetadata(SYSTEM_METADATA.firstClusterId);
  if (stored === undefined) {
    await apply(systemMetadataCommand(SYSTEM_METADATA.firstClusterId, ClusterID));
  }
  return {
    ClusterID,
    FirstClusterID: stored ?? ClusterID,
    Epoch,
    TrustDomain: store.view().ca.publicRoots().TrustDomain,
  };
}

/**
 * Returns a delegate for the calls to a source datacenter. Only the leader can use it.
 *
 * Its calls throw `OtherSourceError` if another cluster has responded.
 */
export function sourceDelegate(
  { store, apply, delegate, routeTo }: Writer & Caller,
  source: string,
): Delegate {
  const key = SYSTEM_METADATA.sourcePrefix + source;
  /** The stored identity, and the route on which the source has confirmed it. */
  let confirmed: Readonly<{ stored: string; route: string }> | undefined;
  const isConfirmed = (): boolean =>
    confirmed !== undefined &&
    confirmed.route === routeTo?.(source) &&
    confirmed.stored === store.view().systemMetadata(key);
  const verify = async (options: CallOptions): Promise<void> => {
    confirmed = undefined;
    const route = routeTo?.(source);
    const identity = await readIdentity(delegate, source, options);
    const stored = store.view().systemMetadata(key);
    const known = stored === undefined ? identity : (JSON.parse(stored) as SourceIdentity);
    if (!isSameSource(known, identity)) throw new OtherSourceError(source);

    const { ClusterID, FirstClusterID } = identity.ClusterID === "" ? known : identity;
    const Epoch = latestEpoch([known.Epoch, identity.Epoch]);
    const { TrustDomain } = identity;
    const next = JSON.stringify({ ClusterID, FirstClusterID, Epoch, TrustDomain });
    if (next !== stored) await apply(systemMetadataCommand(key, next));
    // A source without a cluster ID is known only once it has a trust domain.
    const isKnown = identity.ClusterID !== "" || TrustDomain !== "";
    if (route !== undefined && isKnown) confirmed = { stored: next, route };
  };
  let hasFailed = false;
  return {
    async call(method, args, options) {
      try {
        // A rebuilt source has low indexes, so a blocking query would hide it for minutes.
        if (hasFailed) await verify(options);
        hasFailed = false;
        const reply = await delegate.call(method, args, options);
        if (!isConfirmed() || hasLowerIndex(args, reply)) await verify(options);
        return reply;
      } catch (error) {
        hasFailed = true;
        throw error;
      }
    },
  };
}

/**
 * Returns whether a query has gone back in time. The confirmed server may have forwarded it to a
 * former leader that has lost its data.
 */
function hasLowerIndex(args: unknown, reply: unknown): boolean {
  const { MinQueryIndex = 0 } = args as { readonly MinQueryIndex?: number };
  const { meta } = (reply ?? {}) as { readonly meta?: { readonly Index: number } };
  return meta !== undefined && meta.Index < MinQueryIndex;
}

/** Returns whether a source is the known cluster, or has continued its data. */
function isSameSource(known: SourceIdentity, current: SourceIdentity): boolean {
  if (known.ClusterID === "" || current.ClusterID === "") {
    return known.TrustDomain === "" || known.TrustDomain === current.TrustDomain;
  }
  // The epoch of one cluster can go back, because Rollcall 3 forgets it.
  if (known.ClusterID === current.ClusterID) return true;
  // A backup can be older than the first replication, and then has no ID.
  if (replacesEpoch(current.Epoch, known.Epoch)) return true;
  // A server that has lost only its cluster ID is later. An old one after a restore is earlier.
  return known.FirstClusterID === current.FirstClusterID && known.Epoch <= current.Epoch;
}

async function readIdentity(
  delegate: Delegate,
  Datacenter: string,
  options: CallOptions,
): Promise<SourceIdentity> {
  try {
    return await delegate.call("Status.Identity", { Datacenter }, options);
  } catch (error) {
    if (!isUnknownMethod(error)) throw error;
  }
  try {
    const query = { ...DEFAULT_QUERY, Datacenter };
    const { value } = await delegate.call("ConnectCA.Roots", query, options);
    return { ...zeroValue(SourceIdentity), TrustDomain: value.TrustDomain };
  } catch (error) {
    if (!lacksAuthority(error)) throw error;
    return zeroValue(SourceIdentity);
  }
}

const lacksAuthority = (error: unknown): boolean =>
  reasonOf(error) === "mesh-disabled" || reasonOf(error) === "ca-not-ready";
