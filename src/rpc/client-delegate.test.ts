import { expect, test } from "vitest";
import { noLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { errorOfText } from "./call-failure.ts";
import { clientDelegate, ServerList } from "./client-delegate.ts";

test.each([
  "No cluster leader",
  "rate limit exceeded, try again later or against a different server",
])("uses another server after the error: %s", async (text) => {
  const { clock, random } = simPlatform({ seed: "client" });
  const ping = async (): Promise<void> => {};
  using servers = new ServerList({ clock, random, memberCount: () => 3, ping });
  for (const name of ["s1", "s2"]) servers.add({ name, address: `${name}:8300` });
  const refusing = servers.current?.name;
  const called: string[] = [];
  const call = async (server: { readonly name: string }): Promise<void> => {
    called.push(server.name);
    if (server.name === refusing) throw errorOfText(text);
  };
  const delegate = clientDelegate({
    clock,
    random,
    logger: noLogger,
    holdTimeoutMs: 7000,
    servers,
    pool: { call },
    isLeaving: () => false,
  });
  const args = { Datacenter: "dc1", Node: "n1", ServiceID: "", CheckID: "" };
  await clock.until(delegate.call("Catalog.Deregister", args));
  await clock.until(delegate.call("Catalog.Deregister", args));
  const other = refusing === "s1" ? "s2" : "s1";
  expect(called).toEqual([refusing, other, other]);
});

test("reports the missing servers that a server without a quorum names", async () => {
  const { clock, random } = simPlatform({ seed: "client" });
  using servers = new ServerList({ clock, random, memberCount: () => 3, ping: async () => {} });
  servers.add({ name: "s1", address: "s1:8300" });
  const text = "No cluster leader: 1 of 3 voters are alive, quorum is 2; missing: s2, s3";
  const delegate = clientDelegate({
    clock,
    random,
    logger: noLogger,
    holdTimeoutMs: 7000,
    servers,
    pool: { call: () => Promise.reject(errorOfText(text)) },
    isLeaving: () => false,
  });
  const args = { Datacenter: "dc1", Node: "n1", ServiceID: "", CheckID: "" };
  await expect(clock.until(delegate.call("Catalog.Deregister", args))).rejects.toMatchObject({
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
    const { clock, random } = simPlatform({ seed: "client" });
    using servers = new ServerList({ clock, random, memberCount: () => 3, ping: async () => {} });
    const voter = { name: "voter", address: "voter:8300" };
    servers.add({ name: "replica", address: "replica:8300", tags: { NonVoter: true } });
    servers.add(voter);
    servers.demote(voter);
    const called: string[] = [];
    const delegate = clientDelegate({
      clock,
      random,
      logger: noLogger,
      holdTimeoutMs: 7000,
      servers,
      pool: { call: async ({ name }) => void called.push(name) },
      isLeaving: () => false,
    });
    await clock.until(delegate.call(method, args as never));
    expect(called).toEqual([to]);
  },
);
