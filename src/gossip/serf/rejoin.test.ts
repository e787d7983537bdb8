// A split pool must heal even if forged messages announce failed members at wrong addresses.
import { expect, test } from "vitest";
import { noLogger, type Instant } from "../../platform/index.ts";
import { NEVER } from "../testkit.ts";
import { SerfMemberTable } from "./member-table.ts";
import { reconnect } from "./rejoin.ts";
import { gossipMember } from "./testkit.ts";

const NOW = 0 as Instant;

/**
 * Returns the addresses to which a node reconnects after x was present at each of `hosts`, and
 * failed.
 */
async function targetsAfter(hosts: readonly number[]): Promise<readonly string[]> {
  const table = new SerfMemberTable("self");
  for (const host of hosts) {
    table.nodeJoined(gossipMember("x", { addr: Uint8Array.of(10, 0, 0, host), port: 8301 }));
    table.nodeLeft("x", NOW);
  }
  const joined: string[] = [];
  await reconnect(table, {
    self: "self",
    gossip: {
      join: (addresses: readonly string[]) => Promise.resolve(joined.push(...addresses)),
    } as never,
    random: { float: () => 0 } as never,
    logger: noLogger,
    signal: NEVER,
  });
  return joined;
}

test.each([
  { hosts: [1], expected: [1] },
  { hosts: [1, 1], expected: [1] },
  { hosts: [1, 2], expected: [2, 1] },
  { hosts: [1, 2, 1], expected: [1, 2] },
  { hosts: [1, 2, 3, 4, 5], expected: [5, 4, 3, 2] },
])("a failed member that was at $hosts is tried at $expected", async ({ hosts, expected }) => {
  expect(await targetsAfter(hosts)).toEqual(expected.map((host) => `x/10.0.0.${host}:8301`));
});
