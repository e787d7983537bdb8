import { expect, test } from "vitest";
import type { ConfigEntry } from "../../model/index.ts";
import { decodeConfigEntry } from "./decode-entry.ts";
import { EntryList } from "./testkit.ts";
import { requireValidEntryChange } from "./validate-change.ts";

const entryOf = (fields: object): ConfigEntry => decodeConfigEntry(JSON.stringify(fields));

test("compiles each chain that leads to a changed splitter, with a pause after it", () => {
  const routers = Array.from({ length: 30 }, (_, i) => ({
    Kind: "service-router",
    Name: `router-${i}`,
    Routes: [{ Destination: { Service: i < 20 ? "split" : "other" } }],
  }));
  const defaults = { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } };
  const entries = new EntryList();
  for (const entry of [defaults, ...routers]) entries.put(entry);
  const Splits = [{ Weight: 100, Service: "web" }];
  const next = entryOf({ Kind: "service-splitter", Name: "split", Splits });
  const change = { kind: "service-splitter", name: "split", next } as const;
  expect([...requireValidEntryChange(entries, change)]).toHaveLength(2 * 21);
});
