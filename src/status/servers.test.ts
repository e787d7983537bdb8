import type { Member, OperatorHealthReply, ServerHealth } from "@rollcall/client";
import { expect, test } from "vitest";
import { noLeaderTitle, serverMembers, serversTitle } from "./index.ts";

const health = (states: readonly boolean[], FailureTolerance: number): OperatorHealthReply => ({
  Healthy: !states.includes(false),
  FailureTolerance,
  Servers: states.map((Healthy) => ({ Healthy }) as ServerHealth),
});

test.each([
  [[true, true, true], 1, "3 servers, tolerates 1 failure"],
  [[true], 0, "1 server, tolerates no failures"],
  [[true, false, true], 0, "3 servers, 1 unhealthy, tolerates no failures"],
  [[true, false, true, true, true], 1, "5 servers, 1 unhealthy, tolerates 1 failure"],
])("%j with tolerance %i: %s", (states, tolerance, expected) => {
  expect(serversTitle(health(states, tolerance))).toBe(expected);
});

test("without a leader, says how many servers are needed", () => {
  const member = (Name: string, Status: number, role = "consul"): Member =>
    ({ Name, Addr: "10.0.0.1", Status, Tags: { role, dc: "dc1" } }) as unknown as Member;
  const members = [
    member("s1", 1),
    member("s2", 4),
    member("s3", 4),
    member("gone", 3),
    member("c", 1, "node"),
  ];
  const servers = serverMembers(members, "dc1");
  expect(servers.map(({ name }) => name)).toEqual(["s1", "s2", "s3"]);
  expect(noLeaderTitle(servers)).toBe(
    "No leader: 1 of 3 servers is reachable, but quorum requires 2",
  );
  expect(noLeaderTitle(servers.map((one) => ({ ...one, isReachable: true })))).toBe(
    "No leader, although gossip reaches 3 of 3 servers",
  );
});
