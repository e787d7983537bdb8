/**
 * Compares `translate_wan_addrs` with Consul 1.16.4, on every endpoint that returns addresses from
 * the catalog.
 *
 * After a change, record Consul again: set `CONSUL_1_16` and `RECORD=1`, and run this file.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { query, showMessage } from "../../../../src/dns/testkit.ts";
import { eventually, type AgentProcess, type Implementation } from "../../harness/index.ts";
import {
  askOverTcp,
  listDifferences,
  readRecording,
  recordOnRequest,
  startLookupAgent,
  write,
  type Answers,
} from "./lookup-agent.ts";

interface Instance {
  readonly address?: string;
  /** The tagged addresses of the service and of its node. */
  readonly service?: Readonly<Record<string, string>>;
  readonly node?: Readonly<Record<string, string>>;
}

const address = "10.2.0.4";
const wan = "198.51.100.4";
const FAMILIES = { wan, wan_ipv4: "198.51.100.44", wan_ipv6: "2001:db8::4" };
const LAN = { lan: "10.2.0.5", lan_ipv4: "10.2.0.6", lan_ipv6: "fd00::6" };
/** Names that start with `agent` are registered with the agent, and the others in the catalog. */
const INSTANCES: Readonly<Record<string, Instance>> = {
  "agent-untagged": { address },
  "agent-wan": { address, service: { wan } },
  "agent-wan-ipv6": { address: "fd00::4", service: { wan: "2001:db8::4" } },
  "agent-other-family": { address: "fd00::4", service: { wan } },
  "agent-families": { address, service: FAMILIES },
  "agent-dual-stack": { address, service: { lan_ipv6: "fd00::6" } },
  "service-wan": { address, service: { wan } },
  "service-only-wan": { service: { wan } },
  "service-host": { address, service: { wan: "web.example.com" } },
  "service-lan": { address, service: LAN },
  "node-wan": { node: { wan } },
  "node-wan-own-address": { address, node: { wan } },
  "node-families": { node: { ...LAN, ...FAMILIES } },
  "node-host": { node: { wan: "node.example.com" } },
  "node-lan": { node: LAN },
  "node-lan-and-wan": { node: { ...LAN, wan } },
};

const nodeOf = (name: string): string => (name.startsWith("agent") ? "agent" : name);

/** Registers a mesh service, and an ingress gateway for it that has the same addresses. */
async function register(agent: AgentProcess, name: string, instance: Instance): Promise<void> {
  const tagged = Object.entries(instance.service ?? {}).map(
    ([tag, Address]) => [tag, { Address, Port: 8080 }] as const,
  );
  const addresses = {
    Address: instance.address,
    Port: 80,
    TaggedAddresses: Object.fromEntries(tagged),
  };
  const gateway = { Kind: "ingress-gateway", Name: `${name}-gateway` };

  for (const { Name, ...fields } of [gateway, { Name: name, Connect: { Native: true } }]) {
    if (nodeOf(name) === "agent") {
      await write(agent, "/v1/agent/service/register", { Name, ...fields, ...addresses });
    } else {
      const node = { Node: name, Address: "10.2.0.1", TaggedAddresses: instance.node };
      await write(agent, "/v1/catalog/register", {
        ...node,
        Service: { Service: Name, ...fields, ...addresses },
      });
    }
  }
  await write(agent, "/v1/config", {
    ...gateway,
    Listeners: [{ Port: 9000, Services: [{ Name: name }] }],
  });
  await eventually(
    `${name} has its gateway`,
    () => agent.request(`/v1/health/ingress/${name}`),
    ({ body }) => body.includes(gateway.Name),
  );
}

const filterBy = (field: string, value: string): string => `filter=${field}==%22${value}%22`;

const pathsOf = (name: string, node: string): readonly string[] => [
  ...[
    "catalog/service",
    "catalog/connect",
    "health/service",
    "health/connect",
    "health/ingress",
  ].map((path) => `${path}/${name}?dc=dc2`),
  `catalog/service/${name}?dc=dc2&cached`,
  `health/service/${name}?dc=dc2&cached`,
  `health/service/${name}?dc=dc2&index=1`,
  `catalog/nodes?dc=dc2&${filterBy("Node", node)}`,
  `catalog/node/${node}?dc=dc2&${filterBy("ID", name)}`,
  `catalog/node-services/${node}?dc=dc2&${filterBy("ID", name)}`,
  `internal/ui/nodes?dc=dc2&${filterBy("Node", node)}`,
  `internal/ui/node/${node}?dc=dc2`,
  `query/${name}/execute?dc=dc2`,
  `query/${name}/execute`,
];

/** Returns the addresses and ports in a response, except for the tagged ones. */
function findAddresses(json: unknown): readonly string[] {
  if (typeof json !== "object" || json === null) return [];
  return Object.entries(json).flatMap(([key, value]) => {
    if (/^(Service)?(Address|Port)$/.test(key)) return value === "" ? [] : [String(value)];
    return key.endsWith("TaggedAddresses") ? [] : findAddresses(value);
  });
}

async function* lookUp(
  agent: AgentProcess,
  name: string,
): AsyncGenerator<readonly [question: string, answer: string]> {
  for (const path of pathsOf(name, nodeOf(name))) {
    const response = await agent.request(`/v1/${path}`);
    expect({ path, status: response.status }).toEqual({ path, status: 200 });
    expect(response.headers["x-consul-translate-addresses"]).toBe("true");
    yield [path, [...new Set(findAddresses(response.json()))].toSorted().join(" ")];
  }

  const hosts = ["service.dc2", "connect.dc2", "ingress.dc2", "query"].map(
    (kind) => `${name}.${kind}`,
  );
  for (const host of [...hosts, `${nodeOf(name)}.node.dc2`]) {
    const results: string[] = [];
    for (const type of ["A", "AAAA", "ANY", "SRV"]) {
      const { answer, additional } = showMessage(
        await askOverTcp(agent, query(`${host}.consul`, type)),
      );
      const records = [...answer, ...additional].filter((record) => !record.includes(" TXT "));
      results.push(`${type}=${records.map((record) => record.replace(/^.* IN \w+ /, "")).join()}`);
    }
    yield [host, results.join("; ")];
  }
}

/** Looks up the instances of `dc2` from both datacenters. */
async function lookUpAll(implementation: Implementation): Promise<Answers> {
  const settings = 'translate_wan_addrs = true primary_datacenter = "dc2"';
  await using dc2 = await startLookupAgent(implementation, settings, { dc: "dc2" });
  await using dc1 = await startLookupAgent(implementation, settings, { joinWan: [dc2.address] });
  await eventually(
    "dc1 reaches dc2",
    () => dc1.request("/v1/catalog/node/agent?dc=dc2"),
    ({ body }) => body.includes("wan_ipv4"),
  );
  for (const [name, instance] of Object.entries(INSTANCES)) await register(dc2, name, instance);

  const answers: Answers = {};
  for (const [from, agent] of Object.entries({ dc2, dc1 })) {
    for (const name of Object.keys(INSTANCES)) {
      const Service = { Service: name, Failover: { Datacenters: ["dc2"] } };
      await write(agent, "/v1/query", { Name: name, Service }, "POST");
      for await (const [question, answer] of lookUp(agent, name)) {
        answers[`${from} ${question}`] = answer.replaceAll(dc2.address, "<agent>");
      }
    }
  }
  return answers;
}

test("Consul 1.16.4 translates like its recording", { tags: ["consul-1_16"] }, async () => {
  const consul = await lookUpAll("consul-1.16");
  recordOnRequest("wan-addresses", consul);
  expect(consul).toEqual(readRecording("wan-addresses"));
});

test("translates like Consul, except that a WAN address always wins over a local one", async () => {
  const [consul, rollcall] = [readRecording("wan-addresses"), await lookUpAll("rollcall")];

  // The `wan-addresses` row of the table of differences must explain each line.
  await expect(listDifferences(consul, rollcall)).toMatchFileSnapshot(
    "testdata/wan-addresses-differences.txt",
  );
  for (const path of pathsOf("agent-wan", "agent").filter((one) => one.includes("agent-wan"))) {
    expect([path, rollcall[`dc1 ${path}`]]).toEqual([path, `<agent> ${wan} 8080`]);
  }
  expect(rollcall["dc1 agent-wan.service.dc2"]).toContain(`A=${wan};`);
});
