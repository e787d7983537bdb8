/**
 * Finds the dead voter that a new server replaces under a Consul leader. Such a leader can promote
 * the new server seconds before it removes the dead one. Three live voters of four tolerate no
 * failure, so the new server must not report that it is ready in that time.
 */
import type { Consensus, RaftMember } from "../consensus/consensus.ts";
import { removesVotersUnchecked } from "../gates/feature-gates.ts";
import type { ServerLookup } from "../routing/server-lookup.ts";

/**
 * Returns a dead voter whose removal would lower the quorum. Only the newest voter finds one, so
 * the other servers stay ready if the leader never removes it.
 */
export function findReplacedVoter(
  { leader, members }: Pick<Consensus, "leader" | "members">,
  lookup: Pick<ServerLookup, "byId">,
  ownId: string,
): RaftMember | undefined {
  if (leader === undefined || !removesVotersUnchecked(lookup.byId(leader.id))) return undefined;

  const voters = members.filter(({ isVoter }) => isVoter);
  if (voters.length % 2 === 1 || voters.at(-1)?.id !== ownId) return undefined;
  return voters.find(({ id }) => lookup.byId(id)?.status !== "alive");
}
