/** A list of config entries that accepts and refuses changes as servers do. */
import { messageOf, RollcallError } from "../../errors/index.ts";
import {
  foldCase,
  type ConfigEntry,
  type ConfigEntryKind,
  type ConfigEntryOf,
} from "../../model/index.ts";
import { decodeConfigEntry } from "./decode-entry.ts";
import { namedServicesOf, type ConfigEntryChange, type IndexedEntries } from "./entry-change.ts";
import { requireValidEntryChange } from "./validate-change.ts";
import { normalizeConfigEntry } from "./validate-entry.ts";

export class EntryList implements IndexedEntries {
  readonly #entries = new Map<string, ConfigEntry>();

  find = <K extends ConfigEntryKind>(kind: K, name: string): ConfigEntryOf<K> | undefined =>
    this.#entries.get(`${kind}/${name}`) as ConfigEntryOf<K> | undefined;

  list<K extends ConfigEntryKind>(kind: K): readonly ConfigEntryOf<K>[] {
    return [...this.#entries.values()].filter(({ Kind }) => Kind === kind) as ConfigEntryOf<K>[];
  }

  referrers<K extends ConfigEntryKind>(kind: K, service: string): readonly ConfigEntryOf<K>[] {
    return this.list(kind).filter((entry) =>
      namedServicesOf(entry).some((name) => foldCase(name) === foldCase(service)),
    );
  }

  /** Returns the status and body of Consul's response. */
  put(json: object): { readonly status: number; readonly body: string } {
    try {
      const next = normalizeConfigEntry(decodeConfigEntry(JSON.stringify(json)));
      this.#change({ kind: next.Kind as ConfigEntryKind, name: next.Name, next });
      return { status: 200, body: "true" };
    } catch (error) {
      return responseOf(error);
    }
  }

  delete(kind: ConfigEntryKind, name: string): { readonly status: number; readonly body: string } {
    try {
      this.#change({ kind, name, next: undefined });
      return { status: 200, body: "{}" };
    } catch (error) {
      return responseOf(error);
    }
  }

  #change(change: ConfigEntryChange): void {
    for (const _ of requireValidEntryChange(this, change)) continue;
    const key = `${change.kind}/${change.name}`;
    if (change.next === undefined) this.#entries.delete(key);
    else this.#entries.set(key, change.next);
  }
}

function responseOf(error: unknown): { readonly status: number; readonly body: string } {
  if (!(error instanceof RollcallError)) throw error;
  return error.code === "request/bad"
    ? { status: 400, body: `Request decoding failed: ${messageOf(error)}` }
    : { status: error.status, body: messageOf(error) };
}
