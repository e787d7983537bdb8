/**
 * Names and IDs that differ only in case have the same effect as on a server of Consul 1.16.4.
 * test/interop/ sends the same writes to one.
 */
import { describe, expect, test } from "vitest";
import { decodeConfigEntry, normalizeConfigEntry } from "../mesh/config-entries/index.ts";
import {
  AclPolicy,
  AclRole,
  DEFAULT_SERVICE,
  SYSTEM_METADATA,
  ZERO_SOURCE_INTENTION,
  zeroValue,
  type Command,
  type TxnOp,
} from "../model/index.ts";
import { caContextOf } from "./ca/testkit.ts";
import { endpointsUnderTest, kvs, register, session } from "./endpoints/testkit.ts";
import {
  aclCommand,
  configEntryCommand,
  decodeCommand,
  encodeCommand,
  intentionCommand,
  systemMetadataCommand,
} from "./state/index.ts";

function startServer() {
  const server = endpointsUnderTest(1, undefined, undefined, caContextOf);
  const apply = (command: Command) =>
    server.apply(decodeCommand(encodeCommand(command)) as Command);
  apply(systemMetadataCommand(SYSTEM_METADATA.intentionFormat, "config-entry"));
  apply(systemMetadataCommand(SYSTEM_METADATA.virtualIps, "true"));
  apply(systemMetadataCommand(SYSTEM_METADATA.gatewayVirtualIps, "true"));
  const entryOf = (json: object) => normalizeConfigEntry(decodeConfigEntry(JSON.stringify(json)));
  return {
    ...server,
    apply,
    put: (json: object) =>
      server.delegate.call("ConfigEntry.Apply", {
        Datacenter: "",
        Op: "upsert",
        Entry: entryOf(json),
      }),
    /** A Consul leader proposes an entry without comparing it with the others. */
    putAsConsul: (json: object) =>
      apply(configEntryCommand("upsert", entryOf(json), { isValidated: false })).kind,
  };
}

describe("config entries", () => {
  const RESOLVER = { Kind: "service-resolver", Name: "Web", Redirect: { Service: "Web" } };
  const PAY = { Kind: "service-defaults", Name: "pay", Protocol: "http" };
  const INCONSISTENT = 'discovery chain "api" uses inconsistent protocols';

  async function startWithSplitter() {
    const server = startServer();
    const Permissions = [{ Action: "deny", HTTP: { PathPrefix: "/admin" } }];
    await server.put({ ...PAY, Name: "api" });
    await server.put({ ...PAY, Name: "Web" });
    await server.put({
      Kind: "service-intentions",
      Name: "api",
      Sources: [{ Name: "*", Permissions }],
    });
    await server.put({
      Kind: "service-splitter",
      Name: "api",
      Splits: [{ Weight: 100, Service: "web" }],
    });
    return server;
  }

  test.each([
    [RESOLVER, INCONSISTENT],
    [{ ...PAY, Name: "WEB", Protocol: "tcp" }, "does not permit advanced routing"],
  ])(
    "the leader refuses %j, after which Consul would refuse other services",
    async (entry, text) => {
      const { put } = await startWithSplitter();
      await expect(put(entry)).rejects.toThrow(text);
      expect(await put(PAY)).toBe(true);
    },
  );

  test("the leader and the state machine refuse a write for which Consul cannot compile a chain", async () => {
    const { put, putAsConsul } = await startWithSplitter();
    expect([putAsConsul(RESOLVER), putAsConsul(PAY)]).toEqual(["done", "refused"]);
    await expect(put(PAY)).rejects.toThrow(INCONSISTENT);
  });

  test("an intention for such a chain is refused", async () => {
    const { apply, putAsConsul } = await startWithSplitter();
    putAsConsul(RESOLVER);
    const Value = { ...ZERO_SOURCE_INTENTION, Name: "x", Action: "deny" as const };
    const mutation = { ID: "", Destination: { Name: "api" }, Source: { Name: "x" }, Value };
    const command = intentionCommand("upsert", mutation);
    expect(apply(command).kind).toBe("refused");
  });

  test("a terminating gateway in another spelling keeps the virtual IPs of its earlier services", async () => {
    const { put, putAsConsul, store } = startServer();
    await put({ Kind: "terminating-gateway", Name: "exit", Services: [{ Name: "a" }] });
    const renamed = { Kind: "terminating-gateway", Name: "Exit", Services: [{ Name: "b" }] };
    await expect(put(renamed)).rejects.toThrow('exists as "exit"');
    expect(putAsConsul(renamed)).toBe("done");
    expect(store.view().virtualIp("a")).toBeDefined();
  });
});

describe("an instance whose check spells its ID in another way", () => {
  const DEREGISTER = { Datacenter: "dc1", Node: "x", ServiceID: "Db1", CheckID: "" };
  const NO_OP = { KV: null, Node: null, Service: null, Check: null };
  const Service = { ...DEFAULT_SERVICE, ID: "Db1", Service: "db" };
  const DELETE: TxnOp = { ...NO_OP, Service: { Verb: "delete", Node: "x", Service } };

  function startWithInstance(server = startServer()) {
    const checks = [{ CheckID: "c", ServiceID: "db1", Status: "passing" }];
    server.apply(register("x", { service: Service, checks }));
    return { ...server, count: () => server.store.view().instances("db").length };
  }

  test("stays after a deregistration or transaction of a Consul leader", () => {
    const { apply, count } = startWithInstance();
    expect(apply({ type: "Deregister", body: { ...DEREGISTER, PeerName: "" } }).kind).toBe(
      "refused",
    );
    expect(apply({ type: "Txn", body: { Datacenter: "dc1", Ops: [DELETE] } })).toMatchObject({
      value: { Errors: [{ OpIndex: 0, What: "Missing service registration" }] },
    });
    expect(count()).toBe(1);
  });

  test.each([{ PeerName: "" }, {}])("is deleted with its node by a command with %j", (fields) => {
    const { apply, count } = startWithInstance();
    apply({ type: "Deregister", body: { ...DEREGISTER, ServiceID: "", ...fields } });
    expect(count()).toBe(0);
  });

  test("is deleted by a command of Consul 1.8, whose cluster has no system metadata", () => {
    const server = { ...startServer(), ...endpointsUnderTest() };
    const { apply, count } = startWithInstance(server);
    apply({ type: "Deregister", body: DEREGISTER });
    expect(count()).toBe(0);
  });

  test.each(["deregistration", "transaction"])(
    "is deleted by a %s after the leader has corrected the check",
    async (kind) => {
      const { delegate, store, count } = startWithInstance();
      const before = store.lastIndex;
      if (kind === "deregistration") await delegate.call("Catalog.Deregister", DEREGISTER);
      else await delegate.call("Txn.Apply", { Datacenter: "dc1", Ops: [DELETE] });
      expect([count(), store.lastIndex - before]).toEqual([0, 2]);
    },
  );
});

test("the ID of a session ignores case", () => {
  const { apply, store } = startServer();
  const ID = "abcdef00-0000-4000-8000-000000000000";
  apply(register("x"));
  apply(session("create", { ID, Node: "x" }));
  expect(apply(kvs("lock", "k", { Session: ID.toUpperCase() }))).toMatchObject({ value: true });
  expect(apply(session("destroy", { ID: ID.toUpperCase() }))).toMatchObject({
    effects: { destroyedSessions: [ID] },
  });
  expect(store.view().key("k")?.Session).toBe("");
});

test.each([
  [
    "policy",
    (ID: string, Name: string) => aclCommand.setPolicy({ ...zeroValue(AclPolicy), ID, Name }),
  ],
  ["role", (ID: string, Name: string) => aclCommand.setRole({ ...zeroValue(AclRole), ID, Name })],
])("a %s whose ID has another spelling cannot keep its name", (_, set) => {
  const { apply } = startServer();
  const ID = "abcdef00-0000-4000-8000-000000000000";
  const commands = [set(ID, "a"), set(ID.toUpperCase(), "a"), set(ID.toUpperCase(), "b")];
  expect(commands.map((command) => apply(command).kind)).toEqual(["done", "refused", "done"]);
});
