/**
 * The intentions as proxies enforce them: without sources in other namespaces and partitions, and
 * with `deny` where a restriction is not supported.
 */
import { foldedNamesOf, type Intention, type JwtRequirement } from "./intention.ts";
import { isLocalScope } from "../local-scope.ts";
import { oncePer } from "../repeated-inputs.ts";
import { unknownFieldsOf } from "../schema/unknown-fields.ts";

/**
 * Whether the source is a service of this cluster. A service of a peer can have the name of a local
 * one.
 */
export const hasLocalSource = (one: Intention): boolean =>
  one.SourcePeer === "" && hasDefaultScope(one);

const hasDefaultScope = ({ SourceNS, SourcePartition }: Intention): boolean =>
  isLocalScope("partition", SourcePartition) &&
  (SourceNS === "*" || isLocalScope("namespace", SourceNS));

export const requiresJwt = ({ JWT }: { readonly JWT: JwtRequirement }): boolean =>
  (JWT?.Providers?.length ?? 0) > 0;

/** Returns the names of the fields that restrict the source in a way that no proxy can enforce. */
export const unknownRestrictionsOf = (one: Intention): readonly string[] => [
  ...(one.SourceSamenessGroup === "" ? [] : ["SourceSamenessGroup"]),
  ...unknownFieldsOf(one),
];

/**
 * Returns the names of the fields that a decision about a connection cannot enforce. Only Envoy
 * sees the tokens of requests.
 */
export const unenforceableFieldsOf = (one: Intention): readonly string[] => [
  ...([one, ...(one.Permissions ?? [])].some(requiresJwt) ? ["JWT"] : []),
  ...unknownRestrictionsOf(one),
];

/** The result keeps the requirements of the permissions, so that it shows the reason. */
const denying = (one: Intention): Intention => ({
  ...one,
  Action: "deny",
  Permissions: null,
  JWT: [one, ...(one.Permissions ?? [])].find(requiresJwt)?.JWT ?? null,
});

/**
 * Returns an intention that denies all connections of the source, if a part of the given one cannot
 * be enforced.
 */
export const enforceableIntention = oncePer((one: Intention): Intention =>
  unenforceableFieldsOf(one).length === 0 ? one : denying(one),
);

/**
 * Returns the intentions for local sources and for those of peers, in the same order. Consul
 * accepts sources whose names differ only in case, which are one source here: it is allowed only if
 * all of them allow it. The result keeps the requirements for JWTs.
 */
export const enforceableIntentions = oncePer(
  (intentions: readonly Intention[]): readonly Intention[] => {
    const byNames = new Map<string, Intention>();
    for (const given of intentions) {
      if (!hasDefaultScope(given)) continue;
      const { source, destination } = foldedNamesOf(given);
      const key = `${given.Precedence} ${source.length} ${destination.length} ${source}${destination}${given.SourcePeer}`;
      const one = unknownRestrictionsOf(given).length === 0 ? given : denying(given);
      const twin = byNames.get(key);
      if (twin === undefined) byNames.set(key, one);
      else if (twin.Action !== "allow" || one.Action !== "allow") byNames.set(key, denying(twin));
    }
    return [...byNames.values()];
  },
);
