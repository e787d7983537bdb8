/**
 * Rollcall and Consul 1.16 have the same state after random writes, by `operator verify`, with each of them as the leader. `SEED` selects
 * the writes, and `SEQUENCES` their number. `RECORD=1` rewrites the recordings that `src/server/mixed-log.test.ts` replays.
 */
import { describe, expect, test } from "vitest";
import type { Verification } from "../../src/model/index.ts";
import { SimRandom } from "../../src/platform/sim/index.ts";
import { CONSUL_1_16 } from "../harness/consul-1.16.ts";
import { MoveRecording, readLog } from "./move-recording.ts";
import { TOKEN as ROOT } from "./move-workload.ts";
import { RandomWrites } from "./random-writes.ts";
import { fetchLeader, ServerFleet, type ServerSpec } from "../harness/server-fleet.ts";
import { eventually, http } from "../harness/testkit.ts";

const SEED = process.env["SEED"] ?? "1";
const SEQUENCES = Number(process.env["SEQUENCES"] ?? 200);
const WRITES_PER_SEQUENCE = 10;
const headers = { "X-Consul-Token": ROOT };
const SETTINGS = `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", agent = "${ROOT}" } }
  limits { kv_max_value_size = 1000000 }`;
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
  const patient = "-hcl=performance { raft_multiplier = 5 }";
  fleet.start(leader, ["-bootstrap", patient]);
  fleet.start(follower, [`-retry-join=${leader.address}`, patient]);
  try {
    await eventually(
      "both servers are voters",
      () => http(leader.address, "/v1/operator/raft/configuration", { headers }),
      ({ body }) => body.match(/"Voter":true/g)?.length === 2,
      90_000,
    );
    // Consul takes no snapshot between a change of the Raft configuration and the next command.
    await http(leader.address, "/v1/kv/started", { method: "PUT", headers });
    const areKnown = (servers: Verification["Servers"]): boolean =>
      servers?.filter(({ Error }) => Error === "").length === 2;
    await eventually("both servers have applied the log", verify, areKnown, 60_000);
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
    { timeout: 120_000 + SEQUENCES * 2000 },
    async ({ leader, follower }) => {
      await using fleet = await startCluster(leader, follower);
      const recording = process.env["RECORD"] === "1" ? new MoveRecording() : undefined;
      await recording?.addSnapshot(CONSUL.address);
      const writes = new RandomWrites(new SimRandom(SEED), leader.address, ROOT, "1.16");
      for (let sequence = 0; sequence < SEQUENCES; sequence += 1) {
        for (let count = 0; count < WRITES_PER_SEQUENCE; count += 1) await writes.next();
        expect(await verify(), `sequence ${sequence}`).toMatchObject(EQUAL);
      }
      expect(await fetchLeader(follower.address)).toBe(leader.address);
      // Updates of records need many attempts, because most of the known IDs are deleted.
      const frequent = [...writes.counts].filter(([, { failed }]) => failed >= 50);
      expect(frequent.filter(([, { succeeded }]) => succeeded === 0)).toEqual([]);
      if (recording === undefined) return;
      await recording.addSnapshot(CONSUL.address);
      await http(leader.address, "/v1/kv/ended", { method: "PUT", headers });
      await fleet.kill(ROLLCALL.name, "SIGKILL");
      recording.save(
        `${leader.name}-leader-log.json.gz`,
        await readLog(fleet.dataDirectory(ROLLCALL)),
      );
    },
  );

  test.each(["accepts", "dials"])(
    "a peering that the Consul leader %s leaves equal states, and no imported instance in local results",
    { timeout: 240_000 },
    async (role) => {
      await using fleet = await startCluster(CONSUL, ROLLCALL);
      const other = {
        name: "other",
        address: "127.0.172.3",
        implementation: "consul-1.16",
      } as const;
      fleet.start(other, ["-bootstrap"]);
      const send = ({ address }: ServerSpec, method: string, path: string, body?: object) =>
        eventually(
          `${address} accepts ${path}`,
          () =>
            http(address, `/v1/${path}`, {
              method,
              headers,
              ...(body && { body: JSON.stringify(body) }),
            }),
          ({ status }) => status === 200,
          60_000,
        );
      const [acceptor, dialer] = role === "accepts" ? [CONSUL, other] : [other, CONSUL];
      const Meta = { a: "1", b: "2", c: "3" };
      const token = await send(acceptor, "POST", "peering/token", { PeerName: "p", Meta });
      await send(dialer, "POST", "peering/establish", {
        PeerName: "p",
        ...(token.json() as object),
      });
      const Service = { Service: "db", Port: 1, Connect: { Native: true } };
      const Check = { CheckID: "c", Status: "passing", ServiceID: "db" };
      await send(other, "PUT", "catalog/register", {
        Node: "n",
        Address: "10.0.0.1",
        Service,
        Check,
      });
      const Services = [{ Name: "db", Consumers: [{ Peer: "p" }] }];
      await send(other, "PUT", "config", { Kind: "exported-services", Name: "default", Services });
      const waitFor = (path: string, length: number) =>
        eventually(
          `${path} has ${length} items`,
          async () => (await send(CONSUL, "GET", path)).json() as readonly unknown[],
          (items) => items.length === length,
          60_000,
        );
      await waitFor("health/service/db?peer=p", 1);
      expect(await verify()).toMatchObject(EQUAL);
      expect((await send(ROLLCALL, "GET", "health/service/db?stale")).json()).toEqual([]);
      await send(CONSUL, "DELETE", "peering/p");
      await waitFor("peerings", 0);
      expect(await verify()).toMatchObject(EQUAL);
    },
  );
});
