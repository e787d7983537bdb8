/**
 * The changes of single sources in a `service-intentions` entry, with Consul's results and errors
 * (agent/consul/state/intention.go).
 */
import { refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  sameRecord,
  validateUuidPrefix,
  ZERO_SERVICE_INTENTIONS,
  ZERO_SOURCE_INTENTION,
  type IntentionMutation,
  type ServiceIntentions,
  type SourceIntention,
} from "../../model/index.ts";
import {
  keyOfSource,
  normalizeIntentions,
  validateEntry,
  type WriteStyle,
} from "./validate-intentions.ts";

/** Read access to the stored `service-intentions` entries. */
export interface IntentionEntries {
  entry(destination: string): ServiceIntentions | undefined;
  entryWithId(id: string): ServiceIntentions | undefined;
}

/**
 * Returns the changed entry without its hash, which is deleted if it has no sources; undefined if
 * nothing changes. As in Consul, a name selects the first source with it, also one of a peer.
 *
 * @throws {RollcallError} `request/refused`
 */
export function mutateIntentions(
  entries: IntentionEntries,
  op: string,
  { ID, Destination, Source, Value }: IntentionMutation,
): ServiceIntentions | undefined {
  const value = Value ?? ZERO_SOURCE_INTENTION;
  if (op === "update" || (op === "delete" && ID !== "")) {
    const entry = requireEntryWithId(entries, ID, op === "update" ? "modify" : "delete");
    const at = sourcesOf(entry).findIndex(({ LegacyID }) => LegacyID === ID);
    return splice(requireIds(entry), at, op === "update" ? [value] : [], "by ID");
  }
  const entry = entries.entry(Destination.Name) ?? {
    ...ZERO_SERVICE_INTENTIONS,
    Name: Destination.Name,
  };
  const at = sourcesOf(entry).findIndex(({ Name }) => Name === Source.Name);
  const end = sourcesOf(entry).length;
  if (op === "create") return splice(requireIds(entry), end, [value], "by ID");
  if (op === "upsert") return splice(entry, at < 0 ? end : at, [value], "by name");
  if (op === "delete") return at < 0 ? undefined : splice(entry, at, [], "by name");
  throw refused(`Invalid Intention mutation operation '${op}'`);
}

const sourcesOf = ({ Sources }: ServiceIntentions): readonly SourceIntention[] => Sources ?? [];

function requireEntryWithId(
  entries: IntentionEntries,
  id: string,
  verb: string,
): ServiceIntentions {
  const fault = validateUuidPrefix(id);
  if (fault !== undefined) {
    throw refused(`Intention lookup failed: failed config entry lookup: ${fault}`);
  }
  const entry = entries.entryWithId(id);
  if (entry === undefined) throw refused(`Cannot ${verb} non-existent intention: '${id}'`);
  return entry;
}

function requireIds(entry: ServiceIntentions): ServiceIntentions {
  if (sourcesOf(entry).every(({ LegacyID }) => LegacyID !== "")) return entry;
  throw refused(
    `cannot use legacy intention API to edit intentions with a destination of ${goQuote(entry.Name)} after editing them via a service-intentions config entry`,
  );
}

function splice(
  entry: ServiceIntentions,
  at: number,
  inserted: readonly SourceIntention[],
  style: WriteStyle,
): ServiceIntentions {
  const Sources = sourcesOf(entry).toSpliced(at, 1, ...inserted);
  const next = normalizeIntentions({ ...entry, Sources }, style);
  const error = Sources.length === 0 ? undefined : validateEntry(next, style);
  if (error !== undefined) throw refused(error);
  return next;
}

/**
 * Returns a function that returns why a source cannot replace the one with its name: an ID is
 * neither added nor changed.
 */
export function conflictingSourceOf(
  known: ServiceIntentions,
): (source: SourceIntention) => string | undefined {
  const ids = new Map(sourcesOf(known).map((source) => [keyOfSource(source), source.LegacyID]));
  return (source) => {
    const id = ids.get(keyOfSource(source));
    if (source.LegacyID === "" || id === undefined || id === source.LegacyID) return undefined;
    return `LegacyID: cannot set this field${id === "" ? "" : " to a different value"}`;
  };
}

/**
 * Returns the entry that replaces a stored one: sources with an ID keep their time of creation.
 *
 * @throws {RollcallError} `request/refused` for a source that conflicts with a stored one
 */
export function withCreateTimes(
  next: ServiceIntentions,
  known: ServiceIntentions,
): ServiceIntentions {
  const conflictOf = conflictingSourceOf(known);
  const times = new Map(sourcesOf(known).map((one) => [one.LegacyID, one.LegacyCreateTime]));
  const Sources = sourcesOf(next).map((source, at) => {
    const conflict = conflictOf(source);
    if (conflict !== undefined) throw refused(`Sources[${at}].${conflict}`);
    const LegacyCreateTime = source.LegacyID === "" ? null : times.get(source.LegacyID);
    const isKept = !LegacyCreateTime || sameRecord(LegacyCreateTime, source.LegacyCreateTime ?? {});
    return isKept ? source : { ...source, LegacyCreateTime };
  });
  return Sources.every((source, at) => source === next.Sources?.[at]) ? next : { ...next, Sources };
}
