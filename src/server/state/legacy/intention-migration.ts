/** Turns the intentions table of Consul 1.8 into `service-intentions` entries. */
import { groupBy } from "../../../collections/index.ts";
import { compareKeys } from "../../../encoding/go/index.ts";
import {
  byPrecedence,
  normalizeIntentions,
  sourceOf,
  WILDCARD,
} from "../../../mesh/intentions/index.ts";
import {
  configEntryHash,
  foldedNamesOf,
  hasLocalSource,
  isLocalScope,
  mapFromEntries,
  ZERO_SERVICE_INTENTIONS,
  type Command,
  type Intention,
  type ServiceIntentions,
} from "../../../model/index.ts";

/** Empties the table, and makes the `service-intentions` entries take effect. */
export const finishMigrationCommand = (): Command => ({
  type: "Intention",
  body: { Datacenter: "", Intention: null, Op: "delete-all", Token: "" },
});

/** The intentions of one destination, by precedence. */
type Group = readonly [Intention, ...Intention[]];

/** Returns the groups, sorted by destination. */
function groupsOf(intentions: readonly Intention[]): readonly Group[] {
  const groups = groupBy(intentions, (intention) => foldedNamesOf(intention).destination);
  return [...groups.values()]
    .map((group) => group.sort(byPrecedence))
    .toSorted(([a], [b]) => compareKeys(a.DestinationName, b.DestinationName));
}

/**
 * Yields the entries that replace the table. Intentions of other namespaces never applied, and are
 * dropped. The namespace `*` becomes `default`, unless an intention with the same names has
 * precedence.
 */
export function* migratedEntriesOf(intentions: readonly Intention[]): Generator<ServiceIntentions> {
  const local = intentions.filter(
    (one) =>
      hasLocalSource(one) &&
      (one.DestinationNS === WILDCARD || isLocalScope("namespace", one.DestinationNS)),
  );
  for (const group of groupsOf(local)) {
    const deciding = new Map(group.toReversed().map((one) => [foldedNamesOf(one).source, one]));
    const entry = migratedEntry(
      group[0].DestinationName,
      [...deciding.values()].sort(byPrecedence),
    );
    yield { ...entry, Hash: configEntryHash(entry) };
  }
}

/**
 * Returns the entry for the legacy intentions of one destination. An entry cannot have both IDs and
 * permissions, so one with permissions loses its IDs, and gets the metadata of all its sources.
 */
function migratedEntry(Name: string, intentions: readonly Intention[]): ServiceIntentions {
  const entry = { ...ZERO_SERVICE_INTENTIONS, Name };
  if (!intentions.some(({ Permissions }) => Permissions?.length)) {
    return normalizeIntentions({ ...entry, Sources: intentions.map(sourceOf) }, "by ID");
  }
  const pairs = intentions.flatMap(({ Meta }) => Object.entries(Meta ?? {}));
  return normalizeIntentions({
    ...entry,
    Sources: intentions.map((one) => sourceOf({ ...one, ID: "" })),
    Meta: pairs.length === 0 ? null : mapFromEntries(pairs),
  });
}
