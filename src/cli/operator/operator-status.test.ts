/**
 * The formats are those in the documentation of Consul 1.22, since 1.8.7 does not have these
 * commands.
 */
import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";

const MESH = { "connect-native": 0, "connect-proxy": 1 };
const DC1 = {
  Nodes: 1,
  Services: 2,
  ServiceInstances: 4,
  ConnectServiceInstances: MESH,
  BillableServiceInstances: 3,
};
const DC2 = { ...DC1, Nodes: 2, Services: 1, BillableServiceInstances: 1 };

const withoutPadding = (text: string): string => text.replace(/ +$/gm, "");

const run = (args: readonly string[], value: unknown) =>
  runScripted({ args, responses: [{ status: 200, body: JSON.stringify(value) }] });

test("operator usage instances: all datacenters, and a part of the numbers", async () => {
  const Usage = { dc2: DC2, dc1: DC1 };
  const command = ["operator", "usage", "instances", "-all-datacenters"];
  const billable = await run([...command, "-billable"], { Usage });
  expect(billable.requests[0]?.request).toBe("GET /v1/operator/usage?global=");
  expect(withoutPadding(billable.stdout)).toBe(`Billable Service Instances Total: 4
dc1 Billable Service Instances: 3
dc2 Billable Service Instances: 1

Billable Services
Datacenter      Services      Service instances
dc1             2             3
dc2             1             1

Total           3             4


Nodes
Datacenter      Count
dc1             1
dc2             2

Total           3


`);
  const mesh = await run([...command, "-connect"], { Usage });
  expect(withoutPadding(mesh.stdout)).toBe(`Connect Services
Datacenter      Type                Service instances
dc1             connect-native      0
dc1             connect-proxy       1
dc2             connect-native      0
dc2             connect-proxy       1

Total                               2
`);
});

test("operator autopilot state", async () => {
  const server = {
    ID: "id-1",
    Name: "s1",
    Address: "10.0.0.1:8300",
    NodeStatus: "alive",
    Version: "1.8.7",
    LastContact: "12ms",
    LastTerm: 2,
    LastIndex: 40,
    Healthy: true,
    StableSince: "2026-01-01T00:00:00Z",
    ReadReplica: false,
    Status: "leader",
    Meta: { rack: "r1" },
    NodeType: "voter",
  };
  const state = {
    Healthy: true,
    FailureTolerance: 0,
    OptimisticFailureTolerance: 0,
    Servers: { "id-1": server },
    Leader: "id-1",
    Voters: ["id-1"],
  };
  const command = ["operator", "autopilot", "state"];
  const { stdout } = await run(command, state);
  expect(stdout).toBe(`Healthy:                      true
Failure Tolerance:            0
Optimistic Failure Tolerance: 0
Leader:                       id-1
Voters:
   id-1
Servers:
   id-1
      Name:            s1
      Address:         10.0.0.1:8300
      Version:         1.8.7
      Status:          leader
      Node Type:       voter
      Node Status:     alive
      Healthy:         true
      Last Contact:    12ms
      Last Term:       2
      Last Index:      40
      Meta
         "rack": "r1"

`);
  const Servers = { "id-1": { ...server, Condition: "stalled", Reason: "the heap is full" } };
  expect((await run(command, { ...state, Servers })).stdout).toContain(
    "      Condition:       stalled: the heap is full\n",
  );
  const json = await run([...command, "-format=json"], state);
  expect(JSON.parse(json.stdout)).toEqual(state);
  expect((await run([...command, "-format=xml"], state)).stderr).toBe("Unknown format: xml\n");
});

test("operator verify advises erasing nothing without a majority", async () => {
  const found = { Status: "different", Verdict: "no-majority", Table: "kv", Record: "a" };
  const Servers = [
    { ...found, Name: "s1", ComparedWith: "s2", Difference: "extra" },
    { ...found, Name: "s2", ComparedWith: "s1", Difference: "missing" },
  ];
  const { stdout, exitCode } = await run(["operator", "verify"], { Servers });
  expect(exitCode).toBe(2);
  expect(stdout).toContain('differs from s2: extra record "a" in kv');
  expect(stdout).toMatch(/^s1, s2: No majority .* Do not erase any server\./m);
});

test("operator raft list-peers: a follower that reported later than the leader trails by no commits", async () => {
  const Servers = [{ Leader: true, LastIndex: 20 }, { LastIndex: 21 }, { LastIndex: 19 }];
  const { stdout } = await run(["operator", "raft", "list-peers"], { Servers });
  expect(stdout.match(/\S+ commits?$/gm)).toEqual(["0 commits", "1 commit"]);
});
