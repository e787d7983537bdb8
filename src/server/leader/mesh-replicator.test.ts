import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import { RollcallError } from "../../errors/index.ts";
import {
  ZERO_INTENTION,
  ZERO_SERVICE_INTENTIONS,
  ZERO_TOKEN,
  type Intention,
} from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { Delegate, QueryOptions } from "../../rpc/index.ts";
import { aclUnderTest, MANAGEMENT_SECRET } from "../access/testkit.ts";
import { encodeCommand, Store } from "../state/index.ts";
import { MeshReplicator } from "./mesh-replicator.ts";

const OPEN = { isOpen: () => true, blockerOf: () => undefined };

test("keeps config entries and intentions equal, and deletes nothing that the token may not read", async () => {
  const primary = await aclUnderTest();
  const { clock, scheduler, random } = primary.platform;
  const store = new Store();
  const replication = { token: MANAGEMENT_SECRET };
  using _replicator = new MeshReplicator({
    platform: { clock, scheduler, random },
    logger: noLogger,
    store,
    primaryDatacenter: "dc1",
    token: () => replication.token,
    gates: OPEN,
    isMeshEnabled: true,
    needsToken: true,
    delegate: primary.delegate,
    apply: async (command) => {
      if (Buffer.from(encodeCommand(command)).includes("a-large-one")) {
        throw new RollcallError("request/too-large");
      }
      const result = store.apply(store.lastIndex + 1, command);
      if (result.kind === "refused") throw result.error;
    },
  });
  const put = (Name: string, Protocol: string) =>
    primary.call("ConfigEntry.Apply", {
      Op: "upsert",
      Entry: decodeConfigEntry(JSON.stringify({ Kind: "service-defaults", Name, Protocol })),
    });
  const allow = (SourceName: string, DestinationName = "db") =>
    primary.call("Intention.Apply", {
      Op: "create",
      Intention: { ...ZERO_INTENTION, SourceName, DestinationName, Action: "allow" },
    });
  const content = (of: Store): unknown => {
    const { configEntries, intentions } = of.view();
    return [...configEntries.stored(), ...intentions.all()].map((record) => ({
      ...record,
      CreateIndex: 0,
      ModifyIndex: 0,
    }));
  };
  await put("web", "http");
  await put("api", "tcp");
  await allow("web");
  const ID = await allow("api");
  await clock.run(2000);
  expect(content(store)).toEqual(content(primary.store));

  await put("web", "grpc");
  await primary.call("Intention.Apply", { Op: "delete", Intention: { ...ZERO_INTENTION, ID } });
  await allow("cli");
  await clock.run(2000);
  expect(content(store)).toEqual(content(primary.store));
  expect(store.view().intentions.all()).toHaveLength(2);

  // Two intentions have exchanged their services. Neither can be written while the other has its
  // old ones.
  const ends = store.view().intentions.all();
  const rename = (intention: Intention, SourceName: string) =>
    primary.call("Intention.Apply", { Op: "update", Intention: { ...intention, SourceName } });
  const [first, second] = ends as [Intention, Intention];
  await rename(first, "other");
  await rename(second, first.SourceName);
  await rename(first, second.SourceName);
  await clock.run(2000);
  expect(content(store)).toEqual(content(primary.store));
  expect(store.view().intentions.find(first.ID)?.SourceName).toBe(second.SourceName);

  // A record that cannot be written does not stop the others.
  await allow("a-large-one", "large");
  const laterId = await allow("later");
  await clock.run(60_000);
  expect(store.view().intentions.find(laterId)).toBeDefined();

  const { SecretID } = await primary.call("ACL.TokenSet", { ACLToken: ZERO_TOKEN, Create: true });
  for (const token of ["", SecretID]) {
    replication.token = token;
    await put("web", `${token.length}`);
    await clock.run(600_000);
    const names = store
      .view()
      .configEntries.stored()
      .map(({ Name }) => Name);
    expect(names).toEqual(["api", "web", "db"]);
  }
});

test("deletes an intention that a restore has removed between two rounds", async () => {
  const primary = await aclUnderTest();
  const { clock } = primary.platform;
  const tables = primary.store.snapshot();
  await primary.call("Intention.Apply", {
    Op: "create",
    Intention: { ...ZERO_INTENTION, SourceName: "web", DestinationName: "db", Action: "allow" },
  });
  const store = new Store();
  using _replicator = new MeshReplicator({
    platform: primary.platform,
    logger: noLogger,
    store,
    primaryDatacenter: "dc1",
    token: () => MANAGEMENT_SECRET,
    gates: OPEN,
    isMeshEnabled: true,
    needsToken: true,
    delegate: primary.delegate,
    apply: async (command) => void store.apply(store.lastIndex + 1, command),
  });
  await clock.run(300);
  expect(store.view().intentions.all()).toHaveLength(1);
  primary.store.restore({ tables, lastIndex: primary.store.lastIndex });
  await clock.run(5000);
  expect(store.view().intentions.all()).toEqual([]);
});

test("compares thousands of intentions in portions", async () => {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  let [blockedMs, blockedMaxMs, appliedCount] = [0, 0, 0];
  const Entries = Array.from({ length: 2000 }, (_, at) => ({
    ...ZERO_SERVICE_INTENTIONS,
    // Each read takes a millisecond.
    get Name() {
      scheduler.spend(1);
      blockedMs += 1;
      blockedMaxMs = Math.max(blockedMaxMs, blockedMs);
      clock.after(0, () => (blockedMs = 0));
      return `s${at}`;
    },
  }));
  const call = async (
    _method: string,
    { MinQueryIndex, Kinds }: QueryOptions & { Kinds?: string[] },
  ) =>
    MinQueryIndex > 0
      ? new Promise(() => {})
      : {
          value: { Entries: Kinds?.length === 1 ? Entries : [], DataOrigin: "config" },
          meta: { Index: 1 },
        };
  using _replicator = new MeshReplicator({
    platform: { clock, scheduler, random },
    logger: noLogger,
    store: new Store(),
    primaryDatacenter: "dc1",
    token: () => "",
    gates: OPEN,
    isMeshEnabled: true,
    needsToken: false,
    delegate: { call } as Delegate,
    apply: async () => void (appliedCount += 1),
  });
  await clock.run(1000);
  // The last command ends the use of the legacy table.
  expect(appliedCount).toBe(2001);
  expect(blockedMaxMs).toBeLessThan(100);
});
