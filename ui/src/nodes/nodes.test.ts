import { expect, test } from "vitest";
import { nodeHealths, nodesTitle } from "./nodes.ts";

const check = (Node: string, CheckID: string, Status: string, ServiceID?: string) => ({
  Node,
  CheckID,
  Name: CheckID,
  Status,
  Output: "91 %",
  ...(ServiceID === undefined ? {} : { ServiceID }),
});

test("nodes with failing checks of their own are first; those of services do not count", () => {
  const found = nodeHealths({
    Services: [],
    Nodes: [
      { Node: "a", Address: "10.0.0.1", Status: "passing", Instances: 2, IsServer: true },
      { Node: "b", Address: "10.0.0.2", Status: "warning", Instances: 2 },
      { Node: "c", Address: "10.0.0.3", Status: "unreachable" },
    ],
    FailingChecks: [
      check("c", "serfHealth", "critical"),
      check("b", "disk", "warning"),
      check("b", "http", "critical", "web1"),
    ],
  });
  expect(
    found.map(({ name, status, instances, reason }) => [name, status, instances, reason]),
  ).toEqual([
    ["c", "critical", 0, "unreachable"],
    ["b", "warning", 2, "disk: 91 %"],
    ["a", "passing", 2, ""],
  ]);
  expect(found.map(({ isServer }) => isServer)).toEqual([false, false, true]);
  expect(nodesTitle(found)).toBe("1 node is unreachable");
  expect(nodesTitle(found.slice(1))).toBe("1 node needs attention");
  expect(nodesTitle(found.slice(2))).toBe("The only node is healthy");
});
