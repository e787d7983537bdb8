/** A change of one config entry, and the entries as they would be after it. */
import {
  foldCase,
  type ConfigEntry,
  type ConfigEntryKind,
  type ConfigEntryOf,
  type DiscoveryChain,
} from "../../model/index.ts";
import {
  compileDiscoveryChain,
  findLikeConsul,
  referencesOf,
  type FindEntry,
} from "../discovery-chain/index.ts";

/** Read access to the stored config entries. */
export interface ConfigEntries {
  readonly find: FindEntry;
  list<K extends ConfigEntryKind>(kind: K): readonly ConfigEntryOf<K>[];
}

/** Stored config entries, with an index of `namedServicesOf`. */
export interface IndexedEntries extends ConfigEntries {
  /** Returns the entries of a kind that name a service in any spelling, in no particular order. */
  referrers<K extends ConfigEntryKind>(kind: K, service: string): readonly ConfigEntryOf<K>[];
}

/** Returns the services to which an ingress gateway or an entry of a chain sends requests. */
export function namedServicesOf(entry: ConfigEntry): readonly string[] {
  if (entry.Kind !== "ingress-gateway") return referencesOf(entry);
  return ((entry as ConfigEntryOf<"ingress-gateway">).Listeners ?? [])
    .flatMap(({ Services }) => Services ?? [])
    .flatMap(({ Name }) => (Name === "*" ? [] : [Name]));
}

/** Returns each entry once, in the order of `list`. It decides which of two errors is reported. */
export const sortedByName = <E extends ConfigEntry>(entries: readonly E[]): readonly E[] =>
  [...new Set(entries)]
    .map((entry) => ({ entry, key: foldCase(entry.Name) }))
    .toSorted((a, b) => (a.key < b.key ? -1 : 1))
    .map(({ entry }) => entry);

/** An entry that is written, or removed if `next` is undefined. */
export interface ConfigEntryChange {
  readonly kind: ConfigEntryKind;
  readonly name: string;
  readonly next: ConfigEntry | undefined;
}

/**
 * Returns the config entries as they would be after a change.
 *
 * @param hasName by default as in Consul: a name with another case still finds the stored entry
 */
export function withChange(
  entries: ConfigEntries,
  { kind: changedKind, name: changedName, next }: ConfigEntryChange,
  hasName = (name: string): boolean => name === changedName,
): ConfigEntries {
  const isChanged = (kind: string, name: string): boolean => kind === changedKind && hasName(name);
  return {
    find: <K extends ConfigEntryKind>(kind: K, name: string) =>
      isChanged(kind, name) ? (next as ConfigEntryOf<K> | undefined) : entries.find(kind, name),
    list: <K extends ConfigEntryKind>(kind: K) => [
      ...entries.list(kind).filter(({ Name }) => !isChanged(kind, Name)),
      ...(next !== undefined && kind === changedKind ? [next as ConfigEntryOf<K>] : []),
    ],
  };
}

/** The kinds that give a service a discovery chain which differs from the default one. */
export const CHAIN_KINDS = ["service-router", "service-splitter", "service-resolver"] as const;

export const chainEntries = (entries: ConfigEntries): readonly ConfigEntry[] =>
  CHAIN_KINDS.flatMap((kind): readonly ConfigEntry[] => entries.list(kind));

/**
 * Compiles the discovery chain of a service for validation. It uses a fixed datacenter, because the
 * names of datacenters do not decide whether a chain is valid.
 */
export const compileChain = (find: FindEntry, service: string): DiscoveryChain =>
  compileDiscoveryChain({ service, datacenter: "dc1", trustDomain: "" }, find);

/**
 * Compiles a chain from the entries that Consul would find. The result differs from that of
 * `compileChain` only if entries spell a name in two ways.
 */
export const compileLikeConsul: typeof compileChain = (find, service) =>
  compileChain(findLikeConsul(find, service), service);
