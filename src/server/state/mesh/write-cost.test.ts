/** A write of the mesh's configuration does not work on the records that it leaves alone. */
import { expect, test, vi } from "vitest";
import {
  decodeConfigEntry,
  normalizeConfigEntry,
  requireValidEntryChange,
} from "../../../mesh/config-entries/index.ts";
import { MsgpackReader, MsgpackWriter } from "../../../encoding/msgpack/index.ts";
import {
  configEntryHash,
  encodeIntentionsRecord,
  entryOfRecord,
  recordOfEntry,
  SYSTEM_METADATA,
  ZERO_SOURCE_INTENTION,
  type Command,
  type ConfigEntry,
  type OpaqueRecord,
  type ServiceIntentions,
} from "../../../model/index.ts";
import { OPAQUE_RECORD } from "../opaque-record.ts";
import { part } from "../record-parts.ts";
import { sizeOfConfigEntry, sizeOfOpaqueRecord } from "../record-size.ts";
import { Store } from "../store.ts";
import { systemMetadataCommand } from "../system-metadata-write.ts";
import { configEntryCommand, intentionCommand } from "./config-entry-commands.ts";

const entryOf = (fields: object): ConfigEntry =>
  normalizeConfigEntry(decodeConfigEntry(JSON.stringify(fields)));

function apply(store: Store, command: Command): void {
  expect(store.apply(store.lastIndex + 1, command)).toMatchObject({ kind: "done" });
}

function storeWith(entries: readonly object[]): Store {
  const store = new Store();
  apply(store, systemMetadataCommand(SYSTEM_METADATA.intentionFormat, "config-entry"));
  for (const fields of entries) apply(store, configEntryCommand("upsert", entryOf(fields)));
  return store;
}

const several = <T>(count: number, create: (name: string) => T): T[] =>
  Array.from({ length: count }, (_, i) => create(`other-${i}`));

const allow = (Name: string): Command =>
  intentionCommand("upsert", {
    ID: "",
    Destination: { Name: "db" },
    Source: { Name },
    Value: { ...ZERO_SOURCE_INTENTION, Name, Action: "allow" },
  });

function storeWithSources(count: number): Store {
  const Sources = several(count, (Name) => ({ Name, Action: "deny" }));
  const store = storeWith([{ Kind: "service-intentions", Name: "db", Sources }]);
  apply(store, allow("first"));
  return store;
}

test("the write of an intention decodes no other source", () => {
  const [few, many] = [10, 100].map((count) => {
    const store = storeWithSources(count);
    using decoded = vi.spyOn(MsgpackReader.prototype, "text");
    apply(store, allow("second"));
    return decoded.mock.calls.length;
  });
  expect(many).toBeLessThanOrEqual(few as number);
});

test("the size limit and the history encode no source again", () => {
  const [few, many] = [3, 10].map((count) => {
    const record = recordOfEntry(
      storeWithSources(count).view().intentions.entry("db") as ConfigEntry,
    );
    using encoded = vi.spyOn(MsgpackWriter.prototype, "text");
    encodeIntentionsRecord(record);
    return encoded.mock.calls.length;
  });
  expect(many).toBe(few);
});

test("the write of an intention names the part of each unchanged source once", () => {
  const store = storeWithSources(20);
  const read = () => store.read("match", (view) => view.intentions.match("source", "other-3"));
  const before = read();
  using named = vi.spyOn(part, "source");
  apply(store, allow("other-1"));
  expect(named.mock.calls.length).toBe(22);
  expect(read() === before).toBe(false);
});

test("an entry with shared sources equals one that is converted whole", () => {
  const store = storeWithSources(3);
  apply(store, allow("other-1"));
  const entry = store.view().intentions.entry("db") as ServiceIntentions;
  const record = recordOfEntry(entry);
  const bytes = OPAQUE_RECORD.encode(record);
  const copy: OpaqueRecord = OPAQUE_RECORD.decode(bytes);
  expect(entry.Sources?.map(({ Action }) => Action)).toEqual(["deny", "allow", "deny", "allow"]);
  expect(entryOfRecord(copy)).toEqual(entry);
  expect(configEntryHash(entryOfRecord(copy))).toBe(entry.Hash);
  expect(encodeIntentionsRecord(record)).toEqual(bytes);
  expect(sizeOfConfigEntry(record)).toBe(sizeOfOpaqueRecord(record));
});

test("validation reads no resolver or gateway of another service", () => {
  const [few, many] = [3, 30].map((count) => {
    const others = several(count, (Name) => [
      { Kind: "service-resolver", Name, Redirect: { Service: "elsewhere" } },
      { Kind: "ingress-gateway", Name, Listeners: [{ Port: 80, Services: [{ Name }] }] },
    ]);
    const alias = { Kind: "service-resolver", Name: "alias", Redirect: { Service: "WEB" } };
    const entries = storeWith([...others.flat(), alias]).view().configEntries;
    const spies = [vi.spyOn(entries, "list"), vi.spyOn(entries, "referrers")];
    const validate = (fields: object): unknown => {
      const next = entryOf({ Kind: "service-resolver", Name: "web", ...fields });
      return [...requireValidEntryChange(entries, { kind: "service-resolver", name: "web", next })];
    };
    validate({ ConnectTimeout: "1s" });
    expect(() => validate({ Redirect: { Service: "alias" } })).toThrow("circular");
    return spies.flatMap(({ mock }) => mock.results.flatMap(({ value }) => value as unknown[]))
      .length;
  });
  expect(many).toBe(few);
});
