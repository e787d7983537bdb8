/**
 * The gRPC services, through port 8300 of a simulated agent. The recordings are from Consul 1.16.4.
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import { encode, toFrames } from "../../grpc/index.ts";
import { readStream, requestText } from "../../http/testkit.ts";
import { PEERING, TRANSFER_LEADER } from "../../rpc/index.ts";
import { SUBSCRIBE, type Event } from "./subscribe-proto.ts";
import { connectGrpc, connectTo, eventsIn, soon, summaryOf, type Outcome } from "./testkit.ts";
import { simWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";

const ROOT = "11111111-2222-3333-4444-555555555555";
const SECRET = "aaaaaaaa-0000-0000-0000-000000000001";
const ACL = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }`;
const BUNDLES = "Peering.TrustBundleListByService";
const RESET = expect.stringMatching(/^Aborted /) as string;

async function send(agent: SimAgent, method: string, path: string, body: unknown = {}) {
  const url = `${path}${path.includes("?") ? "&" : "?"}token=${ROOT}`;
  const sent = agent.send({ method, path: url, body: JSON.stringify(body) });
  const response = await agent.platform.clock.until(sent);
  expect(response.status, response.body).toBe(200);
  return JSON.parse(response.body) as { readonly ID: string; readonly AccessorID: string };
}

async function serverUnderTest(hcl = "") {
  const agent = await startTestAgent(hcl);
  const { platform } = agent;
  const grpc = await connectGrpc(platform);
  const put = (path: string, body: unknown) => send(agent, "PUT", path, body);
  return {
    ...grpc,
    agent,
    platform,
    put,
    register: (Node: string, Port = 80, Service = "web") =>
      put("/v1/catalog/register", { Node, Address: "10.0.0.1", Service: { Service, Port } }),
    events: ({ responses }: Outcome<Event>) => soon(platform, () => summaryOf(responses)),
    end: (outcome: Outcome<unknown>) => soon(platform, () => outcome.end),
    async [Symbol.asyncDispose]() {
      grpc[Symbol.dispose]();
      await agent[Symbol.asyncDispose]();
    },
  };
}

const recorded = (name: string): Buffer =>
  readFileSync(new URL(`testdata/${name}`, import.meta.url));

/** Returns the events in the DATA frames of an HTTP/2 stream. */
function eventsOfStream(connection: Buffer, id: number): Event[] {
  const data: Buffer[] = [];
  for (let rest = connection; rest.length >= 9;) {
    const end = 9 + rest.readUIntBE(0, 3);
    if (rest[3] === 0 && rest.readUInt32BE(5) === id) data.push(rest.subarray(9, end));
    rest = rest.subarray(end);
  }
  return eventsIn(Buffer.concat(data));
}

/** Virtual IPs depend on the order of all registrations. */
const withoutIndexes = (events: readonly Event[]): unknown =>
  JSON.parse(JSON.stringify(events), (key, value: unknown) =>
    key.endsWith("Index") || key === "consul-virtual" ? undefined : value,
  );

describe("Subscribe", () => {
  test("sends all fields of an instance as Consul does", async () => {
    const { registrations, frames } = JSON.parse(recorded("all-fields.json").toString()) as {
      readonly registrations: readonly object[];
      readonly frames: string;
    };
    const events = eventsIn(Buffer.from(frames, "base64"));
    // The description has each field of the recording.
    const again = toFrames(events.map((event) => encode(SUBSCRIBE.response, event)));
    expect(Buffer.from(again).toString("base64")).toBe(frames);
    await using server = await serverUnderTest();
    for (const one of registrations) await server.put("/v1/catalog/register", one);
    const subscription = server.subscribe("web", { Topic: 2 });
    await server.events(subscription).toBe("+Full +plain .");
    expect(withoutIndexes(subscription.responses)).toEqual(withoutIndexes(events));
  });

  test("responds to the recorded bytes of a Consul client with Consul's events", async () => {
    await using server = await serverUnderTest();
    const expected = eventsOfStream(recorded("s2c.bin"), 1);
    const apply = async ({ ServiceHealth }: Event): Promise<void> => {
      const { Node, Service, Checks = [] } = ServiceHealth?.Instance ?? {};
      const { Kind, ID, Service: name, Tags, Meta, Port, Weights } = Service ?? {};
      if (!Node) return;
      if (ServiceHealth?.Op === 1) {
        return void (await server.put("/v1/catalog/deregister", { Node: Node.Node }));
      }
      await server.put("/v1/catalog/register", {
        Node: Node.Node,
        Address: Node.Address,
        Datacenter: Node.Datacenter,
        NodeMeta: Node.Meta,
        Service: { Kind, ID, Service: name, Tags, Meta, Port, Weights },
        Checks: Checks.map(({ CheckID, Name, Status, ServiceID, Type, Definition }) => ({
          CheckID,
          Name,
          Status,
          ServiceID,
          Type,
          Definition: { TCP: Definition?.TCP, Interval: `${Definition?.Interval?.Seconds}s` },
        })),
      });
    };
    for (const event of expected.slice(0, 4)) await apply(event);
    const stream = await connectTo(server.platform);
    let received = Buffer.alloc(0);
    stream.on("data", (chunk: Buffer) => (received = Buffer.concat([received, chunk])));
    stream.write(recorded("c2s.bin"));
    for (let count = 4; count <= expected.length; count += 1) {
      await soon(server.platform, () => eventsOfStream(received, 1).length).toBe(count);
      for (const event of expected.slice(count, count + 1)) await apply(event);
    }
    const events = eventsOfStream(received, 1);
    expect(summaryOf(events)).toBe("+ext0 +ext1 +ext2 . +ext9 +ext0 -ext9");
    expect(summaryOf(expected)).toBe(summaryOf(events));
    // Of a deregistered instance, clients read only the names.
    expect(withoutIndexes(events.slice(0, -1))).toEqual(withoutIndexes(expected.slice(0, -1)));
    expect(summaryOf(eventsOfStream(received, 3))).toBe(".");
    stream.destroy();
  });

  test("sends the changes of one command as a batch, with the index of the health query", async () => {
    await using server = await serverUnderTest();
    await server.register("a");
    const subscription = server.subscribe("WEB");
    await server.events(subscription).toBe("+a .");
    await server.register("a", 80, "other");
    const Node = { Node: "b", Address: "10.0.0.2" };
    await server.put("/v1/txn", [
      { Node: { Verb: "set", Node } },
      { Service: { Verb: "set", Node: "b", Service: { ID: "web", Service: "web" } } },
      { Node: { Verb: "delete", Node: { Node: "a" } } },
    ]);
    await server.events(subscription).toBe("+a . [-a +b]");
    const { headers } = await server.agent.send({ path: "/v1/health/service/web" });
    expect(headers).toContainEqual(["X-Consul-Index", `${subscription.responses.at(-1)?.Index}`]);
  });

  test("replaces the instances of a client that resumes, and serves clients before Consul 1.13", async () => {
    await using server = await serverUnderTest();
    await server.register("a");
    await server.events(server.subscribe("web", { Index: 5 })).toBe("new +a .");
    await server.events(server.call(SUBSCRIBE, { Topic: 1, Key: "web" })).toBe("+a .");
  });

  test("returns no local instances for a peer", async () => {
    await using server = await serverUnderTest();
    await server.register("a");
    const local = server.subscribe("web");
    const named = server.subscribe("", { NamedSubject: { Key: "web", PeerName: "other" } });
    const flat = server.call(SUBSCRIBE, { Topic: 1, Key: "web", PeerName: "other" });
    await server.events(flat).toBe(".");
    await server.register("b");
    await server.events(local).toBe("+a . +b");
    expect([summaryOf(named.responses), summaryOf(flat.responses)]).toEqual([".", "."]);
  });

  test.each([
    [{ Topic: 4 }, "Unimplemented desc = topic 4 is not supported"],
    [{ NamedSubject: {} }, "InvalidArgument desc = the name of a service is required"],
    [
      { NamedSubject: { Key: "web", Namespace: "team" } },
      "InvalidArgument desc = Invalid Namespace",
    ],
    [
      { NamedSubject: { Key: "web", Partition: "part" } },
      "InvalidArgument desc = Invalid Partition",
    ],
    [{ Datacenter: "dc9" }, "Unknown desc = No path to datacenter"],
    [{ Token: "unknown" }, "PermissionDenied desc = ACL not found"],
    [{ Token: "x".repeat(20_000) }, "ResourceExhausted"],
  ])("refuses request %#", async (request, error) => {
    await using server = await serverUnderTest(ACL);
    const subscription = server.subscribe("web", request);
    await server.end(subscription).toContain(error);
    expect(subscription.responses).toEqual([]);
  });

  test("rpc.enable_streaming = false refuses subscriptions, but not the calls of sidecars", async () => {
    await using server = await serverUnderTest("rpc { enable_streaming = false }");
    await server.end(server.subscribe("web")).toMatch(/^Unimplemented .*use_streaming_backend/);
    await server.end(server.callPeering(BUNDLES, { ServiceName: "web" })).toBe("ok");
  });

  test.each([
    ["PUT", "token"],
    ["DELETE", "token"],
    ["PUT", "role"],
    ["DELETE", "role"],
    ["PUT", "policy"],
    ["DELETE", "policy"],
  ] as const)("filters by the token, and resets after a %s of its %s", async (method, kind) => {
    await using server = await serverUnderTest(ACL);
    const Rules = 'node "a" { policy = "read" } service "web" { policy = "read" }';
    const policy = await server.put("/v1/acl/policy", { Name: "p", Rules });
    const role = await server.put("/v1/acl/role", { Name: "r", Policies: [{ Name: "p" }] });
    const token = await server.put("/v1/acl/token", { SecretID: SECRET, Roles: [{ Name: "r" }] });
    for (const node of ["a", "b"]) await server.register(node);
    const all = server.subscribe("web", { Token: ROOT });
    const part = server.subscribe("web", { Token: SECRET });
    const none = server.subscribe("web");
    await server.events(none).toBe(".");
    await server.register("b", 81);
    await server.events(all).toBe("+a +b . +b");
    await server.register("a", 81);
    await server.events(part).toBe("+a . +a");
    const id = kind === "token" ? token.AccessorID : { policy, role }[kind].ID;
    const body = kind === "token" ? {} : { Name: "renamed" };
    await send(server.agent, method, `/v1/acl/${kind}/${id}`, body);
    await server.end(part).toEqual(RESET);
    expect([all.end, none.end, summaryOf(none.responses)]).toEqual(["", "", "."]);
  });

  test("follows a service of another datacenter", async () => {
    await using world = simWorld(1, { flags: ["-dev"] });
    const near = await world.startAlone("near");
    const far = await world.startAlone("far", { dc: "dc2" });
    const put = (path: string, body: object) => far.call(`PUT ${path}`, body);
    const register = (Node: string) =>
      put("/v1/catalog/register", { Node, Address: "10.0.0.9", Service: { Service: "web" } });
    await put("/v1/agent/join/10.0.0.1?wan=1", {});
    await register("a");
    using grpc = await connectGrpc(near.platform, "10.0.0.1");
    const here = grpc.subscribe("web");
    const { responses } = grpc.subscribe("web", { Datacenter: "dc2" });
    await soon(world, () => summaryOf(responses)).toBe("+a .");
    await register("b");
    await soon(world, () => summaryOf(responses)).toBe("+a . +b");
    expect(summaryOf(here.responses)).toBe(".");
  });
});

describe("other methods", () => {
  test("need their permissions", async () => {
    await using server = await serverUnderTest(ACL);
    const request = { ServiceName: "web", Name: "other" };
    for (const [name, permission] of [
      [BUNDLES, "service:write"],
      ["Peering.List", "peering:read"],
      ["Peering.Read", "peering:read"],
    ] as const) {
      const denied = new RegExp(`^PermissionDenied .*${permission}`);
      await server.end(server.callPeering(name, request)).toMatch(denied);
      await server.end(server.callPeering(name, request, { "x-consul-token": ROOT })).toBe("ok");
    }
    const transfer = (token: string) =>
      server.call(TRANSFER_LEADER, { ID: "other" }, { "x-consul-token": token });
    await server.end(transfer("")).toMatch(/^PermissionDenied .*operator:write/);
    await server.end(transfer(ROOT)).toContain("server id other");
  });

  test("list the peerings of a former Consul cluster, and keep its imports out of local results", async () => {
    await using server = await serverUnderTest();
    const archive = readFileSync(
      new URL("../state/testdata/consul-1.16/peering.snap", import.meta.url),
    );
    const { clock, network } = server.platform;
    const { signal } = new AbortController();
    const http = await clock.until(network.connect({ host: "127.0.0.1", port: 8500 }, { signal }));
    const headers = { "Content-Length": String(archive.length) };
    http.write(requestText({ method: "PUT", path: "/v1/snapshot", headers }));
    http.write(archive);
    expect(await clock.until(readStream(http))).toContain("200 OK");
    const list = server.callPeering("Peering.List", {});
    await server.end(list).toBe("ok");
    expect(list.responses).toMatchObject([{ Peerings: [{ PeerCAPems: [expect.any(String)] }] }]);
    // The peer has `db` on a node with the name of a local one.
    await server.events(server.subscribe("db")).toBe("+ext0 +ext1 +ext2 .");
    await server.events(server.subscribe("pay")).toBe(".");
  });

  test("block for the requested time", async () => {
    await using server = await serverUnderTest();
    const metadata = { "min-query-index": "1", "max-query-time": "0m20s" };
    const startedAt = server.platform.clock.now();
    const call = server.callPeering(BUNDLES, { ServiceName: "web" }, metadata);
    await server.end(server.callPeering("Peering.List", {})).toBe("ok");
    await server.platform.clock.run(startedAt + 19_900 - server.platform.clock.now());
    expect(call.end).toBe("");
    await server.end(call).toBe("ok");
    expect(call.responses).toEqual([{ Bundles: [] }]);
  });

  test.each([
    PEERING["Peering.Delete"].grpc.path.replace("Delete", "Write"),
    "/hashicorp.consul.acl.ACLService/Login",
  ])("refuse %s", async (path) => {
    await using server = await serverUnderTest();
    await server
      .end(server.call({ ...TRANSFER_LEADER, path }, {}))
      .toBe(`Unimplemented desc = Rollcall does not support this method: ${path}`);
  });
});

test("subscriptions count as reads in limits.request_limits, and a transfer of the leadership does not", async () => {
  await using server = await serverUnderTest(
    'limits { request_limits { mode = "enforcing" read_rate = 0 write_rate = 0 } }',
  );
  await server
    .end(server.subscribe("web"))
    .toBe(
      "ResourceExhausted desc = rate limit exceeded, try again later or against a different server",
    );
  await server.end(server.call(TRANSFER_LEADER, { ID: "none" })).toContain("server id none");
});
