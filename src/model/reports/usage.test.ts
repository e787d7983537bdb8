import { expect, test } from "vitest";
import { usageOf, type InstanceGroup } from "./usage.ts";

const group = (name: string, count: number, kind = ""): InstanceGroup => ({ name, kind, count });

test("counts names once, and only real services as billable", () => {
  const groups = [
    group("consul", 3),
    group("web", 2),
    group("web", 1, "connect-native"),
    group("web-sidecar-proxy", 2, "connect-proxy"),
    group("gateway", 1, "mesh-gateway"),
  ];
  expect(usageOf(3, groups)).toEqual({
    Nodes: 3,
    Services: 4,
    ServiceInstances: 9,
    ConnectServiceInstances: {
      "api-gateway": 0,
      "connect-native": 1,
      "connect-proxy": 2,
      "ingress-gateway": 0,
      "mesh-gateway": 1,
      "terminating-gateway": 0,
    },
    BillableServiceInstances: 3,
  });
});

test("counts a kind with the name of a property of all objects", () => {
  const { ConnectServiceInstances } = usageOf(1, [group("a", 2, "constructor")]);
  expect(Object.entries(ConnectServiceInstances ?? {})).toContainEqual(["constructor", 2]);
});
