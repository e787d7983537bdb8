import { expect, test } from "vitest";
import { runSteps } from "../../collections/index.ts";
import { overviewOf } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { aCheck, META, startTestServer } from "../testkit.ts";

test.each([
  ["/v1/internal/ui/node/", 400, "Missing node name"],
  ["/v1/internal/ui/node/ghost", 404, ""],
  ["/v1/internal/ui/nodes?dc=zz", 500, "No path to datacenter"],
])("%s returns %i %j", async (path, status, body) => {
  await using server = await startTestServer({
    platform: simPlatform({ seed: 1 }),
    handlers: { "Internal.NodeInfo": () => ({ value: { Dump: [] }, meta: META }) },
  });
  expect(await server.send({ path })).toMatchObject({ status, body });
});

test("counts healthy and unhealthy nodes, instances and checks", async () => {
  const check = (Node: string, Status: string, ServiceID = "") => ({
    ...aCheck,
    Node,
    Status,
    ServiceID,
  });
  const catalog = {
    nodeCount: 2,
    groups: [{ name: "web", kind: "", count: 2 }],
    serviceOf: () => "web",
    checks: [check("a", "passing"), check("b", "warning"), check("B", "critical", "web1")],
  };
  await using server = await startTestServer({
    platform: simPlatform({ seed: 1 }),
    handlers: {
      "Internal.CatalogOverview": () => ({ value: runSteps(overviewOf(catalog)), meta: META }),
    },
  });
  const { body } = await server.send({ path: "/v1/internal/ui/catalog-overview" });
  expect(JSON.parse(body)).toEqual({
    Nodes: [{ Total: 2, Passing: 1, Warning: 1, Critical: 0 }],
    Services: [{ Name: "web", Total: 2, Passing: 1, Warning: 0, Critical: 1 }],
    Checks: [{ Name: "alive", Total: 3, Passing: 1, Warning: 1, Critical: 1 }],
  });
});
