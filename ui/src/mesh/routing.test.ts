import type { CheckServiceNode, CompiledDiscoveryChain, DiscoveryTarget } from "@rollcall/client";
import { expect, test } from "vitest";
import { routingOf, targetHealth } from "./routing.ts";

const target: DiscoveryTarget = { ID: "t", Service: "api", MeshGateway: {}, Subset: {} };

test.each([
  [{ PathPrefix: "/" }, ["All requests"]],
  [{ PathExact: "/a", Methods: ["GET", "PUT"] }, ["Path is /a", "Method is GET or PUT"]],
  [{ PathRegex: "/a.*" }, ["Path matches /a.*"]],
  [{ Header: [{ Name: "x", Suffix: "y", Invert: true }] }, ["Header x does not end with y"]],
  [{ Header: [{ Name: "x", Present: true, Invert: true }] }, ["Header x is absent"]],
  [{ QueryParam: [{ Name: "x", Present: true }] }, ["Parameter x is present"]],
])("describes the match %j", (HTTP, expected) => {
  const Nodes = {
    a: { Routes: [{ Definition: { Match: { HTTP } }, NextNode: "b" }] },
    b: { Resolver: { Target: "t" } },
  };
  const chain = { StartNode: "a", Protocol: "http", Nodes, Targets: { t: target } };
  const { routes } = routingOf(chain as unknown as CompiledDiscoveryChain);
  expect(routes).toMatchObject([{ matches: expected, to: "api" }]);
});

test.each([
  [false, 1, "warning", "1 of 2 healthy"],
  [true, 1, "critical", "0 of 2 healthy"],
  [false, 0, "critical", "0 of 2 healthy"],
])(
  "counts a warning with OnlyPassing %s and the weight %i",
  (OnlyPassing, Warning, status, text) => {
    const instances = ["warning", "critical"].map((Status) => ({
      Service: { Weights: { Warning } },
      Checks: [{ CheckID: "a", Status }],
    })) as unknown as CheckServiceNode[];
    const health = targetHealth({ ...target, Subset: { OnlyPassing } }, instances, "");
    expect(health).toMatchObject({ status, text });
  },
);
