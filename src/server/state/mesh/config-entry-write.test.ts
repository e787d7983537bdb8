/**
 * Log command 22 as Consul 1.16.4 writes it: an entry of each kind with all fields filled, and one
 * with all fields empty.
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import {
  CONFIG_ENTRY_REQUEST,
  configEntryHash,
  ENTRY_JSON,
  entryOfRecord,
  jsonEncoder,
  recordOfEntry,
  unknownFieldsOf,
  type Command,
  type ConfigEntryKind,
  type OpaqueRecord,
  type TSchema,
} from "../../../model/index.ts";
import { configEntryCommand, decodeCommand, encodeCommand, Store } from "../index.ts";

const recordings = (
  JSON.parse(
    readFileSync(new URL("../testdata/config-entries-1.16.json", import.meta.url), "utf8"),
  ) as readonly {
    readonly kind: ConfigEntryKind;
    readonly values: string;
    readonly command: string;
    readonly json: string;
  }[]
).map((one) => ({ ...one, bytes: Buffer.from(one.command, "base64") }));

const recordIn = (bytes: Uint8Array): OpaqueRecord =>
  CONFIG_ENTRY_REQUEST.decode(bytes.subarray(1))["Entry"] as OpaqueRecord;

describe.each(recordings)("$kind with $values fields", ({ kind, bytes, json }) => {
  const record = recordIn(bytes);

  test("is written back without a change", () => {
    const written = encodeCommand(decodeCommand(bytes) as Command);
    expect(recordIn(written)).toEqual(record);
    // Consul pads the raws of some kinds, and has no `Kind` in others.
    if (["service-splitter", "bound-api-gateway"].includes(kind)) {
      expect(Buffer.from(written)).toEqual(bytes);
    }
  });

  test("has the same fields, JSON and hash as in Consul", () => {
    const entry = entryOfRecord(record);
    expect(unknownFieldsOf(entry)).toEqual([]);
    expect(JSON.parse(jsonEncoder<TSchema>(ENTRY_JSON[kind])(entry))).toEqual(JSON.parse(json));
    // Only the controller of API gateways computes that hash.
    if (kind !== "bound-api-gateway") expect(configEntryHash(entry)).toBe(entry.Hash);
    // A copy is encoded from its fields, as the writes of a Rollcall leader are.
    expect(entryOfRecord(recordOfEntry({ ...entry }))).toEqual(entry);
  });
});

function storeUnderTest() {
  const store = new Store();
  let index = 0;
  const write = (Op: string, Entry: OpaqueRecord): unknown => {
    const command = encodeCommand({ type: "ConfigEntry", body: { Datacenter: "dc1", Op, Entry } });
    return store.apply((index += 1), decodeCommand(command) as Command);
  };
  return { write, entries: () => store.view().configEntries };
}

test("only the operation with a status changes the status", () => {
  const { write, entries } = storeUnderTest();
  const route = { Kind: "tcp-route", Name: "a", Status: { Conditions: [{ Type: "Bound" }] } };
  const status = () => entries().find("tcp-route", "a")?.Status.Conditions?.[0]?.Type;
  write("upsert", route);
  expect(status()).toBeUndefined();
  write("upsert-with-status-cas", { ...route, ModifyIndex: 7n });
  expect(status()).toBeUndefined();
  write("upsert-with-status-cas", { ...route, ModifyIndex: 1n });
  write("upsert", { ...route, Status: null });
  expect(status()).toBe("Bound");
});

test("delete-cas deletes only the entry with the expected index", () => {
  const { write, entries } = storeUnderTest();
  write("upsert", { Kind: "mesh" });
  write("delete-cas", { Kind: "mesh", ModifyIndex: 0n });
  expect(entries().stored()).toMatchObject([{ Name: "mesh" }]);
  write("delete-cas", { Kind: "mesh", ModifyIndex: 1n });
  expect(entries().stored()).toEqual([]);
});

test("an entry that only Consul can read turns off no validation of other services", () => {
  const { write, entries } = storeUnderTest();
  const Kind = "service-resolver";
  write("upsert", { Kind, Name: "unreadable", ConnectTimeout: "long" });
  expect(() => entries().find(Kind, "unreadable")).toThrow();
  write("upsert", { Kind, Name: "a", Redirect: { Service: "b" } });
  expect(write("upsert", { Kind, Name: "b", Redirect: { Service: "a" } })).toMatchObject({
    error: { message: expect.stringContaining("circular") },
  });
});

test("keeps the fields of later versions, and copies the global protocol", () => {
  const { write, entries } = storeUnderTest();
  const entry = {
    Kind: "proxy-defaults",
    Name: "global",
    Hash: 1n,
    Config: { Protocol: "grpc" },
    Later: [1n],
  };
  write("upsert", entry);
  expect(entries().stored().map(recordOfEntry)).toMatchObject([{ ...entry, Protocol: "grpc" }]);
});

test("a leader sends the protocol with which Consul validates proxy-defaults", () => {
  const { write } = storeUnderTest();
  const defaults = { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } };
  write("upsert", defaults);
  write("upsert", { Kind: "service-router", Name: "web" });
  expect(write("upsert", { ...defaults, Protocol: "" })).toMatchObject({ kind: "refused" });
  const { body } = configEntryCommand("upsert", entryOfRecord({ ...defaults, Protocol: "" }));
  expect(write("upsert", (body as OpaqueRecord)["Entry"] as OpaqueRecord)).toMatchObject({
    kind: "done",
  });
});
