/**
 * Rollcall and Consul 1.16 have the same state after random writes, by `operator verify`, with each of them as the leader. `SEED` selects
 * the writes, and `SEQUENCES` their number. The recorded counterpart is `src/server/state/mixed-log.test.ts`.
 */
import { describe, expect, test } from "vitest";
import type { Verification } from "../src/model/index.ts";
import { SimRandom } from "../src/platform/sim/index.ts";
import { CONSUL_1_16 } from "./consul-1.16.ts";
import { RandomWrites } from "./random-writes.ts";
import { ServerFleet, type ServerSpec } from "./server-fleet.ts";
import { eventually, http } from "./testkit.ts";

const SEED = process.env["SEED"] ?? "1";
const SEQUENCES = Number(process.env["SEQUENCES"] ?? 200);
const WRITES_PER_SEQUENCE = 10;
const ROOT = "11111111-1111-1111-1111-111111111111";
const headers = { "X-Consul-Token": ROOT };
/** The follower never becomes a voter, and so never the leader. */
const SETTINGS = `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", agent = "${ROOT}" } }
  autopilot { server_stabilization_time = "24h" } limits { kv_max_value_size = 1000000 }`;
const CONSUL: ServerSpec = {
  name: "consul",
  address: "127.0.172.1",
  implementation: "consul-1.16",
};
const ROLLCALL: ServerSpec = {
  name: "rollcall",
  address: "127.0.172.2",
  implementation: "rollcall-1.16",
};

async function verify(): Promise<Verification["Servers"]> {
  const response = await http(ROLLCALL.address, "/v1/operator/verify", { method: "PUT", headers });
  return (response.json() as Verification).Servers;
}
const EQUAL = [
  { Name: "consul", Status: "equal", Table: "", Record: "", Error: "" },
  { Name: "rollcall", Status: "equal", Table: "", Record: "", Error: "" },
];

async function startCluster(leader: ServerSpec, follower: ServerSpec): Promise<ServerFleet> {
  const fleet = new ServerFleet([SETTINGS]);
  fleet.start(leader, ["-bootstrap"]);
  fleet.start(follower, [`-retry-join=${leader.address}`]);
  const isEqual = (servers: Verification["Servers"]): boolean =>
    servers?.filter(({ Status }) => Status === "equal").length === 2;
  try {
    await eventually("the follower has the state of the leader", verify, isEqual, 90_000);
    return fleet;
  } catch (error) {
    await fleet[Symbol.asyncDispose]();
    throw error;
  }
}

describe.skipIf(CONSUL_1_16 === undefined)("beside Consul 1.16", () => {
  test.each([
    { leader: CONSUL, follower: ROLLCALL },
    { leader: ROLLCALL, follower: CONSUL },
  ])(
    "random writes of all kinds leave equal states, with $leader.name as the leader",
    { timeout: 120_000 + SEQUENCES * 2000, retry: 0 },
    async ({ leader, follower }) => {
      await using _ = await startCluster(leader, follower);
      const writes = new RandomWrites(new SimRandom(SEED), leader.address, ROOT, "1.16");
      for (let sequence = 0; sequence < SEQUENCES; sequence += 1) {
        for (let count = 0; count < WRITES_PER_SEQUENCE; count += 1) await writes.next();
        expect(await verify(), `sequence ${sequence}`).toMatchObject(EQUAL);
      }
      expect([...writes.counts].filter(([, { succeeded }]) => succeeded === 0)).toEqual([]);
    },
  );
});
