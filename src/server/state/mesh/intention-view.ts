/**
 * Reads of intentions: from the `service-intentions` entries, or before the migration from the
 * legacy table.
 */
import { intentionMatcher, intentionsOf, WILDCARD } from "../../../mesh/intentions/index.ts";
import {
  foldedNamesOf,
  oncePer,
  type Intention,
  type IntentionOrigin,
  type IntentionSide,
  type OpaqueRecord,
  type ServiceIntentions,
} from "../../../model/index.ts";
import { foldCase, joinKey } from "../keys.ts";
import { decodeIntention, decodeStoredEntry } from "../record-decoder.ts";
import { part } from "../record-parts.ts";
import type { TableReader } from "../tables.ts";

const KIND = "service-intentions";
const decodeEntry = (record: OpaqueRecord): ServiceIntentions =>
  decodeStoredEntry(record) as ServiceIntentions;

/** Removes the action that the legacy table stores as a substitute beside permissions. */
const fromLegacyIntention = oncePer((one: Intention): Intention =>
  one.Permissions?.length && one.Action !== "" ? { ...one, Action: "" } : one,
);

type TableName = "configEntries" | "intentions";

export class IntentionView {
  readonly #format: () => string | undefined;
  readonly #read: TableReader<TableName>;

  /**
   * Creates a view that reads the intentions wherever they are stored.
   *
   * @param format returns the system metadata `intention-format`
   */
  constructor(format: () => string | undefined, read: TableReader<TableName>) {
    this.#format = format;
    this.#read = read;
  }

  get origin(): IntentionOrigin {
    return this.#format() === "config-entry" ? "config" : "legacy";
  }

  /** Returns a stored entry. The case of the name is ignored. */
  entry(destination: string): ServiceIntentions | undefined {
    const key = joinKey(KIND, foldCase(destination));
    const record = this.#read("configEntries", key).get(key);
    return record && decodeEntry(record);
  }
  entryWithId(id: string): ServiceIntentions | undefined {
    const record = this.#read("configEntries", id).index("secondary").get(id);
    return record && decodeEntry(record);
  }
  /**
   * Returns the stored entries. Before the migration, these are only those of an attempt that did
   * not finish.
   */
  entries(): readonly ServiceIntentions[] {
    return this.#entries(part.kind(KIND));
  }
  #entries(used: string): readonly ServiceIntentions[] {
    return this.#read("configEntries", used).rows.values(joinKey(KIND, "")).map(decodeEntry);
  }
  /** Returns the records of the legacy table, sorted by ID. */
  legacyRecords(): readonly Intention[] {
    return this.#read("intentions").rows.values().map(decodeIntention);
  }

  /** Returns all intentions, in no particular order. */
  all(): readonly Intention[] {
    return this.origin === "config"
      ? this.entries().flatMap(intentionsOf)
      : this.legacyRecords().map(fromLegacyIntention);
  }

  /** Returns the intention with this ID. Only those that were created by ID have one. */
  find(id: string): Intention | undefined {
    if (this.origin === "legacy") {
      const record = this.#read("intentions", foldCase(id)).get(foldCase(id));
      return record && fromLegacyIntention(decodeIntention(record));
    }
    const entry = this.entryWithId(id);
    return entry && intentionsOf(entry).find(({ ID }) => ID === id);
  }

  /**
   * Returns the intention with this source and destination, ignoring upper and lower case. Of
   * several, it prefers the one whose source is spelled exactly as given.
   */
  findExact(
    names: Pick<Intention, "SourcePeer" | "SourceName" | "DestinationName">,
  ): Intention | undefined {
    const [source, destination] = [foldCase(names.SourceName), foldCase(names.DestinationName)];
    const found = this.match("destination", names.DestinationName).filter(
      (one) =>
        one.SourcePeer === names.SourcePeer &&
        foldedNamesOf(one).source === source &&
        foldedNamesOf(one).destination === destination,
    );
    return found.find(({ SourceName }) => SourceName === names.SourceName) ?? found[0];
  }

  /** Returns the intentions that can apply to a service; the one that decides comes first. */
  match(side: IntentionSide, name: string): readonly Intention[] {
    return this.matcher(side, [name])(name);
  }
  /** Returns `match` for several names, which reads the intentions once. */
  matcher(side: IntentionSide, names: readonly string[]): (name: string) => readonly Intention[] {
    if (this.origin === "legacy") return intentionMatcher(this.all(), side, names);
    if (side === "source") {
      // The matcher ignores the entries that name none of these sources.
      for (const name of names) this.#read("configEntries", part.source(name));
      return intentionMatcher(
        this.#entries(part.source(WILDCARD)).flatMap(intentionsOf),
        side,
        names,
      );
    }
    const entries = new Set([...names, WILDCARD].flatMap((name) => this.entry(name) ?? []));
    return intentionMatcher([...entries].flatMap(intentionsOf), side, names);
  }
}
