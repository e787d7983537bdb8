/** Tells whether ACLs may have removed entries from a response about nodes. */
import { agentSettings } from "../agent-settings.ts";
import { token } from "../api/token.ts";
import { clusterStatus } from "../api/cluster-status.ts";

/** The agent marks no filtered list for anonymous callers, so the status decides for them. */
export function mayBePartial(isMarked: boolean): boolean {
  if (isMarked || !agentSettings.hasAcls || token.value !== "") return isMarked;
  return clusterStatus.value?.topics.find(({ Name }) => Name === "Services")?.IsUnknown === true;
}
