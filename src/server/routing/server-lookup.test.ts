/** Addresses of servers that moved, failed or were replaced. */
import type { PoolMember } from "../../rpc/index.ts";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { ServerLookup } from "./server-lookup.ts";

const server = (name: string, id: string, address: string, status: PoolMember["status"]) => ({
  name,
  address,
  status,
  protocol: { current: 2, min: 1, max: 5 },
  tags: { role: "consul", dc: "dc1", id, port: "8300", vsn: "2", raft_vsn: "3", build: "1.16.4:" },
});

test.each<[what: string, members: readonly PoolMember[], expected: string | undefined]>([
  ["a server that is not known yet", [], "10.0.0.2:8300"],
  ["a server that moved", [server("a", "a", "10.0.0.9", "alive")], "10.0.0.9:8300"],
  [
    "an unknown server whose address another one uses",
    [server("b", "b", "10.0.0.2", "alive")],
    undefined,
  ],
  [
    "a server whose ID another one had for a while",
    [
      server("a", "a", "10.0.0.9", "alive"),
      server("b", "a", "10.0.0.3", "alive"),
      server("b", "b", "10.0.0.3", "alive"),
    ],
    "10.0.0.9:8300",
  ],
  ["a failed server", [server("a", "a", "10.0.0.2", "failed")], "10.0.0.2:8300"],
  [
    "a failed server whose address another one uses",
    [server("a", "a", "10.0.0.2", "failed"), server("b", "b", "10.0.0.2", "alive")],
    undefined,
  ],
  [
    "a server that is back under another name",
    [server("new", "a", "10.0.0.9", "alive"), server("a", "a", "10.0.0.2", "failed")],
    "10.0.0.9:8300",
  ],
])("returns the address of %s", (_, members, expected) => {
  const { clock } = simPlatform({ seed: 1 });
  const lookup = new ServerLookup(clock, "dc1", members);
  expect(lookup.addressOf("a", "10.0.0.2:8300")).toBe(expected);
});

test.each([
  ["the same cluster ID", { cluster: "1" }, { cluster: "1" }, true],
  ["different cluster IDs", { cluster: "1" }, { cluster: "2" }, false],
  ["one cluster ID", { cluster: "1" }, {}, false],
  ["no cluster ID", {}, {}, false],
])("tells whether two servers with %s are known to share a cluster", (_, one, other, expected) => {
  const members = [one, other].map((tags, at) => {
    const member = server(`s${at}`, `s${at}`, `10.0.0.${at + 1}`, "alive");
    return { ...member, tags: { ...member.tags, ...tags } };
  });
  const lookup = new ServerLookup(simPlatform({ seed: 1 }).clock, "dc1", members);
  expect(lookup.shareClusterId("s0", "s1")).toBe(expected);
});
