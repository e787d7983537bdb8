import { expect, test } from "vitest";
import { refused } from "../../errors/index.ts";
import { CONFIG_ENTRIES, zeroValue } from "../../model/index.ts";
import { CONFIG_ENTRY, CONFIG_ENTRY_ALIASES } from "./config-entry.ts";
import { wireNameOf, type CallSameServer, type SameServer } from "./method.ts";

const APPLY = CONFIG_ENTRY["ConfigEntry.Apply"];
const Entry = { ...zeroValue(CONFIG_ENTRIES["http-route"]), Kind: "http-route", Name: "a" };
const PLAIN = { Datacenter: "dc1", Op: "upsert", Entry } as const;
const NEWEST = { ...PLAIN, hasNewestFields: true };

test("an entry with the newest fields has its own method, also when it is forwarded", () => {
  expect(wireNameOf("", APPLY, PLAIN)).toBe("ConfigEntry.Apply");
  const alias = CONFIG_ENTRY_ALIASES[wireNameOf("", APPLY, NEWEST)];
  expect(alias?.args.fromWire(APPLY.args.toWire(NEWEST, "dc1"))).toMatchObject(NEWEST);
});

test.each([
  ["invalid config entry kind: file-system-certificate", "does not support all fields"],
  ["No cluster leader", "No cluster leader"],
  ["Permission denied", "true"],
  [undefined, "true"],
])("a server of Consul that reports %s for a later kind: %s", async (error, outcome) => {
  const call = (async (name: string) => {
    if (name === "ConfigEntry.Get" && error !== undefined) throw refused(error);
    return name === "ConfigEntry.Apply";
  }) as CallSameServer;
  const result = APPLY.fallback?.(call, NEWEST, {} as SameServer);
  expect(await result?.then(String, String)).toContain(outcome);
});
