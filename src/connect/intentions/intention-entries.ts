/**
 * Intentions in their two forms: one for each source and destination, which servers store, and the config entry
 * `service-intentions` with all sources of a destination.
 */
import {
  foldCase,
  compareKeys,
  sameRecord,
  ZERO_INTENTION,
  type Intention,
  type ServiceIntentions,
} from "../../model/index.ts";
import { byPrecedence, foldedNamesOf } from "./match-intentions.ts";

/** Returns the entries of all destinations, sorted by name. */
export function entriesOf(intentions: readonly Intention[]): readonly ServiceIntentions[] {
  const groups = new Map<string, Intention[]>();
  for (const intention of intentions) {
    const name = foldedNamesOf(intention).destination;
    const group = groups.get(name);
    if (group === undefined) groups.set(name, [intention]);
    else group.push(intention);
  }
  return [...groups.values()]
    .flatMap((group) => toEntry(group) ?? [])
    .toSorted((a, b) => compareKeys(a.Name, b.Name));
}

/** Returns the entry of a destination; undefined if it has no intentions. */
export const entryOf = (
  intentions: readonly Intention[],
  destination: string,
): ServiceIntentions | undefined => toEntry(forDestination(intentions, destination));

/** @param intentions those of one destination */
function toEntry(intentions: readonly Intention[]): ServiceIntentions | undefined {
  const found = intentions.toSorted(byPrecedence);
  const [first] = found;
  if (first === undefined) return undefined;
  // Intentions that were written one by one can have different metadata.
  const isShared = found.every(({ Meta }) => sameRecord(Meta ?? {}, first.Meta ?? {}));
  return {
    Kind: "service-intentions",
    Name: first.DestinationName,
    Sources: found.map((intention) => ({
      Name: intention.SourceName,
      Action: intention.Permissions?.length ? "" : intention.Action,
      Permissions: intention.Permissions,
      Precedence: intention.Precedence,
      Type: intention.SourceType,
      Description: intention.Description,
      LegacyID: "",
      LegacyMeta: isShared ? null : intention.Meta,
      LegacyCreateTime: null,
      LegacyUpdateTime: null,
    })),
    Meta: isShared ? first.Meta : null,
    Hash: 0n,
    CreateIndex: found.reduce((min, { CreateIndex }) => Math.min(min, CreateIndex), Infinity),
    ModifyIndex: found.reduce((max, { ModifyIndex }) => Math.max(max, ModifyIndex), 0),
  };
}

function forDestination(intentions: readonly Intention[], name: string): readonly Intention[] {
  const folded = foldCase(name);
  return intentions.filter((one) => foldedNamesOf(one).destination === folded);
}

/**
 * Returns the intentions that replace those of the entry's destination. Intentions for the same sources keep their IDs.
 * @param entry normalized
 */
export function intentionsOf(
  entry: ServiceIntentions,
  known: readonly Intention[],
  { now, newId }: { readonly now: Intention["CreatedAt"]; readonly newId: () => string },
): { readonly current: readonly Intention[]; readonly removed: readonly Intention[] } {
  const old = new Map(
    forDestination(known, entry.Name).map((one) => [foldedNamesOf(one).source, one] as const),
  );
  const current = (entry.Sources ?? []).map((source): Intention => {
    const { ID = newId(), CreatedAt = now } = old.get(foldCase(source.Name)) ?? {};
    return {
      ...ZERO_INTENTION,
      ID,
      CreatedAt,
      UpdatedAt: now,
      SourceNS: "default",
      SourceName: source.Name,
      DestinationNS: "default",
      DestinationName: entry.Name,
      SourceType: source.Type,
      Description: source.Description,
      // As in `normalizeIntention`.
      Action: source.Action || "deny",
      Permissions: source.Permissions,
      Meta: entry.Meta ?? {},
      Precedence: source.Precedence,
    };
  });
  const kept = new Set(current.map(({ ID }) => ID));
  const removed = forDestination(known, entry.Name).filter(({ ID }) => !kept.has(ID));
  return { current, removed };
}
