/** Log command 12, as Consul 1.16.4 has written it. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { timeAt } from "../../../encoding/go/index.ts";
import { ZERO_INTENTION, ZERO_SOURCE_INTENTION, type Command } from "../../../model/index.ts";
import { configEntryCommand, intentionCommand } from "./config-entry-commands.ts";
import { legacyIntentionCommand } from "../legacy/testkit.ts";
import { decodeCommand } from "../log-command.ts";
import { Store } from "../store.ts";

const recorded = (op: string): Command =>
  decodeCommand(
    readFileSync(new URL(`../testdata/consul-1.16/12-Intention-${op}.bin`, import.meta.url)),
  ) as Command;

/** Returns the error; "" for none. */
function run(store: Store, command: Command): string {
  const result = store.apply(store.lastIndex + 1, command);
  return result.kind === "done" ? "" : result.error.message;
}

test("delete-all ends the writes of the table, and starts those of entries", () => {
  const store = new Store();
  const legacy = legacyIntentionCommand("create", { ...ZERO_INTENTION, ID: "a" });
  expect(
    [legacy, recorded("upsert"), recorded("delete-all"), legacy].map((one) => run(store, one)),
  ).toEqual([
    "",
    "state: IntentionMutation() is not allowed when intentions are not stored in config entries",
    "",
    "Legacy intention modifications are disabled after the config entry migration.",
  ]);
  expect(store.view().intentions.legacyRecords()).toEqual([]);
  expect(["connect-intentions", "config-entries"].map((row) => store.indexes.index(row))).toEqual([
    3, 3,
  ]);
  expect([run(store, recorded("upsert")), run(store, recorded("delete"))]).toEqual(["", ""]);
  expect(store.view().intentions.entry("billing")).toMatchObject({
    Sources: [
      { Name: "web", Action: "deny", Type: "consul", Precedence: 9, LegacyCreateTime: null },
    ],
    ModifyIndex: 5,
  });
  expect(store.view().intentions.all()).toMatchObject([
    { SourceName: "web", DestinationName: "billing" },
  ]);
});

test("a source keeps its ID and its time of creation", () => {
  const store = new Store();
  const LegacyID = "da0869ae-9c9e-fa31-bebb-105abd4097bb";
  const times = { LegacyCreateTime: timeAt(1000), LegacyUpdateTime: timeAt(1000) };
  const Value = {
    ...ZERO_SOURCE_INTENTION,
    Name: "w",
    Action: "allow",
    LegacyID,
    ...times,
  } as const;
  run(store, recorded("delete-all"));
  expect(run(store, recorded("update"))).toBe(
    `Cannot modify non-existent intention: '${LegacyID}'`,
  );
  run(
    store,
    intentionCommand("create", {
      ID: "",
      Destination: { Name: "db" },
      Source: { Name: "" },
      Value,
    }),
  );
  expect(run(store, recorded("update"))).toBe("");
  const [entry] = store.view().intentions.entries();
  expect(entry?.Sources).toMatchObject([
    { Name: "x", Action: "deny", LegacyCreateTime: timeAt(1000) },
  ]);
  const other =
    entry &&
    configEntryCommand("upsert", { ...entry, Sources: [{ ...Value, Name: "x", LegacyID: "b" }] });
  expect(run(store, other as Command)).toBe(
    "Sources[0].LegacyID: cannot set this field to a different value",
  );
  expect(run(store, recorded("delete-by-id"))).toBe("");
  expect(store.view().intentions.entries()).toEqual([]);
});

test("creates the entry of a first source", () => {
  const store = new Store();
  expect([run(store, recorded("delete-all")), run(store, recorded("create"))]).toEqual(["", ""]);
  expect(store.view().intentions.entry("legacy")).toMatchObject({
    Sources: [{ Name: "web", LegacyMeta: { by: "id" } }],
  });
});
