import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import { timeAt } from "../../encoding/go/index.ts";
import { normalizeIntention, precedenceOf } from "../../mesh/intentions/index.ts";
import {
  createUuid,
  withIntentionHash,
  ZERO_INTENTION,
  type Command,
  type Intention,
} from "../../model/index.ts";
import { noLogger, pause } from "../../platform/index.ts";
import { migrateIntentions } from "./legacy-intention-migration.ts";
import { endpointsUnderTest, query } from "./testkit.ts";
import { legacyIntentionCommand } from "../state/legacy/testkit.ts";

const Permissions = [
  {
    Action: "allow",
    HTTP: { PathExact: "", PathPrefix: "/v1", PathRegex: "", Header: null, Methods: null },
    JWT: null,
  },
] as const;

function serverUnderTest() {
  const server = endpointsUnderTest();
  const { store, platform, delegate } = server;
  /** @param commandCount after which the leadership is lost */
  const migrate = (commandCount = Infinity) => {
    const apply = async (command: Command) => {
      await pause(platform.clock, 10, new AbortController().signal);
      if (--commandCount < 0) throw new Error("leadership lost");
      return server.apply(command);
    };
    return migrateIntentions({ store, platform, apply, logger: noLogger });
  };
  const write = (
    Op: "create" | "upsert" | "delete",
    names: string,
    fields: Partial<Intention> = {},
  ) => {
    const [SourceName = "", DestinationName = ""] = names.split(" ");
    const Intention = {
      ...ZERO_INTENTION,
      SourceName,
      DestinationName,
      Action: "allow",
      ...fields,
    } as const;
    return delegate.call("Intention.Apply", { Datacenter: "", Op, Intention });
  };
  /** Adds a record to the legacy table, and returns its ID. */
  const seed = (names: string, fields: Partial<Intention> = {}): string => {
    const [SourceName = "", DestinationName = ""] = names.split(" ");
    const ID = createUuid(platform.random.bytes(16));
    const at = timeAt(1_600_000_000_000);
    const intention = normalizeIntention({
      ...ZERO_INTENTION,
      SourceName,
      DestinationName,
      Action: "allow",
    });
    const Precedence = precedenceOf(SourceName, DestinationName);
    const record = { ...intention, ID, Precedence, CreatedAt: at, UpdatedAt: at, ...fields };
    server.apply(legacyIntentionCommand("create", withIntentionHash(record)));
    return ID;
  };
  const list = async (Legacy = false) =>
    (await delegate.call("Intention.List", query({ Legacy }))).value;
  const names = async () =>
    (await list()).Intentions.map((one) => `${one.SourceName} ${one.DestinationName}`);
  return { ...server, clock: platform.clock, migrate, seed, write, list, names };
}

test("keeps IDs, times, metadata and hashes", async () => {
  const { clock, migrate, seed, list } = serverUnderTest();
  seed("web db", { Meta: { a: "b" }, Description: "d" });
  seed("* db", { Action: "deny" });
  seed("web *");
  const before = await list();
  expect(before).toMatchObject({ Intentions: { length: 3 }, DataOrigin: "legacy" });
  await clock.until(migrate());
  const index = expect.any(Number) as number;
  const Intentions = before.Intentions.map((one) => ({
    ...one,
    CreateIndex: index,
    ModifyIndex: index,
  }));
  expect(await list()).toMatchObject({ Intentions, DataOrigin: "config" });
  expect(await list(true)).toEqual({ Intentions: [], DataOrigin: "legacy" });
});

test("keeps permissions, in an entry that can be changed", async () => {
  const { delegate, store, clock, migrate, seed, write } = serverUnderTest();
  const Entry = decodeConfigEntry('{"Kind":"service-defaults","Name":"api","Protocol":"http"}');
  await delegate.call("ConfigEntry.Apply", { Datacenter: "", Op: "upsert", Entry });
  seed("web api", { Action: "deny", Permissions, Meta: { a: "1" } });
  seed("cli api", { Meta: { b: "2" } });
  await clock.until(migrate());
  await write("upsert", "db api");
  expect(store.view().intentions.entry("api")).toMatchObject({
    Meta: { a: "1", b: "2" },
    Sources: [
      { Name: "cli", LegacyID: "" },
      { Name: "web", Action: "", Permissions },
      { Name: "db" },
    ],
  });
});

test("keeps the decisions of a table with namespaces, and with destinations that differ in case", async () => {
  const { apply, store, clock, migrate } = serverUnderTest();
  const rows = [
    "default/a default/db allow",
    "default/b default/DB allow",
    "other/c default/db allow",
  ];
  rows.push(
    "default/* default/db deny",
    "*/* default/db allow",
    "*/* */* deny",
    "default/a other/* allow",
  );
  for (const [at, row] of rows.entries()) {
    const [SourceNS, SourceName, DestinationNS, DestinationName, Action] = row.split(/[ /]/);
    const fields = { ID: `${at}`, SourceNS, SourceName, DestinationNS, DestinationName, Action };
    apply(legacyIntentionCommand("create", { ...ZERO_INTENTION, ...fields } as Intention));
  }
  await clock.until(migrate());
  const sourcesOf = (name: string) =>
    store
      .view()
      .intentions.entry(name)
      ?.Sources?.map(({ Name, Action }) => `${Name} ${Action}`);
  expect([sourcesOf("db"), sourcesOf("*")]).toEqual([["a allow", "b allow", "* deny"], ["* deny"]]);
});

test("applies the writes before and during the migration, and ends a blocking query", async () => {
  const { delegate, others, clock, migrate, seed, write, names } = serverUnderTest();
  const ID = seed("a db");
  const { meta } = await delegate.call("Intention.List", query({}));
  others.commitMs = 50;
  const pending = [
    write("create", "b db"),
    migrate(),
    write("delete", "", { ID }),
    write("create", "c db"),
  ];
  await clock.until(Promise.all(pending));
  expect(await names()).toEqual(["b db", "c db"]);
  const after = await delegate.call("Intention.List", query({ MinQueryIndex: meta.Index }));
  expect(after.meta.Index).toBeGreaterThan(meta.Index);
});

test("a migration removes the entries of an interrupted one whose intentions are gone", async () => {
  const { apply, store, clock, migrate, seed, names } = serverUnderTest();
  const ID = seed("web a");
  seed("web b");
  await expect(clock.until(migrate(1))).rejects.toThrow("leadership lost");
  expect(store.view().intentions.entries()).toMatchObject([{ Name: "a" }]);
  expect(await names()).toEqual(["web a", "web b"]);
  apply(legacyIntentionCommand("delete", { ...ZERO_INTENTION, ID }));
  await clock.until(migrate());
  expect(await names()).toEqual(["web b"]);
});

test.each(["an intention", "a config entry"])(
  "a write of %s migrates the table first",
  async (kind) => {
    const { delegate, seed, write, list, names } = serverUnderTest();
    seed("web a");
    const Entry = decodeConfigEntry(
      '{"Kind":"service-intentions","Name":"b","Sources":[{"Name":"web","Action":"deny"}]}',
    );
    await (kind === "an intention"
      ? write("upsert", "web b")
      : delegate.call("ConfigEntry.Apply", { Datacenter: "", Op: "upsert", Entry }));
    expect([await names(), (await list()).DataOrigin]).toEqual([["web a", "web b"], "config"]);
  },
);
