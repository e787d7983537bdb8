/** Access to intentions: to those of a destination, and for reading also to those of a source. */
import { requireAccess, requireAccessToStored, type ResolvedToken } from "../../acl/index.ts";
import type { Intention } from "../../model/index.ts";
import type { Methods } from "../../rpc/index.ts";
import type { ReadView } from "../state/index.ts";
import { filterValue, type AccessRules } from "./access-rule.ts";

export const canReadIntention = ({ authorizer }: ResolvedToken, intention: Intention): boolean =>
  authorizer.allows("intention", intention.DestinationName, "read") ||
  (intention.SourcePeer === "" && authorizer.allows("intention", intention.SourceName, "read"));

const readableIntentions = <V extends { readonly Intentions: readonly Intention[] }>(
  caller: ResolvedToken,
) =>
  filterValue<V>(caller, (value) => ({
    ...value,
    Intentions: value.Intentions.filter((intention) => canReadIntention(caller, intention)),
  }));

/**
 * Requires write access to the intentions of the destinations that a write affects.
 *
 * @throws {RollcallError} `request/forbidden`
 */
export function requireIntentionWrite(
  caller: ResolvedToken,
  { Op, Intention: given }: Methods["Intention.Apply"]["args"],
  view: ReadView,
): void {
  if (Op === "create" || given.ID === "") {
    requireAccess(caller, "intention", given.DestinationName, "write");
    return;
  }
  const known = view.intentions.find(given.ID);
  if (known !== undefined) {
    requireAccessToStored(caller, "intention", known.DestinationName, "write");
  }
  // An update can give the intention another destination, which needs write access too.
  if (Op !== "delete") requireAccess(caller, "intention", given.DestinationName, "write");
  if (Op === "delete" && known === undefined) requireAccess(caller, "intention", "*", "write");
}

export const intentionAccess: AccessRules<"Intention"> = {
  "Intention.Apply": (caller, args, { view }) => {
    requireIntentionWrite(caller, args, view);
    return undefined;
  },
  "Intention.Get": (caller) => (reply) => {
    const [intention] = reply.value.Intentions;
    if (intention !== undefined && !canReadIntention(caller, intention)) {
      requireAccessToStored(caller, "intention", intention.DestinationName, "read");
    }
    return reply;
  },
  "Intention.List": readableIntentions,
  "Intention.Match": (caller, { Names }) => {
    for (const name of Names) requireAccess(caller, "intention", name, "read");
    return undefined;
  },
  "Intention.Check": (caller, { Destination }) => {
    requireAccess(caller, "service", Destination, "read");
    return undefined;
  },
};
