import { expect, test } from "vitest";
import { hasOtherLog } from "./other-log.ts";

type Args = Parameters<typeof hasOtherLog>;

test.each([
  ["is new", [], "", false],
  ["has bootstrapped alone, and has no leader yet", ["x"], "", true],
  ["was removed from this cluster", ["a", "x"], "a", false],
  ["was away while all its peers were replaced", ["x", "y", "z"], "", false],
  ["follows another leader", ["x", "y", "z"], "y", true],
])("a Consul server that %s", async (_, peers, leader, expected) => {
  const call = async (_server: unknown, method: string) =>
    method === "Status.Peers" ? peers : leader;
  const context = { rpc: { call }, consensus: { members: [{ address: "a" }] }, config: {} };
  const server = { address: "x", tags: { Version: "1.16.4", Features: {} } };
  expect(await hasOtherLog(context as unknown as Args[0], server as Args[1])).toBe(expected);
});
