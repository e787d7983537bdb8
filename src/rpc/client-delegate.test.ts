import { expect, test, vi } from "vitest";
import { heapFull, LimitError } from "../limits/index.ts";
import { noLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { errorOfText, notSent, tokensNotReplicated } from "./call-failure.ts";
import { clientDelegate } from "./client-delegate.ts";
import type { RemoteServer } from "./known-server.ts";
import type { MethodName } from "./methods/table.ts";
import { ServerList } from "./server-list.ts";

/** A client that uses the first of the servers. */
function startClient(
  respond: (server: string, wait: (ms: number) => Promise<void>) => unknown,
  [first, ...others]: readonly RemoteServer[] = [server("s1"), server("s2")],
) {
  const { clock, random } = simPlatform({ seed: "client" });
  const common = { clock, random, holdTimeoutMs: 7000 };
  const called: string[] = [];
  const routed: string[] = [];
  const probed: string[] = [];
  const interrupted: string[] = [];
  const current = new Set<string>();
  const servers = new ServerList({
    ...common,
    memberCount: () => 3,
    isCurrent: async ({ name }) => probed.push(name) > 0 && current.has(name),
    findLeader: async () => "",
    interrupt: ({ name }) => void interrupted.push(name),
  });
  for (const one of first === undefined ? [] : [first, ...others]) servers.add(one);
  for (const one of others) servers.demote(one);
  const wait = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
  const delegate = clientDelegate({
    ...common,
    logger: noLogger,
    datacenter: "dc1",
    servers,
    leaderRoute: { write: (usual, send) => (routed.push(usual.name), send(usual)) },
    pool: { call: async ({ name }) => (called.push(name), await respond(name, wait)) },
    isLeaving: () => false,
  });
  const call = (method: MethodName, args = {}) => clock.until(delegate.call(method, args as never));
  return { clock, servers, current, called, routed, probed, interrupted, call };
}

const server = (name: string): RemoteServer => ({ name, address: `${name}:8300` });

// The servers of two calls. "s1 s2 s2": repeated on another server; "s1 s2": only the next call
// goes there.
test.each<[text: string, method: MethodName, datacenter: string, called: string]>([
  ["No cluster leader", "KVS.Apply", "", "s1 s2 s2"],
  [
    "rate limit exceeded, try again later or against a different server",
    "KVS.Apply",
    "",
    "s1 s2 s2",
  ],
  [heapFull().message, "KVS.Apply", "", "s1 s2 s2"],
  ["Not ready to serve consistent reads", "KVS.Apply", "", "s1 s2 s2"],
  [tokensNotReplicated().message, "KVS.Get", "", "s1 s2 s2"],
  [new LimitError("memory_replies").message, "KVS.Get", "", "s1 s2 s2"],
  [new LimitError("memory_replies").message, "Txn.Apply", "", "s1 s2"],
  ["rpc error getting client: i/o timeout", "KVS.Apply", "dc1", "s1 s2 s2"],
  ["rpc error getting client: i/o timeout", "KVS.Apply", "dc2", "s1 s1"],
  ["rpc error making call: keepalive timeout", "KVS.Get", "", "s1 s2 s2"],
  ["rpc error making call: keepalive timeout", "KVS.Apply", "", "s1 s2"],
  [new LimitError("storage").message, "KVS.Apply", "", "s1 s1"],
  ["Permission denied", "KVS.Get", "", "s1 s1"],
])("after the error %j, %s in %j goes to %s", async (text, method, Datacenter, expected) => {
  const { called, call } = startClient(
    (name) => name === "s1" && Promise.reject(errorOfText(text)),
  );
  for (let count = 0; count < 2; count += 1) await call(method, { Datacenter }).catch(() => {});
  expect(called.join(" ")).toBe(expected);
});

test("tries another server after a connection timeout that is longer than rpc_hold_timeout", async () => {
  const { call } = startClient(async (name, wait) => {
    if (name !== "s1") return name;
    await wait(10_000);
    throw notSent("i/o timeout");
  });
  expect(await call("KVS.Apply")).toBe("s2");
});

test("leaves a server with an outdated state only for a current one, and not in an election", async () => {
  const { clock, servers, current, probed, interrupted, call } = startClient(() => ({
    meta: { Index: 1, KnownLeader: false, LastContactMs: 1000 },
  }));
  await call("KVS.Get", { Consistency: "stale" });
  await clock.run(5000);
  current.add("s1").add("s2");
  await clock.run(10_000);
  expect([probed, interrupted]).toEqual([["s1"], []]);
  current.clear();
  await call("KVS.Get", { Consistency: "stale" });
  await clock.run(20_000);
  expect([servers.current?.name, interrupted]).toEqual(["s1", []]);
  current.add("s2");
  await clock.run(30_000);
  expect([servers.current?.name, interrupted]).toEqual(["s2", ["s1"]]);
});

test("interrupts the calls to a server that gossip removes, unless it is the last one", () => {
  const { servers, interrupted } = startClient(() => {});
  for (const name of ["c1", "s1", "s2"]) servers.remove(name);
  expect(interrupted).toEqual(["s1"]);
});

test("reports the missing servers that a server without a quorum names", async () => {
  const text = "No cluster leader: 1 of 3 voters are alive, quorum is 2; missing: s2, s3";
  const { call } = startClient(() => Promise.reject(errorOfText(text)), [server("s1")]);
  await expect(call("Catalog.Deregister")).rejects.toMatchObject({
    code: "raft/no-leader",
    message: text,
  });
});

test.each([
  ["KVS.Apply", {}, "voter"],
  ["ACL.TokenSet", { Create: true }, "voter"],
  ["ACL.TokenRead", {}, "replica"],
  ["ACL.TokenSet", { Create: false }, "replica"],
  ["ACL.PolicySet", {}, "replica"],
  ["ACL.RoleSet", {}, "replica"],
] as const)(
  "a client that reads from a replica sends %s %j to the %s",
  async (method, args, to) => {
    const replica = { ...server("replica"), tags: { NonVoter: true } };
    const { called, call } = startClient(() => {}, [replica, server("voter")]);
    await call(method, args);
    expect(called).toEqual([to]);
  },
);

test("a client without servers fails at once, unless its first join is running", async () => {
  const { clock, servers, call } = startClient(() => "reply", []);
  const startedAt = clock.now();
  await expect(call("KVS.Get")).rejects.toThrow("No known Consul servers");
  expect(clock.now()).toBe(startedAt);
  using _joining = servers.markAsJoining();
  clock.after(1000, () => servers.add(server("s1")));
  expect(await call("KVS.Get")).toBe("reply");
});

test("logs a repeated failure of a server once", async () => {
  using logError = vi.spyOn(noLogger, "error");
  const { call } = startClient(() => Promise.reject(notSent("EOF")), [server("s1")]);
  await expect(call("KVS.Get")).rejects.toThrow("EOF");
  expect(logError.mock.calls).toMatchObject([
    ["RPC failed to server", { method: "KVS.Get", server: "s1:8300" }],
  ]);
});

test.each([
  [{ Consistency: "stale" }, 2000, ["s1"]],
  [{ Consistency: "stale" }, 1999, []],
  [{ Consistency: "default" }, 2000, []],
  [{ Consistency: "stale", Datacenter: "dc2" }, 2000, []],
])(
  "after a query with %j whose result is %i ms old, it probes %j",
  async (args, LastContactMs, expected) => {
    const { clock, current, probed, call } = startClient(() => ({
      meta: { Index: 1, KnownLeader: true, LastContactMs },
    }));
    current.add("s1");
    await call("KVS.Get", args);
    await clock.run(10_000);
    expect(probed).toEqual(expected);
  },
);

test("says that it knows no server if its first join takes too long", async () => {
  const { servers, call } = startClient(() => "reply", []);
  using _joining = servers.markAsJoining();
  await expect(call("KVS.Get")).rejects.toThrow("No known Consul servers");
});

test.each([
  ["KVS.Apply", {}, true],
  ["Catalog.Register", { Datacenter: "dc1" }, true],
  ["KVS.Apply", { Datacenter: "dc2" }, false],
  ["KVS.Get", {}, false],
  ["KVS.Acquire", { WaitMs: 1000 }, false],
  ["ACL.PolicySet", {}, false],
  ["Coordinate.Update", {}, false],
  ["Session.Renew", {}, false],
] as const)("%s %j may go straight to the leader: %s", async (method, args, isRouted) => {
  const { routed, call } = startClient(() => {});
  await call(method, args);
  expect(routed).toEqual(isRouted ? ["s1"] : []);
});
