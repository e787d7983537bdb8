/** Access to config entries: to the service that an entry is for, and to those where it sends requests. */
import { requireAccess, type ResolvedToken } from "../../acl/index.ts";
import { referencesOf } from "../../connect/config-entries/index.ts";
import type { ConfigEntry } from "../../model/index.ts";
import { filterValue, type AccessRules } from "./access-rule.ts";

/** Entries that concern several services need `mesh` permission, whose default is that for `operator`. */
const GLOBAL_KINDS: ReadonlySet<string> = new Set([
  "mesh",
  "proxy-defaults",
  "ingress-gateway",
  "terminating-gateway",
]);

/** Kinds that concern all services, and that everyone may read. */
const PUBLIC_KINDS: ReadonlySet<string> = new Set(["proxy-defaults", "mesh"]);
const resourceOf = (kind: string): "intention" | "service" =>
  kind === "service-intentions" ? "intention" : "service";

export const canReadEntry = ({ authorizer }: ResolvedToken, { Kind, Name }: ConfigEntry): boolean =>
  PUBLIC_KINDS.has(Kind) || authorizer.allows(resourceOf(Kind), Name, "read");

function requireWrite(
  caller: ResolvedToken,
  { Entry }: { readonly Entry: ConfigEntry },
): undefined {
  if (GLOBAL_KINDS.has(Entry.Kind)) {
    requireAccess(caller, "mesh", "", "write");
    return;
  }
  requireAccess(caller, resourceOf(Entry.Kind), Entry.Name, "write");
  for (const service of new Set(referencesOf(Entry))) {
    if (service !== "") requireAccess(caller, "service", service, "read");
  }
}

const readableEntries = <V extends { readonly Entries: readonly ConfigEntry[] }>(
  caller: ResolvedToken,
) =>
  filterValue<V>(caller, (value) => ({
    ...value,
    Entries: value.Entries.filter((entry) => canReadEntry(caller, entry)),
  }));

export const configEntryAccess: AccessRules<"ConfigEntry"> & AccessRules<"DiscoveryChain"> = {
  "ConfigEntry.Apply": requireWrite,
  "ConfigEntry.Delete": requireWrite,
  "ConfigEntry.Get": (caller, { Kind, Name }) => {
    if (!PUBLIC_KINDS.has(Kind)) requireAccess(caller, resourceOf(Kind), Name, "read");
    return undefined;
  },
  "ConfigEntry.List": readableEntries,
  "ConfigEntry.ListAll": readableEntries,
  "ConfigEntry.ResolveServiceConfig": (caller, { Name }) => {
    requireAccess(caller, "service", Name, "read");
    return undefined;
  },
  "DiscoveryChain.Get": (caller, { Name }) => {
    requireAccess(caller, "service", Name, "read");
    return undefined;
  },
};
