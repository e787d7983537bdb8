/**
 * Replication between datacenters that differ in their programs, or in where they store intentions.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import {
  recordOfEntry,
  ZERO_INTENTION,
  type ConfigEntry,
  type Intention,
} from "../../model/index.ts";
import { MsgpackReader } from "../../encoding/msgpack/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";
import { decodeReply } from "../../rpc/methods/method.ts";
import { METHODS } from "../../rpc/methods/table.ts";
import { endpointsUnderTest } from "../endpoints/testkit.ts";
import type { GateName } from "../gates/feature-gates.ts";
import { decodeCommand, encodeCommand, finishMigrationCommand, Store } from "../state/index.ts";
import { MeshReplicator } from "./mesh-replicator.ts";
import { legacyIntentionCommand } from "../state/legacy/testkit.ts";

const WITH_CONSUL_1_16: readonly GateName[] = ["unvalidated config entries"];

type Primary = Pick<ReturnType<typeof endpointsUnderTest>, "platform" | "delegate">;

function startSecondary(
  { platform, delegate }: Primary,
  closed: readonly GateName[],
  store = new Store(),
) {
  const gates = {
    isOpen: (name: GateName): boolean => !closed.includes(name),
    blockerOf: (name: GateName) => (gates.isOpen(name) ? undefined : "s2"),
  };
  const replicator = new MeshReplicator({
    platform,
    logger: noLogger,
    store,
    gates,
    primaryDatacenter: "dc1",
    token: () => "",
    needsToken: false,
    isMeshEnabled: true,
    delegate,
    apply: async (command) => {
      const result = store.apply(
        store.lastIndex + 1,
        decodeCommand(encodeCommand(command)) ?? command,
      );
      if (result.kind === "refused") throw result.error;
    },
  });
  return Object.assign(replicator, {
    store,
    errors: () => replicator.states.map(({ LastError }) => LastError),
  });
}

const summaryOf = (store: Store): readonly string[] =>
  store
    .view()
    .intentions.all()
    .map((one) => `${one.SourceName} ${one.DestinationName} ${one.Action || "HTTP"}`)
    .toSorted();

const RECORDED = JSON.parse(
  readFileSync(new URL("../../rpc/testdata/consul-1.16-replication.json", import.meta.url), "utf8"),
) as Readonly<Record<string, string>>;
const recorded = (method: string) =>
  new MsgpackReader(Buffer.from(RECORDED[`reply ${method}`] ?? "", "base64"));
const ENTRIES = decodeReply(METHODS["ConfigEntry.ListAll"], recorded("ConfigEntry.ListAll"), {
  ...DEFAULT_QUERY,
  Kinds: null,
});
const INTENTIONS = decodeReply(
  METHODS["Intention.List"],
  recorded("Intention.List"),
  DEFAULT_QUERY,
);

/** Does not block, so each round compares all records again. */
function recordedPrimary(): Primary {
  const call = async (method: string, { Kinds }: { readonly Kinds: readonly string[] }) =>
    method === "Intention.List"
      ? INTENTIONS
      : {
          ...ENTRIES,
          value: { Entries: ENTRIES.value.Entries.filter(({ Kind }) => Kinds.includes(Kind)) },
        };
  return { platform: simPlatform({ seed: 1 }), delegate: { call } as Delegate };
}

test.each([
  ["Rollcall", []],
  ["Consul 1.16", WITH_CONSUL_1_16],
])(
  "beside servers of %s, stores each entry of Consul 1.16.4 once, with all fields",
  { tags: "ci" },
  async (_, closed) => {
    const primary = recordedPrimary();
    using secondary = startSecondary(primary, closed);
    await primary.platform.clock.run(20_000);
    const content = (entries: readonly ConfigEntry[]) =>
      entries.map((entry) => ({
        ...recordOfEntry(entry),
        CreateIndex: 0,
        ModifyIndex: 0,
        Status: 0,
      }));
    expect(content(secondary.store.view().configEntries.stored())).toEqual(
      content(ENTRIES.value.Entries),
    );
    const withoutIndexes = (one: Intention) => ({ ...one, CreateIndex: 0, ModifyIndex: 0 });
    expect(new Set(secondary.store.view().intentions.all().map(withoutIndexes))).toEqual(
      new Set(INTENTIONS.value.Intentions.map(withoutIndexes)),
    );
    expect(secondary.states).toMatchObject([
      { Type: "config entries", Written: 8, LastError: "", Lag: 0 },
      { Type: "intentions", Written: 4, LastError: "", Lag: 0 },
    ]);
  },
);

function primaryUnderTest() {
  const server = endpointsUnderTest();
  const write = (Op: "create" | "delete", SourceName: string, ID = "") => {
    const Intention = {
      ...ZERO_INTENTION,
      ID,
      SourceName,
      DestinationName: "db",
      Action: "deny",
    } as const;
    return server.delegate.call("Intention.Apply", { Datacenter: "", Op, Intention });
  };
  return { ...server, clock: server.platform.clock, write };
}

const legacyIntention = (op: "create" | "delete", SourceName: string) =>
  legacyIntentionCommand(op, {
    ...ZERO_INTENTION,
    ID: SourceName,
    SourceNS: "default",
    SourceName,
    DestinationNS: "default",
    DestinationName: "db",
    Action: "deny",
  });

test.each(["has", "has not"])(
  "replaces its legacy table with the intentions of a primary datacenter that %s migrated",
  async (state) => {
    const primary = primaryUnderTest();
    const store = new Store();
    store.apply(1, legacyIntention("create", "deleted"));
    primary.apply(legacyIntention("create", "web"));
    if (state === "has") await primary.write("create", "api");
    else primary.apply(legacyIntention("create", "api"));
    using _secondary = startSecondary(primary, [], store);
    await primary.clock.run(3000);
    const { intentions } = store.view();
    expect([intentions.origin, intentions.legacyRecords()]).toEqual(["config", []]);
    expect(summaryOf(store)).toEqual(["api db deny", "web db deny"]);
  },
);

test("a datacenter that has migrated follows the table of a primary one that has not", async () => {
  const primary = primaryUnderTest();
  const store = new Store();
  store.apply(1, finishMigrationCommand());
  using _secondary = startSecondary(primary, WITH_CONSUL_1_16, store);
  primary.apply(legacyIntention("create", "web"));
  await primary.clock.run(3000);
  expect(summaryOf(store)).toEqual(["web db deny"]);
  primary.apply(legacyIntention("delete", "web"));
  await primary.clock.run(3000);
  expect(summaryOf(store)).toEqual([]);
});

test("beside a server of Consul, keeps its table until the primary datacenter has migrated", async () => {
  const primary = primaryUnderTest();
  const store = new Store();
  store.apply(1, legacyIntention("create", "web"));
  primary.apply(legacyIntention("create", "web"));
  using secondary = startSecondary(primary, WITH_CONSUL_1_16, store);
  await primary.clock.run(3000);
  expect([store.view().intentions.origin, summaryOf(store)]).toEqual(["legacy", ["web db deny"]]);
  expect(secondary.errors()[1]).toContain("upgrade all servers of the primary datacenter");
  await primary.write("create", "api");
  await primary.clock.run(60_000);
  expect(summaryOf(store)).toEqual(["api db deny", "web db deny"]);
  expect(secondary.errors()).toEqual(["", ""]);
});

test("copies an intention that was created again, with another ID, between two rounds", async () => {
  const primary = primaryUnderTest();
  primary.apply(finishMigrationCommand());
  const first = await primary.write("create", "web");
  await primary.write("create", "api");
  using secondary = startSecondary(primary, []);
  await primary.clock.run(100);
  await primary.write("delete", "web", first);
  const second = await primary.write("create", "web");
  await primary.clock.run(3000);
  expect(secondary.store.view().intentions.find(second)?.SourceName).toBe("web");
  expect(secondary.errors()).toEqual(["", ""]);
});

test("beside a server of Consul, finds an order in which each write is valid", async () => {
  const primary = primaryUnderTest();
  primary.apply(finishMigrationCommand());
  const put = (entry: object) =>
    primary.delegate.call("ConfigEntry.Apply", {
      Datacenter: "",
      Op: "upsert",
      Entry: decodeConfigEntry(JSON.stringify(entry)),
    });
  await put({ Kind: "service-resolver", Name: "b", Subsets: { v1: {} } });
  await put({
    Kind: "service-resolver",
    Name: "a",
    Redirect: { Service: "b", ServiceSubset: "v1" },
  });
  using secondary = startSecondary(primary, WITH_CONSUL_1_16);
  await primary.clock.run(100);
  expect(
    secondary.store
      .view()
      .configEntries.stored()
      .map(({ Name, CreateIndex }) => [Name, CreateIndex]),
  ).toEqual([
    ["a", 4],
    ["b", 3],
  ]);
  expect(secondary.errors()).toEqual(["", ""]);
});
