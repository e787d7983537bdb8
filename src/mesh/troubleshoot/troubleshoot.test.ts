/** Plants faults in the mesh of a complete agent, and asks its endpoint for the step. */
import { expect, test } from "vitest";
import type { Troubleshooting } from "../../model/index.ts";
import { peeringWorld, ROOT, type TestCluster } from "../../server/peering/testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "./index.ts";

const ACLS = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }`;
const API = { DestinationName: "api", LocalBindPort: 9191 };

type Change = (cluster: TestCluster) => Promise<unknown>;
const sidecar =
  (name: string, Proxy = {}, Status = "passing", more = {}): Change =>
  (cluster) => {
    const own = { DestinationServiceName: name, DestinationServiceID: name, ...Proxy };
    const service = { Kind: "connect-proxy", Service: `${name}-sidecar-proxy`, Port: 21000 };
    return cluster.register("n1", { ...service, Proxy: own, ...more }, Status);
  };
const service =
  (name: string | object, Status = "passing"): Change =>
  (cluster) =>
    cluster.register("n1", name, Status);
const gateway = (Kind: string, Service: string, Status = "passing"): Change =>
  service({ Kind, Service, Port: 8443 }, Status);
const remove =
  (ServiceID: string): Change =>
  (cluster) =>
    cluster.json("PUT", "catalog/deregister", { Node: "n1", ServiceID });
const entry =
  (Kind: string, Name: string, fields: object): Change =>
  (cluster) =>
    cluster.json("PUT", "config", { Kind, Name, ...fields });
const intention = (Name: string, source: object): Change =>
  entry("service-intentions", Name, { Sources: [{ Name: "web", ...source }] });

const MESH = [service("web"), sidecar("web", { Upstreams: [API] }), service("api"), sidecar("api")];
const HTTP = entry("proxy-defaults", "global", { Config: { protocol: "http" } });
const OTHER = [service("other"), sidecar("other")];
const NO_API = [remove("api"), remove("api-sidecar-proxy")];
const REDIRECT = entry("service-resolver", "api", { Redirect: { Service: "other" } });
const FAILOVER = entry("service-resolver", "api", { Failover: { "*": { Service: "other" } } });
const SUBSETS = { Subsets: { v1: {}, v2: { Filter: "Service.Meta.version == v2" } } };
const split = (Weight: number): readonly Change[] => [
  HTTP,
  entry("service-resolver", "api", SUBSETS),
  entry("service-splitter", "api", {
    Splits: [
      { Weight: 100 - Weight, ServiceSubset: "v1" },
      { Weight, ServiceSubset: "v2" },
    ],
  }),
];
const TRANSPARENT = [sidecar("web"), entry("proxy-defaults", "global", { Mode: "transparent" })];
const asGateway = (kind: string): readonly Change[] => [
  remove("web-sidecar-proxy"),
  gateway(kind, "web"),
];
const API_GATEWAY = [
  ...asGateway("api-gateway"),
  entry("api-gateway", "web", { Listeners: [{ Name: "a", Port: 81, Protocol: "tcp" }] }),
];
const TERMINATING = entry("terminating-gateway", "exit", { Services: [{ Name: "api" }] });
const permissions = (Action: string) => ({ Permissions: [{ Action, HTTP: { PathPrefix: "/a" } }] });

async function apply(cluster: TestCluster, changes: readonly Change[]): Promise<void> {
  for (const change of changes) await change(cluster);
}

async function ask(cluster: TestCluster, query = "", token = ROOT, destination = "api") {
  const path = `connect/troubleshoot?source=web&destination=${destination}${query}`;
  const [status, body] = await cluster.send("GET", path, undefined, token);
  expect(status, body).toBe(200);
  const { Status, Step, Steps, Summary } = JSON.parse(body) as Troubleshooting;
  const texts = (Steps ?? []).flatMap(({ Findings }) =>
    (Findings ?? []).map(({ Text, Advice }) => `${Text} ${Advice}`),
  );
  return {
    answer: `${Status} ${Step}`.trim(),
    summary: Summary,
    statuses: Steps?.map((one) => one.Status).join(" "),
    text: texts.join("\n"),
  };
}

type Case = readonly [
  title: string,
  changes: readonly Change[],
  answer: string,
  text: string,
  hcl?: string,
];
// prettier-ignore
const CASES: readonly Case[] = [
  ["no fault", [], "passed", "127.0.0.1:9191"],
  ["a missing source", [remove("web"), remove("web-sidecar-proxy")], "failed registration", "web is not registered"],
  ["a missing destination", NO_API, "failed registration", "api is not registered"],
  ["a source without a sidecar", [remove("web-sidecar-proxy")], "failed sidecar", "web has no sidecar"],
  ["a destination without a sidecar", [remove("api-sidecar-proxy")], "failed sidecar", "api has no sidecar"],
  ["a stopped sidecar of the source", [sidecar("web", { Upstreams: [API] }, "critical")], "failed sidecar", "-proxy-id=web-sidecar-proxy"],
  ["one stopped sidecar of two", [sidecar("web", { Upstreams: [API] }, "critical", { ID: "second" })], "partial sidecar", "1 of 2 sidecars for web is down"],
  ["a stopped sidecar of the destination", [sidecar("api", {}, "critical")], "failed sidecar", "sidecars for api is down"],
  ["a disabled mesh", [], "failed certificate", "no certificate authority", "connect { enabled = false }"],
  ["an intention that denies", [intention("api", { Action: "deny" })], "failed intention", "web => api intention denies"],
  ["a default policy that denies", [], "failed intention", "default policy denies", ACLS],
  ["a default policy that denies without ACLs", [], "partial intention", "denies it in this agent's Envoy proxies", 'acl { default_policy = "deny" }'],
  ["permissions", [HTTP, intention("api", permissions("allow"))], "partial intention", "per request"],
  ["permissions that allow nothing", [HTTP, intention("api", permissions("deny"))], "failed intention", "no permission", ACLS],
  ["an intention only for the name that redirects", [...OTHER, REDIRECT, intention("api", { Action: "allow" })], "failed intention", "web => other", ACLS],
  ["a redirect of a name without instances", [...NO_API, ...OTHER, REDIRECT], "passed", "Requests go to other"],
  ["a missing upstream", [sidecar("web")], "failed route", "no upstream for api"],
  ["a transparent proxy", TRANSPARENT, "passed", "virtual IP"],
  ["a transparent proxy that may not dial the name", [...TRANSPARENT, ...OTHER, REDIRECT, intention("api", { Action: "deny" })], "failed intention", "web => api"],
  ["a critical instance", [service("api", "critical")], "failed instances", 'Check "of-api" on n1 is critical: private'],
  ["an empty subset", [entry("service-resolver", "api", { ...SUBSETS, DefaultSubset: "v2" })], "failed instances", "filter for subset v2"],
  ["a split to an empty subset", split(10), "partial instances", "filter for subset v2"],
  ["an empty subset without weight", split(0), "passed", "subset v1 of api is healthy"],
  ["a failover", [...OTHER, FAILOVER, sidecar("api", {}, "critical")], "passed", "Failover for api"],
  ["a failover that an intention denies", [...OTHER, FAILOVER, ...NO_API, intention("other", { Action: "deny" })], "failed intention", "web => other"],
  ["an unknown datacenter", [sidecar("web", { Upstreams: [{ ...API, Datacenter: "dc9" }] })], "unknown registration", "Datacenter dc9 cannot be read"],
  ["an ingress gateway without the service", asGateway("ingress-gateway"), "failed route", "No listener"],
  ["an ingress gateway", [...asGateway("ingress-gateway"), entry("ingress-gateway", "web", { Listeners: [{ Port: 81, Services: [{ Name: "api" }] }] })], "passed", "port 81"],
  ["an API gateway without a route", API_GATEWAY, "failed route", "listener"],
  ["an API gateway", [...API_GATEWAY, entry("tcp-route", "r", { Parents: [{ Kind: "api-gateway", Name: "web" }], Services: [{ Name: "api" }] })], "passed", "port 81"],
  ["a terminating gateway", [remove("api-sidecar-proxy"), gateway("terminating-gateway", "exit"), TERMINATING], "passed", "1 of 1 gateways for api"],
  ["a critical instance behind a terminating gateway", [remove("api-sidecar-proxy"), gateway("terminating-gateway", "exit"), TERMINATING, service("api", "critical")], "failed instances", "no healthy instance"],
  ["a destination outside of the catalog", [...NO_API, ...TRANSPARENT, entry("service-defaults", "api", { Destination: { Addresses: ["a.example"], Port: 443 } }), gateway("terminating-gateway", "exit"), TERMINATING], "unknown instances", "no health checks"],
];

test.for(CASES)(
  "names the step for %s",
  { tags: "ci" },
  async ([, changes, answer, text, hcl = ""]) => {
    const { start, clock } = peeringWorld();
    await using cluster = await start("dc1", hcl);
    await apply(cluster, [...MESH, ...changes]);
    await clock.run(1000);
    expect(await ask(cluster)).toMatchObject({ answer, text: expect.stringContaining(text) });
  },
);

test("names the step for an expired root", { tags: "ci" }, async () => {
  await using cluster = await peeringWorld().start("dc1");
  await apply(cluster, MESH);
  expect((await ask(cluster)).answer).toBe("passed");
  cluster.agent.platform.clock.jumpWall(11 * 365 * 86_400_000);
  const text = expect.stringContaining("expired on 20");
  expect(await ask(cluster)).toMatchObject({ answer: "failed certificate", text });
});

test("skips the steps after a failure, and refuses a wildcard", async () => {
  await using cluster = await peeringWorld().start("dc1");
  await apply(cluster, [...MESH, intention("api", { Action: "deny" })]);
  expect((await ask(cluster)).statuses).toBe("passed passed passed failed skipped skipped skipped");
  expect((await cluster.send("GET", "connect/troubleshoot?source=*&destination=a"))[0]).toBe(400);
});

test("gives the same answer for a hidden service, whatever its state", { tags: "ci" }, async () => {
  await using cluster = await peeringWorld().start("dc1", ACLS);
  await apply(cluster, MESH);
  const Rules = 'node_prefix "" { policy = "read" } service_prefix "web" { policy = "read" }';
  await cluster.json("PUT", "acl/policy", { Name: "web", Rules });
  const { SecretID } = await cluster.json<{ SecretID: string }>("PUT", "acl/token", {
    Policies: [{ Name: "web" }],
  });
  const askBoth = async () => [
    await ask(cluster, "", SecretID),
    await ask(cluster, "", "anonymous"),
  ];
  const before = await askBoth();
  expect(before.map(({ statuses }) => statuses)).toEqual(
    Array(2).fill("unknown ".repeat(7).trim()),
  );
  expect(before[0]?.text).toContain('`service:read` on "api"');
  await apply(cluster, [...NO_API, intention("api", { Action: "allow" })]);
  expect(await askBoth()).toEqual(before);
});

test("invents no reason for a hidden sidecar", { tags: "ci" }, async () => {
  await using cluster = await peeringWorld().start("dc1", ACLS);
  await apply(cluster, [...MESH, intention("api", { Action: "allow" })]);
  const Rules = `node_prefix "" { policy = "read" } service_prefix "web" { policy = "read" } service "api" { policy = "read" }`;
  await cluster.json("PUT", "acl/policy", { Name: "p", Rules });
  const { SecretID } = await cluster.json<{ SecretID: string }>("PUT", "acl/token", {
    Policies: [{ Name: "p" }],
  });
  const { text } = await ask(cluster, "", SecretID);
  expect(text).toContain("Based on what the token can read: api has no instance with a sidecar.");
});

test("does not take instances on hidden nodes for missing ones", { tags: "ci" }, async () => {
  await using cluster = await peeringWorld().start("dc1", ACLS);
  await apply(cluster, [...MESH, intention("api", { Action: "allow" })]);
  await cluster.json("PUT", "acl/policy", {
    Name: "p",
    Rules: 'service_prefix "" { policy = "read" }',
  });
  const { SecretID } = await cluster.json<{ SecretID: string }>("PUT", "acl/token", {
    Policies: [{ Name: "p" }],
  });
  const { statuses, text } = await ask(cluster, "", SecretID);
  expect(statuses).toBe("unknown unknown passed passed unknown unknown unknown");
  expect(text).toContain("`node:read` on all nodes");
  expect(text).not.toContain("n1");
});

test(
  "follows an upstream to a peer, whose intentions it cannot check",
  { tags: "ci" },
  async () => {
    const { startPeered, clock } = peeringWorld();
    await using peers = await startPeered();
    const { east, west } = peers;
    const after = async (cluster: TestCluster, ...changes: readonly Change[]) => {
      await apply(cluster, changes);
      await clock.run(2000);
      return ask(west);
    };
    const Upstreams = [{ ...API, DestinationPeer: "east" }];
    await apply(west, [service("web"), sidecar("web", { Upstreams })]);
    expect((await ask(west, "&peer=north")).text).toContain("no peering with north");
    expect((await after(east, service("api"), sidecar("api"))).answer).toBe("failed registration");
    expect((await after(east, (one) => one.exportTo("west", "api"))).answer).toBe("failed route");
    expect((await after(east, gateway("mesh-gateway", "gateway"))).statuses).toBe(
      "passed unknown passed unknown passed passed passed",
    );
    expect((await after(east, service("api", "critical"))).answer).toBe("failed instances");
    const local = sidecar("web", { Upstreams, MeshGateway: { Mode: "local" } });
    expect((await after(west, local)).text).toContain("need a mesh gateway in west");
  },
);

const DIRECT = [service("web"), service("api")];
const DOWN = service("api", "critical");
const QUERY: Change = (cluster) =>
  cluster.json("POST", "query", { Name: "api", Service: { Service: "other" } });

// prettier-ignore
const LOOKUPS: readonly (readonly [title: string, destination: string, changes: readonly Change[], answer: string, text: string])[] = [
  ["a healthy service", "api", [], "passed", "1 of 1 instances of api is healthy"],
  ["an intention that denies", "api", [intention("api", { Action: "deny" })], "passed", "intentions do not apply"],
  ["a missing service", "api", [remove("api")], "failed registration", "api is not registered"],
  ["a critical service", "api", [DOWN], "failed instances", 'Check "of-api" on n1 is critical'],
  ["a service that fails open", "api", [DOWN, entry("service-defaults", "api", { Meta: { "fail-open": "true" } })], "partial instances", "fail open"],
  ["a critical service whose query answers", "api", [DOWN, service("other"), QUERY], "partial instances", "`api.query.consul`"],
  ["a query", "api.query.consul", [service("other"), QUERY], "passed", "1 instance from dc1"],
  ["a query without instances", "api.query.consul", [QUERY], "failed instances", "health of other"],
  ["a missing query", "api.query.consul", [], "failed registration", "There is no prepared query named api"],
];

test.for(LOOKUPS)(
  "examines the lookup outside the mesh, with %s",
  { tags: "ci" },
  async ([, destination, changes, answer, text]) => {
    await using cluster = await peeringWorld().start("dc1");
    await apply(cluster, [...DIRECT, ...changes]);
    expect(await ask(cluster, "", ROOT, destination)).toMatchObject({
      answer,
      summary: expect.stringMatching(/^Outside the mesh, [a-z]/),
      text: expect.stringContaining(text),
    });
  },
);

test("is unsure about the mesh if the token could miss a sidecar", { tags: "ci" }, async () => {
  await using cluster = await peeringWorld().start("dc1", ACLS);
  await apply(cluster, DIRECT);
  const Rules = `node_prefix "" { policy = "read" } service "web" { policy = "read" } service "api" { policy = "read" }`;
  await cluster.json("PUT", "acl/policy", { Name: "p", Rules });
  const { SecretID } = await cluster.json<{ SecretID: string }>("PUT", "acl/token", {
    Policies: [{ Name: "p" }],
  });

  const direct = await ask(cluster, "", SecretID);
  expect(direct.statuses).toBe("passed unknown passed passed");
  await apply(cluster, MESH);
  expect(await ask(cluster, "", SecretID)).toEqual(direct);
});

test("does not vouch for the mesh on the way to a query", { tags: "ci" }, async () => {
  await using cluster = await peeringWorld().start("dc1");
  await apply(cluster, [...MESH, ...OTHER, QUERY]);
  expect((await ask(cluster, "", ROOT, "api.query.consul")).answer).toBe("unknown sidecar");
  expect((await ask(cluster, "", ROOT, "api.query.dc9.consul")).answer).toBe(
    "unknown registration",
  );
});
