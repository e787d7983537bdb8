/** A token's display name. The search needs it on the first page, without the rest of Access. */
import type { ACLToken } from "@rollcall/client";

export const tokenName = ({
  Description,
  AccessorID,
}: Pick<ACLToken, "Description" | "AccessorID">): string => Description || AccessorID;
