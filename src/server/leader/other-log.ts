/** Recognizes a Consul server of another cluster, which has no cluster ID to tell that. */
import type { KnownServer } from "../../rpc/index.ts";
import { runsConsul } from "../gates/feature-gates.ts";
import type { LeaderContext } from "./leader-context.ts";

const LIMITS = { timeoutMs: 2000 };

/**
 * Returns whether a server that is not a peer has bootstrapped alone, or follows another leader.
 * Raft would mix its log with this cluster's, because all logs begin with the same terms. A server
 * that does not respond counts as new.
 */
export async function hasOtherLog(
  { rpc, consensus, config }: Pick<LeaderContext, "rpc" | "consensus" | "config">,
  server: KnownServer,
): Promise<boolean> {
  if (!runsConsul(server)) return false;
  const args = { Datacenter: config.datacenter };
  const peers = await rpc.call(server, "Status.Peers", args, LIMITS).catch((): string[] => []);
  const others = peers.filter((address) => address !== server.address);
  if (others.length === 0) return peers.length > 0;
  if (consensus.members.some(({ address }) => others.includes(address))) return false;
  return (await rpc.call(server, "Status.Leader", args, LIMITS).catch(() => "")) !== "";
}
