/** Converts between the sources of a `service-intentions` entry and single intentions. */
import {
  enforceableIntention,
  oncePer,
  unknownFieldsOf,
  withUnknownFieldsOf,
  withIntentionHash,
  ZERO_INTENTION,
  ZERO_SOURCE_INTENTION,
  type Intention,
  type ServiceIntentions,
  type SourceIntention,
} from "../../model/index.ts";

/**
 * Returns one intention for each source, in the same order. All sources of an entry with an unknown
 * field are denied.
 */
export const intentionsOf = oncePer((entry: ServiceIntentions): readonly Intention[] =>
  (entry.Sources ?? []).map((source) => {
    const intention: Intention = {
      ...ZERO_INTENTION,
      CreatedAt: source.LegacyCreateTime ?? ZERO_INTENTION.CreatedAt,
      UpdatedAt: source.LegacyUpdateTime ?? ZERO_INTENTION.UpdatedAt,
      ID: source.LegacyID,
      Description: source.Description,
      SourceNS: "default",
      SourceName: source.Name,
      DestinationNS: "default",
      DestinationName: entry.Name,
      SourcePeer: source.Peer,
      SourceSamenessGroup: source.SamenessGroup,
      SourceType: source.Type,
      Action: source.Action,
      Permissions: source.Permissions,
      JWT: entry.JWT,
      Meta: source.LegacyID === "" ? entry.Meta : source.LegacyMeta,
      Precedence: source.Precedence,
      CreateIndex: entry.CreateIndex,
      ModifyIndex: entry.ModifyIndex,
    };
    if (unknownFieldsOf(entry).length > 0) {
      return enforceableIntention(withUnknownFieldsOf(intention, entry));
    }
    if (intention.ID === "") return intention;
    const known = hashed.get(source);
    if (known?.destination === entry.Name) return { ...intention, Hash: known.Hash };
    const complete = withIntentionHash(intention);
    hashed.set(source, { destination: entry.Name, Hash: complete.Hash });
    return complete;
  }),
);

/** The hash of each source with an ID. The versions of an entry share their unchanged sources. */
const hashed = new WeakMap<SourceIntention, { destination: string; Hash: Intention["Hash"] }>();

/** Returns the source for an intention. Only one with an ID has times and metadata of its own. */
export const sourceOf = (one: Intention): SourceIntention => ({
  ...ZERO_SOURCE_INTENTION,
  Name: one.SourceName,
  Action: one.Action,
  Permissions: one.Permissions,
  Type: one.SourceType,
  Description: one.Description,
  Peer: one.SourcePeer,
  SamenessGroup: one.SourceSamenessGroup,
  ...(one.ID !== "" && {
    LegacyID: one.ID,
    LegacyMeta: one.Meta,
    LegacyCreateTime: one.CreatedAt,
    LegacyUpdateTime: one.UpdatedAt,
  }),
});
