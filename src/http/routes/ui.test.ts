import { expect, test } from "vitest";
import { runSteps } from "../../collections/index.ts";
import type { CheckServiceNode, NodeService } from "../../model/index.ts";
import { overviewOf } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { aCheck, aNode, aService, META, startTestServer, TEST_CONFIG } from "../testkit.ts";

function instance(service: Partial<NodeService>, statuses: readonly string[]): CheckServiceNode {
  const Checks = statuses.map((Status, i) => ({ ...aCheck, CheckID: `c${i}`, Status }));
  return { Node: aNode, Service: { ...aService, ...service }, Checks };
}

// The expected response is from Consul 1.8.7 with the same registrations.
test("summarizes services as Consul 1.8 does, with api_compatibility", async () => {
  const Nodes = [
    instance(
      {
        Service: "web-proxy",
        Kind: "connect-proxy",
        Proxy: { ...aService.Proxy, DestinationServiceName: "web" },
      },
      ["passing"],
    ),
    instance({ ID: "w2", Tags: ["b", "a"], Meta: { "external-source": "nomad" } }, [
      "passing",
      "warning",
    ]),
    instance({ ID: "w1", Tags: ["c", "a"], Meta: { "external-source": "kubernetes" } }, [
      "passing",
      "critical",
    ]),
  ];
  await using server = await startTestServer({
    platform: simPlatform({ seed: 1 }),
    handlers: { "Internal.ServiceDump": () => ({ value: { Nodes }, meta: META }) },
    config: { http: { ...TEST_CONFIG.http, apiCompatibility: "1.8" } },
  });
  const { body } = await server.send({ path: "/v1/internal/ui/services" });
  expect(body).toBe(
    '[{"Name":"web","Tags":["a","b","c"],"Nodes":["node-a","node-a"],"InstanceCount":2,' +
      '"ChecksPassing":2,"ChecksWarning":1,"ChecksCritical":1,' +
      '"ExternalSources":["kubernetes","nomad"],"GatewayConfig":{}},' +
      '{"Kind":"connect-proxy","Name":"web-proxy","Tags":null,"Nodes":["node-a"],"InstanceCount":1,' +
      '"ProxyFor":["web"],"ChecksPassing":1,"ChecksWarning":0,"ChecksCritical":0,' +
      '"ExternalSources":null,"GatewayConfig":{}}]',
  );
});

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
  const check = (Status: string, ServiceID: string) => ({ ...aCheck, Status, ServiceID });
  const info = { ...aNode, Services: [aService], Checks: [check("passing", "")] };
  const Dump = [info, { ...info, Checks: [check("warning", ""), check("critical", "web1")] }];
  await using server = await startTestServer({
    platform: simPlatform({ seed: 1 }),
    handlers: {
      "Internal.CatalogOverview": () => ({ value: runSteps(overviewOf(Dump)), meta: META }),
    },
  });
  const { body } = await server.send({ path: "/v1/internal/ui/catalog-overview" });
  expect(JSON.parse(body)).toEqual({
    Nodes: [{ Total: 2, Passing: 1, Warning: 1, Critical: 0 }],
    Services: [{ Name: "web", Total: 2, Passing: 1, Warning: 0, Critical: 1 }],
    Checks: [{ Name: "alive", Total: 3, Passing: 1, Warning: 1, Critical: 1 }],
  });
});
